package executor

import (
	"cmp"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// onWorker finds the attempt that a worker speaks of; nil if the news is stale (invariant 2).
func (x *Executor) onWorker(id msg.WorkerID, task model.TaskID, mark uint32) *attempt {
	if w := x.workers[id]; w != nil {
		for _, a := range w.queue {
			if a.Task == task && a.mark == mark {
				return a
			}
		}
	}
	return nil
}

func (x *Executor) started(e *msg.Started) {
	if a := x.onWorker(e.Worker, e.Task, e.Award); a != nil && a.worker.queue[0] == a {
		a.started = x.step.Now.UnixNano()
	}
}

func (x *Executor) yield(e *msg.Yield) {
	a := x.onWorker(e.Worker, e.Task, e.Award)
	if a == nil || a.over {
		x.host.Discard(e.Task, []msg.Outcome{e.Outcome})
		return
	}
	a.noteItem(&e.Outcome)
	x.host.Send(a.class.job.id, e.Report(a.Award))
}

// result takes a worker's result of an attempt, reports it to the owner, and moves the worker on to
// its next task. The values of an attempt that is unknown or cancelled are discarded.
func (x *Executor) result(e *msg.Result) {
	a := x.onWorker(e.Worker, e.Task, e.Award)
	if a == nil {
		x.host.Discard(e.Task, e.Outcomes)
		return
	}
	w, ran := a.worker, e.Run
	if e.Status != model.StatusNotStarted && w.queue[0] == a {
		ran = a.ran(e.Run)
		a.class.measure(ran)
		if e.Status == model.StatusOK {
			a.class.successes++
		}
		a.noteFootprint()
		w.keepDevices(a)
		// The next task may have begun, and one without retries must not run twice.
		w.spared = w.spared || w.killedFor != nil && a.class.opts.MaxRetries != 0
	}
	w.detach(a)
	switch {
	case e.Status == model.StatusNotStarted:
		a.giveBack()
	case a.over || a.cancelled:
		x.host.Discard(e.Task, e.Outcomes)
		a.end(msg.TaskResult{Status: model.StatusCancelled, Cancel: model.CancelStopped})
	default:
		r := msg.TaskResult{Status: ofWorker(e.Status), Run: cmp.Or(e.Run, ran), Items: e.Items, Outcomes: e.Outcomes}
		r.Failure = a.class.noteHealth(e)
		a.end(r)
		a.recycle()
	}
	w.next()
}

// ofWorker is a status as a worker may give it. Only an executor says that a task was cancelled or died.
func ofWorker(status model.Status) model.Status {
	if status > model.StatusRetry {
		return model.StatusFailed
	}
	return status
}

// ran is how long an attempt took. Results come in batches, so a worker's own figure is believed
// where it is plausible, and the start is moved back to match it.
func (a *attempt) ran(reported time.Duration) time.Duration {
	now := a.class.x.step.Now
	seen := time.Duration(now.UnixNano() - a.started)
	if reported <= 0 || reported >= seen && seen >= recallAfter {
		return seen
	}
	a.started = min(a.started, max(now.UnixNano()-int64(reported), a.worker.since.UnixNano()))
	return reported
}
