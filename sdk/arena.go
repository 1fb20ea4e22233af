package raygo

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/raygo/raygo/internal/shmem"
)

// arena is a sparse memory file that a job's processes share with their peer. It holds every large
// value. A write or a read maps only the one value, if anything.
type arena struct {
	// open is held for reading while file is used, so that close waits for that. It guards over.
	open sync.RWMutex
	// over is the reason why the arena was closed. It is nil while the arena is open.
	over error

	// file is nil if the peer gave this process no arena.
	file *os.File
	size uint64 // bytes
	// overflow is the file on disk in which offsets from size on lie, or nil.
	overflow *os.File
}

// stored is the location of a value in the arena.
type stored struct {
	offset, size uint64
	uses
}

func newArena(file, overflow *os.File, size uint64) *arena {
	return &arena{file: file, overflow: overflow, size: size}
}

// onDisk reports whether an offset lies in the overflow.
func (a *arena) onDisk(offset uint64) bool { return offset >= a.size && a.overflow != nil }

// place returns the file in which an offset lies, and where in that.
func (a *arena) place(offset uint64) (*os.File, uint64) {
	if a.onDisk(offset) {
		return a.overflow, offset - a.size
	}
	return a.file, offset
}

// memoryOf is how much of the store's memory a view of a value pins.
func (a *arena) memoryOf(st *stored) int64 {
	if a.onDisk(st.offset) && st.size >= leastFreeView {
		return 0
	}
	return int64(st.size)
}

// leastFreeView is the size below which a view counts even on disk, as a process may have only so many mappings.
const leastFreeView = 4 << 20

// check says whether a range can be used. a.open is held.
func (a *arena) check(offset, size uint64) error {
	switch {
	case a.over != nil:
		return a.over
	case a.file == nil:
		return errors.New("the peer gave this process no arena")
	}
	if _, at := a.place(offset); size == 0 || at > a.size || size > a.size-at {
		return fmt.Errorf("a value at %d of %d bytes is outside of the arena of %d", offset, size, a.size)
	}
	return nil
}

// read copies a value out.
func (a *arena) read(st *stored, into []byte) error {
	a.open.RLock()
	defer a.open.RUnlock()
	if err := a.check(st.offset, st.size); err != nil {
		return err
	}
	file, at := a.place(st.offset)
	if err := shmem.Read(file, at, into); err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("read the arena: %w", err)
	}
	return nil
}

// write copies src to offset.
func (a *arena) write(offset uint64, src []byte) error {
	a.open.RLock()
	defer a.open.RUnlock()
	if err := a.check(offset, uint64(len(src))); err != nil {
		return err
	}
	if a.onDisk(offset) { // not through a mapping, where a failing disk would be a signal
		_, err := a.overflow.WriteAt(src, int64(offset-a.size))
		return err
	}
	if err := shmem.Write(a.file, offset, src); err != nil {
		return fmt.Errorf("write the arena: %w", err)
	}
	return nil
}

// close releases the arena. Later uses fail with why.
func (a *arena) close(why error) {
	a.open.Lock()
	defer a.open.Unlock()
	a.over = why
	if a.file != nil {
		_ = a.file.Close()
	}
	if a.overflow != nil {
		_ = a.overflow.Close()
	}
}
