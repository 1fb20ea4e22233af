package remotes

import (
	"context"
	"maps"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/mesh"
)

// measureEvery is how often the core is told what was measured of other peers and
// of the store.
const measureEvery = 500 * time.Millisecond

// measured is what the core was last told.
type measured struct {
	rtt  time.Duration
	rate float64
}

// Measure tells the core of round trips, transfer rates and the store, when they have changed by
// enough to matter, and of the loads that gossip brings. It runs until ctx ends.
func (t *Table) Measure(ctx context.Context) error {
	told := map[string]measured{}
	used := 0.0
	var wasFree map[string]float64
	tick := beat.NewLazy(measureEvery)
	defer tick.Stop()
	for tick.Wait(ctx) {
		var evs []msg.Event
		trips := t.Mesh.Links.RoundTrips()
		maps.DeleteFunc(told, func(peer string, _ measured) bool {
			_, connected := trips[peer]
			return !connected
		})
		for peer, rtt := range trips {
			if ev := remeasured(t.Mesh, told, peer, rtt); ev != nil {
				evs = append(evs, ev)
			}
		}
		t.Loop.Lock()
		_, free := t.Loop.Core().Capacity()
		queued := t.Loop.Core().Counts().Ready
		held, isShared := t.Loop.Core().Holdings()
		t.Loop.Unlock()
		t.Mesh.SetLoad(free, queued, held)
		if queued > 0 || isShared && len(held) > 0 || !maps.Equal(free, wasFree) {
			tick.Stir()
		}
		wasFree = free
		if loads := t.Mesh.NewLoads(); loads != nil {
			evs = append(evs, loads)
		}
		if holdings := t.Mesh.NewHoldings(); holdings != nil {
			evs = append(evs, holdings)
		}
		u := t.Store.Usage()
		if now := min(float64(u.Used)/float64(max(u.Limit, 1)), 1); now-used > 0.02 || used-now > 0.02 {
			used = now
			tick.Stir()
			evs = append(evs, &msg.StoreUsed{Used: now})
		}
		if len(evs) > 0 {
			t.Loop.Do(evs...)
		}
	}
	return nil
}

// remeasured returns new figures for a peer, or nil if they changed by less than a fifth.
func remeasured(m *mesh.Mesh, told map[string]measured, peer string, rtt time.Duration) msg.Event {
	now := measured{rtt: rtt}
	if r, ok := m.Swarm.Rate(peer); ok {
		now.rate = r.Rate
	}
	was := told[peer]
	differs := func(a, b float64) bool { return a > 1.2*b || b > 1.2*a }
	if !differs(float64(now.rtt), float64(was.rtt)) && !differs(now.rate, was.rate) {
		return nil
	}
	told[peer] = now
	return &msg.PeerStats{Peer: peer, RTT: now.rtt, Rate: now.rate}
}
