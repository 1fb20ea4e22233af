// Package simdisk simulates disk faults for tests: a full disk, a hang, and the loss of unsynced writes in a power
// failure. The files are real. Only their contents are at risk, not their names.
package simdisk

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"sync"
	"syscall"
)

// Disk is a node.Simulation.Disk. The zero value works, and has room. It is safe for concurrent use.
type Disk struct {
	mu sync.Mutex // guards all below
	// writeErr and syncErr are what writes and syncs fail with, or nil.
	writeErr, syncErr error
	boots             int
	unsynced          []file
	// resumed is closed when the last hang ends. It is nil before the first.
	resumed chan struct{}
}

// file is a file as it was before its first write that is not synced.
type file struct {
	path string
	info fs.FileInfo
}

// Fail makes writes and syncs fail with these errors, or work again for nil. A write fails halfway.
func (d *Disk) Fail(writes, syncs error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.writeErr = writes
	d.syncErr = syncs
}

// Fill leaves no room, until the result is called.
func (d *Disk) Fill() (makeRoom func()) {
	d.Fail(syscall.ENOSPC, nil)
	return func() { d.Fail(nil, nil) }
}

// Hang blocks writes and syncs, until the result is called.
func (d *Disk) Hang() (resume func()) {
	resumed := make(chan struct{})
	d.mu.Lock()
	defer d.mu.Unlock()
	d.resumed = resumed
	return sync.OnceFunc(func() { close(resumed) })
}

func (d *Disk) awaitResume() {
	d.mu.Lock()
	resumed := d.resumed
	d.mu.Unlock()
	if resumed != nil {
		<-resumed
	}
}

// CutPower calls stop, which must end all writers. Of each file's unsynced bytes, only a share stays.
func (d *Disk) CutPower(share float64, stop func()) (err error) {
	d.Fail(syscall.EIO, syscall.EIO) // A writer that stops in order would sync.
	stop()
	d.Fail(nil, nil)
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, f := range d.unsynced {
		now, gone := os.Stat(f.path)
		if gone == nil && os.SameFile(now, f.info) {
			stays := int64(share * float64(now.Size()-f.info.Size()))
			err = errors.Join(err, os.Truncate(f.path, f.info.Size()+stays))
		}
	}
	d.unsynced = nil
	d.boots++
	return err
}

// Writer returns what appends to a file.
func (d *Disk) Writer(f *os.File) io.Writer { return writer{d, f} }

type writer struct {
	*Disk
	f *os.File
}

func (w writer) Write(b []byte) (int, error) {
	w.awaitResume()
	w.mu.Lock()
	defer w.mu.Unlock()
	info, err := w.f.Stat()
	if err != nil {
		return 0, err
	}
	if !slices.ContainsFunc(w.unsynced, func(f file) bool { return os.SameFile(f.info, info) }) {
		w.unsynced = append(w.unsynced, file{w.f.Name(), info})
	}
	if w.writeErr != nil {
		b = b[:len(b)/2]
	}
	n, err := w.f.Write(b)
	return n, errors.Join(w.writeErr, err)
}

// Sync makes a file outlive CutPower.
func (d *Disk) Sync(f *os.File) error {
	d.awaitResume()
	d.mu.Lock()
	defer d.mu.Unlock()
	info, err := f.Stat()
	if err != nil || d.syncErr != nil {
		return errors.Join(d.syncErr, err)
	}
	d.unsynced = slices.DeleteFunc(d.unsynced, func(f file) bool { return os.SameFile(f.info, info) })
	return nil
}

// Boot changes with each CutPower.
func (d *Disk) Boot() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return strconv.Itoa(d.boots)
}
