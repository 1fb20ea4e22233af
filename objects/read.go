package objects

import (
	"context"
	"fmt"
	"io"

	"github.com/raygo/raygo/internal/model"
)

// Read copies bytes of a sealed object, starting at off. A spilled object is read from disk and
// checked, but not restored. Read returns io.EOF at the end.
func (s *Store) Read(ctx context.Context, id model.ObjectID, off int64, p []byte) (int, error) {
	if off < 0 {
		return 0, fmt.Errorf("read object %s: negative offset", id)
	}
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	s.moves.Add(1)
	s.mu.Lock()
	e, err := s.table.sealed(id)
	if err != nil {
		s.mu.Unlock()
		return 0, fmt.Errorf("read object %s: %w", id, err)
	}
	e.hold()
	r := s.readerOf(e)
	s.mu.Unlock()
	defer s.release(e)
	if uint64(off) >= e.size {
		return 0, io.EOF
	}
	n, err := r.ReadAt(p[:min(uint64(len(p)), e.size-uint64(off))], off)
	if err != nil {
		return n, fmt.Errorf("read object %s: %w", id, err)
	}
	return n, nil
}

// reader reads an object that is held.
type reader struct {
	e *entry
	// spiller is set if the bytes are in a spill file only.
	spiller *spiller
}

// readerOf reads an object from where it is now. mu is held.
func (s *Store) readerOf(e *entry) reader {
	if e.state == InMemory {
		return reader{e: e}
	}
	return reader{e: e, spiller: s.spiller}
}

// ReadAt fails once the object is deleted, so that its range is freed sooner.
func (r reader) ReadAt(p []byte, off int64) (int, error) {
	switch {
	case r.e.unwanted.Load():
		return 0, ErrNotFound
	case r.spiller != nil:
		return r.spiller.readDisk(r.e, p, off)
	}
	return r.e.readAt(p, off)
}
