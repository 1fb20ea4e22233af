package bench

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"

	"github.com/raygo/raygo/internal/ipc"
)

// In the echo, drivers send frames through a peer to workers, which send them back. A header has
// the driver's number and the call's number, padded to the size of raygo's header. The body
// follows.
const (
	echoHead    = 4 + 4 + 17 // the size of the header in bytes
	echoMost    = 64         // the most drivers, and the most workers, that the peer tells apart
	echoLimit   = 64 << 20   // drivers and workers wait while more than this many bytes are unsent
	echoDriver  = 'd'        // the first byte of a driver's hello
	echoWorker  = 'w'        // the first byte of a worker's hello
	echoWorkers = 2          // how many workers are started
)

// echoPeer stands in for a raygo peer: it forwards frames between drivers and workers without decoding their bodies. It
// finds each connection by the number in its hello.
type echoPeer struct {
	drivers, workers [echoMost]atomic.Pointer[ipc.Conn]
}

// serveEcho runs the echo's peer. It listens at socket until stdin closes.
func serveEcho(socket string) error {
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket, Net: "unix"})
	if err != nil {
		return fmt.Errorf("listen for the echo: %w", err)
	}
	stop := context.AfterFunc(untilStdinEnds(), func() { _ = l.Close() })
	defer stop()
	fmt.Fprintln(os.Stdout, "ready")
	p := &echoPeer{}
	var conns sync.WaitGroup
	defer conns.Wait()
	for {
		c, err := l.AcceptUnix()
		if err != nil {
			os.Exit(0) // exiting closes all connections
		}
		conns.Go(func() { p.pass(ipc.NewConn(c, 0)) })
	}
}

// pass forwards the frames of one process until its connection ends. The first frame identifies the process. Calls go
// to the worker that the driver's number selects, and results go back to that driver.
func (p *echoPeer) pass(c *ipc.Conn) {
	_, hello, err := c.Read()
	if err != nil || len(hello) != 5 {
		return
	}
	number := binary.LittleEndian.Uint32(hello[1:]) % echoMost
	own := &p.drivers[number]
	if hello[0] == echoWorker {
		own = &p.workers[number]
	}
	own.Store(c)
	_ = c.Send(func(b []byte) []byte { b, at := ipc.Begin(b, ipc.TypeWelcome); return ipc.End(b, at) })
	var waiting []*ipc.Conn // the connections that have frames which are not flushed yet
	for {
		t, frame, err := c.Read()
		if err != nil || len(frame) < echoHead {
			return
		}
		switch t {
		case ipc.TypePut:
			continue // a put is one-way, and ends at the peer
		case ipc.TypeQuery:
			size := binary.LittleEndian.Uint32(frame[8:]) % ipc.MaxFrame
			_ = c.Send(func(b []byte) []byte {
				b, at := ipc.Begin(b, ipc.TypeAnswer)
				return ipc.End(append(b, make([]byte, size)...), at)
			})
			continue
		}
		to := p.drivers[binary.LittleEndian.Uint32(frame)%echoMost].Load()
		if t == ipc.TypeSubmit {
			to = p.workers[binary.LittleEndian.Uint32(frame)%echoWorkers].Load()
		}
		_ = to.Append(func(b []byte) []byte { b, at := ipc.Begin(b, t); return ipc.End(append(b, frame...), at) })
		if len(waiting) == 0 || waiting[len(waiting)-1] != to {
			waiting = append(waiting, to)
		}
		if !c.Buffered() {
			for _, w := range waiting {
				_ = w.Flush()
			}
			waiting = waiting[:0]
		}
	}
}

// dialEcho connects to the echo's peer, and waits for its welcome. The role is echoDriver or echoWorker.
func dialEcho(socket string, role byte, number uint32) (*ipc.Conn, error) {
	c, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: socket, Net: "unix"})
	if err != nil {
		return nil, fmt.Errorf("attach to the echo: %w", err)
	}
	conn := ipc.NewConn(c, echoLimit)
	err = conn.Send(func(b []byte) []byte {
		b, at := ipc.Begin(b, ipc.TypeHello)
		return ipc.End(binary.LittleEndian.AppendUint32(append(b, role), number), at)
	})
	if err == nil {
		_, _, err = conn.Read()
	}
	if err != nil {
		return nil, fmt.Errorf("attach to the echo: %w", errors.Join(err, conn.Close()))
	}
	return conn, nil
}

