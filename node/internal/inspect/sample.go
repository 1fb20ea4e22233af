package inspect

import (
	"cmp"
	"context"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/accounting"
	"github.com/raygo/raygo/node/internal/probe"
	"github.com/raygo/raygo/sched"
)

// The pause between two samples is a fixed part of the youngest job's age, within bounds. So short jobs are measured
// about as well as long ones. It is also at least sampleCost times as long as the last sample took.
const (
	samplesPerAge = 40
	minSampleGap  = 20 * time.Millisecond
	maxSampleGap  = time.Second
	sampleCost    = 100
)

// keepAccounts samples the jobs at this peer until ctx ends. It sleeps while there are none.
func (in *Inspector) keepAccounts(ctx context.Context) {
	firstSeen := map[model.JobID]time.Time{}
	for {
		samples, took := in.sample()
		in.activities.look()
		now, gap := time.Now(), maxSampleGap
		before := firstSeen
		firstSeen = make(map[model.JobID]time.Time, len(samples))
		for id := range samples {
			firstSeen[id] = cmp.Or(before[id], now)
			gap = min(gap, now.Sub(firstSeen[id])/samplesPerAge)
		}
		var next <-chan time.Time
		switch gap := max(gap, minSampleGap, took*sampleCost); {
		case len(samples) == 0:
		case gap >= maxSampleGap:
			next = time.After(beat.Until(now, maxSampleGap))
		default:
			next = time.After(gap)
		}
		select {
		case <-ctx.Done():
			return
		case <-in.book.JobsChanged():
		case <-next:
		}
	}
}

// sample records what each job does here now. It returns how long that held the loop.
func (in *Inspector) sample() (map[model.JobID]*accounting.Sample, time.Duration) {
	in.state.Lock()
	defer in.state.Unlock()
	now, samples := time.Now(), map[model.JobID]*accounting.Sample{}
	stalled := in.cfg.Store.Stalled()
	for id := range in.state.Jobs() {
		s := &accounting.Sample{Functions: map[accounting.Blame]float64{}}
		s.Values[accounting.AnySpilling] = oneIf(stalled[id] > 0)
		samples[id] = s
	}
	heldByAll := 0.0
	in.activities.running = map[int]*probe.Worker{}
	in.core.Uses(func(u *sched.Use) {
		s := samples[u.Job]
		if s == nil {
			return
		}
		if !u.InBundle {
			heldByAll += u.CPU
			s.Values[accounting.HeldCPUs] += u.CPU
			s.Values[accounting.HeldGPUs] += u.GPU
		}
		addUse(s, u, now)
		if activity := in.activityOf(u); activity != "" {
			s.Functions[accounting.Blame{Cause: activity, Function: u.Function}] += cmp.Or(u.CPU, 1)
		}
	})
	for id, s := range samples {
		s.Values[accounting.OthersCPUs] = max(0, heldByAll-s.Values[accounting.HeldCPUs])
		// A task that waits to store or to get a value counts as running for the core.
		inStore := min(s.Values[accounting.RunningCPUs], max(0, float64(stalled[id])-s.Values[accounting.SpillingCPUs]))
		s.Values[accounting.RunningCPUs] -= inStore
		s.Values[accounting.SpillingCPUs] += inStore
	}
	in.sampleOwned(samples, now)
	in.book.Accounts.Record(in.id, in.cfg.Host, now, samples)
	return samples, time.Since(now)
}

// addUse counts a task under the cause that its time goes to.
func addUse(s *accounting.Sample, u *sched.Use, now time.Time) {
	count := func(cause string, measure int) {
		cpus := cmp.Or(u.CPU, 1)
		s.Values[measure] += cpus
		s.Functions[accounting.Blame{Cause: cause, Function: u.Function}] += cpus
	}
	switch {
	case u.Phase == sched.PhaseStarting:
		count(ipc.CauseStarting, accounting.StartingCPUs)
		s.Values[accounting.AnyStarting] = 1
	case u.Phase == sched.PhaseFetching && s.Values[accounting.AnySpilling] > 0:
		count(ipc.CauseSpilling, accounting.SpillingCPUs)
	case u.Phase == sched.PhaseFetching:
		count(ipc.CauseFetching, accounting.FetchingCPUs)
		s.Values[accounting.AnyFetching] = 1
	case u.Phase == sched.PhaseBlocked:
		s.Values[accounting.BlockedTasks]++
	case u.Phase == sched.PhaseScript:
		s.Values[accounting.ScriptCPUs] += u.CPU
	case u.Phase == sched.PhaseRunning:
		count(ipc.CauseRunning, accounting.RunningCPUs)
		s.Values[accounting.RunningGPUs] += u.GPU
		if age := now.Sub(cmp.Or(u.Began, now)).Seconds(); age >= s.Oldest.Seconds {
			s.Oldest = accounting.Task{ID: u.Task.String(), Function: u.Function, Seconds: age}
		}
	}
}

// sampleOwned adds what only a job's owner sees. The loop is held.
func (in *Inspector) sampleOwned(samples map[model.JobID]*accounting.Sample, now time.Time) {
	var total map[string]float64
	for id, s := range samples {
		activity, owned := in.core.Activity(id)
		if !owned {
			continue
		}
		if total == nil {
			total, _ = in.core.Capacity()
			for _, p := range in.state.Offers() {
				total[model.CPU] += p.Totals[model.CPU].Float()
				total[model.GPU] += p.Totals[model.GPU].Float()
			}
		}
		v := &s.Values
		v[accounting.Owned], v[accounting.UnfinishedTasks] = 1, float64(activity.Unfinished)
		v[accounting.ClusterCPUs], v[accounting.ClusterGPUs] = total[model.CPU], total[model.GPU]
		v[accounting.OneTask], v[accounting.NoTask] = oneIf(activity.Unfinished == 1), oneIf(activity.Unfinished == 0)
		s.Restarts = activity.Restarts
		switch {
		case activity.Stranded != nil:
			v[accounting.AnyQueued], s.StrandedAt = 1, activity.Stranded.Peer
			s.Functions[accounting.Blame{Cause: ipc.CauseQueue, Function: ipc.ScriptName}] = 1
		case activity.Queued.Count > 0:
			v[accounting.AnyQueued] = 1
			s.Functions[accounting.Blame{Cause: ipc.CauseQueue, Function: activity.Queued.Function}] = 1
		}
		in.watch(id, &activity, now)
	}
	for id, w := range in.watched {
		w.gone = samples[id] == nil
	}
	if len(in.watched) > 0 {
		select {
		case in.sampled <- struct{}{}:
		default:
		}
	}
}

func oneIf(holds bool) float64 {
	if holds {
		return 1
	}
	return 0
}
