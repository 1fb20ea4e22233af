// Package ready owns the queue in which tasks wait for a place, at an owner and at an executor.
package ready

import (
	"slices"
	"time"
)

// Ticket stands for a task in a queue. It is a field of the task's record, so waiting allocates
// nothing.
type Ticket struct {
	Task     any           // the record; only its keeper looks inside
	Since    int64         // when the task became ready, in Unix nanoseconds
	Sent     int64         // when it was last sent to another peer
	Estimate time.Duration // how long it was expected to take at the place that it got
	Depth    int32         // 0 for a driver's task, 1 for its children, and so on
	queued   bool
}

// Queued reports whether the task waits in a queue.
func (t *Ticket) Queued() bool { return t.queued }

// Queue holds a class's ready tasks: deeper ones first, so that children run
// before new parents; in order of arrival within a depth.
type Queue struct {
	levels []level // by depth, shallow to deep; empty ones are dropped
	n      int
	spare  []*Ticket // of the level that was dropped last, for the next one
}

// spareMost bounds the room that an empty queue keeps.
const spareMost = 64

// level is a FIFO whose removed entries are skipped when they come up.
type level struct {
	depth int32
	tasks []*Ticket
	head  int
}

// Len is the number of tasks that wait.
func (q *Queue) Len() int { return q.n }

// Push adds a task behind those of its depth, or in front of them.
func (q *Queue) Push(t *Ticket, front bool) {
	i, ok := slices.BinarySearchFunc(q.levels, t.Depth, func(l level, d int32) int { return int(l.depth) - int(d) })
	if !ok {
		q.levels = slices.Insert(q.levels, i, level{depth: t.Depth, tasks: q.spare})
		q.spare = nil
	}
	l := &q.levels[i]
	if !front {
		l.tasks = append(l.tasks, t)
	} else if l.head > 0 {
		l.head--
		l.tasks[l.head] = t
	} else {
		l.tasks = slices.Insert(l.tasks, 0, t)
	}
	q.n++
	t.queued = true
}

// Head is the task that is next, nil when there is none.
func (q *Queue) Head() *Ticket {
	for len(q.levels) > 0 {
		l := &q.levels[len(q.levels)-1]
		for l.head < len(l.tasks) {
			if t := l.tasks[l.head]; t != nil && t.queued {
				return t
			}
			l.tasks[l.head] = nil
			l.head++
		}
		if cap(l.tasks) <= spareMost {
			q.spare = l.tasks[:0]
		}
		*l = level{}
		q.levels = q.levels[:len(q.levels)-1]
	}
	return nil
}

// Pop removes the head, which must be there.
func (q *Queue) Pop() *Ticket {
	t := q.Head()
	l := &q.levels[len(q.levels)-1]
	l.tasks[l.head] = nil
	l.head++
	if l.head >= 1024 && l.head*2 >= len(l.tasks) {
		l.tasks = slices.Delete(l.tasks, 0, l.head)
		l.head = 0
	}
	q.n--
	t.queued = false
	return t
}

// Remove takes t out wherever it is; its place is skipped later.
func (q *Queue) Remove(t *Ticket) {
	if t.queued {
		t.queued = false
		q.n--
	}
}

// Tail is the task that came last and least deep, nil when there is none.
func (q *Queue) Tail() *Ticket {
	for i := range q.levels {
		l := &q.levels[i]
		for k := len(l.tasks) - 1; k >= l.head; k-- {
			if t := l.tasks[k]; t != nil && t.queued {
				return t
			}
		}
	}
	return nil
}
