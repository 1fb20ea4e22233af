package ipc

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/nowait"
	"github.com/raygo/raygo/internal/platform"
)

// Conn is one side of a connection between a peer and a process. One goroutine
// at a time reads; any number write.
type Conn struct {
	// c is the socket, or one end of a pipe.
	c wire
	// sock is c for reads and writes that do not wait. It is nil for a pipe.
	sock *nowait.Socket

	// in is the read buffer. The bytes that were read and not yet returned are in[start:end]. The
	// fields from here to passed need no lock, because there is one reader at a time.
	in    []byte
	start int
	end   int
	// joins says that Part frames are put together, in joiner. A peer takes none from a process.
	joins  bool
	joiner joiner
	// received counts all bytes read so far. It says where to go on in the other side's spool.
	received uint64
	// spoolFile is the other side's spool, or nil. It is set before the Welcome.
	spoolFile *os.File
	// overflow is the file that goes or came with the Welcome, or nil.
	overflow *os.File
	// passed is one more descriptor to send with the Welcome, or nil.
	passed *os.File

	mu   sync.Mutex // guards the fields from here to err
	more sync.Cond  // signalled when a write has ended or err is set
	out  []byte     // frames not yet given to the kernel
	// spare is an empty buffer that takes the place of out while out is being written.
	spare []byte
	sent  uint64 // bytes that the kernel has taken
	// spool is this side's own spool, mapped into memory, or nil.
	spool []byte
	// away is the size of the batch that writeLoop has taken from out and is still writing.
	away int
	// writing says that a goroutine is writing. Only one does at a time, which keeps frames in order.
	writing bool
	// err is the first error. No frame is accepted once it is set.
	err error
	// limit is the size of out above which Append waits. 0 means that it never waits.
	limit int

	// closed is closed by the first Close, which once guards. That ends writeLoop, for which writer
	// waits.
	closed chan struct{}
	once   sync.Once
	writer sync.WaitGroup

	// kick wakes writeLoop.
	kick chan struct{}
}

// ErrClosed is returned by writes on a connection that has ended.
var ErrClosed = errors.New("connection closed")

// wire is what a connection needs of a stream socket.
type wire interface {
	Read(p []byte) (int, error)
	Write(p []byte) (int, error)
	Close() error
	SetReadDeadline(t time.Time) error

	// WriteMsgUnix and ReadMsgUnix carry a descriptor beside bytes.
	WriteMsgUnix(b, oob []byte, addr *net.UnixAddr) (n, oobn int, err error)
	ReadMsgUnix(b, oob []byte) (n, oobn, flags int, addr *net.UnixAddr, err error)
}

// NewConn takes ownership of c. Writers wait while more than limit bytes are unsent. With limit 0
// they never wait, and the caller must watch Backlog.
func NewConn(c *net.UnixConn, limit int) *Conn {
	n := newConn(c, limit)
	platform.Widen(c)
	n.sock = nowait.Unix(c)
	n.writer.Go(n.writeLoop)
	return n
}

// RemotePath is the path of the socket that this side has dialled, or "".
func (n *Conn) RemotePath() string {
	if c, ok := n.c.(*net.UnixConn); ok && c.RemoteAddr() != nil {
		return c.RemoteAddr().String()
	}
	return ""
}

func newConn(c wire, limit int) *Conn {
	n := &Conn{c: c, in: make([]byte, 64<<10), limit: limit, closed: make(chan struct{}), kick: make(chan struct{}, 1)}
	n.more.L = &n.mu
	return n
}

// Read returns the next frame; its payload is valid until the next Read. A
// clean end is io.EOF.
func (n *Conn) Read() (Type, []byte, error) {
	for {
		t, p, ok, err := n.next()
		switch {
		case err != nil:
		case !ok:
			err = n.fill()
		case t == TypePart && n.joins:
			err = n.joiner.add(p)
		default:
			return t, n.joiner.finish(p), nil
		}
		if err != nil {
			return 0, nil, err
		}
	}
}

// Buffered reports whether Read can return without waiting.
func (n *Conn) Buffered() bool {
	if n.end-n.start < 4 {
		return false
	}
	l := binary.LittleEndian.Uint32(n.in[n.start:])
	return checkLength(l) != nil || n.end-n.start >= 4+int(l)
}

