package objects

import (
	"maps"

	"github.com/raygo/raygo/internal/model"
)

// stall counts a call of a job as waiting for the disk, until end is called. s.mu must not be held.
func (s *Store) stall(id model.JobID) (end func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stalled == nil {
		s.stalled = map[model.JobID]int{}
	}
	s.stalled[id]++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.stalled[id]--
		if s.stalled[id] == 0 {
			delete(s.stalled, id)
		}
	}
}

// Stalled counts, for each job, the calls that wait for room, or for spilled objects to be read back.
func (s *Store) Stalled() map[model.JobID]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.stalled)
}

// SpilledIDs lists up to most of the objects that Info reports as Spilled.
func (s *Store) SpilledIDs(most int) (ids []model.ObjectID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.table.spilled+s.table.mapped == 0 {
		return nil
	}
	for _, j := range s.table.jobs {
		for id, e := range j.entries {
			if len(ids) < most && (e.state == Spilled || e.mapped && e.state == InMemory) {
				ids = append(ids, id)
			}
		}
	}
	return ids
}
