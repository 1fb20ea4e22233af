package objects

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// pinWait is a Pin that waits. Store.mu guards it until done is closed.
type pinWait struct {
	job *job // of the first of ids
	ids []model.ObjectID
	// overflow is from Store.overflowTimer. After it has fired, overflows is set: then the objects that
	// find no memory are restored into the overflow.
	overflow  <-chan time.Time
	overflows bool
	// admitted is closed when the Pin has been promised its memory.
	admitted chan struct{}
	pinned   []*entry // set on admission, in the order of ids
	// left counts the objects whose restore has not ended. The Pin succeeds at 0.
	left int
	done chan struct{}
	err  error
}

// TryPin pins all of the objects or none. It reports false if it would have to wait.
func (s *Store) TryPin(ids []model.ObjectID) ([]Extent, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.tryPin(ids)
}

// tryPin is TryPin with mu held.
func (s *Store) tryPin(ids []model.ObjectID) ([]Extent, bool) {
	out := make([]Extent, len(ids))
	for i, id := range ids {
		e := s.table.find(id)
		if e == nil || e.state != InMemory || (!e.unevictable && e.pages() > max(s.table.left(e.job), 0)) {
			for _, done := range ids[:i] {
				s.allocator.unpin(s.table.find(done))
			}
			return nil, false
		}
		s.table.pin(e)
		out[i] = e.extent()
	}
	return out, true
}

// Pin pins all of the objects or none, restoring the spilled ones. While pinned,
// an object stays where its Extent says. The Pins of a job are admitted in order
// of arrival, each when there is room for all of it at once, but one whose objects
// are all in memory goes ahead. A Pin that waits for long uses the job's overflow instead.
func (s *Store) Pin(ctx context.Context, ids []model.ObjectID) ([]Extent, error) {
	w, out, err := s.enqueuePin(ids, true)
	if w != nil {
		out, err = s.waitPin(ctx, w)
	}
	if _, restoring := errors.AsType[*RestoreError](err); restoring && errors.Is(err, ErrOutOfDisk) {
		out, err = s.pinInMemory(ctx, ids, err)
	}
	if err != nil {
		return nil, fmt.Errorf("pin %d objects: %w", len(ids), err)
	}
	return out, nil
}

// pinInMemory waits for memory after all, because the overflow has failed with diskErr.
func (s *Store) pinInMemory(ctx context.Context, ids []model.ObjectID, diskErr error) ([]Extent, error) {
	w, out, err := s.enqueuePin(ids, false)
	switch {
	case errors.Is(err, ErrTooLarge):
		return nil, diskErr
	case w != nil:
		return s.waitPin(ctx, w)
	}
	return out, err
}

// enqueuePin pins the objects at once and returns their extents, or else queues the Pin and returns
// that.
func (s *Store) enqueuePin(ids []model.ObjectID, mayOverflow bool) (*pinWait, []Extent, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if out, ok := s.tryPin(ids); ok {
		return nil, out, nil
	}
	if s.done {
		return nil, nil, ErrClosed
	}
	_, total, err := s.table.sizeOf(ids)
	if err != nil {
		return nil, nil, err
	}
	j := s.table.jobs[ids[0].Job()]
	mayOverflow = mayOverflow && j.overflow.usable()
	if total > s.cfg.Limit && !mayOverflow {
		return nil, nil, fmt.Errorf("%w: together they have %d bytes, and the store holds %d",
			ErrTooLarge, total, s.cfg.Limit)
	}
	if _, n := s.allocator.waits(); !s.allocator.mayWait(len(j.pins), n) {
		return nil, nil, fmt.Errorf("%w: %d sets of objects wait already, %d of them of this job",
			ErrStoreFull, n, len(j.pins))
	}
	w := &pinWait{job: j, ids: ids, admitted: make(chan struct{}), done: make(chan struct{})}
	if mayOverflow {
		w.overflow = s.overflowTimer(j, total)
	}
	s.allocator.queue(j)
	j.pins = append(j.pins, w)
	s.allocator.advance()
	return w, nil, nil
}

// waitPin waits for a queued Pin. Only ctx limits the wait for admission. After that, the Pin fails
// if an object still has no range after PutWait.
func (s *Store) waitPin(ctx context.Context, w *pinWait) ([]Extent, error) {
	defer s.stall(w.job.id)()
	admitted, timeout := w.admitted, (<-chan time.Time)(nil)
	for {
		select {
		case <-w.done:
			return s.pinResult(w)
		case <-w.overflow:
			s.overflowPin(w)
		case <-admitted:
			// Once admitted, it gets its room unless spilling fails.
			timer := time.NewTimer(s.cfg.PutWait)
			defer timer.Stop()
			admitted, timeout = nil, timer.C
		case <-ctx.Done():
			s.giveUpPin(w, func() error { return ctx.Err() }, true)
			return s.pinResult(w)
		case <-timeout:
			timeout = nil
			s.giveUpPin(w, func() error { return s.whyNoRoom(w.job) }, false)
		}
	}
}

// overflowPin lets a Pin use the overflow, unless it has been admitted.
func (s *Store) overflowPin(w *pinWait) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w.pinned == nil && w.err == nil {
		w.overflows = true
		w.job.overflow.turnTo()
		s.allocator.advance()
	}
}

func (s *Store) pinResult(w *pinWait) ([]Extent, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w.err != nil {
		return nil, w.err
	}
	out := make([]Extent, len(w.pinned))
	for i, e := range w.pinned {
		out[i] = e.extent()
	}
	return out, nil
}

// giveUpPin fails a waiting Pin. Unless always is set, it spares a Pin whose objects all have their
// ranges and are being restored.
func (s *Store) giveUpPin(w *pinWait, why func() error, always bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case <-w.done:
		return
	default:
	}
	for _, e := range w.pinned {
		always = always || e.state == Restoring && e.ext.Size == 0
	}
	if !always {
		return
	}
	s.allocator.failPin(w, why())
	s.allocator.advance()
}

// Unpin gives back one pin of each object. Objects of closed jobs are passed over. An object whose range of the
// arena's file is locked stays pinned until that lock ends.
func (s *Store) Unpin(ids ...model.ObjectID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range ids {
		j := s.table.jobs[id.Job()]
		if j == nil {
			continue
		}
		if e := j.entries[id]; e != nil && e.pins > 0 && !s.keepsForChild(e) {
			s.allocator.unpin(e)
		}
	}
	s.allocator.advance()
}
