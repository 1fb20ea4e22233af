package link

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
)

// Mesh is this peer's links. It is safe for concurrent use.
type Mesh struct {
	cfg  Config
	self peer.ID
	// name is self as a string.
	name   string
	log    *slog.Logger
	budget budget
	counts counts
	kicked chan struct{} // wakes keepUp
	// dials, wakes and opens are semaphores for dials of kept peers, for those of idle ones, and for
	// outgoing handshakes. They are separate so that the last two never wait behind dials of dead peers.
	dials chan struct{}
	wakes chan struct{}
	opens chan struct{}
	ctx   context.Context // ends with Run
	stop  context.CancelFunc

	mu    sync.RWMutex
	hello Hello // what this peer sends
	// peers has the state of dials, handshakes and bans for each peer, by peer ID.
	peers map[string]*entry
	live  map[string]*link // the links that have a connection
	// idleLinks has the idle links, whose frames wait for a connection. Such a link is in live too while its connection
	// begins or ends.
	idleLinks map[string]*idleLink
	// parked lets the two streams of an incoming link find each other, whichever arrives first.
	parked map[parking]chan network.Stream
	// running says that Run was called, and closing that it is ending, so that no goroutine may start.
	running bool
	closing bool
	wait    sync.WaitGroup // all goroutines; only added to under mu, when not closing
}

// defaults fills in what is zero.
func (c *Config) defaults() error {
	switch {
	case c.Host == nil:
		return errors.New("link: no host")
	case c.Handler == nil:
		return errors.New("link: no handler")
	case c.Hello.Cluster == "":
		return errors.New("link: no cluster")
	}
	c.Hello.Peer = c.Host.ID().String()
	if err := c.Hello.check(); err != nil {
		return fmt.Errorf("link: a hello %w", err)
	}
	or(&c.MaxLinks, 4096)
	or(&c.MaxQueue[Control], 8<<20)
	or(&c.MaxQueue[Task], 64<<20)
	or(&c.MaxQueued, 512<<20)
	or(&c.MaxBulk, 64)
	or(&c.MaxRate[Control], 200_000)
	or(&c.MaxRate[Task], 4_000_000)
	or(&c.Ping, 2*time.Second)
	or(&c.Silence, 15*time.Second)
	or(&c.IdleAfter, 30*time.Second)
	or(&c.Handshake, 10*time.Second)
	or(&c.Dial, 10*time.Second)
	or(&c.Retry[0], 200*time.Millisecond)
	or(&c.Retry[1], 5*time.Second)
	or(&c.RetryRefused, 30*time.Second)
	or(&c.Ban, 10*time.Second)
	if c.Strain == nil {
		c.Strain = func() int { return 1 }
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return nil
}

// or sets *v to standard if it is zero.
func or[T comparable](v *T, standard T) {
	var zero T
	if *v == zero {
		*v = standard
	}
}

// maxDials bounds the dials, and the openings, that are under way at once.
const maxDials = 64

// maxWakes is maxDials for idle links. It is higher because frames wait for them.
const maxWakes = 256

// New makes a mesh without links; nothing comes up before Run.
func New(cfg Config) (*Mesh, error) {
	if err := cfg.defaults(); err != nil {
		return nil, err
	}
	m := &Mesh{
		cfg: cfg, self: cfg.Host.ID(), name: cfg.Hello.Peer, log: cfg.Logger, hello: cfg.Hello,
		kicked: make(chan struct{}, 1), dials: make(chan struct{}, maxDials), opens: make(chan struct{}, maxDials),
		peers: map[string]*entry{}, live: map[string]*link{}, parked: map[parking]chan network.Stream{},
		wakes: make(chan struct{}, maxWakes), idleLinks: map[string]*idleLink{},
	}
	m.ctx, m.stop = context.WithCancel(context.Background())
	m.budget.limit = int64(cfg.MaxQueued)
	if cfg.Registerer != nil {
		if err := cfg.Registerer.Register(m); err != nil {
			return nil, fmt.Errorf("link: register metrics: %w", err)
		}
	}
	return m, nil
}

// Run accepts and maintains links until ctx is done. It then ends them all, calls Down for each,
// and waits for its goroutines. Call it only once.
func (m *Mesh) Run(ctx context.Context) error {
	m.mu.Lock()
	if m.running || m.closing {
		m.mu.Unlock()
		return errors.New("link: a mesh runs once")
	}
	m.running = true
	m.mu.Unlock()

	h := m.cfg.Host
	h.SetStreamHandler(ControlProtocol, m.tracked(m.acceptControl))
	h.SetStreamHandler(TaskProtocol, m.tracked(m.acceptTask))
	h.SetStreamHandler(LaneProtocol, m.tracked(m.dialBack))
	h.SetStreamHandler(BulkProtocol, m.tracked(m.acceptBulk))
	events := &network.NotifyBundle{ConnectedF: m.connected}
	h.Network().Notify(events)
	for _, c := range h.Network().Conns() {
		m.connected(h.Network(), c)
	}

	m.keepUp(ctx)

	h.Network().StopNotify(events)
	for _, p := range protocols {
		h.RemoveStreamHandler(p)
	}
	m.mu.Lock()
	for p := range m.idleLinks {
		m.abandon(p, "the peer is shutting down")
	}
	m.closing = true
	for _, l := range m.live {
		l.end("the peer is shutting down", false)
	}
	for _, e := range m.peers {
		e.settle(ErrClosed)
	}
	m.mu.Unlock()
	m.stop()
	m.wait.Wait()
	if m.cfg.Registerer != nil {
		m.cfg.Registerer.Unregister(m)
	}
	return nil
}

var protocols = [...]protocol.ID{ControlProtocol, TaskProtocol, BulkProtocol, LaneProtocol}

// enter makes Run wait until the caller calls m.wait.Done. It reports false if the mesh is closing.
func (m *Mesh) enter() bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.closing {
		return false
	}
	m.wait.Add(1)
	return true
}

