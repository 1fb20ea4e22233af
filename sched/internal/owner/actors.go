package owner

import (
	"cmp"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
	"github.com/raygo/raygo/sched/internal/mailbox"
)

const (
	// RestartWait is how long a call without retries waits for an actor that restarts.
	RestartWait = 5 * time.Second
	// UnwantedWait is how long an actor may take to start once its last handle has gone.
	UnwantedWait = 5 * time.Second
)

// actor is the owner's own record of an actor. It is not replicated: see resumeActors.
type actor struct {
	// moved says that it was asked to leave a peer that drains. If it has to return, it is not asked again.
	moved bool

	o     *Owner
	state *job.Actor

	// groups has a mailbox for each concurrency group that has had a call.
	groups []concurrencyGroup

	// callers has a record for each process that has unfinished calls of the actor.
	callers map[model.ProcID]*caller

	// route is the proxy that gets the calls of this one, which may be itself. It is nil until keepProxy has chosen.
	route *job.Actor

	routes routes

	// made has the groups that a restart may have to undo. It has at most job.MaxGroups.
	made []madeGroup

	// busy is how many calls keep the actor busy: see busyWith.
	busy int

	// held counts the deliveries that wait for the log. While there are any, later calls wait too,
	// so that they do not overtake them.
	held int

	// dirty is true while the actor is in Owners.dirty.
	dirty bool

	// ended is true once the actor's death has been recorded, which happens only once for each death.
	ended bool

	// arrivals counts the calls so far. It gives each call its number in the order of arrival.
	arrivals uint64

	// warnedStall is true once the driver was told that a caller waits for room in the mailbox in
	// vain.
	warnedStall bool

	// securing is true while a timer is set to check the actor's first unsafe checkpoint again.
	securing bool

	// unsafeSince is when the owner first found that one lacking copies, or zero.
	unsafeSince time.Time

	// warnedUnsafe is true once the driver was told that the wait for those copies is long.
	warnedUnsafe bool
}

// concurrencyGroup is one of an actor's concurrency groups, with the mailbox of its calls.
type concurrencyGroup struct {
	name string
	box  *mailbox.Box
}

// call is what an owner notes about a call of an actor, until it is settled.
type call struct {
	mailbox.Call
	actor  *actor
	box    *mailbox.Box
	caller *caller

	// put is the size of the values that the caller has put for this call: see caller.putFor.
	put int64
}

// actor returns the owner's record of an actor, and makes it if need be.
func (o *Owner) actor(state *job.Actor) *actor {
	a, ok := state.Soft.(*actor)
	if !ok {
		a = &actor{o: o, state: state, callers: map[model.ProcID]*caller{}, busy: busyWith(state.Options())}
		state.Soft = a
	}
	return a
}

// box finds or makes the mailbox of one of the actor's concurrency groups.
func (a *actor) box(name string) *mailbox.Box {
	for _, g := range a.groups {
		if g.name == name {
			return g.box
		}
	}
	opts := a.state.Options()
	box := mailbox.New(opts.ConcurrencyOf(name), !opts.Unordered)
	a.groups = append(a.groups, concurrencyGroup{name, box})
	return box
}

// touch marks the actor, so that Deliver sends what its mailboxes allow before the step ends.
func (a *actor) touch() {
	if g := a.o.g; !a.dirty {
		a.dirty = true
		g.dirty = append(g.dirty, a)
	}
}

// called gives a new call its place in its actor's mailbox, counts it against its caller's bounds, and
// starts its timers.
func (t *task) called() {
	s, o, opts := t.state, t.class.o, &t.class.state.Options
	if s.Settled {
		return
	}
	a, proc := o.actor(s.Actor()), o.State.Giver(s.ID)
	if a.callers[proc] == nil {
		a.callers[proc] = &caller{actor: a, proc: proc}
	}
	t.call = &call{actor: a, box: a.box(opts.Method.Group), caller: a.callers[proc]}
	a.arrivals++
	t.call.Task, t.call.Caller, t.call.Seq = t, cmp.Or(opts.Method.Caller, proc), a.arrivals
	if s.At == "" {
		t.call.box.Add(&t.call.Call)
	} else {
		t.call.box.Adopt(&t.call.Call, readsStored(s), t.weigh())
	}
	t.call.put = t.call.caller.putFor(s)
	t.countCall(1)
	if opts.Timeout > 0 && !s.Rebuilt {
		t.watchTimeout(opts.Timeout)
	}
	if a.state.Restarting() {
		t.awaitRestart()
	}
}

// watchTimeout ends a call that is unfinished so long after it was submitted, whatever its attempt.
func (t *task) watchTimeout(limit time.Duration) {
	o := t.class.o
	rest := limit - o.g.step.Now.Sub(msg.When(t.state.Created))
	o.g.step.AfterIf(min(max(rest, 0), limit), func() bool { return !o.ended && !t.state.Settled }, func() {
		t.abort(model.Fail(model.CodeTaskTimeout, "the call has not ended within %s: %s", limit, o.Why(t.state)))
	})
}

