package replica

import (
	"maps"
	"slices"
)

// AppliedSeq says how many of one sender's messages the owner has applied: the first N of the session with
// that ID. A peer begins a new session each time that it opens the job.
type AppliedSeq struct {
	Session uint64
	N       uint64
}

// Heard returns the mark of a peer.
func (l *Log) Heard(peer string) AppliedSeq { return l.heard[peer] }

// Senders names the peers that have a mark or keep the log.
func (l *Log) Senders() []string {
	peers := slices.Sorted(maps.Keys(l.heard))
	for _, m := range l.members { // one may have led, and not committed its mark
		peers = append(peers, m.Peer)
	}
	return peers
}

// SetHeard moves the mark of a peer, as part of the current batch.
func (l *Log) SetHeard(peer string, m AppliedSeq) { l.heard[peer], l.marks[peer] = m, m }

// Outbox keeps a sender's messages until they are committed. They are numbered from one. The zero
// value is empty.
type Outbox[T any] struct {
	// kept are the messages that are not committed, oldest first. sizes has the size of each, and
	// bytes is the sum of those.
	kept  []T
	sizes []int
	bytes int

	// committed is the number of the last message that was dropped, so kept[0] has the next number.
	committed uint64
}

// Add keeps a message of about size bytes.
func (o *Outbox[T]) Add(m T, size int) {
	o.kept, o.sizes = append(o.kept, m), append(o.sizes, size)
	o.bytes += size
}

// Kept are the messages that are not committed.
func (o *Outbox[T]) Kept() []T { return o.kept }

// Bytes is the size of all kept messages. The caller sets the limit.
func (o *Outbox[T]) Bytes() int { return o.bytes }

// After returns the messages that follow number n. It fails if some of them are no longer kept, or
// if there never was a number n.
func (o *Outbox[T]) After(n uint64) (rest []T, ok bool) {
	if n < o.committed || n-o.committed > uint64(len(o.kept)) {
		return nil, false
	}
	return o.kept[n-o.committed:], true
}

// Commit drops the messages up to number n.
func (o *Outbox[T]) Commit(n uint64) {
	for ; o.committed < n && len(o.kept) > 0; o.committed++ {
		clear(o.kept[:1])
		o.bytes -= o.sizes[0]
		o.kept, o.sizes = o.kept[1:], o.sizes[1:]
	}
}
