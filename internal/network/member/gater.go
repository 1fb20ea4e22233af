package member

import (
	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/control"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

// Gater refuses whoever was revoked, and connections of transports that do not
// check membership in their handshake.
func (m *Membership) Gater() connmgr.ConnectionGater { return gater{m} }

// throughRelay is the transport that libp2p names for connections through a relay.
const throughRelay = "p2p-circuit"

type gater struct{ m *Membership }

// InterceptPeerDial refuses to dial a revoked peer.
func (g gater) InterceptPeerDial(p peer.ID) bool { return !g.m.Denied(p) }

// InterceptAddrDial allows all: addresses say nothing about membership.
func (g gater) InterceptAddrDial(peer.ID, ma.Multiaddr) bool { return true }

// InterceptAccept allows all: nobody is known yet.
func (g gater) InterceptAccept(network.ConnMultiaddrs) bool { return true }

// InterceptSecured refuses a revoked peer.
func (g gater) InterceptSecured(_ network.Direction, p peer.ID, _ network.ConnMultiaddrs) bool {
	return !g.m.Denied(p)
}

// InterceptUpgraded allows only connections between members: those secured by Protocol, and QUIC
// connections (of any QUIC transport) that show a member's certificate. A relayed connection does
// not report how it was secured. It must have been by Protocol, because JoinProtocol never yields a
// connection.
func (g gater) InterceptUpgraded(c network.Conn) (bool, control.DisconnectReason) {
	state := c.ConnState()
	if state.Security == Protocol || state.Transport == throughRelay {
		_, ok := g.m.RoleOf(c)
		return ok, 0
	}
	leaf, ok := quicLeaf(c)
	return ok && g.m.checkLeaf(c.RemotePeer(), leaf) == nil, 0
}