// awaitRestart fails a call without retries if its actor still restarts after RestartWait. The calls of
// an actor with checkpoints wait without a limit.
func (t *task) awaitRestart() {
	a := t.state.Actor()
	if t.class.state.Options.MaxRetries != 0 || a.Saves() {
		return
	}
	crash := a.Crash
	t.later(RestartWait, func() {
		if a.Restarting() && (a.Crash == crash || !a.Creation().Serves) {
			t.abort(a.Unavailable("the call has waited " + RestartWait.String() + " and has not run"))
		}
	})
}

// changed acts on a change of the actor's state. It records a death, lets calls go to a new
// incarnation, or bounds their wait for a restart.
func (a *actor) changed() {
	if !a.state.Alive() {
		a.endRoutes()
	}
	switch s := a.state; {
	case s.Death != nil:
		a.recordEnd(s.Death)
		a.removeGroups()
	case s.Alive():
		a.touch()
	case s.Restarting():
		a.ended = false // It may have been revived.
		for _, t := range s.Calls() {
			a.o.task(t).awaitRestart()
		}
	}
}

// recordEnd tells the core's caller of the actor's death, once, for its history.
func (a *actor) recordEnd(death *model.Failure) {
	if !a.ended {
		a.ended = true
		v := a.o.ActorView(a.state)
		v.State, v.Death, v.Reason = msg.ActorDead, death, ""
		a.o.g.step.Emit(&msg.ActorEnded{Actor: v, Ended: a.o.g.step.Now})
	}
}

// unwanted aborts the creation task of a dead actor if its constructor does not return within
// UnwantedWait.
func (t *task) unwanted() {
	o := t.class.o
	o.g.step.AfterIf(UnwantedWait, func() bool { return !o.ended && !t.state.Settled }, func() {
		t.abort(t.state.Actor().Death)
	})
}

// resumeActors derives the mailboxes from the state.
func (o *Owner) resumeActors() {
	for _, a := range o.State.Actors() {
		o.actor(a).ended = a.Death != nil
		if a.Death != nil && a.Creation() != nil {
			o.task(a.Creation()).unwanted()
		}
		for _, t := range inOrderOfArrival(a.Calls()) {
			o.task(t).called()
		}
		if a.Upgrade != nil {
			o.after(0, o.actor(a).resumeUpgrade)
		}
		if len(a.Unsafe) > 0 {
			o.after(shortestSecurePoll, o.actor(a).secure) // It knows the job's disks by then.
		}
	}
}

// inOrderOfArrival merges the calls of all callers, which come sorted by ID. The clocks of earlier owners may
// differ, so a call counts as no older than the one before it.
func inOrderOfArrival(calls []*job.Task) []*job.Task {
	arrived := make(map[*job.Task]int64, len(calls))
	for i, t := range calls {
		arrived[t] = t.Created
		if i > 0 && calls[i-1].ID.Proc().Gave(t.ID) {
			arrived[t] = max(t.Created, arrived[calls[i-1]])
		}
	}
	slices.SortStableFunc(calls, func(a, b *job.Task) int { return cmp.Compare(arrived[a], arrived[b]) })
	return calls
}

// endActors records the death of the living actors with their job.
func (o *Owner) endActors(reason string) {
	for _, a := range o.State.Actors() {
		death := model.Fail(model.CodeActorDied, "%s died: its job has ended: %s", a, reason)
		o.actor(a).recordEnd(death.For(model.ReasonCreatorEnded))
	}
}

// ActorView describes an actor.
func (o *Owner) ActorView(a *job.Actor) msg.Actor {
	opts, creation := a.Options(), a.Creation()
	v := msg.Actor{
		ID: a.ID, Class: opts.Class, Name: opts.Name, Namespace: opts.Namespace, KeepAlive: opts.KeepAlive,
		Options: &a.Class().Options, Created: msg.When(a.Created), Peer: a.Peer, PID: a.PID, Repr: a.Repr,
		Restarts: int(a.Restarts), Calls: a.Pending() + o.backlog.byActor[a.ID], Death: a.Death,
	}
	if c := a.Checkpoint; c != nil && !opts.IsProxy() {
		v.Saved, v.SavedBytes = msg.When(c.Saved), c.Bytes(o.State)
	}
	switch {
	case a.Death != nil:
		v.State = msg.ActorDead
	case a.Alive():
		v.State = msg.ActorAlive
		if !o.reaches(creation.At) {
			v.Reason = "its peer is unreachable: calls wait for it"
		}
	case a.Restarting():
		v.State, v.Reason = msg.ActorRestarting, o.Why(creation)+"; it restarts because "+a.Crash.Message
	case creation.Awaits() > 0:
		v.State, v.Reason = msg.ActorAwaitsArgs, o.Why(creation)
	default:
		v.State, v.Reason, v.Peer = msg.ActorPending, o.Why(creation), creation.At
	}
	return v
}
