//go:build slow

package worlds_test

import (
	"testing"

	"github.com/raygo/raygo/internal/rigs/world"
)

// Eight owners compete for all peers, and each must first dial most of them.
func TestMakespanWithIdleLinks(t *testing.T) {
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
