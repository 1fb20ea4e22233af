package p2p

import (
	"context"
	"fmt"
	"strings"

	raygo "github.com/raygo/raygo/sdk"
)

// Embedded runs a peer inside the program for as long as the session lasts. If raygo.Address or
// $RAYGO_ADDRESS names a peer, the program uses that one instead. In a worker Embedded does
// nothing.
func Embedded(cfg Config) raygo.InitOption {
	return raygo.WithOwnPeer(func(ctx context.Context) (string, func() error, error) {
		p, err := Start(ctx, cfg)
		if err != nil {
			return "", nil, err
		}
		return p.ready.Socket, p.Stop, nil
	})
}

// Connect attaches to the peer at addr, and needs no installed commands. addr is unix:///path of a
// socket, or a libp2p multiaddr that ends in /p2p/ID. For a multiaddr, Connect starts a Bridge with
// cfg.
func Connect(addr string, cfg Config) raygo.InitOption {
	return raygo.WithDialer(func(ctx context.Context) (string, func() error, error) {
		if path, ok := strings.CutPrefix(addr, "unix://"); ok && path != "" {
			return path, nil, nil
		}
		if strings.HasPrefix(addr, "/") {
			p, err := Bridge(ctx, addr, cfg)
			if err != nil {
				return "", nil, err
			}
			return p.ready.Socket, p.Stop, nil
		}
		return "", nil, fmt.Errorf("connect to %q: want unix:///path of a peer's socket, "+
			"or a multiaddr as /ip4/10.0.0.1/tcp/4001/p2p/ID", addr)
	})
}
