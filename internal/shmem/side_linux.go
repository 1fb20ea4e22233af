//go:build !portable

package shmem

import (
	"os"

	"golang.org/x/sys/unix"
)

// populate allocates and maps the pages of a mapping. Where a first touch would end in SIGBUS, it gives an error.
// It populates for reading, which maps many pages at once. Those of a memory file are then writable too.
func populate(b []byte) error {
	return os.NewSyscallError("madvise", unix.Madvise(b, unix.MADV_POPULATE_READ))
}

// collapse turns an aligned mapping into huge pages.
func collapse(b []byte) error {
	for at := 0; at < len(b); at += HugePage {
		if err := populate(b[at : at+1]); err != nil { // The kernel refuses to collapse a hole.
			return err
		}
	}
	return os.NewSyscallError("madvise", unix.Madvise(b, unix.MADV_COLLAPSE))
}

// HasPages reports whether any page of a range of a memory file is allocated.
func HasPages(f *os.File, offset, size uint64) bool {
	first, err := f.Seek(int64(offset), unix.SEEK_DATA)
	return err == nil && uint64(first) < offset+size
}
