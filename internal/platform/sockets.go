package platform

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Direction says whether Move reads or writes.
type Direction uintptr

// The directions are the numbers of the system calls.
const (
	Read  Direction = syscall.SYS_READ
	Write Direction = syscall.SYS_WRITE
)

// SocketPair makes a connection to a process that is yet to get its end. Keep theirs open until it has: macOS may
// shut down a socket that exists only in a message.
func SocketPair() (ours *net.UnixConn, theirs *os.File, err error) {
	fds, err := socketPair()
	if err != nil {
		return nil, nil, os.NewSyscallError("socketpair", err)
	}
	theirs = os.NewFile(uintptr(fds[1]), "socket")
	file := os.NewFile(uintptr(fds[0]), "socket")
	defer file.Close() // FileConn makes a copy
	c, err := net.FileConn(file)
	if err != nil {
		return nil, nil, errors.Join(err, theirs.Close())
	}
	return c.(*net.UnixConn), theirs, nil
}

// Caller returns the process at the other end of a Unix socket, and its user.
func Caller(c *net.UnixConn) (pid, uid int, err error) {
	err = control(c, func(fd int) (err error) {
		pid, uid, err = caller(fd)
		return err
	})
	return pid, uid, err
}

// HungUp reports whether either end of a socket or a pipe is closed, even if data is still unread.
func HungUp(c syscall.Conn) bool {
	ready := 0
	err := control(c, func(fd int) (err error) {
		ready, err = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: pollHangUp}}, 0)
		return err
	})
	if _, pollFailed := errors.AsType[unix.Errno](err); pollFailed {
		return false
	}
	return ready > 0 || err != nil
}

// Messenger is the writing part of a net.UnixConn.
type Messenger interface {
	io.Writer
	WriteMsgUnix(b, oob []byte, addr *net.UnixAddr) (n, oobn int, err error)
}

// Where Linux waits for room in a socket, macOS may refuse a message with descriptors.
const (
	roomPause = 5 * time.Millisecond
	roomTries = 6000
)

// Send writes all of b, with descriptors beside its first byte.
func Send(c Messenger, b []byte, fds ...int) error {
	var rights []byte
	if len(fds) > 0 {
		rights = unix.UnixRights(fds...)
	}
	n, _, err := c.WriteMsgUnix(b, rights, nil)
	for try := 0; errors.Is(err, unix.EMSGSIZE) && try < roomTries; try++ {
		time.Sleep(roomPause)
		n, _, err = c.WriteMsgUnix(b, rights, nil)
	}
	if err == nil && n < len(b) {
		_, err = c.Write(b[n:])
	}
	return err
}

// Sending is the state of the sending half of a TCP connection.
type Sending struct {
	// Backlog counts the bytes that were written, and are not yet acknowledged.
	Backlog int
	// Segment is the most bytes in one packet.
	Segment int
	// RoundTrip is the kernel's moving average.
	RoundTrip time.Duration
}
