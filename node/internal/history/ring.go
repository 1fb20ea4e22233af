package history

import (
	"iter"
	"slices"
)

// ring keeps the last limit values.
type ring[T any] struct {
	limit int
	slots []T // grows up to limit
	// first is the index in slots of the oldest value, and len the number of values.
	first, len int
}

func (r *ring[T]) isFull() bool { return r.len == r.limit }

// index returns the slot of the value that has i older ones.
func (r *ring[T]) index(i int) int {
	if r.first+i >= r.limit {
		return r.first + i - r.limit
	}
	return r.first + i
}

// at returns the value that has i older ones.
func (r *ring[T]) at(i int) *T { return &r.slots[r.index(i)] }

// add appends v. If the ring was full, it returns the value that was dropped.
func (r *ring[T]) add(v T) (old T, gone bool) {
	if r.isFull() {
		old, gone = *r.at(0), true
		r.dropOldest()
	}
	if len(r.slots) < r.limit {
		r.slots = append(r.slots, v)
	} else {
		*r.at(r.len) = v
	}
	r.len++
	return old, gone
}

func (r *ring[T]) dropOldest() {
	var zero T
	*r.at(0) = zero
	r.first, r.len = r.index(1), r.len-1
}

// remove drops the values that f is true of.
func (r *ring[T]) remove(f func(T) bool) {
	if slices.ContainsFunc(r.slots, f) {
		r.slots = slices.DeleteFunc(r.last(r.len), f)
		r.first, r.len = 0, len(r.slots)
	}
}

// each calls f from the oldest to the newest.
func (r *ring[T]) each(f func(*T)) {
	for i := range r.len {
		f(r.at(i))
	}
}

// last copies the newest n values, or all if there are fewer, oldest first.
func (r *ring[T]) last(n int) (all []T) {
	for i := max(0, r.len-n); i < r.len; i++ {
		all = append(all, *r.at(i))
	}
	return all
}

// backward yields the values from the newest to the oldest.
func (r *ring[T]) backward() iter.Seq2[int, *T] {
	return func(yield func(int, *T) bool) {
		for i := range r.len {
			if !yield(i, r.at(r.len-1-i)) {
				return
			}
		}
	}
}

// newest copies values from the newest on, as long as they are recent.
func (r *ring[T]) newest(recent func(*T) bool) (all []T) {
	for _, v := range r.backward() {
		if !recent(v) {
			break
		}
		all = append(all, *v)
	}
	return all
}
