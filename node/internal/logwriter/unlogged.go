package logwriter

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched"
)

// A peer also saves medium values of jobs whose log it does not have. The job's owner deletes them. If the job ends
// while this peer is away, nobody does, and this peer cannot tell that from a job that waits for its log.

const (
	// forgetAfter is how long such files stay after their last change, while their job is not open here.
	forgetAfter = 7 * 24 * time.Hour
	// forgetEvery is how often that is checked. It gives the owners time to find a peer that has just started.
	forgetEvery = time.Hour
)

// keepsObjects reports whether the files that an earlier run has left of a job are of use, and loads those
// without a log. Large ones are left over from a log that was being deleted.
func (s *Store) keepsObjects(job model.JobID) bool {
	if s.dir.Has(job) {
		return true
	}
	s.loadObjects(job)
	return slices.ContainsFunc(s.Objects.List(job), func(id model.ObjectID) bool {
		m, _ := s.Objects.Manifest(id)
		return msg.IsMedium(m.Size)
	})
}

// forgetUnlogged deletes the files of jobs that have long been unheard of.
func (s *Store) forgetUnlogged() {
	for _, job := range slices.DeleteFunc(s.Objects.UnchangedSince(time.Now().Add(-forgetAfter)), s.dir.Has) {
		s.Loop.Turn(func() {
			if !slices.ContainsFunc(s.Loop.Core().Jobs(), func(v sched.JobView) bool { return v.ID == job }) {
				s.Logger.Info("delete the values of a job that has not been heard of for a week", "job", job)
				s.Fetcher.Unsave(job)
			}
		})
	}
}
