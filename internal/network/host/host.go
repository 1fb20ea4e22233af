// Package host configures a peer's libp2p host: its transports, limits, timeouts and services.
//
// Libp2p's defaults are designed for untrusted peers on the internet. They are too tight for a cluster, where many
// members may share a machine or an address. limits.go raises the limits. This file sets the timeouts and turns off
// services that a private network does not need.
//
// A host that cannot dial a peer relays through a member that is connected to both (connect.go, paths.go, relay.go),
// and then attempts a direct connection (direct.go, punch.go).
package host

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/discovery/mdns"
	"github.com/libp2p/go-libp2p/p2p/muxer/yamux"
	trimmer "github.com/libp2p/go-libp2p/p2p/net/connmgr"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/raygo/raygo/internal/door"
)

// Member is what keeps strangers out, a *member.Membership.
type Member interface {
	Peer() peer.ID
	ClusterID() string
	Security() libp2p.Option // of TCP
	QUIC() libp2p.Option     // the transport
	Gater() connmgr.ConnectionGater
}

// How far a peer can be reached, for Config.Reach and Report.
const (
	Public  = "public"
	Private = "private"
	unknown = "unknown"
)

// Config configures a host. A zero field takes its default.
type Config struct {
	Key    crypto.PrivKey // required: the peer's identity
	Member Member         // required, unless Transport brings its own security
	Listen []string       // multiaddrs ("/ip4/127.0.0.1/tcp/0"); empty: only dials
	// OrListen is listened at if Listen cannot be, as when its port is taken.
	OrListen []string
	// Announce are addresses to tell others, besides those that it listens on. One without a port gets the port that it
	// listens on.
	Announce []string

	QUIC    bool     // QUIC as well as TCP; Listen needs a /quic-v1 address to accept it
	NoRelay bool     // neither uses relays nor is one
	Relays  []string // multiaddrs with /p2p/ID of relays to be reachable through
	// HolePunch punches holes from the listening ports, also for QUIC, instead of from a TCP port of their own.
	HolePunch bool
	PortMap   bool // asks the router to forward the port (UPnP, NAT-PMP)
	// Reach is Public, Private or empty. If it is empty, libp2p finds out when relays, HolePunch or
	// PortMap are on; otherwise Public is assumed.
	Reach string
	MDNS  bool // announces this peer on every interface, to members and others, and finds members

	// Found is told of peers that mDNS found, one call at a time. They are
	// strangers until the handshake.
	Found func(peer.AddrInfo)

	UserAgent  string // "raygo"
	MaxConns   int    // connections with all peers (4,096)
	MaxStreams int    // streams with one peer, each way (4,096)
	// Strangers limits inbound connections that have not finished their handshake (4,096, or a
	// quarter of the file descriptors if that is less).
	Strangers  int
	Registerer prometheus.Registerer // nil: libp2p is not measured
	Logger     *slog.Logger          // nil: silent

	Transport libp2p.Option   // for simulations: replaces TCP, QUIC and their security
	Options   []libp2p.Option // appended
}

// Above trimAbove connections, the least active unprotected ones are closed until trimTo are left.
const trimTo, trimAbove = 800, 1000

const (
	// dialTimeout covers the whole handshake, which takes four round trips. Private addresses get
	// as long as others, because a VPN can be far away. Callers that cannot wait set a deadline.
	dialTimeout = 10 * time.Second
	keepAlive   = 5 * time.Second // of yamux: a host that is gone is noticed in 15 s
	// measureEvery is how often yamux measures a round trip again, after the first. That only sizes its windows.
	measureEvery = 5 * time.Minute
)

// maxMessage is the largest yamux message. With libp2p's 64 KiB, hand-offs between goroutines cost
// a transfer a tenth of its CPU time. The larger size does not slow down calls that share the
// connection.
const maxMessage = 256 << 10

// protectTag is the tag that Protect gives the connection manager.
const protectTag = "raygo"

// Host is a libp2p host.
type Host struct {
	host.Host
	ListenErr error // why it listens at OrListen, if it does

	cfg   Config
	reach *reach
	mdns  mdns.Service // or nil
	// paths is nil without UseRelays.
	paths      atomic.Pointer[paths]
	handshakes handshakes
	puncher    puncher
	// detours counts the calls of Connect that have found a relay and not returned yet.
	detours atomic.Int32
	// growth is the bytes that count against maxGrowthInAll.
	growth atomic.Int64
	// once makes Close act only once, and err is its result.
	once sync.Once
	err  error
}

// New makes and starts a host.
func New(cfg Config) (*Host, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	h, self := &Host{cfg: cfg}, &late{}
	opts, err := h.options(self)
	if err != nil {
		return nil, err
	}
	nat, err := cfg.nat()
	if err != nil {
		return nil, err
	}
	inner, err := libp2p.New(append(append(opts, nat...), cfg.Options...)...)
	if err != nil {
		return nil, fmt.Errorf("host: start libp2p: %w", err)
	}
	self.set(inner)
	listenErr := listen(inner, cfg.Listen)
	err = listenErr
	if err != nil && len(cfg.OrListen) > 0 {
		err = listen(inner, cfg.OrListen)
	}
	if err != nil {
		return nil, errors.Join(err, inner.Close())
	}
	h.Host, h.ListenErr = inner, listenErr
	if h.reach, err = watch(h); err != nil {
		_ = inner.Close()
		return nil, err
	}
	if cfg.MDNS {
		if err := h.startMDNS(); err != nil {
			_ = h.Close()
			return nil, err
		}
	}
	return h, nil
}

