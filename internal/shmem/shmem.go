// Package shmem maps and fills the memory file of an object store. Python's _protocol/_fill.py writes in the same way.
//
// Linux locks a file for the whole of each write(2), so processes that write large values that way wait for each
// other. A copy into a mapping takes no lock. But mapping 4 KiB pages costs more than copying them, so the peer gives
// the file huge pages with [MakeHuge], and [Map] chooses addresses at which the kernel can map those whole.
package shmem

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// HugePage is the size of a huge page in bytes, on machines whose ordinary pages have 4 KiB.
	HugePage = 2 << 20
	// spanSize is how many bytes one thread maps at a time.
	spanSize = 8 * HugePage
	// maxThreads bounds the threads of one call, which share the memory's bandwidth.
	maxThreads = 8
)

// Mapping is a range of a file in this process's address space.
type Mapping struct {
	// Bytes is the range.
	Bytes []byte
	// reserved contains Bytes. The rest of it is inaccessible.
	reserved []byte
}

// Reserve takes addresses, which are inaccessible until something is mapped over them.
func Reserve(size uint64) ([]byte, error) {
	const flags = unix.MAP_PRIVATE | unix.MAP_ANON | unix.MAP_NORESERVE
	start, err := unix.MmapPtr(-1, 0, nil, uintptr(size), unix.PROT_NONE, flags)
	if err != nil {
		return nil, fmt.Errorf("reserve addresses for %d bytes: %w", size, err)
	}
	return unsafe.Slice((*byte)(start), size), nil
}

// Align skips less than HugePage bytes of reserved addresses, to one that suits the huge pages of a file's offset.
func Align(reserved []byte, offset uint64) []byte {
	return reserved[(offset-uint64(uintptr(unsafe.Pointer(unsafe.SliceData(reserved)))))%HugePage:]
}

// Map is mmap at an address that suits huge pages. It takes HugePage bytes of address space more than size.
func Map(f *os.File, offset, size uint64, protection, flags int) (Mapping, error) {
	if size > math.MaxInt-HugePage {
		return Mapping{}, fmt.Errorf("map %d bytes: %w", size, unix.ENOMEM)
	}
	conn, err := f.SyscallConn()
	if err != nil {
		return Mapping{}, err
	}
	reserved, err := Reserve(size + HugePage)
	if err != nil {
		return Mapping{}, err
	}
	m := Mapping{Bytes: Align(reserved, offset)[:size:size], reserved: reserved}
	closed := conn.Control(func(fd uintptr) {
		at := unsafe.Pointer(unsafe.SliceData(m.Bytes))
		_, err = unix.MmapPtr(int(fd), int64(offset), at, uintptr(size), protection, flags|unix.MAP_FIXED)
	})
	if err := errors.Join(closed, err); err != nil {
		return Mapping{}, errors.Join(fmt.Errorf("map %d bytes: %w", size, err), m.Close())
	}
	return m, nil
}

// Close unmaps the range. It does nothing for the zero Mapping.
func (m Mapping) Close() error {
	if m.reserved == nil {
		return nil
	}
	return unix.MunmapPtr(unsafe.Pointer(unsafe.SliceData(m.reserved)), uintptr(len(m.reserved)))
}

// Copy copies src into the mapping, from an index on. It reports false if the system cannot provide the pages in
// advance, or if src cannot be read. The caller then writes to the file, which either works or gives the reason.
func (m Mapping) Copy(at uint64, src []byte) (ok bool) {
	firstPage := at - at%uint64(os.Getpagesize())
	if m.Bytes == nil || populate(m.Bytes[firstPage:at+uint64(len(src))]) != nil {
		return false
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() { ok = recover() == nil }() // src may be a view that has ended
	copy(m.Bytes[at:], src)
	return true
}

// Write copies src into a file, at an offset that is a multiple of the page size. Only that range is ever mapped for
// writing, and only during the call, so a stray pointer cannot reach another value.
func Write(f *os.File, offset uint64, src []byte) error {
	if len(src) < HugePage { // A mapping would cost more than the wait for the file's lock.
		_, err := f.WriteAt(src, int64(offset))
		return err
	}
	return inSpans(offset, uint64(len(src)), func(at, size uint64) error {
		part := src[at-offset:][:size]
		m, _ := Map(f, at, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED) // If it fails, so does Copy.
		isCopied := m.Copy(0, part)
		if err := m.Close(); isCopied || err != nil {
			return err
		}
		_, err := f.WriteAt(part, int64(at))
		return err
	})
}

// Read fills dst from a file. Most of the time goes to the first touch of dst's pages, which threads can share.
func Read(f *os.File, offset uint64, dst []byte) error {
	return inSpans(offset, uint64(len(dst)), func(at, size uint64) error {
		_, err := f.ReadAt(dst[at-offset:][:size], int64(at))
		return err
	})
}

// MakeHuge allocates the huge pages that lie wholly within a range of a file, and keeps what the range contains.
// If it fails, the range works as before, with small pages. It needs Linux 6.1, but neither root nor a setting.
func MakeHuge(f *os.File, offset, size uint64) error {
	from, to := (offset+HugePage-1)/HugePage*HugePage, (offset+size)/HugePage*HugePage
	if from >= to {
		return nil
	}
	return inSpans(from, to-from, func(at, size uint64) error {
		m, err := Map(f, at, size, unix.PROT_READ, unix.MAP_SHARED)
		if err != nil {
			return err
		}
		return errors.Join(collapse(m.Bytes), m.Close())
	})
}

// inSpans cuts a range at the multiples of spanSize, and calls do for each piece, on several threads if the range is
// large. A thread stops at its first error. inSpans returns only when all have stopped.
func inSpans(offset, size uint64, do func(at, size uint64) error) error {
	var next atomic.Uint64
	next.Store(offset - offset%spanSize)
	work := func() error {
		for {
			end := next.Add(spanSize)
			from, to := max(end-spanSize, offset), min(end, offset+size)
			if from >= to {
				return nil
			}
			if err := do(from, to-from); err != nil {
				return err
			}
		}
	}
	if size < 2*spanSize {
		return work()
	}
	errs := make([]error, min(int(size/spanSize), runtime.GOMAXPROCS(0), maxThreads))
	var wg sync.WaitGroup
	for i := range errs {
		wg.Go(func() { errs[i] = work() })
	}
	wg.Wait()
	return cmp.Or(errs...)
}
