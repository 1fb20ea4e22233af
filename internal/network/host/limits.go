package host

import (
	"fmt"
	"math"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
	rcmgr "github.com/libp2p/go-libp2p/p2p/host/resource-manager"
	"github.com/libp2p/go-libp2p/p2p/protocol/identify"
	"github.com/libp2p/go-libp2p/x/rate"
)

// How much memory may be reserved, per peer and in total. Reserved is not used: yamux reserves 256
// KiB per stream, and closes the whole connection if it cannot.
const (
	peerMemory   = 4 << 30
	systemMemory = 64 << 30
)

// maxDialling bounds the connections that this host is making.
const maxDialling = 1024

// limits makes the resource manager. Its limits are finite, but high enough that normal use never
// meets them. It changes these defaults of libp2p:
//
//   - connections from one address: 8 per IPv4 address or IPv6 /56, which refuses the ninth peer on
//     a machine; and one new connection in 5 s after a burst of 16, which refuses restarts.
//     Loopback is exempt, so neither shows on one machine. We have no such limit, because every
//     peer must show a certificate.
//   - streams of one protocol with one peer: 75, and the next is reset.
//   - connections of all peers: some hundreds, fewer on small machines.
//   - the limits of libp2p's own services, with which a relay serves fewer than 30 peers.
//   - memory per peer: see peerMemory.
func limits(conns, streams, strangers int) (network.ResourceManager, error) {
	scaling := rcmgr.DefaultLimits
	base := scaling.AutoScale()

	// Connections are transient until their handshake is over. The doorkeeper limits those of
	// strangers, so they cannot crowd out members.
	shaking := strangers + min(conns, maxDialling)
	total := rcmgr.LimitVal(conns + shaking)
	all := rcmgr.ResourceLimits{
		Conns: total, ConnsInbound: total, ConnsOutbound: total, FD: total,
		Streams: rcmgr.LimitVal(16 * conns), StreamsInbound: rcmgr.LimitVal(16 * conns),
		StreamsOutbound: rcmgr.LimitVal(16 * conns),
		Memory:          systemMemory,
	}
	transient := all
	transient.Conns, transient.ConnsInbound, transient.ConnsOutbound, transient.FD = rcmgr.LimitVal(shaking),
		rcmgr.LimitVal(shaking), rcmgr.LimitVal(shaking), rcmgr.LimitVal(shaking)
	transient.Memory = peerMemory
	every := rcmgr.ResourceLimits{
		Streams: all.Streams, StreamsInbound: all.Streams, StreamsOutbound: all.Streams, Memory: systemMemory,
	}
	one := rcmgr.ResourceLimits{
		Streams: rcmgr.LimitVal(2 * streams), StreamsInbound: rcmgr.LimitVal(streams),
		StreamsOutbound: rcmgr.LimitVal(streams),
		Memory:          peerMemory,
	}
	peer := one
	peer.Conns, peer.ConnsInbound, peer.ConnsOutbound, peer.FD = 32, 32, 32, 32
	// Identify runs on every new connection.
	ident := rcmgr.ResourceLimits{
		Streams: rcmgr.LimitVal(2 * conns), StreamsInbound: rcmgr.LimitVal(conns),
		StreamsOutbound: rcmgr.LimitVal(conns), Memory: peerMemory,
	}

	limited := rcmgr.PartialLimitConfig{
		System: all, Transient: transient,
		ServiceDefault: every, ServicePeerDefault: one,
		ProtocolDefault: every, ProtocolPeerDefault: one,
		PeerDefault: peer,
		Service:     map[string]rcmgr.ResourceLimits{identify.ServiceName: ident},
		Protocol:    map[protocol.ID]rcmgr.ResourceLimits{identify.ID: ident, identify.IDPush: ident},
	}.Build(base)

	none := []rcmgr.ConnLimitPerSubnet{{PrefixLength: 32, ConnCount: math.MaxInt}}
	none6 := []rcmgr.ConnLimitPerSubnet{{PrefixLength: 56, ConnCount: math.MaxInt}}
	m, err := rcmgr.NewResourceManager(rcmgr.NewFixedLimiter(limited),
		rcmgr.WithLimitPerSubnet(none, none6), rcmgr.WithConnRateLimiters(&rate.Limiter{}), rcmgr.WithMetricsDisabled())
	if err != nil {
		return nil, fmt.Errorf("host: resource limits: %w", err)
	}
	return m, nil
}
