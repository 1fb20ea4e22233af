package link

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"golang.org/x/time/rate"

	"github.com/raygo/raygo/internal/backoff"
)

// entry is what the mesh knows of one peer. The mesh's mutex guards it.
type entry struct {
	id   peer.ID
	name string

	// link is set from before Handler.Up until after Handler.Down. A new link waits until it is
	// nil.
	link *link
	// incarnation is the highest that a link to the peer has had. A Hello with a lower one is
	// refused.
	incarnation uint64
	since       time.Time // when link last changed
	err         error     // why there is no link
	// waiting has a channel for each caller that waits for a link. Each gets one result: nil when a
	// link is up, or the reason for a refusal.
	waiting []chan error

	// kept says that the peer is dialled, at addrs, whenever it has no link. See Keep.
	kept bool
	// awaited says that the peer is expected back at any moment, so that the pause between dials stays short.
	awaited bool
	addrs   []ma.Multiaddr
	// dialing says that a dial of a kept or waking peer is under way.
	dialing bool
	dials   int // failed dials in a row
	// unlinked counts the successful dials since the last link. It makes the backoff grow for a
	// peer that takes connections and refuses links.
	unlinked int
	dialAt   time.Time // earliest time of the next dial
	// dialBegan is when the last dial began.
	dialBegan time.Time

	accepting int // inbound handshakes under way

	// opening says that an outgoing handshake is under way.
	opening bool
	// opens counts the outgoing handshakes that have failed since the last link.
	opens int
	// openAt is the earliest time for the next one.
	openAt time.Time
	// wanted says that there is a connection, over which this peer should open a link.
	wanted bool

	// bans counts the peer's recent bans. It starts again an hour after the last one has ended.
	bans   int
	banned time.Time // when the ban ends
	// shakes bounds the rate of the peer's incoming handshakes.
	shakes *rate.Limiter
}

// A peer may start shakeRate handshakes a second, in bursts of up to shakeBurst.
const shakeRate, shakeBurst = 2, 20

// entryAge is how long a peer is remembered if it has no link and is not kept. An idle link
// remembers all that matters by itself, and timers walk the entries.
const entryAge, idleEntryAge = 15 * time.Minute, 30 * time.Second

// entry finds or creates a peer's entry. The caller has the lock.
func (m *Mesh) entry(id peer.ID) (*entry, error) {
	name := id.String()
	if e := m.peers[name]; e != nil {
		return e, nil
	}
	if len(m.peers) >= 2*m.cfg.MaxLinks {
		return nil, fmt.Errorf("%w: %d peers are known, at most %d may be", ErrFull, len(m.peers), 2*m.cfg.MaxLinks)
	}
	now := time.Now()
	e := &entry{id: id, name: name, since: now, shakes: rate.NewLimiter(shakeRate, shakeBurst)}
	m.peers[name] = e
	return e, nil
}

// settle gives every caller that waits for a link to the peer its result, which is nil if the link is up.
func (e *entry) settle(err error) {
	for _, w := range e.waiting {
		w <- err // buffered
	}
	e.waiting = nil
}

// idle reports whether the entry can be forgotten: nothing is under way, and nothing has changed for age.
func (e *entry) idle(now time.Time, age time.Duration) bool {
	return e.link == nil && !e.kept && !e.dialing && !e.opening && e.accepting == 0 && len(e.waiting) == 0 &&
		now.After(e.banned) && now.Sub(e.since) > age
}

// allowHandshake counts an inbound handshake and reports whether it is within the rate limit.
func (e *entry) allowHandshake(now time.Time) bool { return e.shakes.AllowN(now, 1) }

// retryPause is how long to wait after so many failures. It has jitter, so that peers do not dial in step.
func retryPause(bounds [2]time.Duration, failures int) time.Duration {
	d := backoff.After(failures, bounds[0], bounds[1])
	return time.Duration(float64(d) * (0.5 + rand.Float64()/2))
}

