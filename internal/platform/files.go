package platform

import (
	"cmp"
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// SharedFile makes a sparse file without a name, for processes to map. On Linux it is in memory. Elsewhere it is a
// temporary file, because the shared memory of macOS can neither be written to nor freed in part.
func SharedFile(name string, size int64) (*os.File, error) {
	f, err := namelessFile("raygo-" + name)
	if err != nil {
		return nil, err
	}
	if err := f.Truncate(size); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Punch gives the memory or disk space of a range of a file back. Whoever maps whole pages of it reads zeros.
func Punch(f *os.File, offset, size int64) error {
	return control(f, func(fd int) error { return punch(fd, offset, size) })
}

// Reserve takes the memory or disk space for a range of a file, or fails with errors.ErrUnsupported.
func Reserve(f *os.File, offset, size int64) error {
	return control(f, func(fd int) error { return reserve(fd, offset, size) })
}

// LockIn returns the range of some lock of another process that overlaps a range of a file. A lock without an end
// has the size that was asked about.
func LockIn(f *os.File, offset, size int64) (lockOffset, lockSize int64, found bool) {
	lock := unix.Flock_t{Type: unix.F_WRLCK, Start: offset, Len: size}
	err := control(f, func(fd int) error { return unix.FcntlFlock(uintptr(fd), unix.F_GETLK, &lock) })
	if err != nil || lock.Type == unix.F_UNLCK { // Where locks cannot be seen, none can be taken.
		return 0, 0, false
	}
	if lock.Len == 0 {
		return offset, size, true
	}
	return lock.Start, lock.Len, true
}

// Duplicate returns another descriptor of an open file.
func Duplicate(f *os.File) (*os.File, error) {
	fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("dup", err)
	}
	return os.NewFile(uintptr(fd), f.Name()), nil
}

// control makes a system call, again if it is interrupted. It holds the descriptor meanwhile, so that a close at
// the same time cannot lead to a call on another file.
func control(c syscall.Conn, call func(fd int) error) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	closed := raw.Control(func(fd uintptr) {
		err = call(int(fd))
		for errors.Is(err, unix.EINTR) {
			err = call(int(fd))
		}
	})
	return cmp.Or(closed, err)
}
