package worlds_test

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/world"
)

// graph is a random graph of calls that run up to so long: each takes the values, of
// 1 KiB to 4 MiB, of up to three of the hundred before it.
func graph(seed uint64, n int, run time.Duration) *world.Program {
	r := rand.New(rand.NewPCG(seed, 1))
	g := program(class())
	for i := range n {
		t := world.Task{
			Run: time.Duration(r.Int64N(int64(run))), Size: uint64(1024 * math.Exp(r.Float64()*math.Log(4096))),
		}
		if i > 0 {
			for range r.IntN(4) {
				t.Deps = append(t.Deps, max(0, i-1-r.IntN(100)))
			}
		}
		g.Tasks = append(g.Tasks, t)
	}
	return g
}

// timeOf is how long a program takes on three peers of two CPUs and, unless far is 0, a
// fourth one with so much delay each way.
func timeOf(t *testing.T, seed uint64, g *world.Program, far time.Duration) (time.Duration, *world.Job) {
	t.Helper()
	ps := machines(3, 2)
	if far > 0 {
		ps = append(ps, machine(2, func(m *world.Machine) { m.Far = far }))
	}
	w := world.New(world.Config{Seed: seed, Peers: ps, CheckEvery: 1000})
	j := w.Start(0, start, g)
	if err := w.Run(time.Hour, j.Ended); err != nil {
		t.Fatal(err)
	}
	return w.Now() - start, j
}

// Nor is it left out where it helps.
func TestAFarPeerIsUsedWhereItHelps(t *testing.T) {
	for _, tt := range []struct {
		name string
		n    int
		run  time.Duration
		far  time.Duration
		gain float64 // at least this share of the time; it is a quarter of the CPUs
	}{
		{"long tasks", 64, 2 * s, 150 * ms, 0.15},
		{"long tasks, very far", 64, 2 * s, 300 * ms, 0.15},
		{"a long queue of short tasks", 2000, 20 * ms, 20 * ms, 0.1},
		{"a few more tasks than there is room for near by", 7, 10 * s, 150 * ms, 0.4},
	} {
		g := program(class())
		calls(g, tt.n, 0, tt.run)
		without, _ := timeOf(t, 1, g, 0)
		with, j := timeOf(t, 1, g, tt.far)
		if with.Seconds() > without.Seconds()*(1-tt.gain) {
			t.Errorf("%s: %s with a peer at %s, which ran %d of %d, %s without it",
				tt.name, with, tt.far, spread(j, 0, tt.n)[3], tt.n, without)
		}
	}
}

// What a far peer has and others would have to bring is used there.
func TestATaskGoesToItsLargeArgumentThoughItIsFar(t *testing.T) {
	g := program(class(affinity(3, false)), class())
	calls(g, 1, 0, 50*ms, func(x *world.Task) { x.Size = 500 * mib })
	calls(g, 1, 1, 50*ms, func(x *world.Task) { x.Deps = []int{0} })
	_, j := timeOf(t, 1, g, 50*ms)
	if got := spread(j, 1, 2); got[3] != 1 {
		t.Errorf("a task with an argument of 500 MiB at the far peer 3 ran %v", got)
	}
}
