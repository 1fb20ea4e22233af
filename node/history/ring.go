package history

import (
	"iter"
	"slices"
)

// ring keeps the last limit values.
type ring[T any] struct {
	limit int
	all   []T
	// next is the index in all of the oldest value, which add overwrites once the ring is full.
	next int
}

// add appends v. If the ring was full, it returns the value that was dropped.
func (r *ring[T]) add(v T) (old T, gone bool) {
	if len(r.all) < r.limit {
		r.all = append(r.all, v)
		return old, false
	}
	old, r.all[r.next] = r.all[r.next], v
	r.next = (r.next + 1) % r.limit
	return old, true
}

// remove drops the values that f is true of.
func (r *ring[T]) remove(f func(T) bool) {
	if slices.ContainsFunc(r.all, f) {
		r.all, r.next = slices.DeleteFunc(slices.Concat(r.all[r.next:], r.all[:r.next]), f), 0
	}
}

// each calls f from the oldest to the newest.
func (r *ring[T]) each(f func(*T)) {
	for i := range r.all {
		f(&r.all[(r.next+i)%len(r.all)])
	}
}

// last copies the newest n values, or all if there are fewer, oldest first.
func (r *ring[T]) last(n int) (all []T) {
	for i := max(0, len(r.all)-n); i < len(r.all); i++ {
		all = append(all, r.all[(r.next+i)%len(r.all)])
	}
	return all
}

// backward yields the values from the newest to the oldest.
func (r *ring[T]) backward() iter.Seq2[int, *T] {
	return func(yield func(int, *T) bool) {
		for i := range r.all {
			if !yield(i, &r.all[(r.next+len(r.all)-1-i)%len(r.all)]) {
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
