package executor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// TaskView is an unfinished task as lists show it.
type TaskView struct {
	ID       model.TaskID
	Parent   model.TaskID
	Job      model.JobID
	Function string
	Class    msg.ClassID
	Attempt  uint32
	Depth    int
	State    model.TaskState
	PID      int
	Worker   msg.WorkerID
	Created  time.Time
	Started  time.Time

	// Given is when the task began here, or was sent to Peer. It is zero before either.
	Given time.Time

	// NoEvents says that the task's class has the option of that name.
	NoEvents bool
	// Demand is the resources that the task needs, and Reason says why it waits. The executor leaves
	// both empty.
	Demand map[string]float64
	Reason string

	// Peer is the other peer that has the task. It is "" if the task is here or has no place.
	Peer string

	// Rerun and Keeper are as in msg.Ended.
	Rerun  bool
	Keeper string

	// Foreign says that the task runs here for an owner at another peer.
	Foreign bool

	// Actor is the actor that the task creates or calls, or zero.
	Actor model.TaskID

	// Serves says that the task is an actor whose constructor has returned. Lists of tasks leave it
	// out.
	Serves bool
}

// Placed reports whether a worker or another peer has the task.
func (v TaskView) Placed() bool { return v.State > model.PendingNodeAssignment }

func (a *attempt) view() TaskView {
	cl := a.class
	v := TaskView{
		ID: a.Task, Parent: a.Parent, Job: cl.job.id, Function: cl.function, Class: cl.id, Attempt: a.Attempt,
		Depth: int(a.Depth), State: a.state, Foreign: a.guest, NoEvents: cl.opts.NoEvents,
		Created: msg.When(a.Created), Started: msg.When(a.started), Given: msg.When(a.started),
		Rerun: a.Rerun, Keeper: a.keeper(),
	}
	if w := a.worker; w != nil {
		v.Worker, v.PID, v.Actor, v.Serves = w.id, w.pid, w.actorID(), a.serves
	}
	return v
}

// Attempt is the attempt of a task that is here and not yet reported.
func (j *Job) Attempt(id model.TaskID) (TaskView, bool) {
	if a := j.attempts[id]; a != nil {
		return a.view(), true
	}
	return TaskView{}, false
}

// Attempts names all such attempts, in the order of their IDs.
func (j *Job) Attempts() (all []msg.Mark) {
	for _, a := range j.sorted() {
		all = append(all, msg.Mark{Task: a.Task, Award: a.Award})
	}
	return all
}

// Process is the worker that has a task, if any, and whether it is being ended.
func (j *Job) Process(id model.TaskID) (proc model.ProcID, ending bool) {
	if a := j.attempts[id]; a != nil && a.worker != nil {
		return a.worker.proc, a.worker.state == stopping
	}
	return 0, false
}

// Why says in a sentence why an attempt is where it is; "" if it is not here.
func (j *Job) Why(id model.TaskID) string {
	const awaitsStore = "it waits in worker %d for free space in the object store for %s; its CPU is released meanwhile"
	switch a := j.attempts[id]; {
	case a == nil:
		return ""
	case a.ticket.Queued():
		return a.class.Why(a.class.queue.Len())
	case a.worker == nil:
		return "it has its resources and waits for a worker process to start"
	case a.held:
		return "it has its resources, and starts when the job's log has stored where it runs"
	case a.worker.awaitsStore && a.state == model.PendingArgsFetch:
		return fmt.Sprintf(awaitsStore, a.worker.pid, "its arguments")
	case a.worker.awaitsStore:
		return fmt.Sprintf(awaitsStore, a.worker.pid, "a value that it stores")
	case a.serves:
		return fmt.Sprintf("it is alive in process %d", a.worker.pid)
	case a.state == model.PendingArgsFetch:
		return "it has its resources, and its arguments are being fetched"
	case a.state == model.SubmittedToWorker:
		return fmt.Sprintf("it is queued in process %d, which still runs the previous task", a.worker.pid)
	default:
		return fmt.Sprintf("it runs in process %d", a.worker.pid)
	}
}

// Why says in a sentence why so many tasks of the class have not started.
func (cl *Class) Why(waiting int) string {
	why := "other tasks are ahead of it"
	switch ok, lacks := cl.led.fits(&cl.demand); {
	case cl.refusal != "":
		return "infeasible: " + cl.refusal
	case !ok:
		why = "not enough " + lacks + " is free"
	case cl.lacks != "":
		why = "it waits for " + cl.lacks
	}
	return why + "; " + msg.Many(waiting, "task") + " of this kind waiting"
}

// Demand counts the tasks of a class that wait for a slot.
type Demand struct {
	Job      model.JobID
	Class    msg.ClassID
	Function string
	// Shape is the resources that one task needs.
	Shape    map[string]float64
	Strategy model.Strategy
	Count    int

	// Infeasible says why no peer could run the tasks. Only their owner knows, so it is "" at an
	// executor.
	Infeasible string

	// Waits says what the tasks wait for, if that is not a resource.
	Waits string
	// AwaitsInputs says that the inputs of the next tasks are on their way to a peer.
	AwaitsInputs bool

	// Apart says that this counts bundles, each of which needs a new peer of its own.
	Apart bool
}

