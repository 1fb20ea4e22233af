package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/node"
	"github.com/raygo/raygo/sdk/p2p"
)

// Environment variables for cluster membership. raygo-peer reads the same ones.
const (
	clusterKeyVariable = "RAYGO_CLUSTER_KEY"
	JoinVariable       = "RAYGO_JOIN"
	JoinFileVariable   = "RAYGO_JOIN_FILE"
)

// Place holds a peer's address and the credentials to reach it.
type Place struct {
	// Address is the peer's socket or network address. If it is empty, $RAYGO_ADDRESS applies.
	Address string
	// ClusterKey is the path of the file that has the cluster's key.
	ClusterKey string
	// Join is an invite or a token by which this machine becomes a member of a cluster.
	Join string
	// JoinFile is the path of a file that has such an invite or token.
	JoinFile string
}

// KeyFile is the file of the cluster's key that a flag or the environment names, or "".
func (p *Place) KeyFile() string { return cmp.Or(p.ClusterKey, os.Getenv(clusterKeyVariable)) }

// joinText is the invite or token that flags or variables give, or "".
func (p *Place) joinText() (string, error) {
	text, file := p.Join, p.JoinFile
	if text == "" && file == "" {
		text, file = os.Getenv(JoinVariable), os.Getenv(JoinFileVariable)
	}
	text, err := node.JoinText(text, file)
	if err != nil {
		return "", Usage(err)
	}
	return text, nil
}

// elsewhere returns addresses of the remote cluster that p leads to, or none if p means a peer on
// this machine. Without an address, a peer at the default socket is preferred to the cluster that
// this machine has joined, unless --join or --join-file was given.
func (p *Place) elsewhere(ctx context.Context) ([]string, error) {
	if addr := ask.Elsewhere(p.Address); addr != "" {
		return []string{addr}, nil
	}
	address := cmp.Or(p.Address, os.Getenv(ask.Variable))
	if address != "" && address != ask.Auto {
		return nil, nil
	}
	text, err := p.joinText()
	if err != nil {
		return nil, err
	}
	addrs, err := node.Remembered(text)
	if p.Join != "" || p.JoinFile != "" {
		if err == nil && len(addrs) == 0 {
			err = Usagef("the token has no peer address: pass --address MULTIADDR this once")
		}
		return addrs, err
	}
	if err == nil && len(addrs) == 0 {
		return nil, nil
	}
	if c, dialErr := ask.Dial(ctx, p.Address); dialErr == nil {
		return nil, c.Close()
	}
	return addrs, err
}

// bridge starts a peer in this process that offers no resources and forwards to the cluster at
// addrs. It authenticates with the first that it has of: the cluster's key, an invite or token, the
// saved membership, and the key of this user's local peers.
func (p *Place) bridge(ctx context.Context, addrs []string) (*p2p.Peer, error) {
	cfg := p2p.Config{Bootstrap: addrs[1:], ClusterKeyFile: p.KeyFile()}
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
	case ask.Elsewhere(p.Address) == "" && cfg.Join == "":
		err = fmt.Errorf(
			"%w; this is the cluster that this machine has joined; pass --address local to run without it", err)
	}
	return nil, fmt.Errorf("%w: %w", ask.ErrNoPeer, err)
}

// Connect connects to the peer. For a remote one it starts a bridge, which stops when the client is closed.
func (p *Place) Connect(ctx context.Context) (*ask.Client, error) {
	addrs, err := p.elsewhere(ctx)
	if err != nil {
		return nil, err
	}
	if len(addrs) == 0 {
		return ask.Dial(ctx, p.Address)
	}
	return p.connectAt(ctx, addrs)
}

// parentVariable has the address of the private peer of the Python program that has started this command.
const parentVariable = "RAYGO_PARENT_ADDRESS"

// isNamed reports whether the user has chosen a peer or a cluster. The variable's value "local" is no such choice: it
// gives the shell's programs private peers, which its commands must then find.
func (p *Place) isNamed() bool {
	variable := os.Getenv(ask.Variable)
	if variable == ask.Local {
		variable = ""
	}
	return cmp.Or(p.Address, variable, p.Join, p.JoinFile, ask.Auto) != ask.Auto
}

// connectOrParent is Connect. If no address is given and no peer answers, it tries the private peer of the program
// that has started this command, such as a notebook.
func (p *Place) connectOrParent(ctx context.Context) (*ask.Client, error) {
	c, err := p.Connect(ctx)
	parent := os.Getenv(parentVariable)
	if !errors.Is(err, ask.ErrNoPeer) || parent == "" || p.isNamed() {
		return c, err
	}
	if ofParent, parentErr := ask.Dial(ctx, parent); parentErr == nil {
		ofParent.Private = true
		return ofParent, nil
	}
	return nil, err
}

// connectAt starts a bridge to the cluster at addrs and connects to it. Closing the client stops
// the bridge.
func (p *Place) connectAt(ctx context.Context, addrs []string) (*ask.Client, error) {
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

// ConnectWithKey is Connect for commands that need the cluster's key. If a key is given, it
// connects through a bridge that holds the key, even if the peer is on this machine. So the key
// never leaves this process.
func (p *Place) ConnectWithKey(ctx context.Context) (*ask.Client, error) {
	addrs, err := p.elsewhere(ctx)
	if err != nil {
		return nil, err
	}
	if len(addrs) > 0 {
		return p.connectAt(ctx, addrs)
	}
	c, err := ask.Dial(ctx, p.Address)
	if err != nil || p.KeyFile() == "" {
		return c, err
	}
	defer c.Close()
	own, err := ask.One[ipc.NodeRow](ctx, c, ipc.Query{Op: ipc.QueryResources})
	if err != nil {
		return nil, err
	}
	addrs = own.Addrs
	if len(addrs) == 0 {
		return nil, Usagef("the local peer has no listen address: pass --address MULTIADDR of another peer")
	}
	return p.connectAt(ctx, addrs)
}
