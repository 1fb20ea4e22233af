// Package timers implements the heap of deadlines that the packages of the scheduler's core use. Timers are not
// cancelled: the handler of a timer checks whether it is still relevant.
package timers

import "time"

// Heap holds values by the time at which they are due. The zero value is empty.
type Heap[T any] struct{ all []timer[T] }

type timer[T any] struct {
	at time.Time
	v  T
}

// Len is the number of timers.
func (h *Heap[T]) Len() int { return len(h.all) }

// Next is when the first timer is due; zero if there is none.
func (h *Heap[T]) Next() time.Time {
	if len(h.all) == 0 {
		return time.Time{}
	}
	return h.all[0].at
}

// Due reports whether a timer is due at now.
func (h *Heap[T]) Due(now time.Time) bool { return len(h.all) > 0 && !h.all[0].at.After(now) }

// Push sets a timer.
func (h *Heap[T]) Push(at time.Time, v T) {
	h.all = append(h.all, timer[T]{at, v})
	for a, i := h.all, len(h.all)-1; i > 0 && a[i].at.Before(a[(i-1)/2].at); i = (i - 1) / 2 {
		a[i], a[(i-1)/2] = a[(i-1)/2], a[i]
	}
}

// Pop removes the earliest timer and returns its value. The heap must not be empty.
func (h *Heap[T]) Pop() T {
	a, last := h.all, len(h.all)-1
	first := a[0].v
	a[0], a[last] = a[last], timer[T]{}
	h.all = a[:last]
	for i := 0; ; {
		least := i
		for _, k := range [2]int{2*i + 1, 2*i + 2} {
			if k < last && a[k].at.Before(a[least].at) {
				least = k
			}
		}
		if least == i {
			return first
		}
		a[i], a[least] = a[least], a[i]
		i = least
	}
}

// Keep drops the timers for which matters is false.
func (h *Heap[T]) Keep(matters func(T) bool) {
	old := h.all
	h.all = nil
	for _, t := range old {
		if matters(t.v) {
			h.Push(t.at, t.v)
		}
	}
}

// Earlier returns the earlier of two results of Next. A zero time means no timer, so the other one
// is returned.
func Earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
