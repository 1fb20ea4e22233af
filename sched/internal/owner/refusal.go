package owner

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
	"github.com/raygo/raygo/sched/internal/place"
)

// A refusal is a report which blames the peer and not the task. It has one of two forms:
//
//	status           code of Failure  meaning
//	Died             Setup            no worker starts there
//	Failed or Retry  Setup            the worker could not load the function or its arguments
//
// The log knows no refusals. While other peers are left, it is told that the task has not started.
// After that it is told what the peer reported.
func isRefusal(r *msg.TaskResult) bool {
	if r.Failure == nil {
		return false
	}
	if r.Status == model.StatusDied {
		return r.Failure.Code == model.CodeSetup
	}
	return r.Status == model.StatusFailed || r.Status == model.StatusRetry
}

// rewriteRefusal rewrites a refusal into the entry for the log. If no task of the class can run anywhere, it
// returns the class's dispatcher, and the entry has the failure for them all.
func (o *Owner) rewriteRefusal(e *job.End) (hopeless Rerouter) {
	state := o.State.Awarded(e.Task, e.Award)
	if state == nil || state.At != e.Peer {
		return nil
	}
	t := o.task(state)
	router, ok := t.class.dispatcher.(Rerouter)
	if !ok {
		return nil
	}
	why := place.Refusal{Peer: e.Peer, Reason: e.Failure.Message, NoWorker: e.Status == model.StatusDied}
	elsewhere := router.Refuse(&t.Ticket, why)
	switch {
	case elsewhere:
		e.Status, e.Failure, e.Outcomes = model.StatusNotStarted, nil, nil
	case why.NoWorker:
		if text, peers := router.Refusals(); peers > 1 {
			e.Failure = model.Fail(model.CodeSetup, "every peer that could run it has refused: %s", text)
		}
		return router
	}
	if elsewhere && !o.warnedRefusal[e.Peer] {
		o.warnedRefusal[e.Peer] = true
		o.g.step.Warn(o.State.ID, "peer %s cannot run %s, so other peers are tried: %s",
			e.Peer, t.class.state.Function, why.Reason)
	}
	return nil
}

// reportRefusal applies a refusal, and fails the tasks that wait for the same in vain.
func (o *Owner) reportRefusal(e *job.End) {
	hopeless := o.rewriteRefusal(e)
	why := e.Failure
	o.Apply(e)
	if hopeless != nil {
		hopeless.GiveUp(why)
	}
}
