package world

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/testmode"
)

// Bob fills the cluster, and Ann comes later. Both always have more tasks.
func TestUsersShareTheCluster(t *testing.T) {
	const minute, second = time.Minute, time.Second
	for _, c := range []struct {
		machines, cpus int
		ann, bob       time.Duration // how long their tasks run
		areEqual       bool          // so that they end together
	}{
		{10, 1, 5 * minute, 2 * second, false},
		{3, 1, 2 * minute, second, false},
		{3, 4, 5 * minute, 4 * second, false},
		{1, 6, 5 * minute, second, false},
		{10, 1, 10 * minute, minute, true},
		{4, 4, 10 * minute, minute, true},
		{6, 2, minute, 20 * second, false},
		{6, 1, 4 * second, minute, false},
		{testmode.Size(6, 40), 1, 5 * minute, 5 * second, false},
	} {
		slots, span := c.machines*c.cpus, 20*minute
		peers := Hosts(append([]int{0}, slices.Repeat([]int{c.cpus}, c.machines)...)...)
		w := New(Config{Seed: 1, Peers: peers, CheckEvery: 1 << 30, Share: true, Gossip: true})
		w.invariants.off = true
		rng, annComes := rand.New(rand.NewPCG(1, 1)), 15*second
		start := func(at time.Duration, user string, run time.Duration) {
			g := &Program{User: user, Classes: []Class{Ordinary()}}
			for range time.Duration(slots) * (span/run + 2) {
				task := Task{Run: run}
				if !c.areEqual {
					task.Run = run/2 + time.Duration(rng.Int64N(int64(run)))
				}
				g.Tasks = append(g.Tasks, task)
			}
			w.Start(0, at, g)
		}
		start(second, "bob", c.bob)
		start(annComes, "ann", c.ann)
		got := map[string]float64{}
		w.invariants.waits = func(r *run) {
			got[r.k.job.Program.User] += max(0, min(w.now+r.task.Run, span)-max(w.now, annComes)).Seconds()
		}
		if err := w.Run(span, nil); err != nil {
			t.Fatal(err)
		}
		all := got["ann"] + got["bob"]
		share, busy := got["ann"]/all, all/float64(slots)/(span-annComes).Seconds()
		t.Logf("%d machines of %d CPUs, tasks of %s and %s: Ann gets %.0f %%, and the CPUs are %.1f %% busy",
			c.machines, c.cpus, c.ann, c.bob, 100*share, 100*busy)
		if share < 0.4 || share > 0.6 || busy < 0.96 {
			t.Error("want 40 to 60 %, and at least 96 % busy")
		}
	}
}
