package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/fleet"
	"github.com/raygo/raygo/node/procs"
	"github.com/raygo/raygo/sdk/p2p"
)

// Hosted is the peer for a program that raygo starts. It was either running already or started by
// this command.
type Hosted struct {
	Address string       // of its socket
	bridged string       // the address of the cluster that own is a bridge to
	own     *p2p.Peer    // nil if the peer was running already
	adapt   func()       // stops procs.Adapt
	Fleet   *fleet.Fleet // set instead of own if we started several peers
}

// HostPeer finds a peer as ServingPeers does; where none answers it starts one
// in this process.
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

// ownPeer wraps a peer that runs in this process, and adapts the process's CPU use to it.
func ownPeer(p *p2p.Peer) *Hosted {
	ctx, stop := context.WithCancel(context.Background())
	var adapting sync.WaitGroup
	adapting.Go(func() { procs.Adapt(ctx) })
	return &Hosted{Address: p.Address(), own: p, adapt: func() { stop(); adapting.Wait() }}
}

// ServingPeers is like FindPeer, but returns nil if no peer answers at the default socket. An
// explicit address must answer, and so must the cluster that this machine has joined.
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

// FindPeer finds the peer of a place. For a remote peer it starts a bridge.
func FindPeer(ctx context.Context, at *Place) (*Hosted, error) {
	if h, err := bridgedPeer(ctx, at); h != nil || err != nil {
		return h, err
	}
	return localPeer(ctx, at)
}

// bridgedPeer starts a bridge if the place is elsewhere, and returns nil otherwise.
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

// Where says where a program at this peer runs, for its first line.
func (h *Hosted) Where() string {
	switch {
	case h.bridged != "":
		return "in the cluster of " + h.bridged
	case h.own != nil:
		return "on a private peer that ends with it"
	}
	return "at the peer " + h.Address
}
