package world

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Broken describes a peer that is up and cannot run tasks. The zero value is a healthy one.
type Broken struct {
	// Until is the moment from which the peer is healthy.
	Until time.Duration

	// Hangs is how long a worker takes to fail at its start.
	Hangs time.Duration

	// LacksModule lets workers start, and makes the loading of every task fail instead.
	LacksModule bool

	// Sick lets tasks begin, and makes each raise an error at once, as a stale mount does.
	Sick bool
}

// breakPeers breaks some peers, and leaves a healthy one for every class.
func (d *plan) breakPeers(w *World, rng *rand.Rand) {
	healthy := min(3, len(w.peers)) // the first three have all that any class asks for
	if d.plain {
		healthy = 1
	}
	w.indispensable = w.peers[:healthy]
	for _, p := range w.peers[healthy:] {
		if rng.IntN(2) == 0 {
			continue
		}
		b := Broken{Until: time.Hour, LacksModule: rng.IntN(3) == 0}
		if rng.IntN(3) == 0 {
			b.Until = time.Duration(1 + rng.Int64N(int64(maxFaults)))
		}
		if rng.IntN(3) == 0 {
			b.Hangs = time.Duration(rng.Int64N(int64(3 * time.Second)))
		}
		p.m.Broken = b
	}
	if d.faults > 0 || d.lies { // these can take the healthy peers away
		for _, j := range w.jobs {
			j.shaky = slices.Repeat([]bool{true}, len(j.shaky))
		}
	}
}

// failsToStart reports whether the worker is one of a broken peer, and then tells the core.
func (k *worker) failsToStart() bool {
	p, b := k.p, &k.p.m.Broken
	if p.w.now >= b.Until || b.LacksModule || b.Sick {
		return false
	}
	delete(p.workers, k.id)
	p.at(b.Hangs, func() { p.step(&msg.WorkerFailed{Worker: k.id, Reason: "no space left on device"}) })
	return true
}

// failsToLoad reports whether the run's peer is sick or lacks a module, and then reports that.
func (r *run) failsToLoad() bool {
	k := r.k
	b := &k.p.m.Broken
	if k.p.w.now < b.Until && b.Sick {
		why := msg.Fail(model.Fail(model.CodeApp, "stale file handle"))
		r.later(time.Millisecond, func() { r.report(model.StatusRetry, []msg.Outcome{{Value: why}}) })
		return true
	}
	if k.p.w.now >= b.Until || !b.LacksModule {
		return false
	}
	r.later(time.Millisecond, func() {
		why := model.Fail(model.CodeSetup, "no module named x")
		r.end()
		k.queue = k.queue[1:]
		k.p.step(&msg.Result{
			Worker: k.id, Task: r.x.Task, Award: r.x.Award, Status: model.StatusFailed,
			Outcomes: []msg.Outcome{{Value: msg.Fail(why)}}, Refusal: why,
		})
		k.next()
	})
	return true
}
