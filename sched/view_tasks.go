package sched

import (
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/executor"
	"github.com/raygo/raygo/sched/internal/job"
	"github.com/raygo/raygo/sched/internal/place"
)

type (
	// TaskView is an unfinished task as lists show it.
	TaskView = executor.TaskView
	// Decision is why a task is where it is.
	Decision = place.Decision
	// Terms are what an estimate was made of.
	Terms = place.Terms
	// WorkerView is a worker as lists show it.
	WorkerView = executor.WorkerView
	// Demand counts the tasks of a class that wait for a slot.
	Demand = executor.Demand
	// Use is a task, an actor or a bundle that has resources of this machine.
	Use = executor.Use
)

// The phases of a Use.
const (
	PhaseStarting = executor.PhaseStarting
	PhaseFetching = executor.PhaseFetching
	PhaseRunning  = executor.PhaseRunning
	PhaseScript   = executor.PhaseScript
	PhaseBlocked  = executor.PhaseBlocked
)

// WhoRefused is where the refusals begin in the reason why a class waits. They may quote the job's errors.
const WhoRefused = place.WhoRefused

// foreign yields the job's unfinished tasks at this peer that are not in a state here: those of another owner, and
// private ones. It reports whether yield has taken all.
func (j *jobHere) foreign(yield func(*TaskView) bool) bool {
	for _, a := range j.run.Attempts() {
		v, _ := j.run.Attempt(a.Task)
		isKnown := j.own != nil && j.own.State.Task(a.Task) != nil
		if v.Foreign && !isKnown && !v.Serves && !yield(&v) {
			return false
		}
	}
	for v := range j.private.Waiting {
		if !yield(&v) {
			return false
		}
	}
	return true
}

// given yields those, and the job's unfinished tasks that an executor has. They are few.
func (j *jobHere) given(yield func(*TaskView) bool) {
	if goOn := j.foreign(yield); !goOn || j.own == nil {
		return
	}
	var v TaskView
	for _, t := range j.own.State.Given() {
		v = j.own.View(t)
		if !t.Settled && !v.Serves && !yield(&v) {
			return
		}
	}
}

// tasks yields a job's unfinished tasks: all of them at its owner, and elsewhere those that this
// peer was given. The view is reused, so copy what is kept.
func (j *jobHere) tasks(yield func(*TaskView) bool) {
	if goOn := j.foreign(yield); !goOn || j.own == nil {
		return
	}
	var v TaskView
	for t := range j.own.State.Tasks {
		v = j.own.View(t)
		if !v.Serves && !yield(&v) {
			return
		}
	}
}

// Tasks calls f for each unfinished task until f returns false. Here and below, a view is valid only
// during the call.
func (c *Core) Tasks(f func(*TaskView) bool) {
	for _, j := range c.sortedJobs() {
		for v := range j.tasks {
			if !f(v) {
				return
			}
		}
	}
}

// Placed calls f for the unfinished tasks that a worker or another peer has.
func (c *Core) Placed(f func(*TaskView)) {
	for _, j := range c.sortedJobs() {
		for v := range j.given {
			if v.Placed() {
				f(v)
			}
		}
	}
}

// Part is a few tasks that one process submitted in a row, or all of a job that are here and in no state.
type Part struct {
	job  *jobHere
	part job.Part
}

// Follows reports whether a part is of the same process as another one.
func (p Part) Follows(q Part) bool { return p.job == q.job && p.part.Follows(q.part) }

// Parts cover all unfinished tasks, those of each process from the oldest on.
func (c *Core) Parts() (all []Part) {
	for _, j := range c.sortedJobs() {
		if j.own == nil || j.private.HasCalls() {
			all = append(all, Part{job: j})
		}
		if j.own == nil {
			continue
		}
		for _, p := range j.own.State.Parts() {
			all = append(all, Part{j, p})
		}
	}
	return all
}

// Unplaced calls f for the tasks of a part that have no place yet, the oldest first.
func (c *Core) Unplaced(p Part, f func(*TaskView)) {
	switch o := p.job.own; {
	case p.part.Job() == nil:
		p.job.foreign(func(v *TaskView) bool {
			if !v.Placed() {
				f(v)
			}
			return true
		})
	case o != nil && o.State == p.part.Job():
		var v TaskView
		for t := range p.part.Tasks {
			v = o.View(t)
			if !v.Placed() {
				f(&v)
			}
		}
	}
}

// HasEnded reports whether this peer owns a task's job, and the task is not among its unfinished ones.
func (c *Core) HasEnded(id model.TaskID) bool {
	o := c.ownerOf(id.Job())
	return o != nil && o.State.Task(id) == nil
}

