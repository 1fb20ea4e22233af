package objects

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// allocWait is an Alloc that waits for room. Store.mu guards it until done is closed.
type allocWait struct {
	id   model.ObjectID
	size uint64
	job  *job
	// overflow is from Store.overflowTimer.
	overflow <-chan time.Time
	// done is closed when the wait is over. Then either got is the new object, or err says why
	// there is none.
	done chan struct{}
	got  *entry
	err  error
}

// TryAlloc is like Alloc, but reports false instead of waiting or evicting.
func (s *Store) TryAlloc(id model.ObjectID, size uint64) (Extent, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	j := s.table.jobs[id.Job()]
	if j == nil || size > uint64(s.cfg.Limit) || j.entries[id] != nil || len(s.allocator.waiting) > 0 {
		return Extent{}, false
	}
	n := int64(roundUp(size))
	if s.mem.used-s.mem.retained+s.allocator.promised+n > s.cfg.Limit || !s.table.fits(j, n) {
		return Extent{}, false
	}
	ext, g, ok := s.mem.take(j, uint64(n), s.cfg.Limit-s.mem.used-s.allocator.promised)
	if !ok {
		return Extent{}, false
	}
	s.table.commit(j, n)
	return s.table.addWriting(j, id, size, ext, g).extent(), true
}

// Alloc makes room for an object, evicting others where needed. It waits behind the Allocs of its job that
// came before it, until none has got room for PutWait. If nothing can be evicted, the room is in the job's overflow.
func (s *Store) Alloc(ctx context.Context, id model.ObjectID, size uint64) (Extent, error) {
	e, err := s.alloc(ctx, id, size)
	if err != nil {
		return Extent{}, fmt.Errorf("allocate %d bytes for object %s: %w", size, id, err)
	}
	return e.extent(), nil
}

// alloc finds room in memory, or else on disk. If the disk is full, memory may yet become free.
func (s *Store) alloc(ctx context.Context, id model.ObjectID, size uint64) (*entry, error) {
	e, err := s.allocMemory(ctx, id, size, true)
	if !errors.Is(err, errOverflow) {
		return e, err
	}
	e, diskErr := s.allocMapped(id, size)
	if !errors.Is(diskErr, ErrOutOfDisk) || size > uint64(s.cfg.Limit) {
		return e, diskErr
	}
	e, err = s.allocMemory(ctx, id, size, false)
	if errors.Is(err, ErrStoreFull) {
		err = fmt.Errorf("%w; %w", diskErr, err)
	}
	return e, err
}

// allocMemory queues a request for room and waits for it, until ctx ends or the queue has stood still for PutWait.
// With mayOverflow it can fail with errOverflow.
func (s *Store) allocMemory(ctx context.Context, id model.ObjectID, size uint64, mayOverflow bool) (*entry, error) {
	w, err := s.enqueueAlloc(id, size, mayOverflow)
	if err != nil {
		return nil, err
	}
	defer s.stall(id.Job())()
	select {
	case <-w.done:
		return w.got, w.err
	default:
	}
	timer := time.NewTimer(s.cfg.PutWait)
	defer timer.Stop()
	for {
		select {
		case <-w.done:
			return w.got, w.err
		case <-w.overflow:
			s.overflowAlloc(w)
		case <-ctx.Done():
			s.giveUpAlloc(w, func() error { return ctx.Err() })
		case <-timer.C:
			if left := s.cfg.PutWait - s.sinceAdmission(w.job); left > 0 {
				timer.Reset(left)
			} else {
				s.giveUpAlloc(w, func() error { return s.whyNoRoom(w.job) })
			}
		}
	}
}

func (s *Store) sinceAdmission(j *job) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(j.lastAdmitted)
}

// overflowAlloc ends the wait with errOverflow, unless the request has been admitted.
func (s *Store) overflowAlloc(w *allocWait) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Contains(w.job.allocs, w) && w.job.overflow.usable() {
		w.job.overflow.turnTo()
		s.allocator.failAllocs(errOverflow, func(o *allocWait) bool { return o == w })
		s.allocator.advance()
	}
}

