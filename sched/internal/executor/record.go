package executor

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// record adds another peer's attempt to this peer's history. An owner records its own. failed is the report of a
// failure, and nil if the attempt has ended its task in another way.
func (a *attempt) record(state model.TaskState, failure msg.Value, failed *msg.TaskResult) {
	cl := a.class
	if a.serves {
		return
	}
	if state == model.Finished {
		cl.job.finished++
	} else {
		cl.job.failed++
	}
	e := cl.x.records.New()
	*e = msg.Ended{
		Task: a.Task, Parent: a.Parent, Job: cl.job.id, Function: cl.function, Class: cl.id,
		Attempt: a.Attempt, Depth: int(a.Depth), State: state, Failure: failure, Final: failed == nil, Args: a.Args,
		Created: msg.When(a.Created), Started: msg.When(a.started), Ended: cl.x.step.Now,
		Rerun: a.Rerun, Keeper: a.keeper(),
	}
	if failed != nil {
		e.Retried = a.expectsRetry(failed)
		if failed.Status == model.StatusDied { // No private call ends so without the owner.
			e.Keeper = cl.job.otherOwner()
		}
	}
	if w := a.worker; w != nil {
		e.PID, e.Worker, e.Actor = w.pid, w.id, w.actorID()
	}
	cl.x.step.Emit(e)
}

// keeper is the Keeper of the attempt's view and record. The owner may never hear of a private attempt.
func (a *attempt) keeper() string {
	if a.Award == msg.FirstAward {
		return ""
	}
	return a.class.job.otherOwner()
}

// otherOwner is the job's latest owner, or "" if that is this peer.
func (j *Job) otherOwner() string {
	if j.owner == j.x.cfg.Self {
		return ""
	}
	return j.owner
}

// expectsRetry reports whether a failed attempt leaves its task a retry. Only the owner decides that.
func (a *attempt) expectsRetry(r *msg.TaskResult) bool {
	opts := a.class.opts
	switch {
	case len(r.Missing) > 0:
		return true
	case opts.MaxRetries == 0:
		return false
	case r.Status == model.StatusRetry:
		return !a.LastError
	case r.Status != model.StatusDied || r.Failure == nil:
		return false
	case r.Failure.Code == model.CodeTaskTimeout:
		return opts.RetryExceptions && !a.LastError
	}
	return r.Failure.Code.Retriable() && !a.LastCrash
}

// failureOf returns the failure to record for a result, or zero if it has none.
func failureOf(r *msg.TaskResult) msg.Value {
	switch {
	case len(r.Outcomes) > 0 && !r.Outcomes[0].IsCheckpoint():
		return r.Outcomes[0].Value
	case r.Failure != nil:
		return msg.Fail(r.Failure)
	case r.Status == model.StatusCancelled:
		return msg.Fail(model.Fail(model.CodeCancelled, "it was cancelled"))
	}
	return msg.Value{}
}
