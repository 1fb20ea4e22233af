package history

import (
	"cmp"
	"slices"
)

// reserve keeps the last values of running jobs that have left a ring. A busy job would otherwise erase the history of
// a quiet one. It also counts what is dropped. Its methods take nil for a job that the book does not know.
type reserve[T any] struct {
	kind  kind
	limit int
	// len counts the values that it has, and ever those that it has taken.
	len, ever int
	// dropped counts the values that are neither in the ring nor here.
	dropped int
	shares  []share[T] // oldest first
}

// share is what one job has in a reserve, oldest first. It is never empty.
type share[T any] struct {
	job    *belonging
	values []reserved[T]
}

type reserved[T any] struct {
	number int // from reserve.ever
	value  T
}

// entered notes that a value of a job has entered the ring.
func (r *reserve[T]) entered(job *belonging) {
	if job != nil {
		job.inRing[r.kind]++
	}
}

// offer is called with each value that leaves the ring. A job that still has as many there as the reserve could hold
// needs none, so the tasks of a busy job pay only for the counts. A job always loses its oldest values first, or a
// failed attempt could outlive its retry.
func (r *reserve[T]) offer(v *T, job *belonging) {
	if job == nil {
		r.dropped++
		return
	}
	job.inRing[r.kind]--
	if !job.live || job.inRing[r.kind] >= r.limit {
		r.countDropped(job, 1)
		if job.hasShare[r.kind] {
			i := r.indexOf(job)
			r.drop(i, len(r.shares[i].values))
		}
		return
	}
	i := r.indexOf(job)
	if i < 0 {
		i, r.shares = len(r.shares), append(r.shares, share[T]{job: job})
		job.hasShare[r.kind] = true
	}
	r.shares[i].values = append(r.shares[i].values, reserved[T]{r.ever, *v})
	r.ever++
	r.len++
	if r.len > r.limit {
		i = r.firstToGo()
		r.drop(i, quarter(len(r.shares[i].values)))
	}
}

func (r *reserve[T]) countDropped(job *belonging, values int) {
	r.dropped += values
	job.dropped[r.kind] += values
}

func (r *reserve[T]) indexOf(job *belonging) int {
	return slices.IndexFunc(r.shares, func(s share[T]) bool { return s.job == job })
}

// firstToGo returns the index of the oldest share of a job that has ended, or else of the largest.
func (r *reserve[T]) firstToGo() (largest int) {
	for i, s := range r.shares {
		if !s.job.live {
			return i
		}
		if len(s.values) > len(r.shares[largest].values) {
			largest = i
		}
	}
	return largest
}

// quarter is how much a job gives up at a time, so that few tasks pay for choosing it.
func quarter(n int) int { return (n + 3) / 4 }

// drop drops the oldest values of a share.
func (r *reserve[T]) drop(i, gone int) {
	s := &r.shares[i]
	r.len -= gone
	r.countDropped(s.job, gone)
	s.values = slices.Delete(s.values, 0, gone)
	if cap(s.values) > 3*len(s.values) { // Each job may once have had the whole reserve.
		s.values = slices.Clone(s.values)
	}
	if len(s.values) == 0 {
		s.job.hasShare[r.kind] = false
		r.shares = slices.Delete(r.shares, i, i+1)
	}
}

// of returns the values of one job, oldest first.
func (r *reserve[T]) of(job *belonging) []reserved[T] {
	if i := r.indexOf(job); i >= 0 {
		return r.shares[i].values
	}
	return nil
}

// each calls f with all values, those of each job together and oldest first.
func (r *reserve[T]) each(f func(*T)) {
	for _, s := range r.shares {
		for i := range s.values {
			f(&s.values[i].value)
		}
	}
}

// all copies the values, oldest first. They are older than all in the ring.
func (r *reserve[T]) all() []T {
	order := make([]*reserved[T], 0, r.len)
	for _, s := range r.shares {
		for i := range s.values {
			order = append(order, &s.values[i])
		}
	}
	slices.SortFunc(order, func(a, b *reserved[T]) int { return cmp.Compare(a.number, b.number) })
	all := make([]T, len(order))
	for i := range order {
		all[i] = order[i].value
	}
	return all
}
