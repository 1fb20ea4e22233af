package private

import (
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// This file has what the owner and this peer's executor learn of the private calls that have not ended.

// countBacklog has the next tally bring the owner's counts of unfinished calls up to date.
func (t *Table) countBacklog() {
	var backlog msg.Unfinished
	byActor := map[model.TaskID]uint32{}
	for _, c := range t.calls {
		backlog.Calls++
		if c.phase == isSent {
			backlog.Given++
		}
		isElsewhere := c.route != nil && c.phase == isSent && c.route.peer != t.self
		if !isElsewhere && !c.hasRetries() {
			backlog.FailWithPeer++
		}
		if c.route != nil {
			byActor[c.route.name.Actor]++
		}
	}
	actors := slices.SortedFunc(maps.Keys(byActor), func(a, b model.TaskID) int { return slices.Compare(a[:], b[:]) })
	if len(actors) > msg.MaxCalledActors {
		t.step.Reached[msg.BoundRoutes]++
		actors = actors[:msg.MaxCalledActors]
	}
	for _, id := range actors {
		backlog.Actors = append(backlog.Actors, msg.CalledActor{Actor: id, Calls: byActor[id]})
	}
	if !backlog.Equal(&t.backlog) {
		t.backlog, t.isBacklogUntold = backlog, true
	}
}

// Tally tells the owner of the private calls that have ended since the last time, and of a changed backlog.
func (t *Table) Tally() {
	if t.untold.Finished+t.untold.Failed == 0 && len(t.sampler.samples) == 0 && !t.isBacklogUntold {
		return
	}
	tally := msg.Tally{Job: t.id, Finished: t.untold.Finished, Failed: t.untold.Failed}
	tally.Samples, tally.Now = t.sampler.take(t.step.Now), t.step.Now.UnixNano()
	if t.isBacklogUntold {
		tally.Unfinished = new(t.backlog)
	}
	t.untold, t.isBacklogUntold = msg.Tally{}, false
	t.host.Say(&tally)
}

// count adds a call that has ended to the next tally.
func (t *Table) count(hasFinished bool) {
	if hasFinished {
		t.untold.Finished++
	} else {
		t.untold.Failed++
	}
	t.tickLater()
}

// RepeatBacklog has the backlog told again, since the job has a new owner.
func (t *Table) RepeatBacklog() {
	if t.backlog.Calls > 0 {
		t.isBacklogUntold = true
		t.tickLater()
	}
}

// AskActors has the actors with unanswered calls say whether they are busy, so that IsChildQueued soon knows.
func (t *Table) AskActors() {
	for _, r := range sortedRoutes(t.routes) {
		if r.peer != "" && len(r.calls) > 0 {
			r.out.WantsReceipt = true
			r.touch()
		}
	}
}

// IsChildQueued reports whether the last private call of a task waits for a slot, or is at a busy actor. A call that
// lacks an argument stands in the queue of the call that makes it.
func (t *Table) IsChildQueued(parent model.TaskID) bool {
	children := t.childrenOf(parent)
	if len(children) == 0 {
		return false
	}
	for c := children[len(children)-1]; c != nil; c = c.awaitedCall() {
		if c.phase == isReady || (c.route != nil && c.route.isActorBusy) {
			return true
		}
	}
	return false
}

// awaitedCall returns an earlier call that has yet to make an argument of this one, or nil.
func (c *call) awaitedCall() *call {
	t := c.class.t
	for _, id := range c.submit.Deps {
		if maker := t.calls[id.Task()]; maker != nil && t.state.Object(id).Value.Kind == msg.None {
			return maker
		}
	}
	return nil
}
