package world

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/testmode"
)

const slowLink = 10 * mib

func (b *builder) measure(t *testing.T, seed int, peers []Machine) *Flowed {
	t.Helper()
	f, err := (&Dataflow{Seed: uint64(seed), Peers: peers, Bandwidth: b.link, Program: &b.Program}).Measure()
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// ranAt counts those of the tasks that a peer has run.
func (f *Flowed) ranAt(peer int, tasks []int) (n int) {
	for _, i := range tasks {
		if f.Ran[i] == peer {
			n++
		}
	}
	return n
}

func pinnedTo(peer string) func(*model.Options) {
	return func(o *model.Options) { o.Strategy = model.Strategy{Kind: model.StrategyAffinity, Peer: peer} }
}

func TestMain(m *testing.M) {
	testmode.MostlyComputes()
	m.Run()
}

// With -v this prints the makespan, the bytes moved and the peak storage of each graph.
func TestGraphsRunNearlyAsPlanned(t *testing.T) {
	for _, c := range []struct {
		name        string
		cpus        []int
		link        float64
		ownNames    bool
		mean, worst float64
	}{
		{"four hosts", []int{0, 2, 2, 2, 2}, slowLink, false, 1.15, 1.8},
		{"a name for each task", []int{0, 2, 2, 2, 2}, slowLink, true, 1.2, 1.8},
		{"fast links", []int{0, 2, 2, 2, 2}, 12 * slowLink, false, 1.1, 1.25},
		{"unequal hosts", []int{2, 1, 4, 1, 8}, slowLink, false, 1.2, 2.3},
		{"twelve hosts", append([]int{0}, slices.Repeat([]int{2}, 12)...), slowLink, false, 1.2, 2.3},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			slots, logSum, seeds := 0, 0.0, testmode.Size(2, 6)
			for _, n := range c.cpus {
				slots += n
			}
			for _, g := range graphs {
				var ratio, moved, stored float64
				for seed := range seeds {
					b := newBuilder(slots, c.link)
					b.ownNames = c.ownNames
					good := g.build(b)
					f := b.measure(t, seed, Hosts(c.cpus...))
					ratio += f.Makespan.Seconds() / good / float64(seeds)
					moved += float64(f.Moved) / mib / float64(slots*seeds)
					stored += float64(f.PeakStored) / mib / float64(slots*seeds)
				}
				t.Logf("%s: %.2f× the plan; for each CPU %.1f MiB moved and %.1f stored", g.name, ratio, moved, stored)
				if ratio > c.worst || moved > g.moved || stored > g.stored {
					t.Errorf("%s: want at most %g×, %g MiB moved and %g stored", g.name, c.worst, g.moved, g.stored)
				}
				logSum += math.Log(ratio)
			}
			mean := math.Exp(logSum / float64(len(graphs)))
			t.Logf("geometric mean: %.2f", mean)
			if mean > c.mean {
				t.Errorf("want a mean of at most %g", c.mean)
			}
		})
	}
}

func TestAGraphBeyondOneSurveyStaysLocal(t *testing.T) {
	testmode.OnlyLong(t)
	b := newBuilder(8, slowLink)
	b.wait()
	x, y := b.loads("load", 1200, mib), b.loads("load2", 1200, mib)
	each(len(x), func(i int) int { return b.call("merge", 100*ms, 0, x[i], y[i]) })
	if f := b.measure(t, 1, Hosts(0, 4, 4)); f.Moved > 100*mib || f.PeakStored > 200*mib {
		t.Errorf("of %d MiB, %d were moved and %d stored at once", 2*len(x), f.Moved/mib, f.PeakStored/mib)
	}
}

func TestWhatTheDriverWaitsForRunsFirst(t *testing.T) {
	b := newBuilder(4, slowLink)
	b.wait()
	ends := b.apply("merge", 100*ms, 0, b.apply("step", 100*ms, mib, b.loads("load", 20, mib)))
	wanted := ends[len(ends)-1]
	b.Tasks[wanted].Get = true
	if f := b.measure(t, 1, Hosts(0, 2, 2)); f.Done[wanted] > 600*ms {
		t.Errorf("three tasks of 100 ms took %s", f.Done[wanted])
	}
}

