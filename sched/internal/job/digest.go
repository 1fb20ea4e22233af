package job

import (
	"github.com/raygo/raygo/internal/msg"
)

// A digest covers an item of a generator and all items before it: see msg.Yielded. The state only keeps digests.
// The owner compares them, and logs what it decides as other entries, so a follower that ignores them agrees.
//
// The log's format has no field for a digest, and readers refuse new ones. So it is the Time of a Yield entry,
// which an item does not need. A snapshot has such an entry without a peer for each running stream.

// NewYield returns the entry for a peer's report of an item.
func NewYield(peer string, m *msg.Yielded) *Yield {
	return &Yield{Peer: peer, Yielded: *m, Time: int64(m.Digest)}
}

// DigestOf returns the digest with which the job has first got an item of the task. It returns 0 if it has had
// no such item, or does not know.
func (t *Task) DigestOf(index uint32) uint64 {
	if st := t.stream; st != nil && index+1 == st.Produced {
		return st.digest
	}
	if o := t.job.Object(t.ID.Object(index)); o != nil && o.Copies != nil {
		return o.Copies.digest
	}
	return 0
}

// takeItem applies a Yield of the task's current attempt.
func (t *Task) takeItem(e *Yield, item msg.Outcome) {
	st := t.stream
	// A fixed stream drops the items of a failed attempt, so it has nothing to compare.
	isNext := st != nil && !st.Fixed && item.Index == st.Produced
	t.results().yield(t, e.Peer, item)
	if !isNext {
		return
	}
	st.digest = uint64(e.Time)
	if o := st.item(item.Index); o != nil && o.Copies != nil {
		o.Copies.digest = st.digest
	}
}

// snapshotDigest adds the entry that restores the digest of a stream, if that may still be needed.
func (st *stream) snapshotDigest(add func(Entry)) {
	if st.digest != 0 && !st.Ended {
		add(NewYield("", &msg.Yielded{Task: st.ID, Digest: st.digest}))
	}
}

// restoreDigest applies what snapshotDigest has added.
func (s *State) restoreDigest(e *Yield) {
	if st := s.streams[e.Task]; st != nil {
		st.digest = uint64(e.Time)
	}
}
