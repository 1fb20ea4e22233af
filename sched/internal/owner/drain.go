package owner

import (
	"cmp"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
	"github.com/raygo/raygo/sched/internal/place"
	"github.com/raygo/raygo/sched/internal/ready"
)

// While any peer drains, an owner reviews its job again and again. A review moves the actors with
// checkpoints that have another place, and exempts from the cordon what the tasks there may wait for.

const (
	// reviewEvery is the pause between reviews, unless a task becomes ready.
	reviewEvery = 250 * time.Millisecond
	// reviewRest lengthens any pause, for each record that the last review has read. So reviews take
	// only a small share of the owner's time, also for a large job.
	reviewRest = 10 * time.Microsecond
	// actorPatience is how long an actor looks for room at serving peers before it is exempted.
	actorPatience = time.Second
)

// drainReview is what an owner keeps from one review to the next.
type drainReview struct {
	// due is the time of the next review, or zero. rest is the least pause before it.
	due  time.Time
	rest time.Duration

	// accepted has the unfinished tasks that were submitted before this peer was cordoned.
	accepted []*job.Task
	// exemptsBundles says that peers which drain may get bundles, since a group is waited for.
	exemptsBundles bool
}

// Leaving says that the drain of a peer, which may be this one, has begun or was undone.
func (g *Owners) Leaving(id string) {
	for _, o := range g.owners {
		for _, a := range o.State.Actors() {
			o.actor(a).moved = false
		}
		if id == g.cfg.Self {
			o.drain.accepted = slices.Collect(o.State.Tasks)
		}
		o.reviewDrainsIn(0)
		o.Gangs.MachinesChanged()
		if !g.drains(id) {
			o.copies.retry()
		}
		for _, obj := range o.heldBy(id) {
			o.copies.review(obj)
		}
	}
}

func (g *Owners) drains(peer string) bool { return g.step.Drains.Has(peer) }

// HasAccepted reports whether tasks are unfinished that were submitted before this peer was cordoned.
func (o *Owner) HasAccepted() bool { return len(o.drain.accepted) > 0 }

// reviewDrainsIn schedules a review, unless an earlier one is due.
func (o *Owner) reviewDrainsIn(pause time.Duration) {
	pause += o.drain.rest + reviewRest
	due := o.g.step.Now.Add(pause)
	if !o.drain.due.IsZero() && !due.Before(o.drain.due) {
		return
	}
	o.drain.due = due
	o.g.step.AfterIf(pause, func() bool { return !o.ended && o.drain.due.Equal(due) }, func() {
		o.drain.due = time.Time{}
		for _, a := range o.State.Actors() {
			o.moveActor(a)
		}
		o.exemptAwaited()
		if len(o.g.step.Drains) > 0 && o.State.Load.Calls+len(o.State.Given()) > 0 {
			o.reviewDrainsIn(reviewEvery)
		}
	})
}

// exemptAwaited tells placement which ready tasks and groups may go to peers that drain.
func (o *Owner) exemptAwaited() {
	o.drain.accepted = slices.DeleteFunc(o.drain.accepted, func(t *job.Task) bool {
		return t.Settled || t.Serves || !o.g.drains(o.g.cfg.Self)
	})
	awaited := o.State.NewAwaited()
	awaited.Add(o.holdingDrains())
	certain := len(awaited.Tasks)
	awaited.Add(o.callsFromOutside(), nil)
	o.drain.rest = reviewRest * time.Duration(awaited.Size()+len(o.State.Given()))

	exempt := map[*Class][]*ready.Ticket{}
	for i, state := range awaited.Tasks {
		if t := o.task(state); t.Queued() && t.mayBeExempt(i < certain) {
			exempt[t.class] = append(exempt[t.class], &t.Ticket)
		}
	}
	for cl := range o.classes {
		if placed, ok := cl.dispatcher.(*place.Class); ok {
			slices.SortStableFunc(exempt[cl], func(a, b *ready.Ticket) int { // as in the class's own queue
				return cmp.Or(cmp.Compare(b.Depth, a.Depth), cmp.Compare(a.Since, b.Since))
			})
			placed.Exempt(exempt[cl])
		}
	}
	if lacks := slices.ContainsFunc(o.State.Groups(), awaited.LacksBundles); lacks != o.drain.exemptsBundles {
		o.drain.exemptsBundles = lacks
		o.Gangs.MachinesChanged()
	}
}

