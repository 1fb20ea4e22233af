package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/fleet"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/process/procs"
	"github.com/raygo/raygo/sdk/p2p"
)

// Hosted is the peer on this machine to which a program that raygo starts will connect. It was
// either running already, or this command started it and must call Stop.
type Hosted struct {
	// Address is that of the peer's socket, as unix:///PATH.
	Address string
	// bridged is the multiaddr of a remote peer if own is a bridge, that is, a peer without
	// resources which forwards work to that peer's cluster. Otherwise it is empty.
	bridged string
	// own is the peer if it runs inside this process, and nil otherwise.
	own *p2p.Peer
	// adapt stops the goroutine that adjusts GOMAXPROCS for own. It is set whenever own is.
	adapt func()
	// Fleet is set instead of own if this command started a cluster of several local processes.
	Fleet *fleet.Fleet
}

// HostPeer returns the peer that ServingPeers finds. If there is none, it starts a private peer
// inside this process.
func HostPeer(ctx context.Context, at *Place, notes io.Writer) (*Hosted, error) {
	h, err := ServingPeers(ctx, at, notes)
	if h != nil || err != nil {
		return h, err
	}
	p, err := p2p.Start(ctx, p2p.Config{})
	if err != nil {
		return nil, err
	}
	return ownPeer(p), nil
}

// ownPeer returns the Hosted for a peer that runs in this process. Until Stop, the process's
// GOMAXPROCS follows its load.
func ownPeer(p *p2p.Peer) *Hosted {
	ctx, stop := context.WithCancel(context.Background())
	var adapting sync.WaitGroup
	adapting.Go(func() { procs.Adapt(ctx) })
	return &Hosted{Address: p.Address(), own: p, adapt: func() { stop(); adapting.Wait() }}
}

// ServingPeers is like FindPeer, but returns nil and no error if the default socket has no usable
// peer. It is still an error if an explicit address does not answer, or the cluster that this
// machine has joined.
func ServingPeers(ctx context.Context, at *Place, notes io.Writer) (*Hosted, error) {
	if h, err := bridgedPeer(ctx, at); h != nil || err != nil {
		return h, err
	}
	_, explicit, _ := ask.Socket(at.Address)
	h, err := localPeer(ctx, at)
	if err == nil || explicit || ctx.Err() != nil {
		return h, err
	}
	if !errors.Is(err, ask.ErrNoPeer) {
		fmt.Fprintf(notes, "raygo: cannot use the default socket (%s); starting a private peer\n", err)
	}
	return nil, nil
}

// FindPeer returns the running peer that at names, or starts a bridge if that peer is remote.
func FindPeer(ctx context.Context, at *Place) (*Hosted, error) {
	if h, err := bridgedPeer(ctx, at); h != nil || err != nil {
		return h, err
	}
	return localPeer(ctx, at)
}

// bridgedPeer starts a bridge if at leads to a remote cluster, and returns nil otherwise.
func bridgedPeer(ctx context.Context, at *Place) (*Hosted, error) {
	addrs, err := at.elsewhere(ctx)
	if err != nil || len(addrs) == 0 {
		return nil, err
	}
	b, err := at.bridge(ctx, addrs)
	if err != nil {
		return nil, err
	}
	h := ownPeer(b)
	h.bridged = addrs[0]
	return h, nil
}

// localPeer checks that a peer answers at the socket that at names, and returns it.
func localPeer(ctx context.Context, at *Place) (*Hosted, error) {
	c, err := ask.Dial(ctx, at.Address)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return &Hosted{Address: "unix://" + c.Socket}, nil
}

// Stop stops the peers that this command started.
func (h *Hosted) Stop() error {
	if h.Fleet != nil {
		return h.Fleet.Stop()
	}
	if h.own == nil {
		return nil
	}
	h.adapt()
	if err := h.own.Stop(); err != nil {
		return fmt.Errorf("stop the private peer: %w", err)
	}
	return nil
}

// IsBridge reports whether the peer only forwards to a cluster, and ends with this command.
func (h *Hosted) IsBridge() bool { return h.bridged != "" }

// Where describes where a program runs if it connects to this peer. The program prints the phrase
// in its first line of output, unless that is "told": commands find a peer of this machine by themselves.
func (h *Hosted) Where() string {
	switch {
	case h.bridged != "":
		return "in the cluster of " + h.bridged
	case h.own != nil, h.Address == "unix://"+ipc.DefaultSocket():
		return "told"
	}
	return "at the peer " + h.Address
}
