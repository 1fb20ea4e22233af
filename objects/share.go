package objects

import (
	"slices"

	"github.com/raygo/raygo"
)

// weigh counts an entry in committed while it cannot be evicted: it is being
// written or pinned, or there is no disk that could take it and no other peer has
// it. It is called after each change of these.
func (s *Store) weigh(e *entry) {
	stays := s.disk == nil && e.state == InMemory && !e.copied && !e.deleted
	if fixed := e.state == Writing || e.pins > 0 || stays; fixed != e.fixed {
		e.fixed = fixed
		n := e.pages()
		if !fixed {
			n = -n
		}
		s.commit(e.job, n)
	}
}

func (s *Store) commit(j *job, n int64) {
	s.committed += n
	j.committed += n
}

// mostOfRest is how much a job may have of what jobs share, as a multiple of what
// is left then. So there is always something left for one more, however many take
// all that they can get, and one alone has nearly all. (Choudhury and Hahne,
// "Dynamic Queue Length Thresholds for Shared-Memory Packet Switches", 1998.)
const mostOfRest = 7

// fits reports whether a job may write n more bytes. With a disk, who writes keeps
// nobody out for long. Without one it has the room until it deletes the object, so
// it has to leave some to others; one object may be of any size.
func (s *Store) fits(j *job, n int64) bool {
	left := s.limit - s.committed - n
	return left >= 0 && (s.disk != nil || j.committed == 0 || j.committed+n <= mostOfRest*left)
}

// mayWait reports whether a job of which so many calls wait may have one more do
// so beside all that wait.
func (s *Store) mayWait(its, all int) bool {
	left := s.cfg.MaxWaiting - all
	return left > 0 && its < mostOfRest*left
}

// waits counts the calls that wait to be admitted.
func (s *Store) waits() (allocs, pins int) {
	for _, j := range s.waiting {
		allocs += len(j.allocs)
		pins += len(j.pins)
	}
	return allocs, pins
}

// Waits reports whether something of a job waits for room.
func (s *Store) Waits(id raygo.JobID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	j := s.jobs[id]
	return j != nil && (len(j.allocs)+len(j.pins) > 0 ||
		slices.ContainsFunc(s.claims, func(c claim) bool { return s.claimJob(c) == j }))
}

// queue notes that a call of j is going to wait.
func (s *Store) queue(j *job) {
	if len(j.allocs)+len(j.pins) == 0 && !slices.Contains(s.waiting, j) {
		s.waiting = append(s.waiting, j)
	}
}

// admit moves waiting calls to claims while what cannot be evicted leaves room for
// them: Allocs first. The calls of a job go in order, and wait for no other job's:
// the job that has least is first.
func (s *Store) admit() {
	if len(s.waiting) == 0 {
		return
	}
	for j := s.least(s.allocFits); j != nil; j = s.least(s.allocFits) {
		s.admitAlloc(j)
	}
	for j := s.least(s.pinFits); j != nil; j = s.least(s.pinFits) {
		w := j.pins[0]
		if _, _, err := s.inspect(w.ids); err != nil {
			s.failPin(w, err)
			continue
		}
		j.pins = slices.Delete(j.pins, 0, 1)
		s.admitPin(w)
	}
	s.waiting = slices.DeleteFunc(s.waiting, func(j *job) bool { return len(j.allocs)+len(j.pins) == 0 })
}

// least is the job with the least committed of those of which something may go on.
func (s *Store) least(may func(*job) bool) *job {
	var found *job
	for _, j := range s.waiting {
		if (found == nil || j.committed < found.committed) && may(j) {
			found = j
		}
	}
	return found
}

func (s *Store) allocFits(j *job) bool {
	return len(j.allocs) > 0 && s.fits(j, int64(roundUp(j.allocs[0].size)))
}

// pinFits is true, too, of one that fails now.
func (s *Store) pinFits(j *job) bool {
	if len(j.pins) == 0 {
		return false
	}
	fresh, _, err := s.inspect(j.pins[0].ids)
	return err != nil || s.committed+fresh <= s.limit
}

func (s *Store) admitAlloc(j *job) {
	w := j.allocs[0]
	j.allocs = slices.Delete(j.allocs, 0, 1)
	if old := j.entries[w.id]; old != nil {
		w.err = existsError(old)
		close(w.done)
		return
	}
	n := int64(roundUp(w.size))
	s.commit(j, n)
	s.promised += n
	s.claims = append(s.claims, claim{alloc: w})
}
