package objects

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// spillFiles gives objects their places in spill files, and removes files that have become empty.
// Callers of place, drop and dropPart hold mu; callers of the other methods do not.
type spillFiles struct {
	*shared
	trash []trash // waits for an I/O worker
	// nextFile is the number in the name of the last file that was made.
	nextFile uint64
	count    int   // files that exist
	removed  int64 // files removed so far
}

// spillFile holds spilled objects of one job. It takes more until it has
// FuseBytes. Store.mu guards size and live.
type spillFile struct {
	name string
	medium
	size int64
	live int // objects in it, those being written included

	// closing closes the file only once, and failed keeps the error of that.
	closing sync.Once
	failed  error
}

func (f *spillFile) close() error {
	f.closing.Do(func() { f.failed = f.Close() })
	return f.failed
}

// trash is a part of a spill file that nobody needs, or the whole file.
type trash struct {
	file   *spillFile
	off, n int64
	whole  bool
}

// checkDisk fails with ErrOutOfDisk if the disk is filled up to DiskHigh.
func (sf *spillFiles) checkDisk() error {
	used, err := sf.disk.used()
	if err == nil && used >= sf.cfg.DiskHigh {
		err = fmt.Errorf("%w: %.1f %% used, limit %.1f %%", ErrOutOfDisk, 100*used, 100*sf.cfg.DiskHigh)
	}
	return err
}

// reserve finds a place in the job's open spill file or in a new one.
func (sf *spillFiles) reserve(e *entry) (*spillFile, int64, error) {
	sf.mu.Lock()
	if f := e.job.spill; f != nil {
		defer sf.mu.Unlock()
		return f, sf.place(e, f), nil
	}
	sf.nextFile++
	name := fmt.Sprintf("%s-%06d", e.job.id, sf.nextFile)
	sf.mu.Unlock()
	m, err := sf.disk.create(name)
	if err != nil {
		return nil, 0, err
	}
	sf.mu.Lock()
	defer sf.mu.Unlock()
	sf.count++
	f := &spillFile{name: name, medium: m}
	e.job.spill = f
	return f, sf.place(e, f), nil
}

// place reserves room for e at the end of f, and returns its offset. A full file takes no more
// objects.
func (sf *spillFiles) place(e *entry, f *spillFile) int64 {
	off := f.size
	f.size += e.pages()
	f.live++
	if f.size >= sf.cfg.FuseBytes && e.job.spill == f {
		e.job.spill = nil
	}
	return off
}

// unreserve takes a failed write back. The file takes no more objects.
func (sf *spillFiles) unreserve(j *job, f *spillFile) {
	sf.mu.Lock()
	defer sf.mu.Unlock()
	if j.spill == f {
		j.spill = nil
	}
	sf.dropPart(j, f, trash{})
}

// drop gives up an object's copy on disk.
func (sf *spillFiles) drop(e *entry) {
	if e.disk == nil {
		return
	}
	f := e.disk.file
	t := trash{file: f, off: e.disk.off, n: int64(roundUp(e.size))}
	e.disk = nil
	sf.dropPart(e.job, f, t)
}

// dropPart notes that f holds one object less, and queues t for an I/O worker to discard. If that
// was the last object, it queues the whole file instead.
func (sf *spillFiles) dropPart(j *job, f *spillFile, t trash) {
	f.live--
	if f.live == 0 {
		if j.spill == f {
			j.spill = nil
		}
		t = trash{file: f, whole: true}
	}
	if t.file != nil {
		sf.trash = append(sf.trash, t)
		sf.work.Signal()
	}
}

// emptyTrash frees the disk space of parts, and removes the files that are trash as a whole.
func (sf *spillFiles) emptyTrash(parts []trash) {
	var removed int
	for _, t := range merged(parts) {
		if !t.whole {
			t.file.discard(t.off, t.n)
			continue
		}
		if err := errors.Join(t.file.close(), sf.disk.remove(t.file.name)); err != nil {
			sf.cfg.Logger.Warn("remove spill file", "file", t.file.name, "err", err)
		}
		removed++
	}
	sf.mu.Lock()
	defer sf.mu.Unlock()
	sf.count -= removed
	sf.removed += int64(removed)
}

// merged joins neighbouring parts, and leaves out those of files that go as a whole. Freeing a range
// costs a file system far more than writing a small object did.
func merged(parts []trash) (out []trash) {
	whole := map[*spillFile]bool{}
	for _, t := range parts {
		if t.whole {
			whole[t.file] = true
			out = append(out, t)
		}
	}
	parts = slices.DeleteFunc(parts, func(t trash) bool { return whole[t.file] })
	slices.SortFunc(parts, func(a, b trash) int {
		return cmp.Or(cmp.Compare(a.file.name, b.file.name), cmp.Compare(a.off, b.off))
	})
	for _, t := range parts {
		if last := len(out) - 1; last >= 0 && out[last].file == t.file && out[last].off+out[last].n == t.off {
			out[last].n += t.n
			continue
		}
		out = append(out, t)
	}
	return out
}
