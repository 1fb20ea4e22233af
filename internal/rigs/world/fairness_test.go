package world

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/testmode"
)

var contests = flag.Uint64("contests", 0, "seeds for each of the invariants about owners; 0: as many as usual")

func withCPUs(n int) Machine {
	return Machine{
		Resources:  msg.Resources{CPU: model.Quantity(n) * model.Unit, Memory: 1 << 34},
		MaxWorkers: 200, Start: 10 * time.Millisecond,
	}
}

// A task that fits some peer's total starts in bounded time.
func TestATaskThatFitsAPeerStarts(t *testing.T) {
	for seed := range cmp.Or(*contests, testmode.Seeds(40)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			if err := Contest(seed).Finish(time.Hour); err != nil {
				t.Error(err)
			}
		})
	}
}

// anyProgram is many independent tasks, a graph, tasks that wait for children, or a chain of such
// tasks. They take 10 to 30 ms, and have one class or each its own.
func anyProgram(rng *rand.Rand) *Program {
	g := &Program{Classes: []Class{Ordinary()}}
	shape, ownClasses := rng.IntN(4), rng.IntN(3) == 0
	add := func(t Task) int {
		t.Run = 10*time.Millisecond + time.Duration(rng.Int64N(int64(20*time.Millisecond)))
		if ownClasses {
			t.Class = len(g.Classes)
			g.Classes = append(g.Classes, Ordinary())
		}
		g.Tasks = append(g.Tasks, t)
		return len(g.Tasks) - 1
	}
	last := -1
	for len(g.Tasks) < 200 {
		var t Task
		if shape == 1 && last >= 0 {
			t.Deps = []int{max(0, last-rng.IntN(10))}
		}
		if shape >= 2 {
			for range 1 + rng.IntN(4) {
				t.Children = append(t.Children, add(Task{Child: true}))
			}
		}
		if shape == 3 && last >= 0 {
			t.Deps = []int{last}
		}
		last = add(t)
	}
	return g
}

// A program takes about as long whichever peer owns it, also one that runs none of its tasks.
func TestTheOwnerDoesNotMatter(t *testing.T) {
	for seed := range cmp.Or(*contests, testmode.Seeds(40)) {
		rng := rand.New(rand.NewPCG(seed, 1))
		g, peers := anyProgram(rng), []Machine{withCPUs(0)}
		for range 1 + rng.IntN(3) {
			peers = append(peers, withCPUs(1+rng.IntN(3)))
		}
		var took []time.Duration
		for owner := range peers {
			w := New(Config{Seed: seed, Peers: peers, CheckEvery: 500, Net: Net{Latency: 100 * time.Microsecond}})
			j := w.Start(owner, time.Second, g)
			if err := w.Run(time.Hour, j.Ended); err != nil {
				t.Fatal(err)
			}
			took = append(took, w.Now()-time.Second)
		}
		if slices.Max(took) > slices.Min(took)*5/4 {
			t.Errorf("seed %d: by its owner, the program takes %v", seed, took)
		}
	}
}

// busyCluster has 200 peers with a CPU and a GPU each, and two owners without any. The first one's
// job keeps all but the free peers busy from the first second on.
func busyCluster(gossip bool, free int, busy Class) *World {
	peers := []Machine{withCPUs(0), withCPUs(0)}
	for range 200 {
		m := withCPUs(1)
		m.Resources.GPUIDs = []string{"g"}
		peers = append(peers, m)
	}
	w := New(Config{Seed: 1, Peers: peers, CheckEvery: 1 << 30, Share: true, Sparse: true, Gossip: gossip})
	w.Start(0, time.Second, &Program{Classes: []Class{busy}, Tasks: slices.Repeat([]Task{{Run: time.Hour}}, 200-free)})
	return w
}

func TestGossipSaysWhomToAsk(t *testing.T) {
	const tasks = 10
	gpu := Ordinary(func(o *model.Options) { o.CPU, o.GPU = 0, model.Unit })
	meanWait := func(gossip bool) (wait time.Duration) {
		w := busyCluster(gossip, 3, gpu)
		w.cfg.StarveAfter = time.Hour // asking at random does take longer than invariant 4 allows
		var jobs []*Job
		for i := range tasks {
			g := &Program{Classes: []Class{gpu}, Tasks: []Task{{Run: 100 * time.Millisecond}}}
			jobs = append(jobs, w.Start(1, time.Duration(10+i)*time.Second, g))
		}
		allEnded := func() bool { return !slices.ContainsFunc(jobs, func(j *Job) bool { return !j.Ended() }) }
		if err := w.Run(10*time.Minute, allEnded); err != nil || !allEnded() {
			t.Fatalf("not all tasks have ended: %v", err)
		}
		for _, j := range jobs {
			wait += j.Waited(0) / tasks
		}
		return wait
	}
	atRandom, byGossip := meanWait(false), meanWait(true)
	t.Logf("3 of 200 GPUs are free: a task waits %s by gossip, %s at random", byGossip, atRandom)
	if byGossip > atRandom/10 {
		t.Error("gossip saves too little")
	}
}

func TestGossipCostsNothingWhereAllAreEquallyBusy(t *testing.T) {
	meanWait := func(gossip bool) (wait time.Duration, messages int) {
		l := Load{
			Seed: 1, Peers: 200, CPUs: 1, Owners: 4, Tasks: 3000,
			Shortest: 100 * time.Millisecond, Longest: time.Second,
			Share: 0.85, Burst: 4, Latency: 500 * time.Microsecond, Gossip: gossip,
		}
		m, err := l.Measure()
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range m.Waits {
			wait += d / time.Duration(len(m.Waits))
		}
		return wait, m.Messages["Call"]
	}
	atRandom, calls := meanWait(false)
	byGossip, callsByGossip := meanWait(true)
	t.Logf("a task waits %s by gossip, with %d calls in all; %s at random, with %d",
		byGossip, callsByGossip, atRandom, calls)
	if byGossip > atRandom*105/100 {
		t.Error("gossip makes tasks wait longer")
	}
}

func TestAChildFindsItsParentsCPUInAFullCluster(t *testing.T) {
	w := busyCluster(false, 1, Ordinary())
	w.cfg.StarveAfter = time.Hour
	j := w.Start(1, time.Minute, &Program{
		Classes: []Class{Ordinary(), Ordinary()}, Tasks: []Task{{Class: 1, Child: true}, {Children: []int{0}}},
	})
	if err := w.Run(10*time.Minute, j.Ended); err != nil || !j.Ended() {
		t.Fatalf("the job has not ended: %v", err)
	}
	if took := w.Now() - j.Places(1)[0].At; took > 100*time.Millisecond {
		t.Errorf("the parent took %s", took)
	}
}
