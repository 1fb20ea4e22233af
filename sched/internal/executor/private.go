package executor

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// A private attempt is one that its job's owner has not awarded: see sched/internal/private. It runs under
// msg.FirstAward in a class of its own, of which no owner hears: such a class has no offers, leases or Stands. This
// peer records the attempt in its history, as it does those of other owners.

// Private keeps a job's private calls. It is told of the owner's orders that may concern them.
type Private interface {
	// Claim reports whether a call from the owner has already come on a route, so that it must not run again.
	Claim(to msg.Mark, call *msg.Assigned) bool
	// Stopping comes before an attempt is cancelled.
	Stopping(task model.TaskID)

	// IsChildQueued reports whether the last private call of a task stands in a queue. AskActors refreshes that.
	IsChildQueued(parent model.TaskID) bool
	AskActors()
}

// SetPrivate names the keeper of the job's private calls.
func (j *Job) SetPrivate(p Private) { j.private = p }

// DefinePrivate makes a class for private attempts. Its tasks wait in backlog, and Rerank must follow each change
// of that.
func (j *Job) DefinePrivate(spec *msg.ClassOf, backlog msg.Backlog) *Class {
	cl := j.Define(spec)
	cl.backlog = backlog
	return cl
}

func (cl *Class) isPrivate() bool { return cl.backlog != nil }

// Rerank tells the ranking that the backlog of a private class has changed.
func (cl *Class) Rerank() { cl.rerank() }

// Slots is how many tasks of the class this machine could run at once, by its CPUs. It is 0 if it can run none.
func (cl *Class) Slots() int {
	if cl.refusal != "" {
		return 0
	}
	return int(cl.x.led.total[cpu] / max(cl.demand.cpu, 1))
}

// Caller is the kind of a process that makes calls.
type Caller uint8

// The kinds of caller.
const (
	// NoWorker is a driver, a submitted program, or a process that a task has started.
	NoWorker Caller = iota
	// PoolWorker runs tasks, which lend their CPU while they wait.
	PoolWorker
	// StartingActor runs its constructor.
	StartingActor
	// ServingActor has returned from its constructor.
	ServingActor
	// LoggedActor has checkpoints or is a proxy, so its calls belong in the job's log.
	LoggedActor
)

// Caller says what a process is.
func (j *Job) Caller(proc model.ProcID) Caller {
	w := j.x.byProc[proc]
	switch {
	case w == nil, len(w.queue) > 0 && msg.IsScript(&w.queue[0].class.opts):
		return NoWorker
	case w.actor == nil:
		return PoolWorker
	case !TakesDirectCalls(&w.actor.creation.class.opts):
		return LoggedActor
	case !w.actor.creation.serves:
		return StartingActor
	}
	return ServingActor
}

// TakesDirectCalls reports whether the actor with these options may make and get calls that pass no log.
func TakesDirectCalls(opts *model.Options) bool { return !opts.Checkpoints() && !opts.Actor.IsProxy() }

// DepthBelow is the depth of the calls that a task makes.
func (j *Job) DepthBelow(parent model.TaskID) int32 {
	if parent.IsZero() {
		return 0
	}
	if a := j.attempts[parent]; a != nil {
		return a.Depth + 1
	}
	return 1
}

// Incarnation returns the process and the options of an actor. The options are nil unless that incarnation takes
// calls here.
func (j *Job) Incarnation(of msg.Mark) (model.ProcID, *model.Options) {
	creation := j.attempts[of.Task]
	if creation == nil || creation.Award != of.Award || !creation.serves {
		return 0, nil
	}
	return creation.worker.proc, &creation.class.opts
}

// IsBusy reports whether an actor here has more calls than it can run in a concurrency group.
func (j *Job) IsBusy(actor model.TaskID, group string) bool {
	creation := j.attempts[actor]
	if creation == nil || !creation.serves {
		return false
	}
	for _, g := range creation.worker.actor.groups {
		if g.name == group {
			return len(g.calls) > g.limit
		}
	}
	return false
}

// IsCancelled reports whether an attempt here was told to stop.
func (j *Job) IsCancelled(task model.TaskID) bool {
	a := j.attempts[task]
	return a != nil && a.cancelled
}
