package world

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
)

const (
	// lastingFailures are the traits that drawLastingFailures adds to a finished workload.
	lastingFailures = DefaultRetries | BadInputs | FullPeer

	// everyAttempt is the Task.FailFirst of a call that never succeeds.
	everyAttempt = math.MaxInt32

	// Retries wait only so long for a healthy peer. Three outlast a few tasks of shortTask there, and 100 of longTask.
	shortTask, longTask = 5 * time.Second, 3 * time.Minute
)

// drawLastingFailures lets calls fail for good. It has its own random numbers, so a seed gives the same program
// with and without these traits.
func (a *author) drawLastingFailures(allowed Trait) {
	a.rng = rand.New(rand.NewPCG(a.Seed, 0x6661696c))
	for _, t := range []Trait{DefaultRetries, BadInputs, FullPeer} {
		if a.oneIn(4) {
			a.Traits |= t & allowed
		}
	}
	if a.has(FullPeer) {
		full := a.Peers[a.steady]
		a.Tenants = append(a.Tenants, Tenant{Peer: len(a.Peers), CPUs: int(full.Resources.CPU.Float()), Until: forever})
		a.Peers = append(a.Peers, full)
	}
	for class := range a.Program.Classes {
		switch {
		case a.Program.Classes[class].Options.Request != nil:
		case a.has(DefaultRetries|BadInputs) && !a.isNeededForMeeting(class):
			a.limitRetries(class)
		case a.has(SickPeer) && a.hasTaskAbove(longTask):
			a.Program.Classes[class].Options.MaxRetries = math.MaxInt32
		}
	}
}

// isNeededForMeeting reports whether other tasks could wait for ever if a call of the class failed.
func (a *author) isNeededForMeeting(class int) bool {
	tasks := a.Program.Tasks
	isOfClass := func(i int) bool { return tasks[i].Class == class }
	return slices.ContainsFunc(tasks, func(t Task) bool {
		return t.Meets != nil && (t.Class == class || slices.ContainsFunc(t.Deps, isOfClass))
	})
}

// limitRetries gives a class the default retries, and perhaps bad inputs.
func (a *author) limitRetries(class int) {
	retries := model.DefaultOptions().MaxRetries
	a.Program.Classes[class].Options.MaxRetries = retries
	badShare, failsEarly, mayFail := 0.0, a.oneIn(2), a.sickPeerMayFailCalls()
	if a.has(BadInputs) {
		badShare = []float64{0, 0.05, 0.3, 1}[a.rng.IntN(4)]
	}
	for i := range a.Program.Tasks {
		t := &a.Program.Tasks[i]
		if t.Class != class {
			continue
		}
		t.MayFail = mayFail
		if a.rng.Float64() < badShare || t.FailFirst > retries {
			t.FailFirst, t.MayFail = everyAttempt, true
			if failsEarly {
				t.Run /= 100
			}
		}
	}
}

// sickPeerMayFailCalls reports whether a sound call may use up its retries at the sick peer. The manual allows
// that if the other peers fail too, or stay busy for long.
func (a *author) sickPeerMayFailCalls() bool {
	return a.has(SickPeer) && (a.has(BadInputs|RareErrors|FrequentErrors) || a.hasTaskAbove(shortTask))
}

func (a *author) hasTaskAbove(run time.Duration) bool {
	return slices.ContainsFunc(a.Program.Tasks, func(t Task) bool { return t.Run > run })
}
