package inspect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/accounting"
	"github.com/raygo/raygo/sched"
)

const (
	// A job is shown as waiting once it has stood still for stallAfter. Its owner then asks who holds the resources,
	// and asks again whenever the wait has grown by half, or by maxSurveyGap.
	stallAfter   = time.Second
	maxSurveyGap = 30 * time.Second

	// Drivers are told of a wait that has lasted for warnAfter, and at most once in warnGap.
	warnAfter = 15 * time.Second
	warnGap   = 10 * time.Minute
)

// stall is a time in which a job has work that lacks a place, and nothing that is known to run.
type stall struct {
	since  time.Time
	queued sched.Demand
	// elsewhere counts the job's tasks at other peers. The job waits only if all of them are blocked.
	elsewhere map[string]int
	// lastWorked is when another peer last said that it works for the job, or zero.
	lastWorked time.Time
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
	case w.stall == nil || a.Ended != w.ended || a.Queued.Function != w.stall.queued.Function,
		!maps.Equal(a.Elsewhere, w.stall.elsewhere):
		w.stall = &stall{since: now, queued: a.Queued, elsewhere: a.Elsewhere, nextSurvey: now.Add(stallAfter)}
	default:
		w.stall.queued = a.Queued
	}
}

// isCertain reports whether the job is known to have no task that runs.
func (s *stall) isCertain() bool { return s.wait != nil || len(s.elsewhere) == 0 }

// obstacle says why free resources would not end the stall, or is "". It leaves out what peers said when they refused,
// since every member sees it.
func (s *stall) obstacle() string {
	if s.queued.Waits != "" {
		return "they wait for " + s.queued.Waits
	}
	why, _, _ := strings.Cut(s.queued.Infeasible, sched.WhoRefused)
	return why
}

func (s *stall) explain(id model.JobID, survey *accounting.Survey) *ipc.JobWait {
	wait := &ipc.JobWait{Since: cmp.Or(s.lastWorked, s.since), Function: s.queued.Function, Needs: s.queued.Shape}
	survey.Explain(id.String(), wait, s.obstacle())
	return wait
}

// waitOf says why a job of this peer stands still, or returns nil. The loop is held.
func (in *Inspector) waitOf(id model.JobID) *ipc.JobWait {
	activity, owned := in.core.Activity(id)
	if !owned {
		return nil
	}
	in.watch(id, &activity, time.Now())
	if activity.Stranded != nil {
		return waitForProgram(activity.Stranded)
	}
	switch s := in.watched[id].stall; {
	case s == nil:
		return nil
	case s.wait == nil && s.queued.Function == ipc.ScriptName: // It has not begun, so it is never shown as running.
		return s.explain(id, accounting.NewSurvey(nil, false))
	default:
		return s.wait
	}
}

// waitForProgram explains a job whose submitted program is at an unreachable peer. The text has no countdown, since
// 'raygo wait' prints each change of it.
func waitForProgram(s *sched.Stranded) *ipc.JobWait {
	next := "the job fails"
	if s.MayRestart {
		next = "the program restarts"
	}
	when := "once the old run must have stopped"
	if s.StopsBy.After(time.Now()) {
		when += ", at about " + s.StopsBy.UTC().Format("15:04:05 MST")
	}
	return &ipc.JobWait{
		Since: s.Since, Function: ipc.ScriptName,
		Reason: fmt.Sprintf("waiting for the unreachable peer %s, where its program may still run. Unless that peer "+
			"returns, %s %s. If the machine is permanently lost, 'raygo recover peers' ends the wait",
			s.Peer, next, when),
	}
}

// explainStalls finds out why jobs of this peer stand still, and tells their drivers.
func (in *Inspector) explainStalls(ctx context.Context) {
	due := in.dueStalls()
	if len(due) == 0 {
		return
	}
	poll := in.newPoll()
	waiting := poll.findWaiting(ctx, due)
	survey := poll.survey()

	in.state.Lock()
	defer in.state.Unlock()
	now := time.Now()
	for id, before := range due {
		w := in.watched[id]
		s := w.stall
		if s == nil || !s.since.Equal(before.since) {
			continue
		}
		gap := min(max(now.Sub(s.since)/2, stallAfter), maxSurveyGap)
		s.wait, s.nextSurvey = nil, now.Add(max(gap, poll.pause()))
		if waiting[id] {
			s.wait = s.explain(id, survey)
			in.warnOfStall(id, w, now)
		} else {
			s.lastWorked = now
		}
	}
}

// dueStalls returns copies of the stalls to explain now. Those that were explained before come along
// with any that is due, so that a long queue does not ask more often than one job.
func (in *Inspector) dueStalls() map[model.JobID]*stall {
	in.state.Lock()
	defer in.state.Unlock()
	due, explained := map[model.JobID]*stall{}, map[model.JobID]*stall{}
	for id, w := range in.watched {
		if owner, runs := in.state.Owner(id); !runs || owner != "" {
			w.stall = nil
		}
		switch s := w.stall; {
		case s == nil:
		case !time.Now().Before(s.nextSurvey):
			due[id] = new(*s)
		case s.wait != nil:
			explained[id] = new(*s)
		}
	}
	for _, s := range due {
		if s.isCertain() {
			maps.Copy(due, explained)
			break
		}
	}
	return due
}

// warnOfStall tells a job's drivers who holds what it waits for. The core reports work that fits no peer. The loop is
// held.
func (in *Inspector) warnOfStall(id model.JobID, w *watchedJob, now time.Time) {
	s := w.stall
	isNews := now.Sub(w.warned) >= warnGap || s.wait.Deadlock && !s.warnedOfDeadlock
	if waited := now.Sub(s.wait.Since); waited >= warnAfter && isNews && len(s.wait.Holders) > 0 {
		w.warned, s.warnedOfDeadlock = now, s.wait.Deadlock
		in.state.Warn(id, fmt.Sprintf("for %s this job has been %s", waited.Round(time.Second), s.wait.Reason))
	}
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
