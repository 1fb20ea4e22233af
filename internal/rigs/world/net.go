package world

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

// Net describes the links. Sessions are reliable, so a lost message arrives late and delays all
// that follow it.
type Net struct {
	Latency   time.Duration // one way; 0: 500 µs
	Jitter    time.Duration // at most, on top
	Bandwidth float64       // bytes a second, per link and per peer's uplink; 0: 100 MB/s
	Loss      float64       // share of messages that have to be sent again

	// Switched limits what each peer receives too, and lets transfers share the bandwidth instead of
	// taking turns. Cores are then not told the rate.
	Switched bool
}

func (n *Net) fill() {
	if n.Latency == 0 {
		n.Latency = 500 * time.Microsecond
	}
	if n.Bandwidth == 0 {
		n.Bandwidth = 100e6
	}
}

const (
	resend     = 200 * time.Millisecond // first delay of a message that was lost; doubles
	stuckEvery = 20 * time.Millisecond  // how often a blocked message is retried

	// redialLow and redialHigh bound the random pause before a peer dials again.
	redialLow  = 50 * time.Millisecond
	redialHigh = 500 * time.Millisecond
)

// pair names a link, the lower number first.
type pair struct{ a, b int }

func pairOf(a, b int) pair { return pair{min(a, b), max(a, b)} }

// session is a reliable ordered connection between two peers. Each end learns separately that it is
// up, and that it has broken.
type session struct {
	of pair

	// up, down and told have an element for each end, indexed by side. up is set once that end's
	// core has been told of the session, and stays set.
	up [2]bool

	// down is set once that end has learnt that the session has broken.
	down [2]bool

	// told is set once that end has learnt so or has crashed. A new session can start when both
	// have.
	told [2]bool

	// isIdle is true while the session has no connection because nothing has been sent. See idlelinks.go.
	isIdle bool

	// awake is the moment at which the dial that woke it is done.
	awake time.Duration

	// rumoured is true if one end crashed while the session was idle, so that a rumour or a dial must tell.
	rumoured bool

	// broken is set when the session breaks, before either end knows. why is the reason that they
	// are given.
	broken bool
	why    string

	// lines are the two directions, indexed by the side of the receiver.
	lines [2]line
}

// line is one direction of a session.
type line struct {
	// waiting are the messages in flight, in the order of their arrival.
	waiting []parcel

	// pumping is true while the arrival of the first of them is scheduled.
	pumping bool

	// last is the moment at which the latest message arrives. No later message may arrive before
	// it.
	last time.Duration

	// busy is the moment until which earlier messages use up the bandwidth.
	busy time.Duration
}

// parcel is a message in flight, with the moment at which it is due.
type parcel struct {
	at      time.Duration
	message msg.Message
}

// side returns 0 if p is the end with the lower index, and 1 if it is the other end.
func (s *session) side(p *Peer) int {
	if s.of.a == p.index {
		return 0
	}
	return 1
}

// blocked reports whether nothing passes between two peers at this moment.
func (w *World) blocked(a, b int) bool {
	return w.group[a] != w.group[b] || w.cuts[pairOf(a, b)] > 0 || !w.peers[a].answers() || !w.peers[b].answers()
}

// mayLink reports whether the cores of two peers are told of each other. In a sparse world most are not,
// so that its memory does not grow with the square of the peers.
func (w *World) mayLink(a, b *Peer) bool {
	return !w.cfg.Sparse || a.drives || a.watches || b.drives || b.watches
}

