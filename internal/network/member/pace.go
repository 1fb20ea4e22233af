package member

import (
	"net"
	"syscall"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/nowait"
	"github.com/raygo/raygo/internal/platform"
)

// Most kinds of TCP send faster until a packet is lost. The router of a slow link may queue half a minute of packets
// before it drops one, and then every ping of this machine waits that long behind its own transfer. So each connection
// limits the bytes that it has on their way, and lowers the limit while its round trips take too long.
//
// Other programs fill the same queue, and take all that a connection yields. So a connection that has shrunk its window
// in vain stops yielding for a while, and leaves the sharing to TCP.

const (
	// usualTrip is the round trip above which a window shrinks. The failure detector suspects a peer at 1.5 s. All
	// connections have the same limit, so that they yield together, and none takes another for foreign traffic.
	usualTrip = 900 * time.Millisecond
	// contestedTrip takes its place beside foreign traffic. The failure detector closes a connection at 5 s.
	contestedTrip = 3 * time.Second
	// A contest ends at the next multiple of contestPeriod on the clock. Connections that ended theirs at different
	// times would find each other's queue, and go on for ever.
	contestPeriod = time.Minute

	// Yielding is in vain if, after yieldTrips round trips, they still take unchangedShare of the longest.
	yieldTrips     = 4
	unchangedShare = 0.85

	// In one round trip a window grows or shrinks by at least leastChange of its size. It doubles only if the round
	// trip is at least doublingRoom below the limit.
	leastChange  = 0.125
	doublingRoom = 200 * time.Millisecond

	// A window begins at firstWindow bytes. It has at least leastWindow bytes and leastSegments segments: the
	// receiver delays its acknowledgement of a single one.
	firstWindow   = 32 << 10
	leastWindow   = 8 << 10
	leastSegments = 4
	// maxCredit is how many bytes are written at most between two looks at the socket.
	maxCredit = 1 << 20

	// A writer with a full window looks again after a pause, since the kernel has no event for acknowledged bytes.
	firstLookPause = 200 * time.Microsecond
	lastLookPause  = 20 * time.Millisecond
)

// window decides how many bytes a connection may have in its socket, unsent or unacknowledged.
type window struct {
	// size is that limit. It is 0 before the first look.
	size float64
	// baseTrip is the shortest round trip so far, or 0.
	baseTrip time.Duration
	// backlog is what the socket had at the time looked, plus all that was written since.
	backlog int
	looked  time.Time

	yield yield
	// contestEnds is the time until which contestedTrip applies.
	contestEnds time.Time
}

// yield is a time in which a window shrinks. The zero value is none.
type yield struct {
	began       time.Time
	sizeBefore  float64
	longestTrip time.Duration
}

// wrote counts bytes that the socket has taken.
func (w *window) wrote(n int) { w.backlog += n }

// room adjusts the window to the state of the socket, and returns how many bytes may be written now.
func (w *window) room(now time.Time, s platform.Sending) int {
	if w.size == 0 {
		w.size, w.looked = firstWindow, now
	}
	if w.baseTrip == 0 || s.RoundTrip < w.baseTrip {
		w.baseTrip = s.RoundTrip
	}
	if arrived := w.backlog - s.Backlog; arrived > 0 {
		w.detectContest(now, s)
		w.adjust(now, float64(arrived), s.RoundTrip)
		w.looked = now
	}
	w.backlog = s.Backlog
	w.size = max(w.size, leastWindow, float64(leastSegments*s.Segment))
	room := int(min(w.size-float64(s.Backlog), maxCredit))
	if room < s.Segment { // smaller pieces would waste packets
		return 0
	}
	return room
}

// detectContest begins a contest if the round trips stay long although the window shrinks.
func (w *window) detectContest(now time.Time, s platform.Sending) {
	y, isWindowUsed := &w.yield, float64(2*w.backlog) >= w.size
	if s.RoundTrip <= usualTrip || now.Before(w.contestEnds) || !isWindowUsed {
		*y = yield{}
		return
	}
	if y.began.IsZero() || float64(s.RoundTrip) < unchangedShare*float64(y.longestTrip) {
		*y = yield{began: now, sizeBefore: w.size}
	}
	y.longestTrip = max(y.longestTrip, s.RoundTrip)
	if now.Sub(y.began) >= yieldTrips*y.longestTrip {
		w.size, w.contestEnds = y.sizeBefore, now.Truncate(contestPeriod).Add(contestPeriod)
	}
}

// adjust doubles the window in each round trip while nothing queues, and at most halves it while too much does. arrived
// is the bytes that were acknowledged since the last look.
func (w *window) adjust(now time.Time, arrived float64, trip time.Duration) {
	allowed := usualTrip
	if now.Before(w.contestEnds) {
		allowed = contestedTrip
	}
	if trip > allowed {
		excess := float64(trip-allowed) / float64(trip)
		w.size = min(w.size, float64(w.backlog)) - min(leastChange+excess, 0.5)*arrived
		return
	}
	// A connection that sends little learns nothing of the link's rate, so its window must not grow.
	proven := 2 * arrived * float64(allowed) / float64(max(now.Sub(w.looked), time.Microsecond))
	// The kernel's average lags behind the queue, so growth slows well before the limit.
	headroom := float64(allowed-trip) / float64(max(allowed-w.baseTrip, doublingRoom))
	growth := max(headroom*headroom, leastChange)
	w.size = max(w.size, min(w.size+growth*arrived, proven))
}

// paced is a TCP connection whose writes wait for room in a window. One goroutine at a time may write.
type paced struct {
	net.Conn
	raw    syscall.RawConn
	window window
	// credit is how many bytes may be written before the next look at the socket.
	credit int
}

// wrapSocket prepares a socket to carry TLS. Any other connection is returned unchanged.
func wrapSocket(c net.Conn) net.Conn {
	socket, ok := c.(syscall.Conn)
	if !ok {
		return c
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return c
	}
	return &paced{Conn: nowait.New(c), raw: raw}
}

// Write implements net.Conn.
func (p *paced) Write(b []byte) (written int, err error) {
	for written < len(b) {
		if err := p.awaitCredit(); err != nil {
			return written, err
		}
		n, err := p.Conn.Write(b[written:min(len(b), written+p.credit)])
		written += n
		p.credit -= n
		p.window.wrote(n)
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// awaitCredit waits until something may be written. It fails when the connection is closed, or its deadline passes.
func (p *paced) awaitCredit() error {
	for pause := firstLookPause; p.credit == 0; pause = backoff.Next(pause, firstLookPause, lastLookPause) {
		if err := p.raw.Write(p.look); err != nil {
			return err
		}
		if p.credit == 0 {
			time.Sleep(pause)
		}
	}
	return nil
}

// look renews the credit. If the connection has broken, the write goes ahead and finds that out.
func (p *paced) look(fd uintptr) (done bool) {
	p.credit = maxCredit
	if s, isKnown := platform.SendingOf(fd); isKnown {
		p.credit = p.window.room(time.Now(), s)
	}
	return true
}
