package shmem

import (
	"bytes"
	"math/rand/v2"
	"os"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/platform"
)

func newFile(t *testing.T, size int64) *os.File {
	t.Helper()
	f, err := platform.SharedFile("test", size)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	return f
}

func TestWriteChangesOnlyItsRange(t *testing.T) {
	const fileSize = 4 * spanSize
	data := make([]byte, fileSize)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	offset := HugePage + platform.PageSize()
	for _, size := range []int{1, HugePage - 1, HugePage, spanSize + 1, 3*spanSize + 5} {
		f := newFile(t, fileSize)
		want := make([]byte, fileSize)
		copy(want[offset:], data[:size])
		if err := Write(f, uint64(offset), data[:size]); err != nil {
			t.Fatal(err)
		}
		got := make([]byte, size)
		if err := Read(f, uint64(offset), got); err != nil || !bytes.Equal(got, data[:size]) {
			t.Errorf("a read of %d bytes gives other bytes: %v", size, err)
		}
		_ = MakeHuge(f, 0, fileSize) // Whether or not the kernel can, the bytes must stay.
		m, err := Map(f, 0, fileSize, unix.PROT_READ, unix.MAP_SHARED)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(m.Bytes, want) {
			t.Errorf("after a write of %d bytes, the file has other bytes", size)
		}
		if err := m.Close(); err != nil {
			t.Error(err)
		}
	}
}

func TestMapAlignsAddressesWithHugePages(t *testing.T) {
	f := newFile(t, 4*HugePage)
	offset := uint64(HugePage + platform.PageSize())
	m, err := Map(f, offset, HugePage+1, unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		t.Fatal(err)
	}
	if address := uint64(uintptr(unsafe.Pointer(&m.Bytes[0]))); address%HugePage != offset%HugePage {
		t.Errorf("offset %#x is mapped at %#x", offset, address)
	}
	if err := m.Close(); err != nil {
		t.Error(err)
	}
}

func TestAnUnreadableSourceIsAnError(t *testing.T) {
	const size = 2 * spanSize
	ended, err := Map(newFile(t, size), 0, size, unix.PROT_NONE, unix.MAP_SHARED)
	if err != nil {
		t.Fatal(err)
	}
	if Write(newFile(t, size), 0, ended.Bytes) == nil {
		t.Error("no error")
	}
	if err := ended.Close(); err != nil {
		t.Error(err)
	}
}
