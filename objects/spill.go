package objects

import (
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/backoff"
)

// How failing storage is treated: each read is tried readTries times; a write is
// tried again, in a new file, for as long as somebody waits for the room.
const (
	readTries    = 4
	firstBackoff = 20 * time.Millisecond
	lastBackoff  = time.Second
)

// spiller copies objects to disk and back, and backs off while writes fail. Methods that do I/O are
// called without mu.
type spiller struct {
	*shared
	mem       *memory
	files     *spillFiles
	table     *table
	allocator *allocator

	spilling  int64       // bytes being written to disk, which can be evicted afterwards
	err       error       // why the last write failed; nil after a good one
	retries   int         // failed writes in a row
	notBefore time.Time   // when a write may be tried again
	wake      *time.Timer // wakes the I/O workers at notBefore

	written, restored       int64 // bytes so far
	writeErrors, readErrors int64
}

// next picks objects to spill for a shortage of so many bytes, and returns the function that writes them. It
// returns nil if nothing can or need be spilled now. mu is held, and must not be for that function.
func (sp *spiller) next(short int64) func() {
	if short <= 0 || sp.disk == nil || time.Now().Before(sp.notBefore) {
		return nil
	}
	v := sp.victims(short)
	if len(v) == 0 {
		return nil
	}
	return func() { sp.spill(v) }
}

// victims picks and holds objects of one job to spill, least recently used first. It aims to cover
// the shortage, and takes more if that makes only a small batch.
func (sp *spiller) victims(short int64) []*entry {
	want := max(short, min(sp.cfg.FuseBytes, sp.cfg.Limit/8))
	var found []*entry
	for e, got := sp.table.dirty.first, int64(0); e != nil && got < want; e = e.next {
		if e.busy == 0 && (len(found) == 0 || e.job == found[0].job) {
			found = append(found, e)
			got += e.pages()
		}
	}
	for _, e := range found {
		e.hold()
		sp.spilling += e.pages()
	}
	return found
}

// spill writes the objects from victims to disk. Each can be evicted as soon as it is written.
func (sp *spiller) spill(victims []*entry) {
	var size uint64
	for _, e := range victims {
		size += e.size
	}
	sp.cfg.makeRoom(size, nil)
	err := sp.files.checkDisk()
	for _, e := range victims {
		var at location
		if err == nil {
			at, err = sp.writeOut(e)
		}
		sp.mu.Lock()
		sp.spilling -= e.pages()
		if err == nil {
			sp.spilled(e, at)
		}
		sp.allocator.letGo(e)
		for sp.allocator.shortage() > 0 && sp.mem.retained == 0 {
			// Evict at once, so that those who wait for room need not wait for the other victims.
			if !sp.allocator.evict() {
				break
			}
		}
		sp.mu.Unlock()
	}
	if err != nil {
		sp.cfg.makeRoom(size, err)
	}
	sp.mu.Lock()
	defer sp.mu.Unlock()
	sp.err = err
	if err == nil {
		sp.retries = 0
		sp.allocator.advance()
		return
	}
	sp.writeErrors++
	if sp.retries == 0 {
		sp.cfg.Logger.Warn("spill", "err", err)
	}
	sp.pause()
}

// pause keeps spilling off for a while that doubles with each failure.
func (sp *spiller) pause() {
	d := backoff.After(sp.retries, firstBackoff, lastBackoff)
	sp.retries++
	sp.notBefore = time.Now().Add(d)
	sp.wake = time.AfterFunc(d, func() {
		sp.work.L.Lock() // or a worker that has just read the clock would miss this
		defer sp.work.L.Unlock()
		sp.work.Broadcast()
	})
}

// spilled notes that a copy is on disk.
func (sp *spiller) spilled(e *entry, at location) {
	e.disk = &at
	sp.written += int64(e.size)
	if sp.cfg.Spilling != nil {
		sp.cfg.Spilling()
	}
	sp.table.markUsed(e)
}

// writeOut copies an object into a spill file of its job.
func (sp *spiller) writeOut(e *entry) (location, error) {
	f, off, err := sp.files.reserve(e)
	if err != nil {
		return location{}, sp.spillError(e, err)
	}
	var sums checksums
	buf := takeBlock()
	defer giveBlock(buf)
	for at := int64(0); at < int64(e.size); at += copyStep {
		b := (*buf)[:min(copyStep, int64(e.size)-at)]
		if _, err = e.readAt(b, at); err != nil {
			break
		}
		sums = sums.add(b)
		if _, err = f.WriteAt(b, off+at); err != nil {
			break
		}
	}
	if err != nil {
		sp.files.unreserve(e.job, f)
		return location{}, sp.spillError(e, err)
	}
	return location{f, off, sums}, nil
}

// spillError adds the object's ID to err. It locks because a draft may be renamed while it is
// spilled.
func (sp *spiller) spillError(e *entry, err error) error {
	sp.mu.Lock()
	defer sp.mu.Unlock()
	return fmt.Errorf("spill object %s: %w", e.id, err)
}
