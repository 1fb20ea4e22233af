package link

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/raygo/raygo/internal/beat"
)

// tick is how often keepUp checks the links.
const tick = 250 * time.Millisecond

// late is the delay of a tick that shows that this machine was overloaded or asleep. Other peers
// are not blamed for silence during that time.
const late = time.Second

// Keep redials a peer whenever there is no link to it, until Forget. It uses these addresses and
// those that libp2p knows. A second call replaces the addresses.
func (m *Mesh) Keep(p string, addrs ...string) error {
	id, err := peer.Decode(p)
	if err != nil {
		return fmt.Errorf("link: keep %q: %w", p, err)
	}
	if id == m.self {
		return nil
	}
	list, err := dialAddrs(addrs)
	if err != nil {
		return fmt.Errorf("link: keep %s at %w", p, err)
	}
	m.mu.Lock()
	e, err := m.entry(id)
	if err == nil && !e.kept && m.kept() >= m.cfg.MaxLinks {
		err = fmt.Errorf("%w: %d peers are kept, at most %d may be", ErrFull, m.kept(), m.cfg.MaxLinks)
	}
	if err == nil {
		if !e.kept && !m.lower(id) {
			e.dialAt = time.Now().Add(stagger())
		}
		e.kept, e.addrs = true, list
		if r := m.idleLinks[p]; r != nil && r.wakeBy.IsZero() {
			r.wakeBy = time.Now().Add(m.cfg.Silence)
		}
	}
	m.mu.Unlock()
	if err != nil {
		return err
	}
	// libp2p forgets what it learnt itself within minutes.
	m.cfg.Host.Peerstore().AddAddrs(id, list, peerstore.PermanentAddrTTL)
	m.kick()
	return nil
}

// dialAddrs reads multiaddrs, and leaves out the peer's ID.
func dialAddrs(addrs []string) ([]ma.Multiaddr, error) {
	list := make([]ma.Multiaddr, 0, len(addrs))
	for _, s := range addrs {
		a, err := ma.NewMultiaddr(s)
		if err != nil {
			return nil, fmt.Errorf("%q: %w", s, err)
		}
		if rest, last := ma.SplitLast(a); last != nil && last.Protocol().Code == ma.P_P2P {
			a = rest
		}
		if len(a) > 0 {
			list = append(list, a)
		}
	}
	return list, nil
}

// stagger is how long the peer with the higher ID waits before it dials. Without it, two peers that
// learn of each other at the same time would make two connections.
func stagger() time.Duration { return 200*time.Millisecond + rand.N(200*time.Millisecond) }

// kept counts the kept peers. The caller has the lock.
func (m *Mesh) kept() int {
	n := 0
	for _, e := range m.peers {
		if e.kept {
			n++
		}
	}
	return n
}

// Forget ends Keep. A link that is up stays.
func (m *Mesh) Forget(p string) {
	m.mu.Lock()
	e := m.peers[p]
	if e != nil {
		e.kept = false
	}
	m.mu.Unlock()
	if e != nil {
		m.cfg.Host.Peerstore().UpdateAddrs(e.id, peerstore.PermanentAddrTTL, peerstore.TempAddrTTL)
	}
}

// Alive tells the mesh that a peer is alive. A kept peer without a link is then dialled at once, and its backoff starts
// again.
func (m *Mesh) Alive(p string) {
	m.mu.Lock()
	e := m.peers[p]
	if e != nil && e.link == nil {
		e.dials, e.dialAt = 0, time.Time{}
	}
	m.mu.Unlock()
	if e != nil {
		m.kick()
	}
}

// awaitedPause is the longest pause between dials of an awaited peer. TCP itself leaves up to two seconds
// between the tries of one dial.
const awaitedPause = 500 * time.Millisecond

// Await says whether a kept peer is expected back at any moment. Such a one is dialled without backoff.
func (m *Mesh) Await(p string, awaited bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := m.peers[p]
	if e == nil {
		return
	}
	e.awaited = awaited
	if awaited && time.Until(e.dialAt) > 2*awaitedPause {
		e.dialAt = time.Now().Add(stagger())
	}
}

// kick wakes keepUp to start the dials and handshakes that are due.
func (m *Mesh) kick() {
	select {
	case m.kicked <- struct{}{}:
	default:
	}
}

// connected is called for every new connection. It must not block.
func (m *Mesh) connected(_ network.Network, c network.Conn) {
	if c.Stat().Limited || !m.lower(c.RemotePeer()) {
		return
	}
	m.mu.Lock()
	e, err := m.entry(c.RemotePeer())
	if err == nil && e.link == nil {
		// A new connection shows that the peer is alive, so skip the backoff.
		e.wanted, e.openAt = true, time.Now()
	}
	m.mu.Unlock()
	m.kick()
}