// install makes l the peer's link after a successful handshake, and runs it in a goroutine. It ends
// any older link first.
func (m *Mesh) install(l *link) error {
	for {
		m.mu.Lock()
		e, err := m.entry(l.id)
		switch {
		case err != nil:
		case m.closing:
			err = ErrClosed
		case l.hello.Incarnation < e.incarnation:
			err = stale(l.hello.Incarnation, e.incarnation)
		case time.Now().Before(e.banned):
			err = fmt.Errorf("%w: it is banned", ErrRefused)
		case e.link == nil && len(m.live) >= m.cfg.MaxLinks:
			err = m.fullLocked()
		}
		if err != nil {
			m.mu.Unlock()
			return err
		}
		old := e.link
		if old == nil {
			e.link, e.incarnation, e.since, e.err = l, l.hello.Incarnation, l.since, nil
			e.opens, e.unlinked = 0, 0
			m.live[l.name] = l
			m.counts.ups.Add(1)
			m.wait.Go(l.run)
			m.mu.Unlock()
			return nil
		}
		m.mu.Unlock()
		old.end("another link takes its place", false)
		<-old.done
	}
}

// fullLocked returns the refusal for a link beyond Config.MaxLinks. The caller has the lock.
func (m *Mesh) fullLocked() error {
	return &refusal{
		refusedFull, fmt.Sprintf("peer %s has %d links, at most %d may be", m.name, len(m.live), m.cfg.MaxLinks),
	}
}

// stale returns the refusal for a Hello from an earlier run of a peer than one that was seen.
func stale(got, seen uint64) error {
	return &refusal{refusedStale, fmt.Sprintf("incarnation %d of the peer is over: %d was seen", got, seen)}
}

