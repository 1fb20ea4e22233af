package raygo

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

// arena is a sparse memory file that a job's processes share with their peer. It holds every large
// value. Writes go through windows that stay mapped, so reused memory costs no page faults. Reads
// copy or map just one value.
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

	mu sync.Mutex // guards windows and use
	// windows has the mapped windows, by their offset divided by windowSize.
	windows map[uint64]*window
	// use counts the uses of windows. It is the clock by which the least recently used one is
	// found.
	use uint64
}

// window is a part of the arena, of up to windowSize bytes, that is mapped for writing.
type window struct {
	mem []byte
	// users counts the writes in progress. The window may be unmapped only at 0.
	users int
	// used is the value of arena.use when the window was last used.
	used    uint64
	written pages
}

const (
	windowSize = 256 << 20
	maxWindows = 64
)

// stored is the location of a value in the arena.
type stored struct {
	offset, size uint64
	uses
}

func newArena(file, overflow *os.File, size uint64) *arena {
	return &arena{file: file, overflow: overflow, size: size, windows: map[uint64]*window{}}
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
	if _, err := file.ReadAt(into, int64(at)); err != nil && !errors.Is(err, io.EOF) {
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
	for len(src) > 0 {
		n := min(uint64(len(src)), windowSize-offset%windowSize)
		w, warm, err := a.window(offset, n)
		if err != nil {
			return err
		}
		if warm {
			copy(w.mem[offset%windowSize:], src[:n])
		} else {
			err = a.writeFile(offset, src[:n])
		}
		a.done(w)
		if err != nil {
			return err
		}
		src = src[n:]
		offset += n
	}
	return nil
}

// window maps the window that contains a range, for writing. If there are too many windows, it
// unmaps the least recently used one. warm reports whether the whole range was written before.
func (a *arena) window(offset, size uint64) (_ *window, warm bool, err error) {
	n := offset / windowSize
	a.mu.Lock()
	defer a.mu.Unlock()
	a.use++
	w := a.windows[n]
	if w == nil {
		a.trim()
		length := min(windowSize, a.size-n*windowSize)
		mem, err := unix.Mmap(int(a.file.Fd()), int64(n*windowSize), int(length), unix.PROT_READ|unix.PROT_WRITE,
			unix.MAP_SHARED)
		if err != nil {
			return nil, false, fmt.Errorf("map the arena for writing: %w", err)
		}
		w = &window{mem: mem}
		a.windows[n] = w
	}
	w.users++
	w.used = a.use
	return w, w.written.wrote(offset%windowSize, size), nil
}

// done ends a use of w that the method window began.
func (a *arena) done(w *window) {
	a.mu.Lock()
	w.users--
	a.mu.Unlock()
}

// trim unmaps the least recently used idle window, if there are maxWindows. a.mu is held.
func (a *arena) trim() {
	if len(a.windows) < maxWindows {
		return
	}
	var oldest uint64
	var found *window
	for n, w := range a.windows {
		if w.users == 0 && (found == nil || w.used < found.used) {
			oldest, found = n, w
		}
	}
	if found != nil {
		_ = unix.Munmap(found.mem)
		delete(a.windows, oldest)
	}
}

// close releases the arena. Later uses fail with why.
func (a *arena) close(why error) {
	a.open.Lock()
	defer a.open.Unlock()
	a.over = why
	a.mu.Lock()
	defer a.mu.Unlock()
	for n, w := range a.windows {
		_ = unix.Munmap(w.mem)
		delete(a.windows, n)
	}
	if a.file != nil {
		_ = a.file.Close()
	}
	if a.overflow != nil {
		_ = a.overflow.Close()
	}
}