// Demand describes the tasks of a backlog, but for Shape and Infeasible. from is as in Start.
func (cl *Class) Demand(from msg.Backlog) Demand {
	waiting, next := cl.waiting(from)
	d := Demand{Class: cl.id, Function: cl.function, Strategy: cl.opts.Strategy, Count: waiting}
	if waiting > 0 && cl.crowded(next) {
		d.Waits = whyCrowded
	}
	return d
}

// Waiting counts the job's tasks that wait for a slot, at an owner on this machine too.
func (j *Job) Waiting() int { return j.share.Waiting() }

// Counts returns the numbers of the job's attempts that are not reported yet, that have a slot or were
// sent ahead, and that have finished and failed here for an owner at another peer. Actors whose
// constructor has returned are in neither of the first two.
func (j *Job) Counts() (pending, running, finished, failed int) {
	return len(j.attempts) - j.serving, max(0, j.running-j.serving), j.finished, j.failed
}

// Counts counts unreported attempts of other peers, workers that execute a task or start for one, and
// kills for memory.
func (x *Executor) Counts() (guests, running, oomKills int) {
	running = x.count(func(w *worker) bool { return w.executes() || w.bound != nil })
	for _, w := range x.actors {
		if w.actor.holdsDrain() {
			guests++ // A drain must wait for it even if its job has no unfinished task.
			running++
		} else if (!w.current().serves || len(w.actor.fetching) > 0) && !w.actor.retired {
			running++ // A call that fetches its arguments cannot move to another peer.
		}
	}
	return guests + x.guests, running, x.oomKills
}

// HasActors reports whether an actor of the job that is no proxy has a process here.
func (j *Job) HasActors() bool {
	return slices.ContainsFunc(j.x.actors, func(w *worker) bool {
		return w.job == j && !w.actor.creation.class.opts.Actor.IsProxy()
	})
}

// HasScript reports whether an attempt of the job's submitted program is here.
func (j *Job) HasScript() bool {
	return slices.ContainsFunc(j.sorted(), func(a *attempt) bool { return msg.IsScript(&a.class.opts) })
}

// Actors counts the processes of actors.
func (x *Executor) Actors() int { return len(x.actors) }

// IsWorker reports whether a process is one of the workers.
func (x *Executor) IsWorker(id model.ProcID) bool { return x.byProc[id] != nil }

// WorkerStates are all that a WorkerView can have.
func WorkerStates() []string { return []string{"STARTING", "IDLE", "BUSY", "BLOCKED", "STOPPING"} }

// WorkerView is a worker as lists show it.
type WorkerView struct {
	ID    msg.WorkerID
	PID   int
	Job   model.JobID
	State string
	GPUs  string
	Task  model.TaskID
	Func  string
	Calls int

	// Actor is the actor whose process the worker is. It is zero for a worker of the pool.
	Actor      model.TaskID
	ActorClass string

	// IdleActor has the options of an idle actor that has checkpoints and is in no placement group, and is
	// nil for other workers. Such an actor can move to another peer at no loss.
	IdleActor *model.Options

	// Class, Attempt and Began describe the task that the worker executes.
	Class   msg.ClassID
	Attempt uint32
	Began   time.Time
}

// Workers lists the workers of the pool by age, and then the actors.
func (x *Executor) Workers() []WorkerView {
	vs := make([]WorkerView, 0, len(x.workers))
	for w := range x.allWorkers {
		v := WorkerView{ID: w.id, PID: w.pid, Job: w.key.job, Calls: w.calls}
		v.GPUs = strings.Join(w.devices[model.GPU], ",")
		v.State, v.Actor = WorkerStates()[w.state], w.actorID()
		if w.actor != nil {
			v.ActorClass = w.actor.creation.class.opts.Actor.Class
		}
		if t := w.current(); t != nil {
			v.Task, v.Func, v.Class, v.Attempt = t.Task, t.class.function, t.class.id, t.Attempt
			v.Began = msg.When(t.started)
			if t.serves && t.class.opts.Checkpoints() && t.class.opts.Group == nil {
				v.IdleActor = &t.class.opts
			}
		}
		vs = append(vs, v)
	}
	return vs
}

// RunsNow is the task that a worker executes, if any.
func (x *Executor) RunsNow(id msg.WorkerID) (task model.TaskID, function string, attempt uint32) {
	if w := x.workers[id]; w != nil && w.current() != nil {
		t := w.current()
		return t.Task, t.class.function, t.Attempt
	}
	return model.TaskID{}, "", 0
}

// Capacity is the machine's total and free resources.
func (x *Executor) Capacity() (total, free map[string]float64) {
	l := x.led
	total, free = map[string]float64{}, map[string]float64{}
	if l.gpus > 0 {
		total[model.GPU], free[model.GPU] = float64(l.gpus), l.freeGPUs().Float()
	}
	for i, name := range l.names {
		total[name], free[name] = l.total[i].Float(), l.free[i].Float()
	}
	total[model.Memory], free[model.Memory] = float64(l.total[memory]), float64(l.free[memory])
	return total, free
}

// QueuedAt counts the tasks that a worker was sent and has not reported, with the one that runs.
func (x *Executor) QueuedAt(id msg.WorkerID) int {
	if w := x.workers[id]; w != nil {
		return len(w.queue)
	}
	return 0
}
