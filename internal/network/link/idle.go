package link

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/proto"
)

// IdlePolicy lets links go idle: see the package's comment. Its calls for one peer are in order with the Handler's.
type IdlePolicy interface {
	// Needs reports whether a link must keep its connection although it is idle. It must be true
	// for a peer whose release cannot go idle.
	Needs(p string) bool
	// Addrs returns the multiaddrs at which an idle peer is dialled. If there are none, CallBack asks it to dial.
	Addrs(p string) []string
	CallBack(ctx context.Context, p string) error
	// Resumes reports whether the peer that says this Hello is what it was taken for while it was idle.
	Resumes(p string, h Hello) bool
	// WentIdle reports that a link has given up its connection, and Woke that it has one again.
	WentIdle(p string)
	Woke(p string, h Hello)
}

// idleLink is a link without a connection, or one that is about to give it up. The Handler takes it to be up.
type idleLink struct {
	// telling is held during calls of the Handler or the IdlePolicy about this link, to keep them in order. It is taken
	// before the mesh's mutex, which guards the other fields.
	telling sync.Mutex

	// incarnation is the run of the peer that the link leads to. The link cannot resume with another run.
	incarnation uint64
	// session is the Hello.Session of the last connection, or 0 if the link began idle and has had none.
	session uint64
	// frames wait for the next connection, by class.
	frames [classes][][]byte
	// bytes is the size of frames with their length fields. It counts against the mesh's budget.
	bytes [classes]int
	// wakeBy is when the link is given up unless it has a connection. It is zero while none is wanted.
	wakeBy time.Time
	// dropped is the reason why the link ends, or "" while it lives. Once it is set, the Handler is about to be told.
	dropped string
}

// Assume begins an idle link to a peer that is known only from others, and calls up in the place of Handler.Up. It
// reports false if there is a link already, or the last one has not quite ended.
func (m *Mesh) Assume(p string, incarnation uint64, up func()) bool {
	r := &idleLink{incarnation: incarnation}
	r.telling.Lock()
	defer r.telling.Unlock()
	m.mu.Lock()
	e := m.peers[p]
	free := !m.closing && m.idleLinks[p] == nil && (e == nil || e.link == nil)
	if free {
		m.idleLinks[p] = r
	}
	if free && e != nil && e.kept {
		r.wakeBy = time.Now().Add(m.cfg.Silence)
	}
	m.mu.Unlock()
	if free {
		up()
	}
	return free
}

// Wake has an idle link dial its peer. If that fails, the link goes down.
func (m *Mesh) Wake(p string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.idleLinks[p]; r != nil {
		m.wake(p, r)
	}
}

// wake is Wake for a caller that has the lock.
func (m *Mesh) wake(p string, r *idleLink) {
	if !r.wakeBy.IsZero() {
		return
	}
	id, err := peer.Decode(p)
	var e *entry
	if err == nil {
		e, err = m.entry(id)
	}
	if err != nil {
		m.abandon(p, err.Error())
		return
	}
	r.wakeBy, e.dialAt = time.Now().Add(m.cfg.Silence), time.Time{}
	m.kick()
}

// waking reports whether an idle link wants a connection. The caller has the lock.
func (m *Mesh) waking(p string) bool {
	r := m.idleLinks[p]
	return r != nil && !r.wakeBy.IsZero() && r.dropped == ""
}

// extendWakeDeadlines restarts the timeout of every link that is waking, after this machine has stalled.
func (m *Mesh) extendWakeDeadlines(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for p := range m.peers { // Each waking link has an entry, and most idle ones have none.
		if m.waking(p) {
			m.idleLinks[p].wakeBy = now.Add(m.cfg.Silence)
		}
	}
}

// dialIdle dials the peer of an idle link, or has it dial this one.
func (m *Mesh) dialIdle(ctx context.Context, e *entry) error {
	addrs, err := dialAddrs(m.cfg.Idling.Addrs(e.name))
	switch {
	case err != nil:
		return fmt.Errorf("dial peer %s at %w", e.name, err)
	case len(addrs) == 0:
		return m.cfg.Idling.CallBack(ctx, e.name)
	}
	return m.dial(ctx, e.id, addrs)
}

// DropUnused ends an idle link without waiting for a dial. It does nothing to one that has a connection, or for which
// a frame or a caller waits.
func (m *Mesh) DropUnused(p, reason string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r, e := m.idleLinks[p], m.peers[p]
	if r != nil && r.bytes == [classes]int{} && m.live[p] == nil && (e == nil || len(e.waiting) == 0) {
		m.abandon(p, reason)
	}
}

// lastLine shortens the error of a dial, which has a line for each address.
func lastLine(err error) string {
	text := err.Error()
	return strings.TrimLeft(text[strings.LastIndexByte(text, '\n')+1:], " *")
}