// holdingDrains returns the tasks for which peers that drain are waiting, and the workers at those peers.
func (o *Owner) holdingDrains() (tasks []*job.Task, workers []*job.Proc) {
	busy := map[string]bool{}
	for _, t := range o.State.Given() {
		if o.g.drains(t.At) && !t.Serves {
			tasks = append(tasks, t)
			busy[t.At] = true
		}
	}
	if !o.g.host.CanMove(o.State.ID) { // The job stops with this peer.
		tasks = append(tasks, o.drain.accepted...)
	}
	return tasks, slices.DeleteFunc(o.State.Procs(), func(p *job.Proc) bool {
		return !busy[p.Peer] || p.ID == o.State.Driver || p.First != 0
	})
}

// callsFromOutside returns the calls of actors that other jobs have made, since it is not known here who
// waits for them. It adds those whose actor was moved, and has not found room.
func (o *Owner) callsFromOutside() (calls []*job.Task) {
	for _, a := range o.State.Actors() {
		for _, t := range a.Calls() {
			isForeign := t.Parent.IsZero() && !o.State.Driver.Gave(t.ID)
			if isForeign || (a.Saves() && a.Restarting()) {
				calls = append(calls, t)
			}
		}
	}
	return calls
}

// mayBeExempt reports whether an awaited task should go to a draining peer if no other has room.
func (t *task) mayBeExempt(certain bool) bool {
	actor := t.class.state.Options.Actor
	switch {
	case actor != nil && actor.HoldsDrain: // Its library would replace it at once.
		return false
	case !t.class.hasServingPeer():
		return true
	case actor != nil:
		return time.Duration(t.class.o.g.step.Now.UnixNano()-t.Since) >= actorPatience
	}
	return certain
}

func (cl *Class) hasServingPeer() bool {
	placed, ok := cl.dispatcher.(*place.Class)
	return ok && placed.HasServingPeer()
}

// moveActor asks an actor with checkpoints to leave a draining peer, and restarts it once it has retired.
// If that peer owns the job, the job's next owner does both.
func (o *Owner) moveActor(a *job.Actor) {
	t := a.Creation()
	if !a.Saves() || !a.Alive() || (t.At == o.g.cfg.Self && o.g.drains(t.At)) {
		return
	}
	if a.Retired {
		o.restartRetired(t)
		return
	}
	if !o.g.drains(t.At) || o.actor(a).moved {
		return
	}
	if classOf(t).hasServingPeer() && o.bundlesHoldOnly(t, (*job.Actor).Saves) {
		o.actor(a).moved = true
		o.g.send(t.At, &msg.CreditTask{Task: t.ID, N: model.AskLastCheckpoint})
	}
}

// restartRetired restarts an actor that the job's state has not, because of its bundle or its job's owner.
// The last actor to leave a group's bundles at a peer has them placed anew.
func (o *Owner) restartRetired(t *job.Task) {
	peer := t.At
	report := &msg.TaskResult{
		Task: t.ID, Award: t.Award, Status: model.StatusDied,
		Failure: model.Fail(model.CodePeerDied, "its peer is leaving"),
	}
	o.stop(&job.Stop{Peer: peer, StopTask: msg.StopTask{Task: t.ID, Award: t.Award, Force: true}})
	if g := o.groupOf(t); g != nil && o.bundlesHoldOnly(t, func(a *job.Actor) bool { return a.Retired }) {
		for i := range g.At {
			if g.At[i] == peer {
				o.Apply(&job.LoseBundles{Holding: g.Holding(i), Peer: peer})
			}
		}
	}
	o.Report(peer, report)
}

// groupOf returns the placement group in which a task runs, or nil.
func (o *Owner) groupOf(t *job.Task) *job.PlacementGroup {
	if in := t.Class().Options.Group; in != nil {
		return o.State.Group(in.ID)
	}
	return nil
}

// bundlesHoldOnly reports whether the task's group, if it has one, has nothing but such actors at the task's
// peer. That is not known of a group which other jobs may use.
func (o *Owner) bundlesHoldOnly(t *job.Task, such func(*job.Actor) bool) bool {
	g := o.groupOf(t)
	if g == nil {
		return true
	}
	if g.Foreign() || g.Detached() {
		return false
	}
	return !slices.ContainsFunc(o.State.GivenTo(t.At), func(other *job.Task) bool {
		a := o.State.Actor(other.ID)
		return o.groupOf(other) == g && (a == nil || !such(a))
	})
}
