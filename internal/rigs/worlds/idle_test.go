package worlds_test

import (
	"flag"
	"testing"

	"github.com/raygo/raygo/internal/rigs/world"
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
	makespanPeers = flag.Int("makespan", 100, "peers in TestMakespanWithIdleLinks")
	makespanSeed  = flag.Uint64("makespan-seed", 1, "seed of TestMakespanWithIdleLinks")
)