func TestLoadsWaitForScarceReaders(t *testing.T) {
	b := newBuilder(4, 100*slowLink)
	b.define("infer", func(o *model.Options) { o.GPU = model.Unit })
	b.wait()
	b.apply("infer", 200*ms, 0, b.loads("load", 30, 4*mib))
	peers := Hosts(4)
	peers[0].Resources.GPUIDs = []string{"0"}
	if f := b.measure(t, 1, peers); f.PeakStored > 16*4*mib || f.Makespan > 25*time.Second {
		t.Errorf("%d of 120 blocks were stored at once, and 24 s of work took %s", f.PeakStored/4/mib, f.Makespan)
	}
}

func TestPausedLoadsHoldUpNoOtherWork(t *testing.T) {
	for _, other := range []string{"simulate", "load"} { // The second is one function for unlike work.
		b := newBuilder(4, 100*slowLink)
		b.define("infer", func(o *model.Options) { o.GPU = model.Unit })
		b.wait()
		b.apply("infer", 500*ms, 0, b.loads("load", 15, mib))
		reports := each(40, func(int) int { return b.call("report", ms, 0, b.call(other, 500*ms, mib)) })
		peers := Hosts(4)
		peers[0].Resources.GPUIDs = []string{"0"}
		if done := b.measure(t, 1, peers).Done[reports[len(reports)-1]]; done > 9*time.Second {
			t.Errorf("20 s of %s on three spare CPUs took %s", other, done)
		}
	}
}

// The loads pause for the GPU, which looks as if it had plenty to do. But the last load is the longest by far.
func TestAWrongPauseCostsOnlySeconds(t *testing.T) {
	for _, cpus := range [][]int{{8}, {0, 8}} {
		b := newBuilder(8, 100*slowLink)
		b.define("infer", func(o *model.Options) { o.GPU = model.Unit })
		b.wait()
		loads := b.loads("load", 5, mib)
		b.Tasks[loads[len(loads)-1]].Run = 400 * time.Second
		b.apply("infer", 10*time.Second, 0, loads)
		peers := Hosts(cpus...)
		peers[len(peers)-1].Resources.GPUIDs = []string{"0"}
		if f := b.measure(t, 1, peers); f.Makespan > 425*time.Second {
			t.Errorf("CPUs %v: a chain of 410 s took %s", cpus, f.Makespan)
		}
	}
}

func TestAStreamOfReadersStarvesNobody(t *testing.T) {
	b := newBuilder(2, slowLink)
	table := b.call("table", ms, mib)
	b.wait()
	var others []int
	for i := range 600 { // twice what the CPUs can do
		b.at += 25 * ms
		b.call("step", 100*ms, 0, table)
		if i == 20 {
			others = []int{b.call("call", ms, 0), b.call("load", 10*ms, 0)}
			b.call("merge", ms, 0, others[1])
		}
	}
	f := b.measure(t, 1, Hosts(0, 2))
	for _, i := range others {
		if f.Done[i] > 8*time.Second {
			t.Errorf("task %d was done after %s of %s", i, f.Done[i], f.Makespan)
		}
	}
}

// Seven ranks hold their CPUs at a barrier. The input of the last one is a source, which all readers would overtake.
func TestABarrierGetsItsLastInputBeforeLaterWork(t *testing.T) {
	b := newBuilder(8, slowLink)
	table, m := b.call("table", ms, mib), &Meeting{Size: 8}
	b.wait()
	b.call("step", 10*time.Second, 0, table)
	for range m.Size - 1 {
		b.Tasks[b.call("step", ms, 0, table)].Meets = m
	}
	last := b.call("step", ms, 0, b.call("step", ms, mib))
	b.Tasks[last].Meets = m
	b.at += 2 * time.Second
	each(45, func(int) int { return b.call("step", 10*time.Second, 0, table) })
	if f := b.measure(t, 1, Hosts(8)); f.Done[last] > 25*time.Second {
		t.Errorf("a CPU fell free every 10 s, and the barrier opened after %s", f.Done[last])
	}
}

func TestTasksLeaveTheirDataOnlyOverAFastLink(t *testing.T) {
	for link, wantMoved := range map[float64]bool{2 * mib: false, 500 * mib: true} {
		b := newBuilder(4, link)
		b.define("load", pinnedTo("p1"))
		var last []int
		for range 6 {
			blocks := b.loads("load", 3, 4*mib)
			b.wait()
			last = b.apply("step", 200*ms, 0, blocks)
			b.wait()
		}
		f := b.measure(t, 1, Hosts(0, 2, 2))
		if n := f.ranAt(2, last); wantMoved && n < 5 || !wantMoved && (n > 0 || f.Moved > 16*mib) {
			t.Errorf("at %g MiB/s, %d of the last 12 tasks moved, and %d MiB in all", link/mib, n, f.Moved/mib)
		}
	}
}

