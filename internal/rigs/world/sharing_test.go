package world

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
)

func TestASickHostFailsNoTaskWithARetry(t *testing.T) {
	for _, strategy := range []model.StrategyKind{model.StrategyDefault, model.StrategySpread} {
		for _, run := range []time.Duration{10 * ms, time.Second, time.Minute} {
			took := func(peers []Machine) time.Duration {
				b := &builder{link: slowLink, classes: map[string]int{}}
				b.put(0)
				b.define("f", func(o *model.Options) { o.MaxRetries, o.Strategy.Kind = 1, strategy })
				b.wait()
				each(160, func(int) int { return b.call("f", run, 0) })
				return b.measure(t, 1, peers).Makespan // The world fails if a task does.
			}
			healthy := took(Hosts(0, 2, 2))
			for sick := range 2 {
				peers := Hosts(2, 2, 2)
				peers[sick].Broken = Broken{Until: 24 * time.Hour, Sick: true}
				ratio := float64(took(peers)) / float64(healthy)
				t.Logf("strategy %d, tasks of %s, peer %d is sick: %.2f× two healthy hosts", strategy, run, sick, ratio)
				if ratio > 1.2 {
					t.Error("want at most 1.2×")
				}
			}
		}
	}
}

func TestABugThatFailsEverywhereShutsNoPeerOut(t *testing.T) {
	b := newBuilder(6, slowLink)
	b.wait()
	for i := range 120 {
		if task := &b.Tasks[b.call("f", time.Second, 0)]; i < 30 {
			task.FailFirst, task.MayFail = 4, true
		}
	}
	if f := b.measure(t, 1, Hosts(2, 2, 2)); f.Makespan > 38*time.Second {
		t.Errorf("35 s of attempts for each CPU took %s", f.Makespan)
	}
}

func TestTwoUsersGetHalfEach(t *testing.T) {
	for _, c := range []struct {
		cpus     []int
		ann, bob time.Duration // how long their tasks run
	}{
		{[]int{4, 4}, 300 * ms, 300 * ms},
		{[]int{3, 1, 2}, 5 * time.Second, 500 * ms},
		{[]int{3, 1, 2}, 500 * ms, 5 * time.Second},
		{[]int{0, 2, 2}, time.Minute, time.Minute},
	} {
		w := New(Config{Seed: 1, Peers: Hosts(c.cpus...), CheckEvery: 1000, Share: true, Gossip: true})
		w.invariants.off = true
		span, rng := 40*max(c.ann, c.bob), rand.New(rand.NewPCG(1, 1))
		start := func(peer int, user string, run time.Duration) {
			g := &Program{User: user, Classes: []Class{Ordinary()}}
			for range 8 * span / run {
				g.Tasks = append(g.Tasks, Task{Run: run/2 + time.Duration(rng.Int64N(int64(run)))})
			}
			w.Start(peer, time.Second, g)
		}
		for job := range 5 {
			start(job%2, "ann", c.ann)
		}
		start(1, "bob", c.bob)
		got := map[string]float64{}
		w.invariants.waits = func(r *run) { got[r.k.job.Program.User] += r.task.Run.Seconds() }
		if err := w.Run(span, nil); err != nil {
			t.Fatal(err)
		}
		share := got["bob"] / (got["ann"] + got["bob"])
		t.Logf("CPUs %v, tasks of %s and %s: one job gets %.0f %% beside five", c.cpus, c.ann, c.bob, 100*share)
		if share < 0.45 || share > 0.55 {
			t.Error("want 45 to 55 %")
		}
	}
}
