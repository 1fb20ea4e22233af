package executor

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// pipeline names the calls of one caller that an owner sends without waiting for their arguments to
// arrive: see msg.Assigned.Pipeline. Their arguments are fetched together, and they run in order.
type pipeline struct {
	caller model.ProcID
	group  string
}

func (a *attempt) pipeline() pipeline { return pipeline{a.Pipeline, a.class.opts.Method.Group} }

// take passes a new call to the worker, or has it wait for its arguments or for earlier calls.
func (h *actor) take(a *attempt) {
	if len(a.stored) == 0 && a.Pipeline == 0 {
		h.execute(a)
		return
	}
	if a.Follows && h.broken[a.pipeline()] {
		a.end(msg.TaskResult{Status: model.StatusNotStarted})
		return
	}
	delete(h.broken, a.pipeline())
	h.fetching = append(h.fetching, a)
	if len(a.stored) > 0 {
		a.fetch()
		return
	}
	a.state = model.PendingArgsFetch
	h.argsReady(a)
}

// argsReady lets a call that has its arguments run in its turn.
func (h *actor) argsReady(a *attempt) {
	a.hasArgs = true
	if a.Pipeline == 0 {
		h.begin(a)
		return
	}
	h.advance(a.pipeline())
}

// advance passes the first calls of a pipeline to the worker, as far as they have their arguments.
func (h *actor) advance(p pipeline) {
	for {
		i := slices.IndexFunc(h.fetching, func(a *attempt) bool { return a.pipeline() == p })
		if i < 0 || !h.fetching[i].hasArgs {
			return
		}
		h.begin(h.fetching[i])
	}
}

// begin passes a call that has waited to the worker, and tells the owner if that waits to hear it.
func (h *actor) begin(a *attempt) {
	h.fetching = without(h.fetching, a)
	h.execute(a)
	isLarge := func(r msg.Resolved) bool { return r.Value.Kind == msg.Stored && !msg.IsMedium(r.Value.Size) }
	ownerWaits := a.Pipeline == 0 || slices.ContainsFunc(a.Values, isLarge)
	if ownerWaits && !h.creation.class.opts.Actor.Unordered {
		h.w.x.host.Send(a.class.job.id, &msg.Fetched{Task: a.Task, Award: a.Award})
	}
}

// argsFailed hands back a call that lacks an argument, and all that follow it in its pipeline.
func (h *actor) argsFailed(a *attempt, e *msg.ArgsFailed) {
	later := slices.Clone(h.fetching[slices.Index(h.fetching, a)+1:])
	h.remove(a)
	a.end(fetchFailure(e))
	if a.Pipeline == 0 {
		return
	}
	h.broken[a.pipeline()] = true
	for _, next := range later {
		if next.pipeline() == a.pipeline() {
			h.remove(next)
			next.end(msg.TaskResult{Status: model.StatusNotStarted})
		}
	}
}