func TestATaskLeavesAHolderThatStaysBusy(t *testing.T) {
	b := newBuilder(2, slowLink)
	b.define("pinned", pinnedTo("p1"))
	block := b.call("pinned", ms, 4*mib)
	b.wait()
	b.call("pinned", time.Minute, 0)
	b.at += 100 * ms
	reader := b.call("step", 100*ms, 0, block)
	if f := b.measure(t, 1, Hosts(0, 1, 1)); f.Done[reader] > 2*time.Second {
		t.Errorf("a move of 0.4 s took %s", f.Done[reader])
	}
}

func TestATaskLeavesABlockedHolderThoughOtherPeersHaveWork(t *testing.T) {
	b := newBuilder(2, slowLink)
	b.define("pinned", pinnedTo("p1"))
	block := b.call("pinned", ms, 4*mib)
	b.wait()
	b.call("pinned", time.Minute, 0)
	b.at += 100 * ms
	reader := b.call("step", 100*ms, 0, block)
	each(500, func(int) int { return b.call("step", 100*ms, 0) })
	if f := b.measure(t, 1, Hosts(0, 1, 1)); f.Done[reader] > 10*time.Second {
		t.Errorf("a move of 0.4 s took %s", f.Done[reader])
	}
}

func TestSlowPeersAndSpareGPUsAreUsedLast(t *testing.T) {
	for name, spoil := range map[string]func(*Machine){
		"slow": func(m *Machine) { m.Slow = 10 },
		"GPUs": func(m *Machine) { m.Resources.GPUIDs = []string{"0"} },
	} {
		for _, shunned := range []int{0, 2} { // the owner, and another peer
			b := newBuilder(12, slowLink)
			busy := each(200, func(int) int { return b.call("step", 2*time.Second, 0) })
			var rounds []int
			for range 5 {
				b.wait()
				rounds = append(rounds, each(6, func(int) int { return b.call("step", 2*time.Second, 0) })...)
			}
			peers := Hosts(4, 4, 4)
			spoil(&peers[shunned])
			if f := b.measure(t, 1, peers); f.ranAt(shunned, rounds) > 0 || f.ranAt(shunned, busy) == 0 {
				t.Errorf("%s: peer %d ran %d tasks while others had room, and %d while they had none",
					name, shunned, f.ranAt(shunned, rounds), f.ranAt(shunned, busy))
			}
		}
	}
}

func TestAnUnevenShuffleUsesAllLinks(t *testing.T) {
	b := newBuilder(8, slowLink)
	var pieces [][]int
	for peer, maps := range []int{5, 4, 4, 3} {
		b.define("cut", pinnedTo(fmt.Sprint("p", peer+1)))
		for range maps {
			pieces = append(pieces, each(16, func(int) int { return b.call("cut", ms, mib/4) }))
		}
	}
	b.wait()
	for k := range 16 {
		b.call("join", 10*ms, 0, each(len(pieces), func(i int) int { return pieces[i][k] })...)
	}
	if f := b.measure(t, 1, Hosts(0, 2, 2, 2, 2)); f.Makespan > 2200*ms || f.Moved > 55*mib {
		t.Errorf("it took %s and moved %d MiB; a good plan takes 1.5 s and moves 48", f.Makespan, f.Moved/mib)
	}
}

func TestACancelledPrefetchHoldsNobodyUp(t *testing.T) {
	b := newBuilder(2, slowLink)
	b.define("load", pinnedTo("p1"))
	b.define("step", pinnedTo("p2"))
	blocks := b.loads("load", 3, 4*mib)
	b.wait()
	b.call("step", 50*ms, 0, b.call("step", ms, mib))
	for _, i := range b.apply("step", 10*ms, 0, blocks)[:3] {
		b.Tasks[i].CancelAt = 100 * ms
	}
	if f := b.measure(t, 1, Hosts(0, 1, 1)); f.Makespan > 3*time.Second {
		t.Errorf("at most six transfers of 0.4 s took %s", f.Makespan)
	}
}
