package history

import (
	"cmp"
	"maps"
	"slices"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/internal/eviction"
)

// reserveShare says how large a reserve is: a tenth of its ring.
const reserveShare = 10

// reserve keeps the values of running jobs that other jobs have pushed out of a ring. A busy job would otherwise erase
// the history of a quiet one.
type reserve[T any] struct {
	limit int
	// len counts the values that it has, and ever those that it has taken.
	len, ever int
	ofJob     map[raygo.JobID][]reserved[T]
}

type reserved[T any] struct {
	number int // from reserve.ever
	value  T
}

// offer is called with the oldest value of the ring, its job, and the job whose value takes its place.
func (r *reserve[T]) offer(v *T, job, pusher raygo.JobID, runs func(raygo.JobID) bool) {
	if job == pusher || !runs(job) {
		return
	}
	if r.ofJob == nil {
		r.ofJob = map[raygo.JobID][]reserved[T]{}
	}
	r.ofJob[job] = append(r.ofJob[job], reserved[T]{r.ever, *v})
	r.ever++
	r.len++
	if r.len > r.limit {
		r.halve(eviction.Choose(r.sizes, int64(r.limit), runs))
	}
}

func (r *reserve[T]) sizes(yield func(raygo.JobID, int64) bool) {
	oldestFirst := func(a, b raygo.JobID) int { return cmp.Compare(r.ofJob[a][0].number, r.ofJob[b][0].number) }
	for _, job := range slices.SortedFunc(maps.Keys(r.ofJob), oldestFirst) {
		if !yield(job, int64(len(r.ofJob[job]))) {
			return
		}
	}
}

// halve drops the older half of a job's values, so that few tasks pay for choosing the job.
func (r *reserve[T]) halve(job raygo.JobID) {
	values := r.ofJob[job]
	gone := (len(values) + 1) / 2
	r.len -= gone
	r.ofJob[job] = slices.Clone(values[gone:])
	if gone == len(values) {
		delete(r.ofJob, job)
	}
}

// all copies the values, oldest first. They are older than all in the ring.
func (r *reserve[T]) all() []T {
	order := make([]*reserved[T], 0, r.len)
	for _, values := range r.ofJob {
		for i := range values {
			order = append(order, &values[i])
		}
	}
	slices.SortFunc(order, func(a, b *reserved[T]) int { return cmp.Compare(a.number, b.number) })
	all := make([]T, len(order))
	for i := range order {
		all[i] = order[i].value
	}
	return all
}
