package swarm

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"
)

// lane is one stream of a session. One goroutine reads it and one writes it. Each lane can keep a CPU
// of each peer busy, and has its own share of a network that limits connections.
type lane struct {
	c *session
	// st is nil while the lane is being opened. It is set under session.mu.
	st Stream
	// wake tells the writer of pending frames.
	wake chan struct{}

	// session.mu guards the rest.
	//
	// pending has the frames that wait to be written.
	pending []byte
	// waiting counts the open requests other than Have. While there are any, the holder must not
	// stay silent for longer than Config.Stall plus grace, the sum of theirs.
	waiting int
	grace   time.Duration
	// load is the bytes that the open requests have asked for.
	load int64
}

func newLane(c *session, st Stream) *lane { return &lane{c: c, st: st, wake: make(chan struct{}, 1)} }

// queue adds a frame for the writer. session.mu is held.
func (l *lane) queue(h head, body func([]byte) []byte) {
	l.pending = appendFrame(l.pending, h, body)
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// write sends the pending frames until ctx ends or the stream breaks.
func (l *lane) write(ctx context.Context) error {
	var buf []byte
	for {
		select {
		case <-ctx.Done():
			return ErrClosed
		case <-l.wake:
		}
		runtime.Gosched() // Flights that are ready to run add their requests to this write.
		l.c.mu.Lock()
		buf, l.pending = l.pending, buf[:0]
		l.c.mu.Unlock()
		if len(buf) == 0 {
			continue
		}
		_ = l.st.SetWriteDeadline(time.Now().Add(4 * l.c.s.cfg.Stall))
		if _, err := l.st.Write(buf); err != nil {
			return fmt.Errorf("ask: %w", err)
		}
	}
}

// expect sets the time by which the holder must send something, and reports whether there is one.
// session.mu is held.
func (l *lane) expect() bool {
	var until time.Time
	if l.waiting > 0 {
		until = time.Now().Add(l.c.s.cfg.Stall + l.grace)
	}
	_ = l.st.SetReadDeadline(until)
	return l.waiting > 0
}

// Read reads from the stream. It times out only if the holder stays silent while it owes an answer.
func (l *lane) Read(p []byte) (int, error) {
	c := l.c
	for {
		c.mu.Lock()
		hadDeadline := l.expect()
		lastID := c.nextID
		c.mu.Unlock()
		heard := c.heard.Load()
		n, err := l.st.Read(p)
		if n > 0 || err == nil || !isTimeout(err) {
			c.heard.Store(time.Now().UnixNano())
			return n, err
		}
		c.mu.Lock()
		waiting := l.waiting
		hadDeadline = hadDeadline || c.nextID != lastID
		c.mu.Unlock()
		// The first lane's answers may wait behind the blocks of a lane that shares its connection.
		isQueued := l == c.first && c.heard.Load() != heard
		if waiting > 0 && !isQueued {
			return 0, fmt.Errorf("it sent nothing for %v: %w", c.s.cfg.Stall, err)
		}
		if !hadDeadline { // the connection itself timed out, and every further read would say so at once
			return 0, err
		}
	}
}

func isTimeout(err error) bool {
	var t interface{ Timeout() bool }
	return errors.As(err, &t) && t.Timeout()
}

// read takes answers until the stream breaks or the holder breaks the rules.
func (l *lane) read(ctx context.Context) error {
	in := bufio.NewReaderSize(l, 4<<10)
	var buf [headLen]byte
	for {
		h, err := readHead(in, &buf)
		if err == nil {
			err = l.c.readFrame(ctx, in, h)
		}
		if errors.Is(err, ErrProtocol) {
			l.c.s.strike(l.c.peer, "breaks the protocol")
		}
		if err != nil {
			return err
		}
	}
}