// up reports a new connection: to the IdlePolicy if it continues an idle link, and otherwise to the Handler. Then it
// releases the callers that wait for the link. It ends the link and reports false if the other side expects to resume a
// idle link that this side has given up.
func (m *Mesh) up(l *link) bool {
	switch {
	case m.continues(l):
		m.log.Debug("link is awake", "peer", l.name)
	case l.bothResume(): // The other side must learn that frames were lost.
		l.end("the idle connection was dropped while it was being reopened", false)
		return false
	default:
		m.log.Info("link is up", "peer", l.name, "addr", l.streams[Control].Conn().RemoteMultiaddr().String(),
			"incarnation", l.hello.Incarnation)
		m.cfg.Handler.Up(l.name, l.hello)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.peers[l.name].settle(nil)
	return true
}

// down takes the connection out of use, and reports whether the link is idle now. If not, it calls Handler.Down,
// provided that the Handler takes the link to be up. isUp is what up returned.
func (m *Mesh) down(l *link, isUp bool) (isIdle bool) {
	m.mu.Lock()
	l.ending = true
	m.mu.Unlock()
	r := m.lockIdle(l.name)
	if r != nil {
		defer r.telling.Unlock()
	}
	m.mu.Lock()
	delete(m.live, l.name)
	m.counts.add(l)
	isIdle = r != nil && r.dropped == "" && l.agreed.Load() && !l.hangup && !m.closing
	if isIdle && (l.moves || m.peers[l.name].kept || m.waking(l.name)) {
		r.wakeBy = time.Now().Add(m.cfg.Silence)
	}
	m.mu.Unlock()
	switch {
	case isIdle && l.moves:
		m.log.Info("a direct connection takes the place of one through a relay", "peer", l.name)
	case isIdle:
		m.log.Debug("link is idle", "peer", l.name)
		m.cfg.Idling.WentIdle(l.name)
	case r != nil:
		m.endIdle(l.name, r, l.reason)
	case isUp:
		m.log.Info("link is down", "peer", l.name, "reason", l.reason)
		m.cfg.Handler.Down(l.name, l.reason)
	}
	return isIdle
}

// remove makes room for the peer's next link, and sets the earliest times for its dial and handshake.
func (m *Mesh) remove(l *link, isIdle bool) {
	now := time.Now()
	m.mu.Lock()
	e := m.peers[l.name]
	e.link, e.since, e.err = nil, now, errors.New(l.reason)
	if now.Sub(l.since) > 10*time.Second {
		e.dials = 0
	}
	e.dialAt = now.Add(retryPause(m.cfg.Retry, e.dials))
	e.openAt = e.dialAt
	if !m.lower(e.id) {
		e.dialAt = e.dialAt.Add(stagger())
	}
	if isIdle {
		e.err, e.dialAt, e.openAt = nil, time.Time{}, time.Time{}
	}
	e.wanted = m.lower(e.id) && m.cfg.Host.Network().Connectedness(e.id) == network.Connected
	m.mu.Unlock()
	m.kick()
}

// ban disconnects a peer and refuses it for a while.
func (m *Mesh) ban(name string, id peer.ID, reason string) {
	now := time.Now()
	m.mu.Lock()
	e, err := m.entry(id)
	if err != nil {
		m.mu.Unlock()
		m.hangup(id)
		return
	}
	if now.Sub(e.banned) > time.Hour {
		e.bans = 0
	}
	e.banned = now.Add(backoff.After(e.bans, m.cfg.Ban, 32*m.cfg.Ban))
	e.bans++
	e.err = errors.New(reason)
	e.settle(fmt.Errorf("%w: %s", ErrRefused, reason))
	m.abandon(name, reason)
	l := e.link
	until := e.banned
	m.mu.Unlock()
	m.counts.bans.Add(1)
	m.log.Warn("peer is banned", "peer", name, "reason", reason, "until", until)
	if l != nil {
		l.end(reason, true)
		return
	}
	m.hangup(id)
}

// hangup closes a peer's connections in the background, because that can be slow.
func (m *Mesh) hangup(id peer.ID) {
	m.track(func() { _ = m.cfg.Host.Network().ClosePeer(id) })
}

// Peers returns the status of every peer that is linked, kept, banned or of another version, sorted by ID.
func (m *Mesh) Peers() []Status {
	now := time.Now()
	m.mu.RLock()
	defer m.mu.RUnlock()
	list := make([]Status, 0, len(m.live))
	for _, e := range m.peers {
		l := m.live[e.name]
		otherVersion := l == nil && errors.Is(e.err, ErrVersion)
		if l == nil && !e.kept && !now.Before(e.banned) && !otherVersion {
			continue
		}
		s := Status{Peer: e.name, Up: l != nil, Kept: e.kept, Since: e.since, OtherVersion: otherVersion}
		if now.Before(e.banned) {
			s.BannedUntil = e.banned
		}
		if l != nil {
			l.status(&s)
		} else if e.err != nil {
			s.Err = e.err.Error()
		}
		list = append(list, s)
	}
	slices.SortFunc(list, func(a, b Status) int { return strings.Compare(a.Peer, b.Peer) })
	return list
}

// HasHeard reports whether something has arrived from a peer after a time, or its link is idle.
func (m *Mesh) HasHeard(p string, after time.Time) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if l := m.live[p]; l != nil {
		return l.heard.Load() > after.UnixNano()
	}
	return m.idleLinks[p] != nil
}

// RoundTrips returns the shortest round trip of each link that has a connection; 0 if none was measured yet.
func (m *Mesh) RoundTrips() map[string]time.Duration {
	m.mu.RLock()
	defer m.mu.RUnlock()
	trips := make(map[string]time.Duration, len(m.live))
	for p, l := range m.live {
		_, trips[p] = l.trip.times()
	}
	return trips
}

// RoundTrip is RoundTrips for one peer.
func (m *Mesh) RoundTrip(p string) (shortest time.Duration) {
	if l := m.find(p); l != nil {
		_, shortest = l.trip.times()
	}
	return shortest
}

// status fills in what the link knows.
func (l *link) status(s *Status) {
	c := l.streams[Control].Conn()
	s.Hello, s.Addr, s.Since = l.hello, c.RemoteMultiaddr().String(), l.since
	s.Relayed = isRelayed(c)
	s.RTT, s.RTTMin = l.trip.times()
	for c := range classes {
		s.Queued[c] = l.outs[c].waiting()
		s.BytesIn += l.ins[c].bytes.Load()
		s.FramesIn += l.ins[c].frames.Load()
		s.BytesOut += l.outs[c].bytesOut.Load()
		s.FramesOut += l.outs[c].framesOut.Load()
	}
	s.Bulk = l.bulk.open()
	s.BytesIn += l.bulk.in.Load()
	s.BytesOut += l.bulk.out.Load()
}