// listen listens at every address, or fails. Libp2p's own option succeeds if just one address
// works, and writes to stderr if none does.
func listen(h host.Host, at []string) error {
	all, err := addrs(at)
	if err != nil {
		return err
	}
	for _, a := range all {
		one := func() error { return h.Network().Listen(a) }
		if s, ok := h.Network().(*swarm.Swarm); ok {
			one = func() error { return s.AddListenAddr(a) } // returns the system's error
		}
		if err := one(); err != nil {
			return fmt.Errorf("host: listen at %s: %w", a, err)
		}
	}
	return nil
}

// listenLater keeps libp2p from listening on its default addresses.
func listenLater(c *libp2p.Config) error {
	c.ListenAddrs = []ma.Multiaddr{}
	return nil
}

// check reports what is wrong with a configuration, and fills in defaults.
func (c *Config) check() error {
	switch {
	case c.Key == nil:
		return errors.New("host: no key")
	case c.Member == nil && c.Transport == nil:
		return errors.New("host: no membership, and no host without")
	case c.Member == nil && c.MDNS:
		return errors.New("host: mDNS needs a cluster's name")
	case c.NoRelay && (c.HolePunch || len(c.Relays) > 0):
		return errors.New("host: relays are turned off, but another option needs them")
	case c.Reach != "" && c.Reach != Public && c.Reach != Private:
		return fmt.Errorf("host: reach is %q; it may be %q, %q or empty", c.Reach, Public, Private)
	}
	id, err := peer.IDFromPrivateKey(c.Key)
	if err != nil {
		return fmt.Errorf("host: key: %w", err)
	}
	if c.Member != nil && c.Member.Peer() != id {
		return fmt.Errorf("host: the key is peer %s's, the certificate of membership peer %s's", id, c.Member.Peer())
	}
	if c.UserAgent == "" {
		c.UserAgent = "raygo"
	}
	if c.MaxConns == 0 {
		c.MaxConns = 4096
	}
	if c.MaxStreams == 0 {
		c.MaxStreams = 4096
	}
	if c.Strangers == 0 {
		c.Strangers = door.Room(4096, 4)
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return nil
}

// options returns the libp2p options, except those for NAT.
func (h *Host) options(self *late) ([]libp2p.Option, error) {
	c := &h.cfg
	conns, err := trimmer.NewConnManager(trimTo, trimAbove, trimmer.WithGracePeriod(time.Minute))
	if err != nil {
		return nil, fmt.Errorf("host: connection manager: %w", err)
	}
	opts := []libp2p.Option{
		libp2p.Identity(c.Key),
		libp2p.Muxer(yamux.ID, muxer{h}),
		libp2p.ConnectionManager(conns),
		libp2p.SwarmOpts(swarm.WithDialTimeout(dialTimeout), swarm.WithDialTimeoutLocal(dialTimeout),
			swarm.WithDialRanker(rank)),
		libp2p.UserAgent(c.UserAgent),
		libp2p.Ping(false), // links have their own ping
		// These counters conclude from failed dials that UDP or IPv6 is blocked. In a cluster, a
		// failed dial means that a peer is gone.
		libp2p.UDPBlackHoleSuccessCounter(nil),
		libp2p.IPv6BlackHoleSuccessCounter(nil),
		listenLater,
	}
	if c.Registerer != nil {
		opts = append(opts, libp2p.PrometheusRegisterer(c.Registerer))
	} else {
		opts = append(opts, libp2p.DisableMetrics())
	}
	announce, err := addrs(c.Announce)
	if err != nil {
		return nil, err
	}
	opts = append(opts, libp2p.AddrsFactory(c.advertised(announce, self)))
	if c.Member == nil {
		return append(opts, c.Transport), nil
	}
	limits, err := limits(c.MaxConns, c.MaxStreams, c.Strangers)
	if err != nil {
		return nil, err
	}
	opts = append(opts, libp2p.ResourceManager(limits), libp2p.ConnectionGater(c.keepDoor(c.Member.Gater())))
	if c.Transport != nil {
		return append(opts, c.Transport), nil
	}
	opts = append(opts, c.Member.Security(), h.tcpTransport())
	if c.QUIC {
		opts = append(opts, c.Member.QUIC())
	}
	return opts, nil
}

// addrs reads multiaddrs.
func addrs(list []string) ([]ma.Multiaddr, error) {
	var all []ma.Multiaddr
	for _, s := range list {
		a, err := ma.NewMultiaddr(s)
		if err != nil {
			return nil, fmt.Errorf("host: address %q: %w", s, err)
		}
		all = append(all, a)
	}
	return all, nil
}

// ClearBackoff makes the next dial of a peer go out at once, whatever failed
// before: call it on evidence that the peer lives.
func (h *Host) ClearBackoff(p peer.ID) {
	if s, ok := h.Network().(*swarm.Swarm); ok {
		s.Backoff().Clear(p)
	}
}

// Protect keeps connections to a peer from being trimmed when there are many.
func (h *Host) Protect(p peer.ID) { h.ConnManager().Protect(p, protectTag) }

// Unprotect ends Protect.
func (h *Host) Unprotect(p peer.ID) { h.ConnManager().Unprotect(p, protectTag) }

// Close ends the host and all its connections.
func (h *Host) Close() error {
	h.once.Do(func() {
		if h.mdns != nil {
			h.err = h.mdns.Close()
		}
		if p := h.paths.Load(); p != nil && p.relay != nil {
			h.err = errors.Join(h.err, p.relay.Close())
		}
		h.err = errors.Join(h.err, h.Host.Close(), h.puncher.close())
		h.reach.close()
	})
	return h.err
}
