package replica

import (
	"time"

	"go.etcd.io/raft/v3"
)

// The owner collects entries in a batch, and proposes one batch at a time. Answers that wait for a
// batch travel with it as a flight, and are released when it is committed.

// owner is the part of a log that lasts for one term as its leader.
type owner struct {
	// term is the term in which this peer owns the job. It is 0 at a follower, and at a new leader
	// until its first entry is committed.
	term uint64

	// last is the index of the last entry that was proposed.
	last uint64

	// marks and held belong to Log.Batch. marks are those that have moved since the last proposal,
	// and are proposed with the batch. held are the functions to call once the batch is committed.
	marks map[string]AppliedSeq
	held  []func()

	// flights has one element for each piece of a batch that is proposed and not committed, oldest
	// first. pending is the sum of their bytes.
	flights []flight
	pending int

	// ending says that the end of the log is still to be proposed, and ended that it has been.
	ending bool
	ended  bool

	// changeAt is the index of the last change of members that was proposed. The next one waits
	// until that is applied.
	changeAt uint64

	// draft is a snapshot of the owner's state, which is ahead of the commit. It replaces the log's
	// entries once its index is committed.
	draft *Snapshot

	// formBy is set while a new job waits for its first followers, and says when that wait ends.
	// Nothing that is held is released meanwhile.
	formBy time.Time

	// batchAt is when the batch is due although nobody waits for it, and tickAt is when raft is
	// next ticked. Each is zero if nothing is due.
	batchAt time.Time
	tickAt  time.Time

	// news has the messages that only tell followers of a commit, and are held back.
	news news

	// awaited says that Hold was called for the batch, so it is proposed without waiting for
	// batchAt.
	awaited bool

	// lazy says that entries may be put off and left out: see lazy.go. skipping says that Batch
	// lacks some, so the whole state will be proposed in its place. stateBytes is the size of the
	// last such state.
	lazy       bool
	skipping   bool
	stateBytes int
}

// flight is a piece of a batch that is proposed and not yet committed. bytes and held are set in the
// last piece only: the batch's size, and the functions to call once it is committed.
type flight struct {
	bytes int
	held  []func()
}

// Hold calls release once all entries so far are committed. Calls keep their order. Even without
// new entries it takes a round trip, which proves that there was no newer owner.
func (l *Log) Hold(release func()) { l.held, l.awaited = append(l.held, release), true }

// End ends the job. Every member's log closes with ErrEnded once that is committed.
func (l *Log) End() { l.ending = true }

// batchSize is what the current batch counts toward maxPending, in bytes.
func (l *Log) batchSize() int { return len(l.Batch) + heldBytes*(len(l.held)+len(l.marks)) }

// propose hands the batch to raft. One batch is in flight at a time, so batches grow with the load.
func (l *Log) propose() {
	if l.due(l.formBy) || l.ending {
		l.formBy = time.Time{}
	}
	size := l.batchSize()
	if l.term == 0 || size == 0 && !l.skipping && !l.ending || !l.formBy.IsZero() {
		return
	}
	if l.batchAt.IsZero() {
		l.batchAt = l.now.Add(l.delay())
	}
	wanted := l.awaited || l.due(l.batchAt)
	if wanted && len(l.flights) == 0 || size >= batchBytes && !l.lazy || l.ending {
		l.flush()
	}
}

// flush proposes the batch now. Raft refuses during a hand-over; then the batch stays.
func (l *Log) flush() bool {
	if l.node.BasicStatus().LeadTransferee != raft.None {
		return false
	}
	if l.skipping {
		l.Batch, l.skipping = l.host.Snapshot(), false
		l.stateBytes = len(l.Batch)
	}
	size, data := l.batchSize(), seal(l.Batch, l.marks)
	for ; len(data) > pieceBytes+lengthSize; data = data[pieceBytes:] {
		must(l.node.Propose(append(data[:pieceBytes:pieceBytes], continued...)))
		l.last, l.flights = l.last+1, append(l.flights, flight{})
	}
	must(l.node.Propose(data))
	l.last++
	l.pending += size
	f := flight{bytes: size}
	if l.formBy.IsZero() {
		f.held, l.held, l.awaited = l.held, nil, false
	}
	l.flights = append(l.flights, f)
	l.Batch, l.batchAt = l.Batch[:0], time.Time{} // raft has made a copy
	clear(l.marks)
	if l.ending {
		must(l.node.Propose([]byte(endOfLog)))
		l.last, l.ending, l.ended = l.last+1, false, true
	}
	return true
}

// resign drops all that this peer had as the owner, with what was held, and tells the host.
func (l *Log) resign() {
	l.owner, l.Batch = owner{}, nil
	l.host.Resign()
}
