package nowait

import (
	"errors"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Local is a Unix socket that wakes its process only when there is something to do.
//
// Go's poller always watches a socket for room to write. A Unix socket reports room each time the
// other end reads. So a process that sends a question and sleeps is woken twice: when the question
// is read, and when the answer comes. Local keeps the socket out of Go's poller, and gives that two
// epoll descriptors instead. One watches for data. The other watches for room while a write waits.
//
// One goroutine at a time may read, one write. The methods are those of net.UnixConn.
type Local struct {
	fd         uintptr // used only inside a call of data or room, which Close waits for
	data, room watcher
	in, out    call
	full       bool // room watches the socket; the writer's own
	once       sync.Once
}

// watcher is an epoll descriptor. It is readable while its socket has what it watches for.
type watcher struct {
	file *os.File
	raw  syscall.RawConn
}

func (w *watcher) open() error {
	fd, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
	if err != nil {
		return err
	}
	err = syscall.SetNonblock(fd, true) // this makes package os poll it
	w.file = os.NewFile(uintptr(fd), "socket")
	w.raw, _ = w.file.SyscallConn() // only a closed file has none
	return errors.Join(err, w.file.SetReadDeadline(time.Time{}))
}

// nests reports whether an epoll descriptor passes every event on to an outer one, although nobody
// collects its own. Linux does. A sandbox that imitates Linux, such as gVisor, may pass on only the first.
var nests = sync.OnceValue(func() bool {
	source, _ := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK) // a failure shows in EpollCtl
	defer unix.Close(source)
	inner, _ := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	defer unix.Close(inner)
	outer, _ := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	defer unix.Close(outer)
	add := func(ep, fd int, events uint32) bool {
		return unix.EpollCtl(ep, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: events}) == nil
	}
	ok := add(inner, source, unix.EPOLLIN) && add(outer, inner, unix.EPOLLIN|unix.EPOLLET)
	for i := 0; ok && i < 2; i++ {
		count := [8]byte{1}
		_, _ = unix.Write(source, count[:])
		n, _ := unix.EpollWait(outer, make([]unix.EpollEvent, 1), 0)
		_, _ = unix.Read(source, count[:])
		ok = n == 1
	}
	return ok
})

// TakeOver moves a socket into a Local and closes c. After an error, such as too many open files,
// c still works.
func TakeOver(c *net.UnixConn) (*Local, error) {
	if !nests() {
		return nil, errors.ErrUnsupported
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return nil, err
	}
	l := &Local{}
	var errno syscall.Errno
	err = raw.Control(func(fd uintptr) {
		l.fd, _, errno = syscall.Syscall(syscall.SYS_FCNTL, fd, syscall.F_DUPFD_CLOEXEC, 0)
	})
	if err != nil {
		return nil, err
	}
	if errno != 0 {
		return nil, errno
	}
	if err = errors.Join(l.data.open(), l.room.open()); err == nil {
		_ = l.data.raw.Control(func(ep uintptr) { err = l.watch(ep, syscall.EPOLLIN) })
	}
	if err != nil {
		_ = l.Close()
		return nil, err
	}
	l.in = call{trap: syscall.SYS_READ, try: func(uintptr) bool { return l.in.read(l.fd) }}
	l.out = call{trap: syscall.SYS_WRITE, try: l.tryWrite}
	_ = c.Close()
	return l, nil
}

func (l *Local) watch(ep uintptr, events uint32) error {
	return syscall.EpollCtl(int(ep), syscall.EPOLL_CTL_ADD, int(l.fd), &syscall.EpollEvent{Events: events})
}

// Read waits for data.
func (l *Local) Read(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	c := &l.in
	c.b, c.n, c.err = b, 0, nil
	return c.end("read", asNet(l.data.raw.Read(c.try)))
}

// Write waits until the kernel has taken all of b.
func (l *Local) Write(b []byte) (int, error) { return l.write(b, true) }

// WriteSome writes as much as the kernel takes without waiting for the reader.
func (l *Local) WriteSome(b []byte) (int, error) { return l.write(b, false) }

func (l *Local) write(b []byte, wait bool) (int, error) {
	c := &l.out
	c.b, c.n, c.err, c.wait = b, 0, nil, wait
	return c.end("write", asNet(l.room.raw.Read(c.try)))
}

func (l *Local) tryWrite(ep uintptr) (done bool) {
	switch done = l.out.write(l.fd); {
	case done && l.full:
		l.full = syscall.EpollCtl(int(ep), syscall.EPOLL_CTL_DEL, int(l.fd), nil) != nil
	case !done && !l.full:
		l.out.err = l.watch(ep, syscall.EPOLLOUT)
		l.full = l.out.err == nil
		return !l.full
	}
	return done
}

// ReadMsgUnix reads data and the descriptors that came with it.
func (l *Local) ReadMsgUnix(b, oob []byte) (n, oobn, flags int, _ *net.UnixAddr, err error) {
	if over := l.data.raw.Read(func(uintptr) bool {
		n, oobn, flags, _, err = syscall.Recvmsg(int(l.fd), b, oob, syscall.MSG_CMSG_CLOEXEC)
		return !errors.Is(err, syscall.EAGAIN)
	}); over != nil {
		err = asNet(over)
	}
	return max(n, 0), oobn, flags, nil, err
}

// WriteMsgUnix sends descriptors beside data. It does not wait, so it is for a first message.
func (l *Local) WriteMsgUnix(b, oob []byte, _ *net.UnixAddr) (n, oobn int, err error) {
	if over := l.Control(func(fd uintptr) { n, err = syscall.SendmsgN(int(fd), b, oob, nil, 0) }); over != nil {
		err = over
	}
	return n, len(oob), err
}

// Control calls f with the socket's descriptor, unless it is closed.
func (l *Local) Control(f func(fd uintptr)) error {
	return asNet(l.data.raw.Control(func(uintptr) { f(l.fd) }))
}

// SetReadDeadline bounds reads, also one that waits already.
func (l *Local) SetReadDeadline(t time.Time) error { return asNet(l.data.file.SetReadDeadline(t)) }

// Close ends the calls that wait, and closes the socket.
func (l *Local) Close() (err error) {
	l.once.Do(func() { err = errors.Join(l.data.file.Close(), l.room.file.Close(), syscall.Close(int(l.fd))) })
	return err
}

// asNet turns an error of a watcher into that of a connection.
func asNet(err error) error {
	if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	return net.ErrClosed
}