// recheck is how often a kept peer that has a connection but no link is checked again.
const recheck = 500 * time.Millisecond

// keepUp maintains the links until ctx is done. It opens missing links, measures round trips and
// ends links that are silent.
func (m *Mesh) keepUp(ctx context.Context) {
	ticker := beat.NewLazy(tick)
	defer ticker.Stop()
	last, period := time.Now(), tick
	awake := last // the end of this machine's last stall
	nextPing, nextSweep := last, last
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.kicked:
			ticker.Stir()
			m.begin(ctx, time.Now())
			continue
		case <-ticker.C:
		}
		now := time.Now()
		if now.Sub(last) > period+late {
			awake = now
			m.extendWakeDeadlines(now)
		}
		last = now
		ping := !now.Before(nextPing)
		if ping {
			nextPing = now.Add(m.cfg.Ping)
		}
		links, many := m.links()
		if !many {
			ticker.Stir()
		}
		for _, l := range links {
			l.mayGoIdle(now)
			l.mayMove(now)
			l.noteBulk(now)
			if err := l.health(now, awake); err != nil {
				l.end(err.Error(), true)
			} else if ping {
				if !l.isOpening(now) && (!many || l.needsPing(now)) {
					l.pinged = now
					l.ping(Control, now)
				}
				for _, o := range l.outs {
					o.trim()
				}
			}
		}
		if !now.Before(nextSweep) {
			nextSweep = now.Add(10 * tick)
			m.sweep(now)
			m.closeSpareCircuits(now)
		}
		if m.begin(ctx, now) {
			ticker.Stir()
		}
		period = ticker.Next()
	}
}

// With more than manyLinks, a link's round trip is measured in its first firstPings periods, and then
// once in rarePing periods, or in idlePing if the link is unused. An idle peer would otherwise spend most of its CPU
// time on that.
const manyLinks, firstPings, rarePing, idlePing = 32, 3, 15, 150

// needsPing reports whether one of many links must be pinged: for its round trip, or to keep it from
// ending as silent.
func (l *link) needsPing(now time.Time) bool {
	if l.bulkSeenAt.After(l.pinged) { // The sender of an object may hear nothing else from its reader.
		return true
	}
	silent := time.Duration(now.UnixNano() - l.heard.Load())
	period := l.m.cfg.Ping
	pause := idlePing * period
	if l.usedAt.Load() > l.pinged.UnixNano() {
		pause = rarePing * period
	}
	return now.Sub(l.since) < firstPings*period || now.Sub(l.pinged) >= pause || silent >= l.m.cfg.Silence/3
}

// links returns the links that have a connection, and whether there are many with those that are idle.
func (m *Mesh) links() (list []*link, many bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	list = make([]*link, 0, len(m.live))
	for _, l := range m.live {
		list = append(list, l)
	}
	return list, len(m.live)+len(m.idleLinks) > manyLinks
}

// health returns an error if the link is silent or stuck. awake is when this machine's last stall ended, and the time
// before it does not count against the peer.
func (l *link) health(now, awake time.Time) error {
	limit := l.m.cfg.Silence
	over := func(since int64) bool {
		return since != 0 && now.Sub(awake) > limit && now.UnixNano()-since > int64(limit)
	}
	busy := l.ins[Control].handling.Load() // we are not reading, so the peer is not to blame
	if !busy && now.Sub(l.since) > limit && over(l.heard.Load()) {
		return fmt.Errorf("nothing was heard from it for %s", limit)
	}
	if over(l.heldAt.Load()) {
		return fmt.Errorf("it did not finish closing the idle connection within %s", limit)
	}
	for c := range classes {
		if over(l.outs[c].writing.Load()) {
			return fmt.Errorf("it did not read its %v stream for %s", c, limit)
		}
		if over(l.ins[c].partial.Load()) {
			return fmt.Errorf("a frame on the %v stream made no progress for %s", c, limit)
		}
	}
	return nil
}

// sweep finds connections without a link, in case an event was missed, and forgets idle peers.
func (m *Mesh) sweep(now time.Time) {
	ids := m.cfg.Host.Network().Peers()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, id := range ids {
		if !m.lower(id) || m.live[id.String()] != nil {
			continue
		}
		if e, err := m.entry(id); err == nil && e.link == nil && now.After(e.openAt) {
			e.wanted = true
		}
	}
	for name, e := range m.peers {
		age := entryAge
		if m.idleLinks[name] != nil {
			age = idleEntryAge
		}
		if e.idle(now, age) && !m.waking(name) {
			delete(m.peers, name)
		}
	}
}