// dial opens a session between two peers. It retries while they are cut off from each other and
// both are up.
func (w *World) dial(a, b *Peer) {
	of := pairOf(a.index, b.index)
	if w.sessions[of] != nil || !a.up || !b.up || a == b || !w.mayLink(a, b) {
		return
	}
	if w.blocked(a.index, b.index) {
		w.after(w.between(redialLow, redialHigh), func() { w.dial(a, b) })
		return
	}
	s := &session{of: of, isIdle: !w.areNeighbours(of)}
	w.sessions[of] = s
	for side, p := range [2]*Peer{w.peers[of.a], w.peers[of.b]} {
		other := w.peers[of.a+of.b-p.index]
		d := w.latency(p, other) + w.latency(p, other)
		s.lines[side].last = w.now + d
		p.at(d, func() {
			if s.down[side] {
				return
			}
			s.up[side] = true
			w.describe(s, p, other)
		})
	}
}

// describe tells p's core that other is up. It adds the link's round trip and rate, unless the
// session is idle and so has no connection to measure.
func (w *World) describe(s *session, p, other *Peer) {
	up := other.advert()
	up.IdleLink = s.isIdle
	p.step(up)
	if !up.IdleLink {
		stats := &msg.PeerStats{Peer: other.Name, RTT: 2 * (w.cfg.Net.Latency + p.m.Far + other.m.Far)}
		if !w.cfg.Net.Switched {
			stats.Rate = w.cfg.Net.Bandwidth
		}
		p.step(stats)
	}
}

// latency draws how long a message between two peers takes.
func (w *World) latency(a, b *Peer) time.Duration {
	d := w.cfg.Net.Latency + a.m.Far + b.m.Far
	if w.cfg.Net.Jitter > 0 {
		d += time.Duration(w.rng.Int64N(int64(w.cfg.Net.Jitter)))
	}
	return d
}

// send puts a message on its way.
func (w *World) send(from *Peer, to string, message msg.Message) {
	dst := w.byName[to]
	if dst == nil || dst == from {
		w.Fail("%s sends %T to %q", from.Name, message, to)
		return
	}
	s := w.sessions[pairOf(from.index, dst.index)]
	if s == nil || !s.up[s.side(from)] || s.down[s.side(from)] {
		w.Fail("%s sends %T to %s, which it was told is not up", from.Name, message, to)
		return
	}
	n := size(message)
	w.Stats.sent(message, n)
	if s.broken {
		if s.rumoured {
			w.dialInVain(s, from, dst)
		}
		return
	}
	if !w.cfg.Share {
		message = copied(message)
	}
	if s.isIdle {
		w.wake(s, from, dst)
	}
	l := &s.lines[s.side(dst)]
	l.busy = max(l.busy, w.now) + time.Duration(float64(n)/w.cfg.Net.Bandwidth*float64(time.Second))
	arrives := l.busy + w.latency(from, dst)
	for wait := resend; w.chance(w.loss); wait *= 2 {
		arrives += wait
	}
	l.last = max(l.last, arrives)
	if l.last-w.now > 2*w.cfg.Detect { // the failure detector would fire first
		w.breakSession(s, "nothing came through", w.between(0, w.cfg.Detect), w.between(0, w.cfg.Detect))
		return
	}
	l.waiting = append(l.waiting, parcel{l.last, message})
	w.pump(s, from, dst)
}

// pump schedules the arrival of a line's next message.
func (w *World) pump(s *session, from, dst *Peer) {
	l := &s.lines[s.side(dst)]
	if l.pumping || len(l.waiting) == 0 {
		return
	}
	l.pumping = true
	w.At(l.waiting[0].at, func() { w.arrive(s, from, dst) })
}

// arrive delivers the first message of a line. During a partition or a cut it tries again later.
func (w *World) arrive(s *session, from, dst *Peer) {
	l := &s.lines[s.side(dst)]
	if s.broken {
		l.waiting = nil
		return
	}
	if w.group[from.index] != w.group[dst.index] || w.cuts[s.of] > 0 {
		w.after(stuckEvery, func() { w.arrive(s, from, dst) })
		return
	}
	message := l.waiting[0].message
	l.waiting = l.waiting[1:]
	l.pumping = false
	side := s.side(dst)
	dst.at(0, func() {
		if !s.down[side] {
			dst.receive(from, message)
		}
	})
	w.pump(s, from, dst)
}

