// Package eviction chooses the job whose output or history is evicted when the total for all jobs reaches its limit.
package eviction

import (
	"iter"

	"github.com/raygo/raygo/internal/model"
)

// largeShare says that a job is large if it has more than this part of the limit: a quarter.
const largeShare = 4

// Choose returns the job that gives way, or zero if there is none. pieces yields what is kept, oldest first.
//
// A large job goes first, so that it cannot erase all others. Then the oldest job that has ended does, and only then
// the running job that has most.
func Choose(pieces iter.Seq2[model.JobID, int64], limit int64, runs func(model.JobID) bool) model.JobID {
	var largest, ended model.JobID
	sizes := map[model.JobID]int64{}
	for job, size := range pieces {
		sizes[job] += size
		if sizes[job] > sizes[largest] {
			largest = job
		}
		if ended.IsZero() && !runs(job) {
			ended = job
		}
	}
	if ended.IsZero() || sizes[largest] > limit/largeShare {
		return largest
	}
	return ended
}
