package mesh

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/raygo/raygo/internal/atomicfile"
	"github.com/raygo/raygo/node/host"
)

// openHost starts listening. The port of the last run is tried first, so that
// those who knew this peer find it again.
func (m *Mesh) openHost() error {
	cfg, usual := m.cfg.Host, m.cfg.KeepPort
	cfg.Member, cfg.Found, cfg.UserAgent = m.membership.Membership, m.foundNear, "raygo/"+m.cfg.Advert.Version
	cfg.Registerer, cfg.Logger = m.cfg.Registerer, m.log
	port := filepath.Join(m.cfg.Dir, portFile)
	if usual {
		cfg.Listen = []string{"/ip4/127.0.0.1/tcp/" + lastPort(port)}
		cfg.OrListen = []string{"/ip4/127.0.0.1/tcp/0"}
	}
	h, err := host.New(cfg)
	if err != nil {
		return fmt.Errorf("listen for other peers: %w", err)
	}
	m.host = h
	if usual {
		if err := keepPort(port, h.Addrs()); err != nil {
			m.log.Warn("keep the port", "err", err)
		}
	}
	return nil
}

// foundNear queues a peer that mDNS found. If the queue is full, the peer is skipped until it is
// found again.
func (m *Mesh) foundNear(p peer.AddrInfo) {
	select {
	case m.near <- p:
	default:
	}
}

// Addrs returns the multiaddrs, with /p2p/ID, at which others reach this peer.
func (m *Mesh) Addrs() []string {
	if m == nil {
		return []string{}
	}
	out := []string{}
	for _, a := range m.host.Addrs() {
		out = append(out, a.String()+"/p2p/"+m.id)
	}
	return out
}

// lastPort is the port that the last run listened on, "0" if it is not known.
func lastPort(path string) string {
	b, err := os.ReadFile(path)
	if err != nil {
		return "0"
	}
	port := strings.TrimSpace(string(b))
	if k, err := strconv.ParseUint(port, 10, 16); err != nil || k == 0 {
		return "0"
	}
	return port
}

func keepPort(path string, addrs []ma.Multiaddr) error {
	for _, a := range addrs {
		if port, err := a.ValueForProtocol(ma.P_TCP); err == nil {
			return atomicfile.Write(path, []byte(port+"\n"))
		}
	}
	return fmt.Errorf("this peer listens on no TCP port, only on %v", addrs)
}
