package owner

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/executor"
	"github.com/raygo/raygo/sched/internal/job"
)

// View describes a task. It leaves the fields Demand and Reason for the caller to fill in.
func (o *Owner) View(t *job.Task) executor.TaskView {
	cl := classOf(t)
	v := executor.TaskView{
		ID: t.ID, Parent: t.Parent, Job: o.State.ID, Function: cl.state.Function, Class: cl.id, Attempt: t.Attempt,
		Depth: int(t.Depth), Created: msg.When(t.Created), NoEvents: cl.state.Options.NoEvents, Serves: t.Serves,
		Rerun: t.Rebuilt,
	}
	if a := t.Actor(); a != nil {
		v.Actor = a.ID
	}
	notes, ok := t.Soft.(*task)
	if ok && notes.trueParent != nil {
		v.Parent = *notes.trueParent
	}
	switch {
	case !ok: // The owner has no record of it yet, so it still waits for its arguments.
	case t.At == o.g.cfg.Self:
		a, runs := o.here.Attempt(t.ID)
		v.State, v.PID, v.Worker, v.Started, v.Given = a.State, a.PID, a.Worker, a.Started, a.Started
		if !runs { // Its report waits for copies.
			v.State = model.SubmittedToWorker
		}
	case t.At != "":
		v.State, v.Peer, v.Given = model.SubmittedToWorker, t.At, msg.When(notes.Sent)
		if notes.isAdopted {
			v.Keeper = t.At
		}
	case notes.Queued() || cl.backingOff[notes]:
		v.State = model.PendingNodeAssignment
	}
	return v
}

// Why says in a sentence why a task is where it is.
func (o *Owner) Why(t *job.Task) string {
	switch {
	case o.copies.staged[t.ID] != nil && o.g.isLinked(t.At):
		return "its result is being copied to a second peer"
	case o.backups.heldCalls[t.ID]:
		return "values that its caller has put are being copied to a second peer"
	case t.At == o.g.cfg.Self:
		return o.here.Why(t.ID)
	case t.At != "" && o.g.peers[t.At] == nil:
		return "peer " + t.At + " has it, and is unreachable"
	case t.At != "":
		return "peer " + t.At + " has it"
	case t.Awaits() > 0:
		return "it waits for " + msg.Many(t.Awaits(), "argument") + " to be ready"
	case o.task(t).memo == asked:
		return "it is looking for a memoized result"
	case !classOf(t).backingOff[o.task(t)]:
		return o.task(t).whyQueued()
	case o.task(t).awaitsHolder():
		return "an argument is at a peer that is unreachable"
	case t.Attempt == 0:
		return "its arguments could not be fetched; it retries after a backoff"
	}
	return fmt.Sprintf("attempt %d failed; it retries after a backoff", t.Attempt-1)
}

func (t *task) whyQueued() string {
	if e, ok := t.class.dispatcher.(Explainer); ok && t.Queued() {
		return e.WhyTask(&t.Ticket)
	}
	return t.class.dispatcher.Why()
}

// Counts says how many tasks of the class are unfinished, and how many of them wait for a place.
func (cl *Class) Counts() (pending, ready int) {
	return cl.state.Pending, cl.dispatcher.Len() + len(cl.backingOff)
}

// PastBound counts the times that a job was asked to keep one more object for itself, and already kept
// job.MaxKept.
func (g *Owners) PastBound() int { return g.pastBound }

// Waits counts the processes that must wait because they have filled an actor's mailbox, and the unreachable
// peers whose return the job waits for.
func (o *Owner) Waits() (callers, peers int) { return len(o.full), len(o.absent) }

// Check verifies the invariants of each job's state and of its owner's records, and returns the first
// violation.
func (g *Owners) Check() error {
	var load job.Load
	for _, o := range g.owners {
		if err := cmp.Or(o.State.Check(), o.check()); err != nil {
			return err
		}
		load.Calls += o.State.Load.Calls - o.State.Excess.Calls
		load.Args += o.State.Load.Args - o.State.Excess.Args
		load.Values += o.State.Load.Values - o.overdraft
	}
	if load != g.load {
		return fmt.Errorf("a load of %+v is counted of all jobs, it is %+v", g.load, load)
	}
	return nil
}

// check verifies that the tasks which need a place are exactly those that are queued at a dispatcher, back
// off, or wait for a memoized result or a copy, and that the counts of the classes agree.
func (o *Owner) check() error {
	pending, ready := o.State.Load.Calls, 0
	for state := range o.State.Tasks {
		t := o.task(state)
		waits := t.Queued() || t.class.backingOff[t]
		if waits {
			ready++
		}
		if t.Queued() && t.class.lastCheck == t.checkNow() && state.LacksArgs() {
			return fmt.Errorf("task %s has lost an argument without a setback", state.ID)
		}
		isHeld := o.backups.heldCalls[state.ID] && state.Phase() == job.Placing
		if (waits || t.memo == asked || isHeld) != (state.Phase() == job.Placing) {
			return fmt.Errorf("task %s is in phase %d, and its owner notes %+v", state.ID, state.Phase(), *t)
		}
	}
	if err := o.checkFostered(); err != nil {
		return err
	}
	for cl := range o.classes {
		p, r := cl.Counts()
		pending, ready = pending-p, ready-r
	}
	if pending != 0 || ready != 0 {
		return fmt.Errorf("the classes of job %s miss %d unfinished and %d ready tasks", o.State.ID, pending, ready)
	}
	return nil
}

// checkFostered verifies that only parents with unfinished children are listed.
func (o *Owner) checkFostered() error {
	leftovers := 0
	for parent := range o.fostered {
		children := o.fosteredBy(parent)
		if len(children) == 0 || slices.ContainsFunc(children, func(t *task) bool { return t.state.Settled }) {
			leftovers++
		}
	}
	if leftovers > 0 {
		return fmt.Errorf("job %s lists %d direct calls with settled children, or with none", o.State.ID, leftovers)
	}
	return nil
}
