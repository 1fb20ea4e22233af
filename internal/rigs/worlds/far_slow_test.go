//go:build slow

package worlds_test

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/world"
)

// A peer that is far away makes no job slower than it is without that peer. One graph in two
// orders takes some percent more or less, so what counts is the mean of many.
func TestAFarPeerSlowsNoJob(t *testing.T) {
	const seeds = 12
	for _, run := range []time.Duration{4 * ms, 20 * ms, 400 * ms} {
		var without time.Duration
		var graphs []*world.Program
		for seed := range uint64(seeds) {
			graphs = append(graphs, graph(seed, 300, run))
			took, _ := timeOf(t, seed, graphs[seed], 0)
			without += took
		}
		for _, far := range []time.Duration{20 * ms, 50 * ms, 150 * ms, 300 * ms} {
			var with time.Duration
			for seed, g := range graphs {
				took, _ := timeOf(t, uint64(seed), g, far)
				with += took
			}
			if with > without*103/100 {
				t.Errorf("graphs of tasks of up to %s take %s with a peer at %s, %s without it",
					run, with/seeds, far, without/seeds)
			}
		}
	}
}
