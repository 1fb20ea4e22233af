package objects

import (
	"fmt"

	"github.com/raygo/raygo/internal/model"
)

// Draft returns a new temporary ID to write an object under. If several writers produce the same object,
// each writes its own draft, and the first one sealed becomes the object. The ID has the highest process ID,
// to keep it apart from those of real objects.
func (s *Store) Draft(job model.JobID) model.ObjectID {
	return model.NewTaskID(job, ^model.ProcID(0), s.drafts.Add(1)).Object(0)
}

// Written marks a draft as fully written, so that it can be spilled while it waits for SealAs or
// Abort. A task with many results then needs memory for only one at a time.
func (s *Store) Written(draft model.ObjectID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e, err := s.table.unsealed(draft); err == nil && !e.written && !e.deleted {
		e.written = true
		s.table.endWriting(e)
		s.table.markUsed(e)
		s.allocator.advance()
	}
}

// SealAs seals a draft as object id and returns the object's size. If the object is already here,
// it may have readers, so it stays and the draft is discarded. Either way the object is kept, as by
// Keep.
func (s *Store) SealAs(draft, id model.ObjectID) (size uint64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, err := s.table.unsealed(draft)
	if err != nil {
		return 0, fmt.Errorf("seal object %s: %w", id, err)
	}
	if old := s.table.revive(id); old != nil {
		s.table.discard(e)
		s.keep(old)
		return old.size, nil
	}
	if err := s.table.rename(e, id); err != nil {
		return 0, fmt.Errorf("seal object %s: %w", id, err)
	}
	if e.written {
		e.written = false
		s.hasher.enqueue(e)
	} else {
		s.seal(e)
	}
	return e.size, nil
}

// Keep turns a copy of another peer's object into one of our own: when room is short, it is spilled
// instead of dropped. Keep reports false if the object is not here.
func (s *Store) Keep(id model.ObjectID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.table.revive(id)
	if e != nil {
		s.keep(e)
	}
	return e != nil
}

// keep is Keep for an entry. mu is held.
func (s *Store) keep(e *entry) {
	e.copied = false
	s.table.recount(e)
	s.table.markUsed(e)
	s.allocator.advance()
}

// Has reports whether a sealed object is here. If it was deleted but is still in use, Has undoes
// the deletion, because the caller needs the object.
func (s *Store) Has(id model.ObjectID) (size uint64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.table.revive(id); e != nil {
		return e.size, true
	}
	return 0, false
}