// SetReadDeadline bounds Read.
func (n *Conn) SetReadDeadline(t time.Time) error { return n.c.SetReadDeadline(t) }

// next takes one frame from the read buffer, and reports false if no whole one is there. The
// payload points into the buffer.
func (n *Conn) next() (Type, []byte, bool, error) {
	have := n.end - n.start
	if have < 4 {
		return 0, nil, false, nil
	}
	l := binary.LittleEndian.Uint32(n.in[n.start:])
	if err := checkLength(l); err != nil {
		return 0, nil, false, err
	}
	if have < 4+int(l) {
		return 0, nil, false, nil
	}
	p := n.in[n.start+4 : n.start+4+int(l) : n.start+4+int(l)]
	n.start += 4 + int(l)
	return Type(p[0]), p[1:], true, nil
}

// largeBuffers has the read buffers of large frames that went by. The next such frame then need not grow
// one, and the garbage collector frees them if none comes.
var largeBuffers sync.Pool

// maxKeptBuffer is the largest buffer that a connection keeps between frames.
const maxKeptBuffer = 1 << 20

// grownBuffer returns a read buffer of at least size bytes, for a frame of need bytes.
func grownBuffer(size, need int) []byte {
	if need > maxKeptBuffer {
		if b, ok := largeBuffers.Get().(*[]byte); ok && len(*b) >= size {
			return *b
		}
	}
	return make([]byte, size)
}

// fill reads once into the buffer, which grows only when one frame needs that.
func (n *Conn) fill() error {
	if n.start > 0 {
		n.end = copy(n.in, n.in[n.start:n.end])
		n.start = 0
	}
	if n.end >= 4 {
		// next has checked the length. Grow by doubling, so that a sender cannot make us allocate
		// much more than it has sent.
		need := 4 + int(binary.LittleEndian.Uint32(n.in))
		if need > len(n.in) && n.end == len(n.in) {
			grown := grownBuffer(min(2*len(n.in), need), need)
			copy(grown, n.in[:n.end])
			n.in = grown
		}
	} else if n.end == 0 && len(n.in) > maxKeptBuffer {
		large := n.in
		largeBuffers.Put(&large)
		n.in = make([]byte, 64<<10)
	}
	got, err := n.receive(n.in[n.end:])
	if got == 0 && n.spoolFile != nil && (errors.Is(err, io.EOF) || errors.Is(err, unix.ECONNRESET)) {
		got = n.readSpool(n.in[n.end:])
	}
	n.end += got
	n.received += uint64(got)
	if got > 0 {
		return nil
	}
	return err
}

func (n *Conn) receive(b []byte) (int, error) {
	if n.sock == nil {
		return n.c.Read(b)
	}
	return n.sock.Read(b)
}

// Append adds frames to what is to be sent; fn appends to the slice it is given
// and returns it. It waits when the limit is exceeded.
func (n *Conn) Append(fn func([]byte) []byte) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	for n.limit > 0 && len(n.out) > n.limit && n.err == nil {
		n.wake()
		n.more.Wait()
	}
	if n.err != nil {
		return n.err
	}
	n.out = fn(n.out)
	return nil
}

// Send appends and flushes.
func (n *Conn) Send(fn func([]byte) []byte) error {
	if err := n.Append(fn); err != nil {
		return err
	}
	return n.Flush()
}

// Backlog is the number of bytes not yet given to the kernel.
func (n *Conn) Backlog() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.out) + n.away
}

// Room waits until Backlog is no larger than most. It returns false if the connection ends or the
// wait times out.
func (n *Conn) Room(most int, wait time.Duration) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.out)+n.away > most && n.err == nil {
		late := false
		t := time.AfterFunc(wait, func() {
			n.mu.Lock()
			defer n.mu.Unlock()
			late = true
			n.more.Broadcast()
		})
		defer t.Stop()
		for len(n.out)+n.away > most && n.err == nil && !late {
			n.wake()
			n.more.Wait()
		}
		if late && n.err == nil {
			return false
		}
	}
	return n.err == nil
}

// Flush gives what was appended to the kernel, without waiting for a slow
// reader: what does not fit is left to the connection's own goroutine.
func (n *Conn) Flush() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.flushLocked()
	return n.err
}

