package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/backoff"
)

// restore reads an object back into its new range, verifies it, and wakes the Pins that wait for
// it.
func (sp *spiller) restore(e *entry) {
	err := sp.readBack(e)
	sp.mu.Lock()
	defer sp.mu.Unlock()
	waiters := e.waiters
	e.waiters = nil
	if err == nil {
		sp.restored += int64(e.size)
		e.state, e.damaged = InMemory, false
		sp.table.markUsed(e)
	} else {
		sp.cfg.Logger.Error("restore", "object", e.id, "err", err)
		if !e.job.closed {
			sp.mem.free(e)
		}
		e.state = Spilled
	}
	for _, w := range waiters {
		if err != nil {
			sp.room.failPin(w, err)
			continue
		}
		w.left--
		if w.left == 0 && w.err == nil {
			close(w.done)
		}
	}
	sp.room.letGo(e)
}

// readBack copies a spilled object into its range of the arena, and verifies each block.
func (sp *spiller) readBack(e *entry) error {
	buf := takeBlock()
	defer giveBlock(buf)
	for i := range e.manifest.Digests {
		b := (*buf)[:e.manifest.blockLen(i)]
		if err := sp.readBlock(e, i, b); err != nil {
			return &RestoreError{e.id, err}
		}
		if _, err := e.job.arena.WriteAt(b, int64(e.ext.Offset)+int64(i)*BlockSize); err != nil {
			return &RestoreError{e.id, err}
		}
	}
	return nil
}

// readBlock reads one block from disk and verifies it, trying again when that
// fails. The entry is held, so that its place on disk does not change.
func (sp *spiller) readBlock(e *entry, i int, b []byte) error {
	var last error
	for try := range readTries {
		if try > 0 {
			<-time.After(backoff.After(try-1, firstBackoff, lastBackoff))
		}
		_, err := e.disk.file.ReadAt(b, e.disk.off+int64(i)*BlockSize)
		if errors.Is(err, io.EOF) {
			err = nil // a short read fails the verification
		}
		if err == nil {
			err = e.manifest.VerifyBlock(i, b)
		}
		if err == nil {
			return nil
		}
		last = err
		sp.mu.Lock()
		sp.readErrors++
		done := sp.done
		sp.mu.Unlock()
		if done {
			return last
		}
	}
	sp.mu.Lock()
	defer sp.mu.Unlock()
	e.damaged = e.state != InMemory && errors.Is(last, ErrCorrupt)
	return last
}

// Read copies bytes of a sealed object, starting at off. A spilled object is read from disk and
// verified, but not restored. Read returns io.EOF at the end.
func (s *Store) Read(ctx context.Context, id raygo.ObjectID, off int64, p []byte) (int, error) {
	s.mu.Lock()
	e := s.table.find(id)
	var err error
	switch {
	case e == nil:
		err = ErrNotFound
	case e.state == Writing:
		err = ErrNotSealed
	case off < 0:
		err = errors.New("negative offset")
	}
	if err != nil {
		s.mu.Unlock()
		return 0, fmt.Errorf("read object %s: %w", id, err)
	}
	e.hold()
	inMemory := e.state == InMemory
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		s.room.letGo(e)
		s.mu.Unlock()
	}()
	if uint64(off) >= e.size {
		return 0, io.EOF
	}
	p = p[:min(uint64(len(p)), e.size-uint64(off))]
	if !inMemory {
		return s.spiller.readDisk(ctx, e, off, p)
	}
	n, err := e.job.arena.ReadAt(p, int64(e.ext.Offset)+off)
	if err != nil {
		return n, fmt.Errorf("read object %s: %w", id, err)
	}
	return n, nil
}

// readDisk fills p from a spilled object, starting at off. It reads and verifies whole blocks.
func (sp *spiller) readDisk(ctx context.Context, e *entry, off int64, p []byte) (int, error) {
	buf := takeBlock()
	defer giveBlock(buf)
	n := 0
	for n < len(p) {
		if err := ctx.Err(); err != nil {
			return n, err
		}
		i := int((off + int64(n)) / BlockSize)
		b := (*buf)[:e.manifest.blockLen(i)]
		if err := sp.readBlock(e, i, b); err != nil {
			return n, fmt.Errorf("read object %s: %w", e.id, err)
		}
		n += copy(p[n:], b[(off+int64(n))%BlockSize:])
	}
	return n, nil
}