// enqueueAlloc adds a request to its job's queue, and grants it at once if there is room.
func (s *Store) enqueueAlloc(id model.ObjectID, size uint64, mayOverflow bool) (*allocWait, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	j := s.table.jobs[id.Job()]
	switch {
	case s.done:
		return nil, ErrClosed
	case j == nil:
		return nil, ErrNoJob
	case size > uint64(s.cfg.Limit) && j.overflow.usable():
		return nil, errOverflow
	case size > uint64(s.cfg.Limit):
		return nil, fmt.Errorf("%w: it has %d bytes, and the store holds %d", ErrTooLarge, size, s.cfg.Limit)
	case j.entries[id] != nil:
		return nil, existsError(j.entries[id])
	}
	if n, _ := s.allocator.waits(); !s.allocator.mayWait(len(j.allocs), n+len(s.allocator.claims)) {
		return nil, fmt.Errorf("%w: %d calls are already waiting for free space, %d of them from this job",
			ErrStoreFull, n+len(s.allocator.claims), len(j.allocs))
	}
	w := &allocWait{id: id, size: size, job: j, done: make(chan struct{})}
	if mayOverflow {
		w.overflow = s.overflowTimer(j, int64(size))
	}
	s.allocator.queue(j)
	j.allocs = append(j.allocs, w)
	s.allocator.advance()
	return w, nil
}

// existsError returns the ErrExists for an ID that e has already.
func existsError(e *entry) error {
	if e.deleted {
		return fmt.Errorf("%w: it was deleted, but %d readers still have it", ErrExists, e.pins)
	}
	return fmt.Errorf("%w (%s)", ErrExists, e.state)
}

// giveUpAlloc ends the wait with an error unless room came just before.
func (s *Store) giveUpAlloc(w *allocWait, why func() error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case <-w.done:
		return
	default:
	}
	err := why()
	s.allocator.failAllocs(err, func(o *allocWait) bool { return o == w })
	s.allocator.advance()
}

// whyNoRoom builds the error for a call that waited too long. mu is held.
func (s *Store) whyNoRoom(j *job) error {
	spillErr := s.spiller.err
	if s.table.dirty.first == nil {
		spillErr = nil // there is nothing that could be spilled
	}
	if errors.Is(spillErr, ErrOutOfDisk) {
		return fmt.Errorf("%w: nothing more can be spilled, and %d of %d bytes of memory are in use",
			spillErr, s.mem.used-s.mem.retained, s.cfg.Limit)
	}
	why := fmt.Sprintf(
		"limit %d, pinned %d, being written %d, %d of those bytes are this job's, no free space after %v",
		s.cfg.Limit, s.table.pinned, s.table.writing, j.committed, s.cfg.PutWait)
	switch {
	case spillErr != nil:
		return fmt.Errorf("%w: %s, spilling fails: %w", ErrStoreFull, why, spillErr)
	case s.disk == nil:
		return fmt.Errorf("%w: %s, spilling is off", ErrStoreFull, why)
	}
	return fmt.Errorf("%w: %s", ErrStoreFull, why)
}

// Seal declares an object complete. From then on it may be pinned, read and evicted.
func (s *Store) Seal(id model.ObjectID) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, err := s.table.unsealed(id)
	if err != nil {
		return fmt.Errorf("seal object %s: %w", id, err)
	}
	s.seal(e)
	return nil
}

// seal makes a written object evictable and has it hashed, or removes it if it was deleted
// meanwhile. mu is held.
func (s *Store) seal(e *entry) {
	s.table.endWriting(e)
	if e.deleted {
		s.table.reap(e)
		s.allocator.advance()
		return
	}
	s.table.markUsed(e)
	s.hasher.enqueue(e)
	s.allocator.advance()
}

// Abort forgets an object that will never be sealed. Its writer must be gone.
func (s *Store) Abort(id model.ObjectID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e, err := s.table.unsealed(id); err == nil {
		s.table.discard(e)
		s.allocator.advance()
	}
}

// Delete removes an object. A pinned object is removed at its last Unpin, an unsealed one at Seal
// or Abort.
func (s *Store) Delete(id model.ObjectID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.table.find(id); e != nil {
		e.deleted = true
		e.unwanted.Store(true)
		s.table.recount(e)
		s.table.reap(e)
		s.allocator.advance()
	}
}
