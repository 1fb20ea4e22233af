package objects

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// punchStep is how much memory is given back at a time.
const punchStep = 256 << 20

// Run hashes, spills, restores and gives memory back until ctx is done. It
// returns when all its goroutines have ended and all memory and files are gone;
// the Store cannot be used again.
func (s *Store) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	wg.Go(func() { s.hasher.loop(ctx) })
	for range s.cfg.IOWorkers {
		wg.Go(s.ioLoop)
	}
	wg.Go(func() { s.trimLoop(ctx) })
	<-ctx.Done()
	s.stop()
	wg.Wait()
	return s.removeAll()
}

// stop fails everybody who waits and lets the workers end.
func (s *Store) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.done = true
	s.allocator.failAllocs(ErrClosed, func(*allocWait) bool { return true })
	s.allocator.failPins(ErrClosed, func(model.ObjectID) bool { return true })
	for _, j := range s.table.jobs {
		for _, e := range j.entries {
			for len(e.waiters) > 0 {
				s.allocator.failPin(e.waiters[0], ErrClosed)
			}
		}
	}
	if s.spiller.wake != nil {
		s.spiller.wake.Stop()
	}
	s.work.Broadcast()
}

// unused reports whether a job's arena can be unmapped. An arena that is in use at shutdown stays
// mapped until the process ends.
func (s *Store) unused(j *job) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return j.busy == 0
}

// removeAll closes all arenas and removes all spill files, once the workers have ended.
func (s *Store) removeAll() error {
	s.mu.Lock()
	files := map[*spillFile]bool{}
	jobs := s.mem.closing
	for _, j := range s.table.jobs {
		jobs = append(jobs, j)
		for _, e := range j.entries {
			if e.disk != nil {
				files[e.disk.file] = true
			}
		}
	}
	for _, t := range s.files.trash {
		files[t.file] = true
	}
	clear(s.table.jobs)
	s.mu.Unlock()
	var err error
	for f := range files {
		err = errors.Join(err, f.close())
	}
	for _, j := range jobs {
		if s.unused(j) {
			err = errors.Join(err, j.window.close())
		}
		err = errors.Join(err, j.closeOverflow(), j.arena.Close())
	}
	if s.disk != nil {
		err = errors.Join(err, s.disk.close())
	}
	if err != nil {
		return fmt.Errorf("close object store: %w", err)
	}
	return nil
}

// ioLoop is one I/O worker: it does what next finds until the store ends.
func (s *Store) ioLoop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for !s.done {
		op := s.next()
		if op == nil {
			s.work.Wait()
			continue
		}
		s.mu.Unlock()
		op()
		s.mu.Lock()
	}
}

// next returns the most useful I/O to do, to be run without the mutex, or nil. Restores come first.
// They have their range and never wait for a spill, so even a single worker cannot deadlock.
func (s *Store) next() func() {
	if len(s.allocator.restores) > 0 {
		e := s.allocator.restores[0]
		s.allocator.restores[0] = nil
		s.allocator.restores = s.allocator.restores[1:]
		return func() { s.spiller.restore(e) }
	}
	if u := s.mem.unmapped; len(u) > 0 {
		s.mem.unmapped = nil
		return func() { s.freeMapped(u) }
	}
	if j := s.mem.takeClosed(); j != nil {
		return func() { s.freeJob(j) }
	}
	if op := s.makeRoom(); op != nil {
		return op
	}
	if d := s.table.dropped; len(d) > 0 {
		s.table.dropped = nil
		return func() { s.cfg.Dropped(d) }
	}
	if len(s.files.trash) > 0 {
		t := s.files.trash
		s.files.trash = nil
		return func() { s.files.emptyTrash(t) }
	}
	return nil
}

// makeRoom frees memory the cheapest way: it punches retained ranges, then evicts objects that
// exist elsewhere, then spills.
func (s *Store) makeRoom() func() {
	for short := s.allocator.shortage(); short > 0; short = s.allocator.shortage() {
		if j, ext, ok := s.retainedRange(uint64(short)); ok {
			return func() { s.punch(j, ext) }
		}
		if !s.allocator.evict() {
			return s.spiller.next(short - s.spiller.spilling)
		}
	}
	return nil
}

// retainedRange takes retained memory of the job that has most, to be punched.
func (s *Store) retainedRange(n uint64) (*job, Extent, bool) {
	var most *job
	for _, j := range s.table.jobs {
		if most == nil || j.ranges.warm.total > most.ranges.warm.total {
			most = j
		}
	}
	if most == nil || most.ranges.warm.total == 0 {
		return nil, Extent{}, false
	}
	ext, _ := s.mem.takeToPunch(most, min(roundUp(n), punchStep))
	return most, ext, true
}

// punch gives a range back that takeToPunch took.
func (s *Store) punch(j *job, ext Extent) {
	err := j.punchArena(ext)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mem.endPunch(j, ext, err == nil)
	if err != nil { // it stays held until the job closes: trying again would fail again
		s.cfg.Logger.Error("give memory back", "job", j.id, "err", err)
		return
	}
	s.allocator.advance()
}

// freeJob gives back the memory of a closed job, even if a process still maps it without a lock.
func (s *Store) freeJob(j *job) {
	size := j.ranges.used()
	all := Extent{0, s.cfg.ArenaSize}
	err := errors.Join(j.window.close(), j.punchUnlocked(all), j.closeOverflow(), j.arena.Close())
	if err != nil {
		s.cfg.Logger.Error("free the memory of a job", "job", j.id, "err", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mem.jobFreed(size)
	s.allocator.advance()
}

// trimLoop gives back retained memory that was not needed for a while.
func (s *Store) trimLoop(ctx context.Context) {
	tick := time.NewTicker(s.cfg.Idle)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			s.trim(ctx)
		}
	}
}

// trim returns to the system each job's retained memory that has gone unused since the last trim.
func (s *Store) trim(ctx context.Context) {
	s.mu.Lock()
	jobs := make([]*job, 0, len(s.table.jobs))
	for _, j := range s.table.jobs {
		jobs = append(jobs, j)
	}
	s.mu.Unlock()
	for _, j := range jobs {
		s.mu.Lock()
		todo := j.idle
		for todo > 0 && !j.closed && ctx.Err() == nil {
			ext, ok := s.mem.takeToPunch(j, min(todo, punchStep))
			if !ok {
				break
			}
			todo -= ext.Size
			s.mu.Unlock()
			s.punch(j, ext)
			s.mu.Lock()
		}
		j.idle = j.ranges.warm.total
		s.mu.Unlock()
	}
}