// track runs f in a goroutine that Run waits for.
func (m *Mesh) track(f func()) bool {
	if !m.enter() {
		return false
	}
	go func() {
		defer m.wait.Done()
		f()
	}()
	return true
}

// tracked is a stream handler that Run waits for.
func (m *Mesh) tracked(handle network.StreamHandler) network.StreamHandler {
	return func(s network.Stream) {
		if !m.enter() {
			_ = s.Reset()
			return
		}
		defer m.wait.Done()
		handle(s)
	}
}

// limit gives a new stream the handshake deadline. Until free is called, the stream is reset if the
// mesh closes.
func (m *Mesh) limit(s network.Stream) (free func() bool) {
	_ = s.SetDeadline(time.Now().Add(m.cfg.Handshake))
	return context.AfterFunc(m.ctx, func() { _ = s.Reset() })
}

// lower reports whether this peer has the lower ID, and so opens the streams.
func (m *Mesh) lower(other peer.ID) bool { return m.self < other }

// find is the link to a peer that is up, or nil.
func (m *Mesh) find(p string) *link {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.live[p]
}

// admit reports why a connection may not have links.
func (m *Mesh) admit(c network.Conn) error {
	if m.cfg.Admit == nil {
		return nil
	}
	return m.cfg.Admit(c)
}

// Send copies a frame into a peer's buffer, and wakes an idle link; Flush sends it. Send never blocks. It
// returns ErrDown without a link, ErrFull when a queue is full, and ErrTooLong above MaxFrame.
func (m *Mesh) Send(p string, c Class, frame []byte) error {
	if len(frame) > MaxFrame {
		return fmt.Errorf("%w: %d bytes, at most %d are allowed", ErrTooLong, len(frame), MaxFrame)
	}
	m.mu.RLock()
	if m.idleLinks[p] != nil {
		m.mu.RUnlock()
		return m.sendLater(p, c, frame)
	}
	defer m.mu.RUnlock()
	return m.live[p].send(c, frame)
}

// send queues a frame on a link, which may be nil. The caller has the lock, so that the link does not go idle.
func (l *link) send(c Class, frame []byte) error {
	if l == nil {
		return ErrDown
	}
	if !l.used.Load() {
		l.used.Store(true)
	}
	return l.outs[c].send(frame)
}

// Mention is like Send, for a control frame that is not worth a connection. It neither wakes a link nor keeps one from
// idle, and returns ErrDown for one that is idle.
func (m *Mesh) Mention(p string, frame []byte) error {
	m.mu.RLock()
	defer m.mu.RUnlock()
	l := m.live[p]
	if l == nil || m.idleLinks[p] != nil {
		return ErrDown
	}
	return l.outs[Control].send(frame)
}

// Flush sends what was appended for a peer. It never blocks.
func (m *Mesh) Flush(p string) {
	l := m.find(p)
	if l == nil {
		return
	}
	for _, o := range l.outs {
		o.flush()
	}
}

// Drop ends the link to a peer, if there is one, and closes its connections,
// without waiting for Down. A kept peer is dialled again.
func (m *Mesh) Drop(p, reason string) {
	m.mu.Lock()
	m.abandon(p, reason)
	l := m.live[p]
	m.mu.Unlock()
	if l != nil {
		l.end(reason, true)
		return
	}
	if id, err := peer.Decode(p); err == nil {
		m.hangup(id)
	}
}

// Ban drops a peer that broke the rules and refuses its links for a while, longer each time.
func (m *Mesh) Ban(p, reason string) {
	if id, err := peer.Decode(p); err == nil {
		m.ban(p, id, reason)
	}
}

// Advertise sets the advert and addresses that this peer sends in later Hellos.
func (m *Mesh) Advertise(advert []byte, addrs []string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.hello
	h.Advert, h.Addrs = advert, addrs
	b, err := enc.Marshal(h)
	if err != nil {
		return fmt.Errorf("link: encode a hello: %w", err)
	}
	if len(b) > MaxHello-64 {
		return fmt.Errorf("link: a hello of %d bytes, at most %d are allowed", len(b), MaxHello-64)
	}
	if err := h.check(); err != nil {
		return fmt.Errorf("link: a hello %w", err)
	}
	m.hello = h
	return nil
}

// Queued is how many bytes wait to be sent to a peer in one class; 0 without a
// link.
func (m *Mesh) Queued(p string, c Class) int {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if r := m.idleLinks[p]; r != nil {
		return r.bytes[c]
	}
	if l := m.live[p]; l != nil {
		return l.outs[c].waiting()
	}
	return 0
}
