package link

import (
	"sync"
	"time"
)

// A new connection measures its round trip at once, because tasks may be placed before the first periodic ping. These
// opening pings use the task stream, where the first pong comes before the answer to any frame. Both sides are busy
// at that time, so a round trip of slowTrip or more is measured again, with up to openingPings in all.
const (
	slowTrip     = 5 * time.Millisecond
	openingPings = 5
)

// ping starts a measurement on a stream.
func (l *link) ping(c Class, now time.Time) {
	l.outs[c].sendNote(notePing, l.trip.out(now))
	l.outs[c].flush()
}

// isOpening reports whether the link is so new that a periodic ping would abandon an opening one.
func (l *link) isOpening(now time.Time) bool { return now.Sub(l.since) < l.m.cfg.Ping/4 }

// heardPong ends the measurement with number n.
func (l *link) heardPong(c Class, n uint64) {
	measured := l.trip.back(n, time.Now())
	if !measured || c != Task {
		return
	}
	_, shortest := l.trip.times()
	if l.m.cfg.Measured != nil {
		l.ins[c].handling.Store(true)
		l.m.cfg.Measured(l.name, shortest)
		l.heard.Store(time.Now().UnixNano())
		l.ins[c].handling.Store(false)
	}
	if shortest >= slowTrip && n < openingPings {
		l.ping(Task, time.Now())
	}
}

// trip measures a link's round-trip time, with one ping under way at a time.
type trip struct {
	mu sync.Mutex
	// number is that of the latest ping. A pong with another number is ignored.
	number uint64
	sent   time.Time // zero: nothing is under way
	// mean is the moving average of the round trips, and shortest their minimum. Both are 0 before the first pong.
	mean     time.Duration
	shortest time.Duration
}

// out starts a measurement, abandons the previous one, and returns the number for the ping.
func (t *trip) out(now time.Time) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.number++
	t.sent = now
	return t.number
}

// back ends a measurement when the pong with number n arrives. It reports false if the pong is ignored.
func (t *trip) back(n uint64, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if n != t.number || t.sent.IsZero() {
		return false
	}
	d := now.Sub(t.sent)
	t.sent = time.Time{}
	if t.mean == 0 {
		t.mean, t.shortest = d, d
		return true
	}
	t.mean += (d - t.mean) / 8
	t.shortest = min(t.shortest, d)
	return true
}

// times are the smoothed round trip and the shortest.
func (t *trip) times() (mean, shortest time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.mean, t.shortest
}
