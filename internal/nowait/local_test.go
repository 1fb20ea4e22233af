package nowait_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/nowait"
)

func localPair(t *testing.T) (a, b *nowait.Local) {
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	take := func(fd int) *nowait.Local {
		f := os.NewFile(uintptr(fd), "socket")
		defer f.Close()
		c, err := net.FileConn(f)
		if err != nil {
			t.Fatal(err)
		}
		l, err := nowait.TakeOver(c.(*net.UnixConn))
		if errors.Is(err, errors.ErrUnsupported) {
			t.Skip("this kernel does not nest epoll descriptors, so sockets stay with Go's poller")
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Close() })
		return l
	}
	return take(fds[0]), take(fds[1])
}

// Both ends wait for room and for data again and again. A lost wake-up would stop them.
func TestLocalEchoesMoreThanItsBuffers(t *testing.T) {
	a, b := localPair(t)
	sent, got := make([]byte, 16<<20), make([]byte, 16<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(sent)
	done := make(chan error, 2)
	go func() { _, err := io.Copy(b, b); done <- err }()
	go func() { _, err := a.Write(sent); done <- err }()
	if _, err := io.ReadFull(a, got); err != nil || !bytes.Equal(got, sent) {
		t.Fatalf("the echo differs: %v", err)
	}
	if err := errors.Join(<-done, a.Close(), <-done); err != nil {
		t.Error(err)
	}
}

func TestLocalStopsWaiting(t *testing.T) {
	for name, c := range map[string]struct {
		end         func(a, b *nowait.Local) error
		read, write []error // one of each
	}{
		"closed here": {
			func(a, _ *nowait.Local) error { return a.Close() }, []error{net.ErrClosed}, []error{net.ErrClosed},
		},
		"closed there": {
			func(_, b *nowait.Local) error { return b.Close() },
			[]error{io.EOF, syscall.ECONNRESET}, []error{syscall.EPIPE, syscall.ECONNRESET},
		},
	} {
		a, b := localPair(t)
		read, wrote := make(chan error, 1), make(chan error, 1)
		go func() { _, err := a.Read(make([]byte, 1)); read <- err }()
		go func() { _, err := a.Write(make([]byte, 16<<20)); wrote <- err }()
		if _, err := b.Read(make([]byte, 1)); errors.Join(err, c.end(a, b)) != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for result, want := range map[chan error][]error{read: c.read, wrote: c.write} {
			if err := <-result; !errors.Is(err, want[0]) && !errors.Is(err, want[len(want)-1]) {
				t.Errorf("%s: got %v, want one of %v", name, err, want)
			}
		}
	}
}

func TestLocalGoesOnAfterADeadline(t *testing.T) {
	a, b := localPair(t)
	_ = a.SetReadDeadline(time.Now().Add(time.Millisecond))
	got := make([]byte, 8)
	if _, err := a.Read(got); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("read past the deadline: %v", err)
	}
	_ = a.SetReadDeadline(time.Time{})
	if _, err := b.WriteSome([]byte("hi")); err != nil {
		t.Fatal(err)
	}
	if n, err := a.Read(got); err != nil || string(got[:n]) != "hi" {
		t.Errorf("read %q, %v", got[:n], err)
	}
}

func TestLocalLeavesNoDescriptor(t *testing.T) {
	localPair(t) // starts Go's poller, which stays
	before, _ := os.ReadDir("/proc/self/fd")
	a, b := localPair(t)
	err := errors.Join(a.Close(), b.Close(), a.Close())
	if after, _ := os.ReadDir("/proc/self/fd"); err != nil || len(after) != len(before) {
		t.Errorf("%d descriptors became %d: %v", len(before), len(after), err)
	}
}
