package host

import (
	"context"
	"sync"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// tcpTransport returns libp2p's TCP transport, set up to punch holes and to report its handshakes.
func (h *Host) tcpTransport() libp2p.Option {
	var opts []tcp.Option
	if !h.cfg.HolePunch {
		// If two peers dial each other from their listening ports at the same moment, they get one connection on
		// which both act as the client. So holes are punched from another port.
		dialer := func(ma.Multiaddr) (tcp.ContextDialer, error) { return &h.puncher, nil }
		opts = append(opts, tcp.DisableReuseport(), tcp.WithDialerForAddr(dialer))
	}
	return libp2p.Transport(func(u transport.Upgrader, limits network.ResourceManager) (*tcp.TcpTransport, error) {
		return tcp.NewTCPTransport(countingUpgrader{u, &h.handshakes}, limits, nil, opts...)
	})
}

// handshakes counts, for each peer, the outgoing connections that were accepted and are being secured. They tell a busy
// peer from one that cannot be reached.
type handshakes struct {
	mu     sync.Mutex
	counts map[peer.ID]int
}

func (s *handshakes) add(p peer.ID, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.counts == nil {
		s.counts = map[peer.ID]int{}
	}
	s.counts[p] += n
	if s.counts[p] == 0 {
		delete(s.counts, p)
	}
}

func (s *handshakes) with(p peer.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.counts[p] > 0
}

type countingUpgrader struct {
	transport.Upgrader
	handshakes *handshakes
}

// Upgrade implements transport.Upgrader.
func (u countingUpgrader) Upgrade(
	ctx context.Context, t transport.Transport, c manet.Conn, dir network.Direction, p peer.ID,
	scope network.ConnManagementScope,
) (transport.CapableConn, error) {
	u.handshakes.add(p, 1)
	defer u.handshakes.add(p, -1)
	return u.Upgrader.Upgrade(ctx, t, c, dir, p, scope)
}
