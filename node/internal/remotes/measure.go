package remotes

import (
	"cmp"
	"context"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/node/link"
	"github.com/raygo/raygo/node/mesh"
	"github.com/raygo/raygo/sched/msg"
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
	tick := beat.New(measureEvery)
	defer tick.Stop()
	for tick.Wait(ctx) {
		var evs []msg.Event
		for _, s := range t.Mesh.Links.Peers() {
			if ev := remeasured(t.Mesh, told, &s); ev != nil {
				evs = append(evs, ev)
			}
		}
		t.Loop.Lock()
		_, free := t.Loop.Core().Capacity()
		queued := t.Loop.Core().Counts().Ready
		t.Loop.Unlock()
		t.Mesh.SetLoad(free, queued)
		if loads := t.Mesh.NewLoads(); loads != nil {
			evs = append(evs, loads)
		}
		u := t.Store.Usage()
		if now := min(float64(u.Used)/float64(max(u.Limit, 1)), 1); now-used > 0.02 || used-now > 0.02 {
			used = now
			evs = append(evs, &msg.StoreUsed{Used: now})
		}
		if len(evs) > 0 {
			t.Loop.Do(evs...)
		}
	}
	return nil
}

// remeasured returns new figures for a peer, or nil if they changed by less than a fifth.
func remeasured(m *mesh.Mesh, told map[string]measured, s *link.Status) msg.Event {
	if !s.Up {
		delete(told, s.Peer)
		return nil
	}
	now := measured{rtt: cmp.Or(s.RTTMin, s.RTT)}
	if r, ok := m.Swarm.Rate(s.Peer); ok {
		now.rate = r.Rate
	}
	was := told[s.Peer]
	differs := func(a, b float64) bool { return a > 1.2*b || b > 1.2*a }
	if !differs(float64(now.rtt), float64(was.rtt)) && !differs(now.rate, was.rate) {
		return nil
	}
	told[s.Peer] = now
	return &msg.PeerStats{Peer: s.Peer, RTT: now.rtt, Rate: now.rate}
}
