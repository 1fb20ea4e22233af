package objects

import (
	"fmt"

	"github.com/raygo/raygo"
)

// Draft is a name to write under that no object has. A value may be made here while it
// is being brought here, or be made twice: each writes a draft, and the first that is
// whole becomes the object.
func (s *Store) Draft(job raygo.JobID) raygo.ObjectID {
	return raygo.NewTaskID(job, ^raygo.ProcID(0), s.drafts.Add(1)).Object(0)
}

// Written says that nothing more will be written to a draft. It may go to disk until
// SealAs or Abort says what becomes of it: a task with many results has room for one of
// them at a time, and waits for the next without one that is half there.
func (s *Store) Written(draft raygo.ObjectID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e, err := s.table.unsealed(draft); err == nil && !e.written && !e.deleted {
		e.written = true
		s.table.endWriting(e)
		s.table.list(e)
		s.room.advance()
	}
}

// SealAs declares a draft complete and gives it the object's name. What is here of the
// object already stays, with its size, and the draft goes: a value does not change, and
// there may be readers. It is no copy from then on that may be dropped.
func (s *Store) SealAs(draft, id raygo.ObjectID) (size uint64, err error) {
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
		s.hasher.soon(e)
	} else {
		s.seal(e)
	}
	return e.size, nil
}

// Keep makes a copy of another peer's object one that is spilled, and not dropped, when
// room is short. It reports false if the object is not here.
func (s *Store) Keep(id raygo.ObjectID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.table.revive(id)
	if e != nil {
		s.keep(e)
	}
	return e != nil
}

func (s *Store) keep(e *entry) {
	e.copied = false
	s.table.weigh(e)
	s.table.list(e)
	s.room.advance()
}

// Has reports whether an object is here, sealed. One that was deleted and still has
// readers is an object again: whoever asks needs it.
func (s *Store) Has(id raygo.ObjectID) (size uint64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.table.revive(id); e != nil {
		return e.size, true
	}
	return 0, false
}
