package host

import (
	"io"
	"net/netip"
	"time"

	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/raygo/raygo/internal/door"
)

// shakeTime is how long libp2p lets a handshake take.
const shakeTime = 15 * time.Second

// doorkeeper is a gater that limits TCP connections that have not finished their handshake. QUIC
// connections hold no descriptor, and are not limited.
type doorkeeper struct {
	connmgr.ConnectionGater
	door *door.Door
}

// keepDoor wraps a gater with the limit on connections that have not finished their handshake.
func (c *Config) keepDoor(g connmgr.ConnectionGater) connmgr.ConnectionGater {
	k := &doorkeeper{g, door.New(c.Strangers, shakeTime)}
	if c.Registerer != nil {
		c.Registerer.MustRegister(prometheus.NewCounterFunc(
			prometheus.CounterOpts{
				Name: "raygo_strangers_turned_away_total",
				Help: "Unauthenticated connections to the peer port that were closed to admit newer connections.",
			},
			func() float64 { return float64(k.door.Turned()) }))
	}
	return k
}

// InterceptAccept counts a new connection against the limit.
func (k *doorkeeper) InterceptAccept(c network.ConnMultiaddrs) bool {
	if conn, ok := c.(io.Closer); ok {
		if addr, ok := stranger(c.RemoteMultiaddr()); ok && !k.door.Enter(nameOf(c), addr, conn) {
			return false
		}
	}
	return k.ConnectionGater.InterceptAccept(c)
}

// InterceptSecured is called when the other end has shown who it is.
func (k *doorkeeper) InterceptSecured(d network.Direction, p peer.ID, c network.ConnMultiaddrs) bool {
	if d == network.DirInbound {
		k.door.Leave(nameOf(c))
	}
	return k.ConnectionGater.InterceptSecured(d, p, c)
}

// nameOf identifies a connection by its addresses, because libp2p may wrap it between calls.
func nameOf(c network.ConnMultiaddrs) [2]string {
	return [2]string{c.RemoteMultiaddr().String(), c.LocalMultiaddr().String()}
}

// stranger returns the remote IP address of a direct TCP connection.
func stranger(a ma.Multiaddr) (netip.Addr, bool) {
	if _, err := a.ValueForProtocol(ma.P_CIRCUIT); err == nil {
		return netip.Addr{}, false
	}
	if _, err := a.ValueForProtocol(ma.P_TCP); err != nil {
		return netip.Addr{}, false
	}
	ip, err := manet.ToIP(a)
	if err != nil {
		return netip.Addr{}, false
	}
	addr, ok := netip.AddrFromSlice(ip)
	return addr.Unmap(), ok
}