// begin starts the handshakes and dials that are due. It reports whether any link is yet to come.
func (m *Mesh) begin(ctx context.Context, now time.Time) (pending bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	room := m.roomForDials(now)
	for _, e := range m.peers {
		if e.link != nil {
			continue
		}
		waking := m.waking(e.name)
		pending = pending || waking || e.kept || e.wanted
		switch {
		case waking && now.After(m.idleLinks[e.name].wakeBy):
			m.abandon(e.name, fmt.Sprintf("its idle connection could not be reopened within %s", m.cfg.Silence))
		case now.Before(e.banned):
		case e.wanted && !e.opening && e.accepting == 0 && !now.Before(e.openAt):
			if m.slot(m.opens, func() { m.opened(e, m.open(ctx, e.id)) }) {
				e.opening, e.wanted = true, false
			}
		case (e.kept || waking) && !e.dialing && !e.opening && !now.Before(e.dialAt) && len(m.live) < m.cfg.MaxLinks:
			if m.cfg.Host.Network().Connectedness(e.id) == network.Connected {
				e.dialAt = now.Add(recheck) // the peer with the lower ID opens the link
				continue
			}
			m.beginDial(ctx, e, &room, now)
		}
	}
	return pending
}

// slot runs f in a goroutine that holds a place in the semaphore slots. It reports false, without waiting, if there is
// no place or the mesh is closing. The caller has the lock.
func (m *Mesh) slot(slots chan struct{}, f func()) bool {
	if m.closing {
		return false
	}
	select {
	case slots <- struct{}{}:
	default:
		return false
	}
	m.wait.Go(func() {
		defer m.kick() // others may wait for the slot
		defer func() { <-slots }()
		f()
	})
	return true
}

// opened records the result of open.
func (m *Mesh) opened(e *entry, err error) {
	if _, ok := errors.AsType[violation](err); ok {
		m.ban(e.name, e.id, err.Error())
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	e.opening = false
	if err == nil {
		return
	}
	now := time.Now()
	e.err = err
	m.counts.failed.Add(1)
	if errors.Is(err, ErrRefused) {
		e.settle(err)
		e.openAt = now.Add(m.cfg.RetryRefused)
		m.log.Warn("link refused", "peer", e.name, "err", err)
	} else {
		e.openAt = now.Add(retryPause(m.cfg.Retry, e.opens))
		m.log.Debug("link did not come up", "peer", e.name, "err", err)
	}
	e.opens++
	e.wanted = m.cfg.Host.Network().Connectedness(e.id) == network.Connected
}

// dialed records the result of dial.
func (m *Mesh) dialed(e *entry, err error) {
	if err != nil && m.cfg.DialFailed != nil {
		m.cfg.DialFailed(e.name, err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	e.dialing = false
	if err == nil {
		// The other end may still refuse us, so only a link ends the backoff.
		e.dialAt = time.Now().Add(max(recheck, retryPause(m.cfg.Retry, e.unlinked)))
		if e.link == nil {
			e.unlinked++
		}
		return
	}
	m.counts.failed.Add(1)
	if e.link == nil {
		e.err = err
	}
	if e.link == nil && !e.opening && e.accepting == 0 && m.waking(e.name) {
		m.abandon(e.name, "its idle connection could not be reopened: "+lastLine(err))
	}
	e.dials++
	retry := m.cfg.Retry
	if e.awaited {
		retry[1] = min(retry[1], awaitedPause)
	} else {
		strain := m.cfg.Strain()
		retry[0], retry[1] = retry[0]*time.Duration(strain), retry[1]*time.Duration(strain)
	}
	e.dialAt = time.Now().Add(retryPause(retry, e.dials))
	m.log.Debug("peer cannot be dialled", "peer", e.name, "err", err)
}

// dial connects to a peer. It clears libp2p's backoff, because the mesh has its own.
func (m *Mesh) dial(ctx context.Context, id peer.ID, addrs []ma.Multiaddr) error {
	ctx, cancel := context.WithTimeout(ctx, m.cfg.Dial)
	defer cancel()
	if h, ok := m.cfg.Host.(interface{ ClearBackoff(peer.ID) }); ok {
		h.ClearBackoff(id)
	}
	m.counts.dials.Add(1)
	if err := m.cfg.Host.Connect(ctx, peer.AddrInfo{ID: id, Addrs: addrs}); err != nil {
		return fmt.Errorf("dial peer %s: %w", id, err)
	}
	return nil
}
