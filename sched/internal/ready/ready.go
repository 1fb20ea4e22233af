// Package ready implements the queue in which ready tasks wait for a slot, at an owner and at an executor.
package ready

import (
	"cmp"
	"slices"
	"time"
)

// Ticket stands for a task in a queue. It is a field of the task's record, so waiting allocates
// nothing. A ticket is in at most one queue, and its Depth does not change meanwhile.
type Ticket struct {
	// Task is the record that the ticket is a field of. The queue never looks inside.
	Task any

	// Since is when the task became ready, in Unix nanoseconds. It is 0 once the attempt is over.
	Since int64

	// Sent is when the task was last sent to another peer, in Unix nanoseconds.
	Sent int64

	// Node is placement's record of the task, or nil. The queue never looks inside.
	Node any

	// Failures is nil until an attempt has failed.
	Failures *Failures

	// RunsAt is the peer among whose tasks placement counts this one, or "".
	RunsAt string

	// Depth is 0 for a driver's task, 1 for its children, and so on.
	Depth int32

	// Reads says that some of its arguments are in an object store.
	Reads bool

	// Unawaited is as in msg.NextTask. Such tasks stand behind the others of their depth. It does not change while the
	// ticket is in a queue.
	Unawaited bool

	// Explained says that a decision was recorded for the current attempt.
	Explained bool

	queued bool
	// prev and next are the ticket's neighbours in its level, and nil at the ends.
	prev, next *Ticket
}

// Failures is what placement remembers of a task's failed attempts.
type Failures struct {
	// Count is their number, without kills for memory, which have retries of their own.
	Count int
	// At counts them by peer, with those kills.
	At map[string]int

	// QueuedAt is when the retry was queued, and BidTime how long peers needed to bid at that time.
	QueuedAt time.Time
	BidTime  time.Duration
}

// Queued reports whether the task waits in a queue.
func (t *Ticket) Queued() bool { return t.queued }

// Behind is the next task of the same depth in its queue, or nil.
func (t *Ticket) Behind() *Ticket { return t.next }

// Queue holds a class's ready tasks: deeper ones first, so that children run before new parents,
// and in order of arrival within a depth. No operation looks at other tasks than its own.
type Queue struct {
	// levels has one list for each depth that has tasks, from shallow to deep. None is empty.
	levels []level

	n int
}

// level is the list of the tasks of one depth.
type level struct {
	depth       int32
	first, last *Ticket
	// unawaited is the first of the Unawaited tasks, which end the list, or nil.
	unawaited *Ticket
}

// Len is the number of tasks that wait.
func (q *Queue) Len() int { return q.n }

// find returns the index that the level of a depth has, or would have.
func (q *Queue) find(depth int32) (i int, found bool) {
	if last := len(q.levels) - 1; last >= 0 && q.levels[last].depth == depth {
		return last, true
	}
	return slices.BinarySearchFunc(q.levels, depth, func(l level, d int32) int { return cmp.Compare(l.depth, d) })
}

// Push adds a task behind those of its depth, or in front of them.
func (q *Queue) Push(t *Ticket, front bool) {
	q.n++
	t.queued = true
	i, found := q.find(t.Depth)
	if !found {
		q.levels = slices.Insert(q.levels, i, level{depth: t.Depth})
	}
	l := &q.levels[i]
	switch {
	case !t.Unawaited && front:
		l.insert(t, l.first)
	case !t.Unawaited:
		l.insert(t, l.unawaited)
	case front || l.unawaited == nil:
		l.insert(t, l.unawaited)
		l.unawaited = t
	default:
		l.insert(t, nil)
	}
}

// insert puts t before next, or at the end if that is nil.
func (l *level) insert(t, next *Ticket) {
	t.next = next
	if next == nil {
		t.prev, l.last = l.last, t
	} else {
		t.prev, next.prev = next.prev, t
	}
	if t.prev == nil {
		l.first = t
	} else {
		t.prev.next = t
	}
}

// Head is the task that is next, nil when there is none.
func (q *Queue) Head() *Ticket {
	if q.n == 0 {
		return nil
	}
	return q.levels[len(q.levels)-1].first
}

// Tail is the task that would wait longest, nil when there is none.
func (q *Queue) Tail() *Ticket {
	if q.n == 0 {
		return nil
	}
	return q.levels[0].last
}

// Pop removes the head, which must be there.
func (q *Queue) Pop() *Ticket {
	t := q.Head()
	q.Remove(t)
	return t
}

// Remove takes a task out, if it waits.
func (q *Queue) Remove(t *Ticket) {
	if !t.queued {
		return
	}
	i, _ := q.find(t.Depth)
	l := &q.levels[i]
	if l.unawaited == t {
		l.unawaited = t.next
	}
	if t.prev == nil {
		l.first = t.next
	} else {
		t.prev.next = t.next
	}
	if t.next == nil {
		l.last = t.prev
	} else {
		t.next.prev = t.prev
	}
	if l.first == nil {
		q.levels = slices.Delete(q.levels, i, i+1)
	}
	q.n--
	t.queued = false
	t.prev, t.next = nil, nil
}
