package host

import (
	"fmt"
	"slices"
	"sync"

	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/network"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// Report is how this peer can be reached.
type Report struct {
	Reachability string   // Public, Private or "unknown"
	Forced       bool     // by configuration, not found out
	Addrs        []string // the advertised addresses
	Relays       []string // of them, those through relays
	Direct       int      // connections
	Relayed      int      // connections through relays
	Ways         []string // the NAT traversal that is on: "relay", "hole-punch", "port-map"
	Advice       []string // what to change when others cannot connect
}

// reach tracks the reachability that libp2p detects.
type reach struct {
	sub  event.Subscription
	done chan struct{}

	mu    sync.Mutex
	state network.Reachability
}

// watch starts tracking reachability. Its goroutine does little, because a slow subscriber holds up
// libp2p.
func watch(h *Host) (*reach, error) {
	sub, err := h.EventBus().Subscribe(new(event.EvtLocalReachabilityChanged))
	if err != nil {
		return nil, fmt.Errorf("host: subscribe to reachability: %w", err)
	}
	r := &reach{sub: sub, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		for e := range sub.Out() {
			state := e.(event.EvtLocalReachabilityChanged).Reachability
			r.mu.Lock()
			r.state = state
			r.mu.Unlock()
			if h.cfg.crossesNAT() { // otherwise it only repeats the configuration
				h.cfg.Logger.Info("reachability", "is", state.String())
			}
		}
	}()
	return r, nil
}

func (r *reach) close() {
	_ = r.sub.Close()
	<-r.done
}

// IsPrivate reports whether this peer was told, or has found out, that it cannot be dialled from outside.
func (h *Host) IsPrivate() bool {
	h.reach.mu.Lock()
	defer h.reach.mu.Unlock()
	return h.cfg.Reach == Private || h.reach.state == network.ReachabilityPrivate
}

// Reachability reports how this peer can be reached.
func (h *Host) Reachability() Report {
	r := Report{Reachability: unknown, Forced: h.cfg.Reach != "" || !h.cfg.crossesNAT()}
	isHidden := h.cfg.Reach == "" && len(h.OwnRelays()) > 0
	h.reach.mu.Lock()
	switch state := h.reach.state; {
	case h.cfg.Reach == Private, state == network.ReachabilityPrivate, isHidden:
		r.Reachability = Private
	case r.Forced, state == network.ReachabilityPublic:
		r.Reachability = Public
	}
	h.reach.mu.Unlock()
	local := true
	for _, a := range h.Addrs() {
		r.Addrs = append(r.Addrs, a.String())
		if has(a, ma.P_CIRCUIT) {
			r.Relays = append(r.Relays, a.String())
		}
		local = local && manet.IsIPLoopback(a)
	}
	slices.Sort(r.Addrs)
	slices.Sort(r.Relays)
	for _, c := range h.Network().Conns() {
		if has(c.RemoteMultiaddr(), ma.P_CIRCUIT) {
			r.Relayed++
		} else {
			r.Direct++
		}
	}
	for _, w := range []struct {
		name string
		on   bool
	}{{"relay", !h.cfg.NoRelay}, {"hole-punch", !h.cfg.NoRelay}, {"port-map", h.cfg.PortMap}} {
		if w.on {
			r.Ways = append(r.Ways, w.name)
		}
	}
	r.Advice = h.advice(r, local)
	return r
}

// advice suggests how to make the peer easier to reach.
func (h *Host) advice(r Report, local bool) []string {
	var list []string
	switch {
	case len(r.Addrs) == 0:
		list = append(list, "it listens at no address: others can work with it only while it is connected to them")
	case local:
		list = append(list, "it listens on this machine only: other machines need a network address")
	case r.Reachability == Private && h.cfg.NoRelay:
		list = append(list, "it cannot be dialled from outside and uses no relay: start it without --no-relay, "+
			"forward a port and pass --announce, or let the router forward it with --port-map")
	}
	return list
}