// breakSession ends a session and drops its messages in flight. The two ends find out after first
// and second.
func (w *World) breakSession(s *session, why string, first, second time.Duration) {
	if s.broken {
		return
	}
	s.broken, s.why = true, why
	for side, d := range [2]time.Duration{first, second} {
		w.peers[[2]int{s.of.a, s.of.b}[side]].at(d, func() { w.learn(s, side) })
	}
}

// learn tells one end that its session has broken.
func (w *World) learn(s *session, side int) {
	if s.down[side] {
		return
	}
	p, other := w.peers[s.of.a], w.peers[s.of.b]
	if side == 1 {
		p, other = other, p
	}
	s.down[side] = true
	if s.up[side] {
		p.step(&msg.PeerDown{Peer: other.Name, Reason: s.why})
		p.judge(other)
	}
	w.endKnows(s, side)
}

// replace tells q that its session with p's previous incarnation is over, as the new one's hello
// would.
func (w *World) replace(p, q *Peer) {
	if s := w.sessions[pairOf(p.index, q.index)]; s != nil && s.broken && q.up {
		q.at(w.between(redialLow, redialHigh), func() { w.learn(s, s.side(q)) })
	}
}

// endKnows records that one end of a broken session has noticed or crashed. When both have, they
// dial again.
func (w *World) endKnows(s *session, side int) {
	s.told[side] = true
	if s.told[0] && s.told[1] && w.sessions[s.of] == s {
		delete(w.sessions, s.of)
		w.after(w.between(redialLow, redialHigh), func() { w.dial(w.peers[s.of.a], w.peers[s.of.b]) })
	}
}

// detect breaks the matching sessions if they are still blocked after the failure detector's
// timeout.
func (w *World) detect(of func(pair) bool) {
	for _, s := range w.sorted() {
		if !of(s.of) || s.broken || !w.blocked(s.of.a, s.of.b) {
			continue
		}
		w.after(w.between(w.cfg.Detect*4/5, w.cfg.Detect*6/5), func() {
			if !s.broken && w.blocked(s.of.a, s.of.b) {
				w.breakSession(s, "no answer", 0, w.between(0, w.cfg.Detect))
			}
		})
	}
}

// sorted returns the sessions in a deterministic order.
func (w *World) sorted() []*session {
	return slices.SortedFunc(maps.Values(w.sessions), func(x, y *session) int {
		return cmp.Or(cmp.Compare(x.of.a, y.of.a), cmp.Compare(x.of.b, y.of.b))
	})
}

// sessionsOf returns the sessions of one peer, in the order of sorted.
func (w *World) sessionsOf(p *Peer) []*session {
	var all []*session
	for i := range w.peers {
		if s := w.sessions[pairOf(p.index, i)]; s != nil {
			all = append(all, s)
		}
	}
	return all
}

// linked reports whether both ends of two peers' session know that it is there.
func (w *World) linked(a, b *Peer) bool {
	s := w.sessions[pairOf(a.index, b.index)]
	return s != nil && s.up[0] && s.up[1] && !s.broken
}

// Stats counts what a world did.
type Stats struct {
	Steps    int
	Messages map[string]int // by type
	Bytes    map[string]int
	Fetched  int // bytes of objects moved
	Dropped  int // copies that went to make room
	Spilled  int // bytes of objects that went to disk
	Taken    int // jobs taken over
	Known    int // calls settled from a memoized result
	Dials    int // of idle links
	Rumours  int // of deaths, that cores were told
}

func (s *Stats) sent(m msg.Message, n int) {
	if s.Messages == nil {
		s.Messages, s.Bytes = map[string]int{}, map[string]int{}
	}
	name := reflect.TypeOf(m).Elem().Name()
	s.Messages[name]++
	s.Bytes[name] += n
}
