//go:build !portable

package shmem

import (
	"errors"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestPagesThatCannotBeHadAreAnError(t *testing.T) {
	fd, err := unix.MemfdCreate("sealed", unix.MFD_CLOEXEC|unix.MFD_ALLOW_SEALING)
	if err != nil {
		t.Fatal(err)
	}
	f := os.NewFile(uintptr(fd), "sealed")
	defer f.Close()
	if err := f.Truncate(spanSize + HugePage); err != nil {
		t.Fatal(err)
	}
	if _, err := unix.FcntlInt(f.Fd(), unix.F_ADD_SEALS, unix.F_SEAL_GROW); err != nil { // The rest is SIGBUS.
		t.Fatal(err)
	}
	if err := Write(f, 0, make([]byte, 2*spanSize)); !errors.Is(err, unix.EPERM) {
		t.Errorf("a write beyond the end: %v", err)
	}
}

func TestNothingStaysMappedAfterAWrite(t *testing.T) {
	if err := Write(newFile(t, 3*spanSize), 0, make([]byte, 3*spanSize)); err != nil {
		t.Fatal(err)
	}
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil || strings.Contains(string(maps), "memfd:raygo-test") {
		t.Errorf("%v\n%s", err, maps)
	}
}
