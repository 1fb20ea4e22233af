package objects

import (
	"errors"
	"fmt"
	"io"
	"time"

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
		if e.mapped && e.busy == 1 { // nobody reads the spill file, and one copy on disk is enough
			sp.files.drop(e)
		}
	} else {
		sp.cfg.Logger.Error("restore", "object", e.id, "err", err)
		if !e.job.closed {
			sp.mem.free(e)
		}
		e.state = Spilled
	}
	for _, w := range waiters {
		if err != nil {
			sp.allocator.failPin(w, err)
			continue
		}
		w.left--
		if w.left == 0 && w.err == nil {
			close(w.done)
		}
	}
	if err != nil {
		e.mapped = false // only now, for its pins were counted without memory
		sp.table.recountDisk(e)
	}
	sp.allocator.letGo(e)
}

// readBack copies a spilled object into its range, and checks it on the way.
func (sp *spiller) readBack(e *entry) error {
	if e.mapped {
		sp.cfg.makeRoom(e.size, nil)
		if err := e.job.overflow.reserve(e.ext, sp.cfg.DiskHigh); err != nil {
			return &RestoreError{e.id, err}
		}
	}
	buf := takeBlock()
	defer giveBlock(buf)
	for off := int64(0); off < int64(e.size); off += copyStep {
		b := (*buf)[:min(copyStep, int64(e.size)-off)]
		if err := sp.readChecked(e, b, off); err != nil {
			return &RestoreError{e.id, err}
		}
		if _, err := e.writeAt(b, off); err != nil {
			return &RestoreError{e.id, err}
		}
	}
	return nil
}

// readChecked reads whole chunks from disk and compares them with their checksums, trying again when
// that fails. The entry is held, so that its place on disk does not change.
func (sp *spiller) readChecked(e *entry, b []byte, off int64) error {
	var last error
	for try := range readTries {
		if try > 0 {
			<-time.After(backoff.After(try-1, firstBackoff, lastBackoff))
		}
		n, err := e.disk.file.ReadAt(b, e.disk.off+off)
		switch {
		case n == len(b):
			err = e.disk.sums.check(b, off)
		case err == nil || errors.Is(err, io.EOF):
			err = fmt.Errorf("the spill file ends early: %w", ErrCorrupt)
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

// readDisk fills p from a spilled object, starting at off. Only checked bytes count as read.
func (sp *spiller) readDisk(e *entry, p []byte, off int64) (int, error) {
	buf := takeBlock()
	defer giveBlock(buf)
	n := 0
	for n < len(p) {
		at := off + int64(n)
		skip := at % chunkSize
		chunks := (skip + int64(len(p)-n) + chunkSize - 1) / chunkSize
		b := (*buf)[:min(chunks*chunkSize, copyStep, int64(e.size)-(at-skip))]
		if err := sp.readChecked(e, b, at-skip); err != nil {
			return n, err
		}
		n += copy(p[n:], b[skip:])
	}
	return n, nil
}
