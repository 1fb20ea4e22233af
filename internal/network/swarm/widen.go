package swarm

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"
)

const (
	// A session's first stream shares its connection with calls and heartbeats. It carries blocks only
	// while they are not worth a handshake: firstLoad bytes at a time, and firstTotal in all.
	firstLoad  = 128 << 10
	firstTotal = 1 << 20
	// widenAt is the size of an object, or the load of a lane, for which a session opens all its lanes.
	widenAt = 8 << 20
	// pairFrom is the rate, in bytes per second, from which a lane on a shared connection gets a second one.
	pairFrom = 2 << 20
	// laneDialTime is long, since a lane's handshake may cross a link that other transfers fill.
	laneDialTime = 20 * time.Second
)

// laneFor chooses the lane for a request, and opens more if they are needed. mu is held.
func (c *session) laneFor(r *request) *lane {
	if r.typ != typeGetBlocks || c.s.cfg.DialLane == nil {
		return c.first
	}
	if len(c.lanes) == 0 {
		c.firstBytes += r.bytes
		if c.first.load+r.bytes <= firstLoad && c.firstBytes <= firstTotal {
			return c.first
		}
		l := newLane(c, nil)
		c.lanes = append(c.lanes, l)
		c.working.Go(func() { c.openNeeded(l) })
	}
	l := slices.MinFunc(c.lanes, func(a, b *lane) int { return cmp.Compare(a.load, b.load) })
	if l.load+r.bytes >= widenAt {
		c.openAll()
	}
	return l
}

// widen has the session open all its lanes.
func (c *session) widen() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.openAll()
}

// openAll dials the lanes that the session lacks, once. It does without those that fail. mu is held.
func (c *session) openAll() {
	if c.wide || len(c.lanes) == 0 || c.err != nil {
		return
	}
	c.wide = true
	for range c.s.cfg.Lanes - 1 {
		c.openFurther(c.s.cfg.DialLane)
	}
}

// pairIfFast opens a second lane on a shared connection, such as a relayed one. Yamux 5.1 loses credit whenever it
// grows a stream's window, so a fast stream pauses for about a round trip at each update. The other lane fills those
// pauses. A slow link keeps one lane, because calls wait behind the window of each. mu is held.
func (c *session) pairIfFast(rate float64) {
	if c.unpaired && rate >= pairFrom {
		c.unpaired = false
		c.openFurther(c.s.cfg.Dial)
	}
}

// openFurther adds a lane in the background, if it can be dialled.
func (c *session) openFurther(dial Dialer) {
	c.working.Go(func() {
		if st, err := c.dial(dial); err == nil {
			c.adopt(newLane(c, nil), st)
		}
	})
}

// openNeeded opens a lane for which requests wait. If it gets no connection of its own, it shares one.
func (c *session) openNeeded(l *lane) {
	st, err := c.dial(c.s.cfg.DialLane)
	if err != nil {
		st, err = c.dial(c.s.cfg.Dial)
		c.mu.Lock()
		c.unpaired = true
		c.mu.Unlock()
	}
	if err != nil {
		c.end(fmt.Errorf("dial: %w", err))
		return
	}
	c.adopt(l, st)
}

func (c *session) dial(dial Dialer) (Stream, error) {
	ctx, cancel := context.WithTimeout(c.ctx, laneDialTime)
	defer cancel()
	return dial(ctx, c.peer)
}

// adopt gives a lane its stream, and works it.
func (c *session) adopt(l *lane, st Stream) {
	c.mu.Lock()
	ended := c.err != nil
	l.st = st
	if slices.Contains(c.lanes, l) {
		c.rate.begin(time.Now()) // the wait for the handshake says nothing about the rate
	} else {
		c.lanes = append(c.lanes, l)
	}
	c.mu.Unlock()
	if ended {
		_ = st.Reset()
		return
	}
	c.work(l)
}

// work reads and writes a lane until the session ends.
func (c *session) work(l *lane) {
	defer context.AfterFunc(c.ctx, func() { c.end(ErrClosed) })()
	c.working.Go(func() { c.end(l.write(c.ctx)) })
	c.end(l.read(c.ctx))
}

// capacity returns the session's window, and the number of lanes that take blocks.
func (c *session) capacity() (window int64, lanes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.window, max(len(c.lanes), 1)
}
