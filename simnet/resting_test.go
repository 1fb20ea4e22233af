package simnet_test

import (
	"flag"
	"testing"

	"github.com/raygo/raygo/simnet/world"
)

// A job that its owner's neighbours have room for dials nobody. A larger one uses every peer.
func TestPlacementCountsTheDial(t *testing.T) {
	const peers, cpus = 40, 2
	for tasks, want := range map[int]int{8: 0, 2 * peers * cpus: peers - 1 - 16} {
		w := world.New(world.Config{Seed: 7, Peers: machines(peers, cpus), Neighbours: 16, Sparse: true})
		g := program(class())
		calls(g, tasks, 0, s)
		w.Start(0, start, g)
		if err := w.Finish(limit); err != nil {
			t.Fatal(err)
		}
		if w.Stats.Dials != want {
			t.Errorf("%d tasks have woken %d links, want %d", tasks, w.Stats.Dials, want)
		}
	}
}

var (
	makespanPeers = flag.Int("makespan", 100, "peers in TestMakespanWithRestingLinks")
	makespanSeed  = flag.Uint64("makespan-seed", 1, "seed of TestMakespanWithRestingLinks")
)

// Eight owners compete for all peers, and each must first dial most of them.
func TestMakespanWithRestingLinks(t *testing.T) {
	l := world.Load{
		Seed: *makespanSeed, Peers: *makespanPeers, CPUs: 4, Owners: 8, Tasks: 100 * *makespanPeers,
		Shortest: 100 * ms, Longest: s, Latency: ms / 2, Neighbours: 16,
	}
	m, err := l.Measure()
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d tasks on %d peers: %s, %+.1f %% over the omniscient makespan, with %d dials",
		m.Tasks, l.Peers, m.Makespan.Round(ms), percentOver(m), m.Dials)
	if percentOver(m) > makespanAim {
		t.Errorf("%g %% are allowed", makespanAim)
	}
	if m.Dials < l.Peers-1-l.Neighbours {
		t.Error("the links did not rest")
	}
}