// workEcho runs a worker of the echo. It decodes, encodes and returns each message, until the peer
// is gone.
func workEcho(socket string, number uint32) error {
	conn, err := dialEcho(socket, echoWorker, number)
	if err != nil {
		return err
	}
	fmt.Fprintln(os.Stdout, "ready")
	c := newBody()
	var out []byte
	for {
		_, frame, err := conn.Read()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		m, err := c.read(frame[echoHead:])
		if err != nil {
			return err
		}
		var at int
		out, at = ipc.Begin(out[:0], ipc.TypeResult)
		if out, err = c.append(append(out, frame[:echoHead]...), &m); err != nil {
			return err
		}
		if _, err := conn.AppendFrames(ipc.End(out, at)); err != nil {
			return err
		}
		if !conn.Buffered() {
			_ = conn.Flush()
		}
	}
}

// echoClient is a driver of an echo.
type echoClient struct {
	conn   *ipc.Conn
	body   *body
	number uint32 // identifies this driver, so that results come back to it
	seq    uint32 // the number of the next frame
	out    []byte // the buffer in which each frame is built
}

func newEchoClient(socket string, number uint32) (*echoClient, error) {
	conn, err := dialEcho(socket, echoDriver, number)
	if err != nil {
		return nil, err
	}
	return &echoClient{conn: conn, body: newBody(), number: number}, nil
}

// send queues a call with m as its argument, and does not flush.
func (e *echoClient) send(m *Message) error {
	b, at := e.head(ipc.TypeSubmit, 0)
	b, err := e.body.append(b, m)
	if err != nil {
		return err
	}
	e.out = ipc.End(b, at)
	_, err = e.conn.AppendFrames(e.out)
	return err
}

// receive reads and decodes one result. It flushes the queued calls first, unless input is buffered already.
func (e *echoClient) receive() error {
	if !e.conn.Buffered() {
		if err := e.conn.Flush(); err != nil {
			return err
		}
	}
	_, frame, err := e.conn.Read()
	if err != nil {
		return err
	}
	_, err = e.body.read(frame[echoHead:])
	return err
}

// head begins a frame in e.out and writes the header. size is the length of the answer that a query asks for. The
// caller finishes the frame with ipc.End(b, at).
func (e *echoClient) head(t ipc.Type, size uint32) (b []byte, at int) {
	b, at = ipc.Begin(e.out[:0], t)
	b = binary.LittleEndian.AppendUint32(b, e.number)
	b = binary.LittleEndian.AppendUint32(b, e.seq)
	b = binary.LittleEndian.AppendUint32(b, size)
	e.seq++
	return append(b, make([]byte, echoHead-12)...), at
}

// ask has the peer itself answer with size bytes.
func (e *echoClient) ask(size int) error {
	b, at := e.head(ipc.TypeQuery, uint32(size))
	e.out = ipc.End(b, at)
	if _, err := e.conn.AppendFrames(e.out); err != nil {
		return err
	}
	if err := e.conn.Flush(); err != nil {
		return err
	}
	_, _, err := e.conn.Read()
	return err
}

// put sends n one-way messages, and returns when the peer has read them.
func (e *echoClient) put(n int, m *Message) error {
	for range n {
		b, at := e.head(ipc.TypePut, 0)
		b, err := e.body.append(b, m)
		if err != nil {
			return err
		}
		e.out = ipc.End(b, at)
		waiting, err := e.conn.AppendFrames(e.out)
		if err != nil {
			return err
		}
		if waiting >= putBatch {
			_ = e.conn.Flush()
		}
	}
	return e.ask(0)
}

// putBatch is how many bytes of one-way messages are queued before they are flushed.
const putBatch = 32 << 10

// calls makes n calls, with up to window in flight.
func (e *echoClient) calls(n, window int) error {
	m := newMessage(0)
	for sent, got := 0, 0; got < n; got++ {
		for ; sent < n && sent-got < window; sent++ {
			m.Count = int64(sent)
			if err := e.send(&m); err != nil {
				return err
			}
		}
		if err := e.receive(); err != nil {
			return err
		}
	}
	return nil
}

// call makes one call.
func (e *echoClient) call(m *Message) error {
	if err := e.send(m); err != nil {
		return err
	}
	return e.receive()
}
