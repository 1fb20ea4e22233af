package host

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// crossesNAT reports whether an option is on for which libp2p has to find out how others see this host.
func (c *Config) crossesNAT() bool {
	return c.HolePunch || c.PortMap || len(c.Relays) > 0
}

// nat returns the options for libp2p's own NAT traversal. Apart from the transport for relayed connections, it is all
// off unless asked for: on a private network, peers cannot find out how the internet sees them.
func (c *Config) nat() ([]libp2p.Option, error) {
	opts := []libp2p.Option{libp2p.EnableRelay()}
	if c.NoRelay {
		opts[0] = libp2p.DisableRelay()
	}
	switch {
	case c.Reach == Private:
		opts = append(opts, libp2p.ForceReachabilityPrivate())
	case c.Reach == Public || !c.crossesNAT():
		opts = append(opts, libp2p.ForceReachabilityPublic())
	}
	if !c.crossesNAT() {
		return append(opts, libp2p.DisableIdentifyAddressDiscovery()), nil
	}
	if c.PortMap {
		opts = append(opts, libp2p.NATPortMap())
	}
	if c.Reach != Private { // libp2p would not start the service, and would never stop its dialer
		opts = append(opts, libp2p.EnableNATService())
	}
	if c.HolePunch {
		opts = append(opts, libp2p.EnableHolePunching())
	}
	if len(c.Relays) > 0 {
		var infos []peer.AddrInfo
		for _, s := range c.Relays {
			info, err := peer.AddrInfoFromString(s)
			if err != nil {
				return nil, fmt.Errorf("host: relay %q: %w", s, err)
			}
			infos = append(infos, *info)
		}
		opts = append(opts, libp2p.EnableAutoRelayWithStaticRelays(infos))
	}
	return opts, nil
}

// relayTag is libp2p's tag for connections to relays where this peer has a reservation.
const relayTag = "autorelay"

// advertised returns the function that picks the addresses to advertise. Announced ones with a port replace the
// host's own, and so can select a network. Beside a bare one, neighbours still find the inner addresses.
// Addresses through relays on private networks are added, because libp2p leaves them out.
func (c *Config) advertised(announce []ma.Multiaddr, self *late) func([]ma.Multiaddr) []ma.Multiaddr {
	keepsOwn := slices.ContainsFunc(announce, isBare)
	return func(known []ma.Multiaddr) []ma.Multiaddr {
		var all []ma.Multiaddr
		for _, a := range known {
			if len(announce) == 0 || has(a, ma.P_CIRCUIT) || keepsOwn && !manet.IsIPLoopback(a) {
				all = append(all, a)
			}
		}
		if p := self.h.Load(); p != nil {
			all = append(all, withPorts(announce, *p)...)
		}
		if p := self.h.Load(); p != nil && c.crossesNAT() && c.Reach != Public {
			all = append(all, relayed(*p)...)
		}
		return all
	}
}

// isBare reports whether an announced address is only an IP or a name.
func isBare(a ma.Multiaddr) bool { return len(a) == 1 && !has(a, ma.P_DNSADDR) }

// Announced returns the addresses of Config.Announce, each with a port.
func (h *Host) Announced() []ma.Multiaddr {
	announce, _ := addrs(h.cfg.Announce) // New has checked them
	return withPorts(announce, h.Host)
}

// withPorts gives the addresses that are only an IP or a name each port on which a host listens.
func withPorts(announce []ma.Multiaddr, h host.Host) (all []ma.Multiaddr) {
	for _, a := range announce {
		if !isBare(a) {
			all = append(all, a)
			continue
		}
		for _, at := range h.Network().ListenAddresses() {
			if len(at) > 1 {
				all = append(all, a.Encapsulate(at[1:]))
			}
		}
	}
	return all
}

// relayed are a host's addresses through relays on private networks.
func relayed(h host.Host) (all []ma.Multiaddr) {
	for _, id := range h.Network().Peers() {
		if !h.ConnManager().IsProtected(id, relayTag) {
			continue
		}
		circuit, err := ma.NewMultiaddr("/p2p/" + id.String() + "/p2p-circuit")
		if err != nil {
			continue
		}
		for _, a := range h.Peerstore().Addrs(id) {
			if nearby(a) && !manet.IsIPLoopback(a) {
				all = append(all, a.Encapsulate(circuit))
			}
		}
	}
	return all
}

// late gives options access to the host, which is created after them.
type late struct{ h atomic.Pointer[host.Host] }

func (l *late) set(h host.Host) { l.h.Store(&h) }