// sendLater queues a frame on an idle link and wakes it. If the link has stopped idle since Send checked, it sends
// the frame as usual.
func (m *Mesh) sendLater(p string, c Class, frame []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	r, n := m.idleLinks[p], 4+len(frame)
	switch {
	case r == nil:
		return m.live[p].send(c, frame)
	case r.dropped != "" && c == Control:
		return ErrDown
	case r.dropped != "":
		return nil // as on any link that is about to go down
	case r.bytes[c]+n > m.cfg.MaxQueue[c] || !m.budget.take(n):
		m.budget.full.Add(1)
		return fmt.Errorf("%w: %d bytes wait for a connection to it", ErrFull, r.bytes[c])
	}
	r.frames[c], r.bytes[c] = append(r.frames[c], slices.Clone(frame)), r.bytes[c]+n
	m.wake(p, r)
	return nil
}

// Awake wakes a link if it is idle, and waits until it has a connection.
func (m *Mesh) Awake(ctx context.Context, p string) error {
	up := make(chan error, 1)
	m.mu.Lock()
	r := m.idleLinks[p]
	if r != nil {
		m.wake(p, r)
	}
	e, waking := m.peers[p], m.waking(p)
	if waking {
		e.waiting = append(e.waiting, up)
	}
	m.mu.Unlock()
	switch {
	case r == nil:
		return nil
	case !waking:
		return ErrDown
	}
	select {
	case err := <-up:
		return err
	case <-ctx.Done():
		m.unwait(e, up)
		return fmt.Errorf("link: connect to %s: %w", p, ctx.Err())
	}
}

// abandon ends an idle link, if there is one. The caller has the lock.
func (m *Mesh) abandon(p, reason string) {
	r := m.idleLinks[p]
	if r == nil || r.dropped != "" || m.closing {
		return
	}
	r.dropped = reason
	m.wait.Go(func() {
		r.telling.Lock()
		defer r.telling.Unlock()
		m.mu.RLock()
		mine := m.idleLinks[p] == r && m.live[p] == nil // otherwise the connection's goroutine sees to it
		m.mu.RUnlock()
		if mine {
			m.endIdle(p, r, reason)
		}
	})
}

// endIdle tells the Handler that an idle link is down. The caller holds r.telling.
func (m *Mesh) endIdle(p string, r *idleLink, reason string) {
	m.mu.Lock()
	r.dropped = reason
	m.mu.Unlock()
	m.log.Info("link is down", "peer", p, "reason", reason)
	m.cfg.Handler.Down(p, reason)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.forgetIdle(p, r)
	if e := m.peers[p]; e != nil && m.live[p] == nil {
		e.settle(fmt.Errorf("%w: %s", ErrDown, reason))
	}
}

// forgetIdle removes an idle link, and returns the bytes of its frames to the budget. The caller has the lock.
func (m *Mesh) forgetIdle(p string, r *idleLink) {
	delete(m.idleLinks, p)
	for _, n := range r.bytes {
		m.budget.used.Add(int64(-n))
	}
}

// resume ends a rest and sends its queued frames on l. It reports false if the rest was dropped before.
func (m *Mesh) resume(l *link, r *idleLink) bool {
	m.mu.Lock()
	if m.idleLinks[l.name] != r || r.dropped != "" {
		m.mu.Unlock()
		return false
	}
	m.forgetIdle(l.name, r)
	var err error
	for c := range classes {
		for i := 0; i < len(r.frames[c]) && err == nil; i++ {
			err = l.send(c, r.frames[c][i])
		}
	}
	if err != nil {
		l.end("messages to it were not sent: "+err.Error(), true)
	}
	m.mu.Unlock()
	for _, o := range l.outs {
		o.flush()
	}
	return true
}

// idleSession is what this peer offers to resume in its Hello. The caller has the lock.
func (m *Mesh) idleSession(p string) uint64 {
	if r := m.idleLinks[p]; r != nil && r.dropped == "" {
		return r.session
	}
	return 0
}

// lockIdle returns a peer's idle link, or nil if there is none. The caller must unlock its mutex telling.
func (m *Mesh) lockIdle(p string) *idleLink {
	m.mu.RLock()
	r := m.idleLinks[p]
	m.mu.RUnlock()
	if r == nil {
		return nil
	}
	r.telling.Lock()
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.idleLinks[p] != r {
		r.telling.Unlock()
		return nil
	}
	return r
}

