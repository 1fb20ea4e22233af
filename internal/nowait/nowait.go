// Package nowait provides low-overhead socket I/O: raw system calls that bypass Go's scheduler, and writes that take
// what fits without waiting.
//
// Go tells its scheduler about each system call, in case it blocks. The first call after a sleep also wakes the
// runtime's monitor thread on another CPU. For small messages that costs more than the call itself. Go's sockets
// never block in a call, because the network poller does the waiting. So small reads and writes can skip the
// scheduler.
//
// The monitor thread is still needed: it preempts goroutines after 10 ms, and polls the network when all CPUs are
// busy. Type monitor makes sure that it wakes up.
package nowait

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"

	"github.com/raygo/raygo/internal/platform"
)

// most is the largest raw read or write. It keeps other goroutines off the CPU for only
// microseconds.
const most = 64 << 10

// Socket reads and writes a connection. One goroutine at a time may read, one
// write.
type Socket struct {
	net.Conn
	raw     syscall.RawConn
	in, out call
	bulk    bool // the last read was large, so the next one probably is too
}

// call is the state of a read or write. It is reused to avoid allocations.
type call struct {
	direction platform.Direction

	wait bool // for a write: block until all of b is written

	// b is the caller's buffer during a call, and n counts the bytes of it that have been moved.
	b   []byte
	n   int
	err error

	// try is the method read or write, bound once so that passing it to syscall.RawConn does not
	// allocate. If it returns false, RawConn waits until the socket is ready and calls it again.
	try func(fd uintptr) (done bool)
}

// New wraps a connection in a Socket. A connection that is not a socket is returned unchanged.
func New(c net.Conn) net.Conn {
	if s := newSocket(c); s != nil {
		return s
	}
	return c
}

// Unix wraps a Unix socket. It returns nil if the socket is not usable.
func Unix(c *net.UnixConn) *Socket { return newSocket(c) }

func newSocket(c net.Conn) *Socket {
	has, ok := c.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := has.SyscallConn()
	if err != nil {
		return nil
	}
	s := &Socket{Conn: c, raw: raw}
	s.in = call{direction: platform.Read, try: s.in.read}
	s.out = call{direction: platform.Write, try: s.out.write}
	return s
}

// Read implements net.Conn. The size of b says little about what will come: a buffer that grew for
// one large message also takes all the small ones after it.
func (s *Socket) Read(b []byte) (n int, err error) {
	if len(b) == 0 || s.bulk && len(b) > most {
		n, err = s.Conn.Read(b)
	} else {
		c := &s.in
		c.b, c.n, c.err = b, 0, nil
		n, err = c.end("read", s.raw.Read(c.try))
	}
	s.bulk = n >= most
	return n, err
}

// Unread returns how many bytes wait in a pipe or socket, or 0 if fd is neither.
func Unread(fd uintptr) int { return platform.Unread(fd) }

// Write implements net.Conn.
func (s *Socket) Write(b []byte) (int, error) {
	if len(b) > most {
		return s.Conn.Write(b)
	}
	return s.write(b, true)
}

// WriteSome writes as much as the kernel takes without waiting for the reader.
func (s *Socket) WriteSome(b []byte) (int, error) { return s.write(b, false) }

func (s *Socket) write(b []byte, wait bool) (int, error) {
	c := &s.out
	c.b, c.n, c.err, c.wait = b, 0, nil, wait
	err := s.raw.Write(c.try)
	return c.end("write", err)
}

func (c *call) read(fd uintptr) (done bool) {
	again := c.move(fd)
	if !again && c.err == nil && c.n == 0 {
		c.err = io.EOF
	}
	return !again
}

func (c *call) write(fd uintptr) (done bool) {
	for c.n < len(c.b) {
		if c.move(fd) {
			return !c.wait
		}
		if c.err != nil {
			break
		}
	}
	return true
}

// move makes one system call for the rest of b. It reports whether the call would have blocked.
func (c *call) move(fd uintptr) (again bool) {
	rest := c.b[c.n:]
	if len(rest) > most {
		rest = rest[:most]
	}
	for {
		n, errno := platform.Move(c.direction, fd, rest, looksSoon.quiet())
		switch errno {
		case 0:
			c.n += n
			return false
		case syscall.EINTR:
		case syscall.EAGAIN:
			return true
		default:
			c.err = errno
			return false
		}
	}
}

// end returns the result, with errors in the form that package net uses.
func (c *call) end(op string, err error) (int, error) {
	c.b = nil
	if err != nil {
		if e, ok := errors.AsType[*net.OpError](err); ok {
			e.Op = op
		}
		return c.n, err
	}
	if c.err != nil && !errors.Is(c.err, io.EOF) {
		return c.n, &net.OpError{Op: op, Net: "socket", Err: os.NewSyscallError(op, c.err)}
	}
	return c.n, c.err
}
