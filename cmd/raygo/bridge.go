package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/node"
	"github.com/raygo/raygo/sdk/p2p"
)

// Environment variables for cluster membership. raygo-peer reads the same ones.
const (
	clusterKeyVariable = "RAYGO_CLUSTER_KEY"
	joinVariable       = "RAYGO_JOIN"
)

// place holds a peer's address and the credentials to reach it.
type place struct {
	address    string
	clusterKey string
	join       string
}

// bridge starts a bridge to a peer elsewhere.
func (p *place) bridge(ctx context.Context, addr string) (*p2p.Peer, error) {
	b, err := p2p.Bridge(ctx, addr, p.membership(addr))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ask.ErrNoPeer, err)
	}
	return b, nil
}

// membership chooses a bridge's credentials: a cluster key, an invite, a saved membership, or else
// the key of this user's local peers. A loopback address may belong to either of the last two. The
// saved peer IDs of the joined cluster tell them apart.
func (p *place) membership(addr string) p2p.Config {
	if key := or(p.clusterKey, os.Getenv(clusterKeyVariable)); key != "" {
		return p2p.Config{ClusterKeyFile: key}
	}
	invite, dir := or(p.join, os.Getenv(joinVariable)), node.ClientDir()
	if dir == "" {
		return p2p.Config{Join: invite}
	}
	before := node.Config{DataDir: dir}
	if invite == "" && (!before.InCluster() || local(addr) && !before.Met(addr)) {
		return p2p.Config{}
	}
	return p2p.Config{Join: invite, DataDir: dir, Socket: filepath.Join(dir, "bridge.sock")}
}

// local reports whether addr is a loopback multiaddr.
func local(addr string) bool {
	return strings.HasPrefix(addr, "/ip4/127.") || strings.HasPrefix(addr, "/ip6/::1/")
}

func or(a, b string) string {
	if a != "" {
		return a
	}
	return b
}