// continues gives a new connection to the peer's idle link, and reports whether there was one that
// could go on. One that cannot goes down.
func (m *Mesh) continues(l *link) bool {
	r := m.lockIdle(l.name)
	if r == nil {
		return false
	}
	defer r.telling.Unlock()
	same := r.incarnation == l.hello.Incarnation && (r.session == 0 || l.bothResume() && r.session == l.offered)
	if same && m.cfg.Idling.Resumes(l.name, l.hello) && m.resume(l, r) {
		m.counts.woken.Add(1)
		m.cfg.Idling.Woke(l.name, l.hello)
		return true
	}
	m.endIdle(l.name, r, "it has restarted, or has dropped the idle connection")
	return false
}

// bothResume reports whether both sides have offered to go on from the same session.
func (l *link) bothResume() bool { return l.offered != 0 && l.offered == l.hello.Resume }

// idleFor reports whether this side has sent nothing that needs the link for d, and no bulk stream is open.
func (l *link) idleFor(d time.Duration, now time.Time) bool {
	return !l.used.Load() && l.bulk.open() == 0 && now.UnixNano()-l.usedAt.Load() >= int64(d)
}

// mayGoIdle updates usedAt. If the link is unused and this side opened it, it asks the other side to let it go idle.
// Only keepUp calls it.
func (l *link) mayGoIdle(now time.Time) {
	m := l.m
	if l.used.Load() || l.bulk.open() > 0 {
		l.usedAt.Store(now.UnixNano())
		l.used.Store(false)
	}
	after := m.cfg.IdleAfter
	if m.cfg.Idling != nil && m.lower(l.id) && now.Sub(l.idleAsked) >= after && l.idleFor(after, now) {
		l.idleAsked = now
		m.track(func() { l.hold() })
	}
}

// hold keeps new frames back and sends noteIdle on both streams. It reports false, and does nothing, if the link is
// needed or was used lately, unless it can move to a direct connection.
func (l *link) hold() bool {
	m := l.m
	moves := l.bypass() != nil
	if m.cfg.Idling == nil || !moves && (m.cfg.Idling.Needs(l.name) || l.carriesCircuits()) {
		return false
	}
	now, conns := time.Now(), m.cfg.Host.Network().ConnsToPeer(l.id)
	if moves {
		conns = slices.DeleteFunc(conns, func(c network.Conn) bool { return !isRelayed(c) })
	}
	m.mu.Lock()
	held := !l.ending && m.idleLinks[l.name] == nil && (moves || l.idleFor(m.cfg.IdleAfter/2, now))
	if held {
		m.idleLinks[l.name] = &idleLink{incarnation: l.hello.Incarnation, session: l.hello.Session}
		l.conns, l.moves = conns, moves
		l.heldAt.Store(now.UnixNano())
		l.agreed.Store(!m.lower(l.id))
	}
	m.mu.Unlock()
	if !held {
		return false
	}
	for _, o := range l.outs {
		o.sendNote(noteIdle, 0)
		o.flush()
	}
	return true
}

// relayTag is how libp2p protects the connection to a relay at which this peer can be reached.
const relayTag = "autorelay"

// carriesCircuits reports whether connections of others depend on this one.
func (l *link) carriesCircuits() bool {
	h := l.m.cfg.Host
	isCircuit := func(s network.Stream) bool {
		return s.Protocol() == proto.ProtoIDv2Hop || s.Protocol() == proto.ProtoIDv2Stop
	}
	return h.ConnManager().IsProtected(l.id, relayTag) ||
		slices.ContainsFunc(h.Network().ConnsToPeer(l.id), func(c network.Conn) bool {
			return slices.ContainsFunc(c.GetStreams(), isCircuit)
		})
}

// errIdle is the reason for which the opener ends a connection that both sides can do without.
var errIdle = errors.New("the link is idle")

// heardIdle handles a noteIdle, after the frames before it. It acts once both streams have brought one: the acceptor
// agrees or refuses, and the opener, for which this is the agreement, ends the connection.
func (l *link) heardIdle() error {
	if l.idleNotes.Add(1)%int32(classes) != 0 {
		return nil
	}
	switch {
	case !l.m.lower(l.id):
		if !l.hold() {
			l.outs[Control].sendNote(noteStay, 0)
			l.outs[Control].flush()
		}
		return nil
	case l.heldAt.Load() == 0:
		return violation("it agrees to go idle without being asked")
	}
	l.agreed.Store(true)
	return errIdle
}

// heardStay handles the other side's refusal to go idle, and sends the frames that were kept back meanwhile.
func (l *link) heardStay() error {
	m := l.m
	if !m.lower(l.id) || l.heldAt.Swap(0) == 0 {
		return violation("it refuses to go idle without being asked")
	}
	r := m.lockIdle(l.name)
	if r == nil {
		return nil
	}
	defer r.telling.Unlock()
	if m.resume(l, r) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.peers[l.name].settle(nil)
	}
	return nil
}