// flushLocked is Flush with mu held. It lets go of mu while it writes.
func (n *Conn) flushLocked() {
	for len(n.out) > 0 && !n.writing && n.err == nil {
		n.writing = true
		batch := n.out
		n.out = n.spare[:0]
		n.spare = nil
		n.mu.Unlock()
		sent, err := n.tryWrite(batch)
		n.mu.Lock()
		n.writing = false
		n.sent += uint64(sent)
		n.more.Broadcast()
		switch {
		case err != nil:
			n.fail(err)
		case sent < len(batch):
			// The kernel's buffer is full. To keep the order, put the rest before the frames that
			// were appended meanwhile.
			rest := append(batch[:copy(batch, batch[sent:])], n.out...)
			n.spare, n.out = n.out[:0], rest
			n.wake()
			return
		case cap(batch) <= maxKeptBuffer:
			n.spare = batch[:0]
		}
	}
}

// tryWrite writes as much as the kernel takes at once.
func (n *Conn) tryWrite(b []byte) (sent int, err error) {
	if p, ok := n.c.(*pipeEnd); ok {
		return p.tryWrite(b)
	}
	if n.sock == nil {
		return 0, ErrClosed
	}
	return n.sock.WriteSome(b)
}

// wake has writeLoop send what is in out.
func (n *Conn) wake() {
	select {
	case n.kick <- struct{}{}:
	default:
	}
}

// writeLoop sends what Flush could not, waiting for the reader at the other end.
func (n *Conn) writeLoop() {
	for {
		select {
		case <-n.kick:
		case <-n.closed:
			return
		}
		n.mu.Lock()
		for len(n.out) > 0 && !n.writing && n.err == nil {
			n.writing = true
			batch := n.out
			n.out, n.spare, n.away = n.spare[:0], nil, len(batch)
			n.mu.Unlock()
			sent, err := n.c.Write(batch)
			n.mu.Lock()
			n.sent += uint64(sent)
			n.writing, n.away = false, 0
			if err != nil {
				n.fail(err)
			} else if cap(n.spare) < cap(batch) && cap(batch) <= maxKeptBuffer {
				n.spare = batch[:0]
			}
			n.more.Broadcast()
		}
		n.mu.Unlock()
	}
}

// fail records the first error; mu is held.
func (n *Conn) fail(err error) {
	if n.err == nil {
		n.err = fmt.Errorf("%w: %w", ErrClosed, err)
	}
	n.out = nil
	n.more.Broadcast()
}

// Close ends the connection and waits for its goroutine.
func (n *Conn) Close() error {
	var err error
	n.once.Do(func() {
		close(n.closed)
		err = n.c.Close()
		n.mu.Lock()
		n.fail(net.ErrClosed)
		if n.spool != nil { // Keep touches it no more, now that err is set
			_ = unix.Munmap(n.spool)
		}
		n.mu.Unlock()
		if n.spoolFile != nil {
			_ = n.spoolFile.Close()
		}
	})
	n.writer.Wait()
	return err
}

// HungUp reports whether the other end has closed, even if some of its data is still unread.
func (n *Conn) HungUp() bool {
	if p, ok := n.c.(*pipeEnd); ok {
		return p.hungUp()
	}
	socket, ok := n.c.(syscall.Conn)
	return ok && platform.HungUp(socket)
}

// Drain waits until everything appended was given to the kernel, or ctx ends.
func (n *Conn) Drain(ctx context.Context) error {
	stop := context.AfterFunc(ctx, func() {
		n.mu.Lock()
		n.more.Broadcast()
		n.mu.Unlock()
	})
	defer stop()
	n.mu.Lock()
	defer n.mu.Unlock()
	for (len(n.out) > 0 || n.writing) && n.err == nil && ctx.Err() == nil {
		n.wake()
		n.more.Wait()
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return n.err
}

// PeerCred is the process at the other end, as the kernel knows it.
func (n *Conn) PeerCred() (pid, uid int, err error) {
	socket, ok := n.c.(*net.UnixConn)
	if !ok {
		return os.Getpid(), os.Getuid(), nil // a pipe: it is this process
	}
	pid, uid, err = platform.Caller(socket)
	if err != nil {
		return 0, 0, fmt.Errorf("read the credentials of the process at the socket: %w", err)
	}
	return pid, uid, nil
}
