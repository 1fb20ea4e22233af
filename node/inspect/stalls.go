package inspect

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/internal/accounting"
	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sched/executor"
	"github.com/raygo/raygo/sched/place"
	"github.com/raygo/raygo/sdk/ipc"
)

const (
	// A job is shown as waiting once it has stood still for stallAfter. Its owner then asks who holds the resources,
	// and asks again whenever the wait has grown by half, or by maxSurveyGap.
	stallAfter   = time.Second
	maxSurveyGap = 30 * time.Second
	// maxSurveyed bounds the peers that are asked. In a larger cluster they are a sample.
	maxSurveyed = 64

	// Drivers are told of a wait that has lasted for warnAfter, and at most once in warnGap.
	warnAfter = 15 * time.Second
	warnGap   = 10 * time.Minute
)

// stall is a time in which a job has work that lacks a place, and nothing that runs.
type stall struct {
	since  time.Time
	queued executor.Demand
	// nextSurvey is when to ask who holds the resources.
	nextSurvey time.Time
	// wait is what lists show, or nil. It is replaced, but never changed.
	wait *ipc.JobWait
	// warnedOfDeadlock says that the drivers were told of one.
	warnedOfDeadlock bool
}

func (w *watchedJob) noteStall(a *sched.Activity, now time.Time) {
	switch {
	case a.Working || a.Queued.Count == 0:
		w.stall = nil
	case w.stall == nil || a.Ended != w.ended || a.Queued.Function != w.stall.queued.Function:
		w.stall = &stall{since: now, queued: a.Queued, nextSurvey: now.Add(stallAfter)}
	default:
		w.stall.queued = a.Queued
	}
}

// obstacle says why free resources would not end the stall, or is "". It leaves out what peers said when they refused,
// since every member sees it.
func (s *stall) obstacle() string {
	if s.queued.Waits != "" {
		return "they wait for " + s.queued.Waits
	}
	why, _, _ := strings.Cut(s.queued.Infeasible, place.WhoRefused)
	return why
}

func (s *stall) explain(id raygo.JobID, survey *accounting.Survey) *ipc.JobWait {
	wait := &ipc.JobWait{Since: s.since, Function: s.queued.Function, Needs: s.queued.Shape}
	survey.Explain(id.String(), wait, s.obstacle())
	return wait
}

// waitOf says why a job of this peer stands still, or returns nil. The loop is held.
func (in *Inspector) waitOf(id raygo.JobID) *ipc.JobWait {
	activity, owned := in.core.Activity(id)
	if !owned {
		return nil
	}
	in.watch(id, &activity, time.Now())
	switch s := in.watched[id].stall; {
	case s == nil:
		return nil
	case s.wait == nil && s.queued.Function == ipc.ScriptName: // It has not begun, so it is never shown as running.
		return s.explain(id, accounting.NewSurvey(nil, false))
	default:
		return s.wait
	}
}

// explainStalls finds out why jobs of this peer stand still, and tells their drivers.
func (in *Inspector) explainStalls(ctx context.Context) {
	due, needsSurvey := map[raygo.JobID]*stall{}, false
	in.state.Lock()
	for id, w := range in.watched {
		if owner, runs := in.state.Owner(id); !runs || owner != "" {
			w.stall = nil
		}
		if w.stall != nil && !time.Now().Before(w.stall.nextSurvey) {
			due[id], needsSurvey = w.stall, needsSurvey || w.stall.obstacle() == ""
		}
	}
	in.state.Unlock()
	if len(due) == 0 {
		return
	}
	survey := accounting.NewSurvey(nil, false)
	if needsSurvey {
		survey = in.survey(ctx)
	}
	in.state.Lock()
	defer in.state.Unlock()
	now := time.Now()
	for id, w := range in.watched {
		s := w.stall
		// One survey serves all jobs that wait, so that a long queue does not ask more often than one job.
		if s == nil || s != due[id] && (s.wait == nil || !needsSurvey) {
			continue
		}
		s.wait, s.nextSurvey = nil, now.Add(min(max(now.Sub(s.since)/2, stallAfter), maxSurveyGap))
		if !survey.IsFetching(id.String()) {
			s.wait = s.explain(id, survey)
			in.warnOfStall(id, w, now)
		}
	}
}

// warnOfStall tells a job's drivers who holds what it waits for. The core reports work that fits no peer. The loop is
// held.
func (in *Inspector) warnOfStall(id raygo.JobID, w *watchedJob, now time.Time) {
	s := w.stall
	isNews := now.Sub(w.warned) >= warnGap || s.wait.Deadlock && !s.warnedOfDeadlock
	if waited := now.Sub(s.since); waited >= warnAfter && isNews && len(s.wait.Holders) > 0 {
		w.warned, s.warnedOfDeadlock = now, s.wait.Deadlock
		in.state.Warn(id, fmt.Sprintf("for %s this job has been %s", waited.Round(time.Second), s.wait.Reason))
	}
}

// survey asks who holds the cluster's resources.
func (in *Inspector) survey(ctx context.Context) *accounting.Survey {
	in.state.Lock()
	offers := in.state.Offers()
	in.state.Unlock()
	var peers []string
	for _, p := range first(offers, maxSurveyed) {
		peers = append(peers, p.Peer)
	}
	all := []*accounting.Holdings{in.holdings()}
	askOthers(ctx, in, peers, &ipc.Query{Op: queryHoldings}, gatherWait, func(_ string, h *accounting.Holdings) {
		if len(all) <= len(peers) {
			all = append(all, h)
		}
	})
	return accounting.NewSurvey(all, len(all) > len(offers))
}

// holdings answers queryHoldings.
func (in *Inspector) holdings() *accounting.Holdings {
	in.state.Lock()
	defer in.state.Unlock()
	byJob := map[raygo.JobID]*accounting.Holding{}
	for id := range in.state.Jobs() {
		row := in.state.BareRow(id)
		h := &accounting.Holding{
			Holder: ipc.Holder{
				JobID: id.String(), Name: cmp.Or(row.Name, row.Program), User: cmp.Or(row.User, row.BelongsTo),
				Holds: map[string]float64{},
			},
			Script: map[string]float64{}, Fetching: in.book.Accounts.IsFetching(id),
		}
		if w := in.watched[id]; w != nil && w.stall != nil {
			h.Needs = w.stall.queued.Shape
		}
		byJob[id] = h
	}
	in.core.Uses(func(u *executor.Use) {
		h := byJob[u.Job]
		if h == nil || u.InBundle {
			return
		}
		u.AddTo(h.Holder.Holds)
		if u.Phase == executor.PhaseScript {
			u.AddTo(h.Script)
		}
	})
	all := &accounting.Holdings{}
	all.Total, _ = in.core.Capacity()
	for _, h := range byJob {
		all.Jobs = append(all.Jobs, *h)
	}
	return all
}

// countJobs adds the jobs of this peer to a status, and warns of those in a deadlock. The loop is held.
func (in *Inspector) countJobs(s *ipc.ClusterStatus) {
	for id, own := range in.state.Jobs() {
		if !own {
			continue
		}
		s.Jobs++
		wait := in.waitOf(id)
		if wait == nil {
			continue
		}
		s.WaitingJobs++
		if wait.Deadlock {
			text := fmt.Sprintf("job %s is %s", id, wait.Reason)
			s.Warnings = append(s.Warnings, ipc.Warning{Text: text, Peers: []string{in.id}})
		}
	}
}
