package member

import (
	"net"
	"sync"
)

const (
	maxRecord = 16 << 10  // what TLS puts into one record at most
	maxGather = 288 << 10 // the most bytes of records that are buffered
)

// gather is a buffering connection below TLS. TLS writes each 16 KiB record separately, which costs
// a system call and usually wakes the other end. Between hold and send, gather collects the records
// into one write.
type gather struct {
	net.Conn // from wrapSocket

	mu   sync.Mutex
	held bool
	buf  *[]byte // nil while nothing waits
	err  error   // from a buffered write, which TLS believes has succeeded
}

var gatherPool = sync.Pool{New: func() any { b := make([]byte, 0, maxGather); return &b }}

// hold buffers writes until send.
func (g *gather) hold() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.held = true
}

// send writes the buffer. After an error nothing more can be written: the other end would miss
// records.
func (g *gather) send() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.held = false
	g.flush()
	return g.err
}

func (g *gather) flush() {
	if g.buf == nil {
		return
	}
	if g.err == nil {
		_, g.err = g.Conn.Write(*g.buf)
	}
	*g.buf = (*g.buf)[:0]
	gatherPool.Put(g.buf)
	g.buf = nil
}

// Write writes to the connection, or to the buffer while it is held. The order is kept.
func (g *gather) Write(b []byte) (int, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.buf != nil && len(*g.buf)+len(b) > maxGather {
		g.flush()
	}
	if g.err != nil {
		return 0, g.err
	}
	if !g.held || len(b) > maxGather {
		return g.Conn.Write(b)
	}
	if g.buf == nil {
		g.buf = gatherPool.Get().(*[]byte)
	}
	*g.buf = append(*g.buf, b...)
	return len(b), nil
}
