package host

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/protocol/holepunch"
	"github.com/libp2p/go-libp2p/p2p/protocol/identify"
	"github.com/libp2p/go-reuseport"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// maxSeenAt bounds the addresses that a host offers for a hole punch.
const maxSeenAt = 2

// A punch is repeated for a relayed connection whose age is between these bounds.
const retryFrom, retryUntil = 5 * time.Second, time.Minute

// puncher runs libp2p's hole punching (DCUtR) for a host that has needed a relay. Two peers dial each other at the same
// moment, each from a port that is set aside for this. That works if both routers keep the number of the port.
//
// By itself, libp2p would use only public addresses that four peers have observed. Members are trusted, so the word of
// one relay is enough, and private networks count too.
type puncher struct {
	mu sync.Mutex
	// service is nil, and port 0, until a relay has said where it sees this host.
	service *holepunch.Service
	port    int
	// addrs are the IP addresses that relays have seen, with port, the latest first.
	addrs  []ma.Multiaddr
	closed bool
	// retries counts the goroutines of retry.
	retries sync.WaitGroup
}

// seenAt takes the encoded multiaddr from which a relay sees h connected, and starts the service if necessary.
func (p *puncher) seenAt(h *Host, encoded []byte) {
	seen, err := ma.NewMultiaddrBytes(encoded)
	if err != nil || manet.IsIPLoopback(seen) || h.cfg.HolePunch || h.cfg.Transport != nil {
		return
	}
	ip, err := manet.ToIP(seen)
	if err != nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.start(h); err != nil {
		h.cfg.Logger.Warn("start hole punching", "err", err)
		return
	}
	if addr, err := manet.FromNetAddr(&net.TCPAddr{IP: ip, Port: p.port}); err == nil {
		others := slices.DeleteFunc(p.addrs, addr.Equal)
		p.addrs = append([]ma.Multiaddr{addr}, others[:min(len(others), maxSeenAt-1)]...)
	}
}

// start picks a free port and starts the service, unless that was done before. The mutex is held.
func (p *puncher) start(h *Host) error {
	if p.service != nil || p.closed {
		return nil
	}
	basic, ok := h.Host.(interface{ IDService() identify.IDService })
	if !ok {
		return errors.New("the host has no identify service")
	}
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return err
	}
	p.port = l.Addr().(*net.TCPAddr).Port
	_ = l.Close()
	p.service, err = holepunch.NewService(h.Host, basic.IDService(), p.offered, holepunch.DirectDialTimeout(directWait))
	return err
}

// retry punches again, if it is this side's turn. conns are all connections to one peer. The first punch fails when
// both have called through a relay at once, since each then takes itself for the one that was called.
func (p *puncher) retry(conns []network.Conn) {
	if len(conns) != 1 || conns[0].Stat().Direction != network.DirInbound {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	age, service := time.Since(conns[0].Stat().Opened), p.service
	if service != nil && !p.closed && age > retryFrom && age < retryUntil {
		p.retries.Go(func() { _ = service.DirectConnect(conns[0].RemotePeer()) }) // The relay stays in use.
	}
}

func (p *puncher) offered() []ma.Multiaddr {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.addrs)
}

func (p *puncher) ownPort() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.port
}

// DialContext opens every outgoing TCP connection. Only those of a hole punch come from the puncher's port.
func (p *puncher) DialContext(ctx context.Context, kind, address string) (net.Conn, error) {
	var d net.Dialer
	if isPunch, _, _ := network.GetSimultaneousConnect(ctx); isPunch {
		d.LocalAddr, d.Control = &net.TCPAddr{Port: p.ownPort()}, reuseport.Control
	}
	return d.DialContext(ctx, kind, address)
}

// IsPunched reports whether a connection was made by a hole punch. No further connection can take its way.
func (h *Host) IsPunched(c network.Conn) bool {
	port, err := c.LocalMultiaddr().ValueForProtocol(ma.P_TCP)
	return err == nil && port == strconv.Itoa(h.puncher.ownPort())
}

func (p *puncher) close() error {
	p.mu.Lock()
	service := p.service
	p.closed = true
	p.mu.Unlock()
	if service == nil {
		return nil
	}
	defer p.retries.Wait()
	return service.Close()
}
