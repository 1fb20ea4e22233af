package host

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/pb"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/relay"
	ma "github.com/multiformats/go-multiaddr"
)

// Limits of a relay. Libp2p's relays only help to punch holes, and cap the traffic. Ours serve only
// members and have no such cap, so a relayed connection works like any other.
const (
	// maxCircuits bounds the connections through one relay. It is enough for every pair of 100 peers. At the bound,
	// the relay refuses, and callers look for another.
	maxCircuits = 5000
	// relayBuffer is the bytes that are passed on at a time: one message, with room for what TLS adds.
	relayBuffer = relayedMessage + 64
)

// relayService is libp2p's circuit relay, with the cluster's rules and counters.
type relayService struct {
	*relay.Relay
	cluster Cluster

	circuits, bytes, refused atomic.Int64
}

func newRelayService(h *Host, cluster Cluster) (_ *relayService, err error) {
	res := relay.DefaultResources()
	res.MaxReservations = h.cfg.MaxConns
	res.MaxReservationsPerIP = h.cfg.MaxConns
	res.MaxReservationsPerASN = h.cfg.MaxConns
	res.MaxCircuits, res.BufferSize = maxCircuits, relayBuffer
	s := &relayService{cluster: cluster}
	s.Relay, err = relay.New(h.Host, relay.WithResources(res), relay.WithInfiniteLimits(), relay.WithACL(s),
		relay.WithMetricsTracer(s), relay.WithReservationAddressFilter(func(ma.Multiaddr) bool { return false }))
	if err != nil {
		return nil, fmt.Errorf("host: start the relay: %w", err)
	}
	return s, nil
}

// RelayLoad is what a host carries for others.
type RelayLoad struct {
	Connections int64 // at present
	Bytes       int64
	Refused     int64 // requests beyond the limit of connections
	Windows     int64 // bytes by which windows have grown, and so may be buffered
}

// RelayLoad returns what this host carries for others.
func (h *Host) RelayLoad() RelayLoad {
	p := h.paths.Load()
	if p == nil || p.relay == nil {
		return RelayLoad{}
	}
	return RelayLoad{p.relay.circuits.Load(), p.relay.bytes.Load(), p.relay.refused.Load(), h.growth.Load()}
}

// hasRoom reports whether the relay takes another connection, and counts a refusal if not.
func (s *relayService) hasRoom() bool {
	if s.circuits.Load() >= maxCircuits {
		s.refused.Add(1)
		return false
	}
	return true
}

// AllowReserve implements relay.ACLFilter.
func (s *relayService) AllowReserve(p peer.ID, _ ma.Multiaddr) bool { return s.cluster.MayCall(p) }

// AllowConnect implements relay.ACLFilter.
func (s *relayService) AllowConnect(from peer.ID, _ ma.Multiaddr, to peer.ID) bool {
	return s.cluster.MayCall(from) && s.cluster.IsPeer(to) && s.hasRoom()
}

// ConnectionOpened implements relay.MetricsTracer.
func (s *relayService) ConnectionOpened() { s.circuits.Add(1) }

// ConnectionClosed implements relay.MetricsTracer.
func (s *relayService) ConnectionClosed(time.Duration) { s.circuits.Add(-1) }

// BytesTransferred implements relay.MetricsTracer.
func (s *relayService) BytesTransferred(n int) { s.bytes.Add(int64(n)) }

// RelayStatus implements relay.MetricsTracer.
func (*relayService) RelayStatus(bool) {}

// ConnectionRequestHandled implements relay.MetricsTracer.
func (*relayService) ConnectionRequestHandled(pb.Status) {}

// ReservationAllowed implements relay.MetricsTracer.
func (*relayService) ReservationAllowed(bool) {}

// ReservationClosed implements relay.MetricsTracer.
func (*relayService) ReservationClosed(int) {}

// ReservationRequestHandled implements relay.MetricsTracer.
func (*relayService) ReservationRequestHandled(pb.Status) {}
