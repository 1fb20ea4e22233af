package executor

import (
	"cmp"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// fetch asks the peer to bring the attempt's stored arguments here, and to keep them until unpin.
func (a *attempt) fetch() {
	a.state, a.pinned = model.PendingArgsFetch, true
	a.class.x.step.Emit(&msg.Fetch{Task: a.Task, Award: a.mark, Objects: a.stored, Sources: a.Sources})
}

func (a *attempt) unpin() {
	if a.pinned {
		a.pinned = false
		a.class.x.step.Emit(&msg.Unpin{Task: a.Task, Award: a.mark, Objects: a.stored})
	}
}

// fetching finds the attempt that a Fetch was for; nil if the news is stale.
func (x *Executor) fetching(task model.TaskID, mark uint32) *attempt {
	if j := x.jobs[task.Job()]; j != nil {
		if a := j.attempts[task]; a != nil && a.mark == mark && a.state == model.PendingArgsFetch {
			return a
		}
	}
	return nil
}

func (x *Executor) argsReady(e *msg.ArgsReady) {
	switch a := x.fetching(e.Task, e.Award); {
	case a == nil:
	case a.worker.state != blocked:
		a.worker.execute(a)
	case !slices.Contains(x.resume, a):
		x.resume = append(x.resume, a)
	}
}

func (x *Executor) argsFailed(e *msg.ArgsFailed) {
	a := x.fetching(e.Task, e.Award)
	if a == nil {
		return
	}
	w := a.worker
	w.detach(a)
	a.worker = nil
	a.end(fetchFailure(e))
	w.next()
}

func fetchFailure(e *msg.ArgsFailed) msg.TaskResult {
	f := cmp.Or(e.Failure, model.Fail(model.CodeObjectLost, "its arguments could not be fetched"))
	return msg.TaskResult{Status: model.StatusDied, Failure: f, Missing: e.Missing, Denied: e.Denied}
}