// Task is one unfinished task, with its demand and the reason why it is where it is.
func (c *Core) Task(id model.TaskID) (v TaskView, ok bool) {
	j := c.liveJob(id.Job())
	if j == nil {
		return v, false
	}
	v, here := j.run.Attempt(id)
	waiting, isWaiting := j.private.View(id)
	switch o := j.own; {
	case o != nil && o.State.Task(id) != nil:
		v = o.View(o.State.Task(id))
		v.Reason = o.Why(o.State.Task(id))
	case here && v.Foreign:
		v.Reason = j.run.Why(id)
	case isWaiting:
		v = waiting
	default:
		return TaskView{}, false
	}
	worker, _ := j.run.Process(id)
	if p := c.procs[worker]; v.State == model.RunningInWait && p != nil && p.isHalted() {
		v.Reason = fmt.Sprintf("it runs in process %d, and is blocked on making a call: "+
			"its job has reached its limit of unfinished calls or argument bytes", v.PID)
	}
	v.Demand = Shape(&c.classes[v.Class].spec.Options)
	return v, true
}

func (p *proc) isHalted() bool {
	if o := p.job.own; o != nil {
		return o.Halted(p.id)
	}
	return p.halted
}

// Explain is the last decision about a task, if it was not simply started here.
func (c *Core) Explain(id model.TaskID) (Decision, bool) { return c.placer.Explain(id) }

// RunsNow is the task that a worker executes, if any.
func (c *Core) RunsNow(id msg.WorkerID) (task model.TaskID, function string, attempt uint32) {
	return c.exec.RunsNow(id)
}

// IsAheadOfReader reports whether a generator at this peer is making an item that its reader has not reached.
func (c *Core) IsAheadOfReader(item model.ObjectID) bool {
	j := c.liveJob(item.Job())
	return j != nil && j.run.IsAheadOfReader(item)
}

// Callers has one of the calls that a worker's actor runs for each process that made some.
func (c *Core) Callers(id msg.WorkerID) []model.TaskID { return c.exec.Callers(id) }

// ClassCount is how many unfinished tasks a class has, of those with the same Rerun and Keeper in their views.
type ClassCount struct {
	Class    msg.ClassID
	Function string
	Rerun    bool
	Keeper   string

	// States counts the tasks at this peer by their state, and Away those at other peers by peer.
	States [model.Finished]int
	Away   map[string]int

	// Ran is the sum of the times that the tasks in state Running have run so far.
	Ran time.Duration

	// Waiting counts those in States that have no place: first the ones that wait for arguments,
	// then the ones that wait for room.
	Waiting [2]int
}

// Census counts the unfinished tasks of each class that has any. Of those that wait, which may be
// millions, it looks only at reruns.
func (c *Core) Census(now time.Time) (all []ClassCount) {
	type kind struct {
		class  msg.ClassID
		rerun  bool
		keeper string
	}
	at := map[kind]int{}
	count := func(k kind) *ClassCount {
		if _, ok := at[k]; !ok {
			at[k], all = len(all), append(all, ClassCount{
				Class: k.class, Function: c.classes[k.class].spec.Function, Rerun: k.rerun, Keeper: k.keeper,
			})
		}
		return &all[at[k]]
	}
	for _, j := range c.sortedJobs() {
		for i := 0; j.own != nil && i < len(j.classes); i++ {
			if pending, ready := j.classes[i].own.Counts(); pending > 0 {
				n := count(kind{class: j.classes[i].spec.Class})
				n.States[model.PendingArgsAvail], n.States[model.PendingNodeAssignment] = pending-ready, ready
			}
		}
		for v := range j.given {
			if !v.Foreign {
				count(kind{class: v.Class}).States[model.PendingArgsAvail]-- // where it was counted at first
			}
			count(kind{v.Class, v.Rerun, v.Keeper}).addGiven(v, now)
		}
		if j.own == nil {
			continue
		}
		for t := range j.own.State.Reruns() {
			if v := j.own.View(t); t.At == "" {
				count(kind{class: v.Class}).States[v.State]--
				count(kind{class: v.Class, rerun: true}).States[v.State]++
			}
		}
	}
	for i := range all {
		all[i].Waiting = [2]int(all[i].States[:2])
	}
	return all
}

// addGiven counts a task that has a place.
func (n *ClassCount) addGiven(v *TaskView, now time.Time) {
	switch {
	case v.Peer == "":
		n.States[v.State]++
	case n.Away == nil:
		n.Away = map[string]int{v.Peer: 1}
	default:
		n.Away[v.Peer]++
	}
	if v.State == model.Running {
		n.Ran += max(0, now.Sub(v.Started))
	}
}
