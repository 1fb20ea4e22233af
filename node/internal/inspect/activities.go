package inspect

import (
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/node/internal/accounting"
	"github.com/raygo/raygo/node/internal/probe"
	"github.com/raygo/raygo/sched"
)

const (
	// The pause between two looks at the running workers is sampleCost times as long as the last took, within these.
	minLookGap = 500 * time.Millisecond
	maxLookGap = 5 * time.Second
	// sleepingBelow is the share of a CPU below which a task counts as sleeping. It is so low because a computing task
	// gets little on an overloaded machine.
	sleepingBelow = 0.05
)

// activities tells what running tasks do.
type activities struct {
	// running has the workers that ran a task at the last sample, by process ID.
	running map[int]*probe.Worker
	cpu     cpuRates
	next    time.Time
}

// activityOf returns accounting.Loading, Computing or Sleeping for a running task, or "" until its worker has been
// looked at twice. The loop is held.
func (in *Inspector) activityOf(u *sched.Use) string {
	if u.Phase != sched.PhaseRunning || !isProcess(u.PID) {
		return ""
	}
	w, _ := in.state.Worker(u.Worker)
	in.activities.running[u.PID] = w.Probe
	rate, isKnown := in.activities.cpu.rates[u.PID]
	switch {
	case !isKnown:
		return ""
	case w.Probe.IsLoading():
		return accounting.Loading
	case rate < sleepingBelow:
		return accounting.Sleeping
	}
	return accounting.Computing
}

// look measures the running workers, if that is due. The loop is not held.
func (a *activities) look() {
	began := time.Now()
	if began.Before(a.next) {
		return
	}
	a.cpu.read(slices.Collect(maps.Keys(a.running)))
	a.next = began.Add(min(maxLookGap, max(minLookGap, sampleCost*time.Since(began))))
	for _, worker := range a.running {
		worker.AskLoading()
	}
}
