package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/node"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/sdk/ipc"
	"github.com/raygo/raygo/sdk/p2p"
)

// Environment variables for cluster membership. raygo-peer reads the same ones.
const (
	clusterKeyVariable = "RAYGO_CLUSTER_KEY"
	joinVariable       = "RAYGO_JOIN"
	joinFileVariable   = "RAYGO_JOIN_FILE"
)

// place holds a peer's address and the credentials to reach it.
type place struct {
	address    string
	clusterKey string
	join       string
	joinFile   string
}

func (p *place) keyFile() string { return cmp.Or(p.clusterKey, os.Getenv(clusterKeyVariable)) }

// joinText is the invite or token that flags or variables give, or "".
func (p *place) joinText() (string, error) {
	text, file := p.join, p.joinFile
	if text == "" && file == "" {
		text, file = os.Getenv(joinVariable), os.Getenv(joinFileVariable)
	}
	text, err := node.JoinText(text, file)
	if err != nil {
		return "", usageError{err}
	}
	return text, nil
}

// elsewhere returns the addresses of the cluster to bridge to, or none for a peer of this machine.
// Without an address, a peer at the default socket comes first, unless a flag says what to join.
func (p *place) elsewhere(ctx context.Context) ([]string, error) {
	if addr := ask.Elsewhere(p.address); addr != "" {
		return []string{addr}, nil
	}
	if address := cmp.Or(p.address, os.Getenv(ask.Variable)); address != "" && address != ask.Auto {
		return nil, nil
	}
	text, err := p.joinText()
	if err != nil {
		return nil, err
	}
	addrs, err := node.Remembered(text)
	if p.join != "" || p.joinFile != "" {
		if err == nil && len(addrs) == 0 {
			err = usagef("the token has no peer address: pass --address MULTIADDR this once")
		}
		return addrs, err
	}
	if err == nil && len(addrs) == 0 {
		return nil, nil
	}
	if c, dialErr := ask.Dial(ctx, p.address); dialErr == nil {
		return nil, c.Close()
	}
	return addrs, err
}

// bridge starts a bridge to a cluster. Its credentials are the cluster's key, an invite or token, the
// saved membership, or else the key of this user's local peers.
func (p *place) bridge(ctx context.Context, addrs []string) (*p2p.Peer, error) {
	cfg := p2p.Config{Bootstrap: addrs[1:], ClusterKeyFile: p.keyFile()}
	if cfg.ClusterKeyFile == "" {
		var err error
		if cfg.Join, err = p.joinText(); err != nil {
			return nil, err
		}
	}
	if cfg.Join != "" {
		cfg.DataDir = node.ClientDir() // to keep the membership
	}
	b, err := p2p.Bridge(ctx, addrs[0], cfg)
	switch {
	case err == nil:
		return b, nil
	case member.Final(err):
		return nil, err
	case ask.Elsewhere(p.address) == "" && cfg.Join == "":
		err = fmt.Errorf("%w; this is the cluster that this machine has joined, --address local works without it", err)
	}
	return nil, fmt.Errorf("%w: %w", ask.ErrNoPeer, err)
}

// connect connects to the peer. For a remote one it starts a bridge, which stops when the client is closed.
func (p *place) connect(ctx context.Context) (*ask.Client, error) {
	addrs, err := p.elsewhere(ctx)
	if err != nil {
		return nil, err
	}
	if len(addrs) == 0 {
		return ask.Dial(ctx, p.address)
	}
	return p.connectAt(ctx, addrs)
}

func (p *place) connectAt(ctx context.Context, addrs []string) (*ask.Client, error) {
	b, err := p.bridge(ctx, addrs)
	if err != nil {
		return nil, err
	}
	c, err := ask.Dial(ctx, b.Address())
	if err != nil {
		return nil, errors.Join(err, b.Stop())
	}
	c.After(b.Stop)
	return c, nil
}

// connectWithKey is connect for commands that need the cluster's key. If one is given, it stays in this
// process: a bridge holds it, also where the peer is on this machine.
func (p *place) connectWithKey(ctx context.Context) (*ask.Client, error) {
	addrs, err := p.elsewhere(ctx)
	if err != nil {
		return nil, err
	}
	if len(addrs) > 0 {
		return p.connectAt(ctx, addrs)
	}
	c, err := ask.Dial(ctx, p.address)
	if err != nil || p.keyFile() == "" {
		return c, err
	}
	defer c.Close()
	own, err := ask.One[ipc.NodeRow](ctx, c, ipc.Query{Op: ipc.QueryResources})
	if err != nil {
		return nil, err
	}
	addrs = own.Addrs
	if len(addrs) == 0 {
		return nil, usagef("the local peer has no listen address: pass --address MULTIADDR of another peer")
	}
	return p.connectAt(ctx, addrs)
}

// local reports whether addr is a loopback multiaddr.
func local(addr string) bool {
	return strings.HasPrefix(addr, "/ip4/127.") || strings.HasPrefix(addr, "/ip6/::1/")
}
