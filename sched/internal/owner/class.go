package owner

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
	"github.com/raygo/raygo/sched/internal/ready"
)

// Class ties a class of the job to the dispatcher that has its ready tasks.
type Class struct {
	o *Owner

	// id is this peer's number for the class. The job's own number is state.Number.
	id msg.ClassID

	state      *job.Class
	dispatcher Dispatcher

	// backingOff has the tasks that wait before their next try. They are not at the dispatcher
	// meanwhile.
	backingOff map[*task]bool

	// lastCheck is the last check of arguments that a task of the class has passed.
	lastCheck argsCheck

	// credit has, for the processes that have read medium results of the class, how many more bytes
	// are sent their way unread: see carry.go.
	credit map[model.ProcID]int64

	// storesMedium says that a task of the class has had a medium result in a store. Only then is it worth
	// judging the lineage of each task before it runs.
	storesMedium bool
}

// Define adds a class to the job.
func (o *Owner) Define(spec *msg.ClassOf, dispatch NewDispatcher) *Class {
	number := o.State.NextClass()
	o.Apply(&job.Define{Function: spec.Function, Options: msg.ForLog(spec.Options), Def: spec.Def})
	return o.Bind(o.State.Class(number), spec.Class, dispatch)
}

// Bind makes the owner's record of a class that is in the job's state already. id is this peer's number
// for it.
func (o *Owner) Bind(state *job.Class, id msg.ClassID, dispatch NewDispatcher) *Class {
	cl := &Class{o: o, id: id, state: state, backingOff: map[*task]bool{}}
	cl.dispatcher = dispatch(tickets{o})
	state.Soft = cl
	cl.confine()
	return cl
}

// Number is the job's own number for the class.
func (cl *Class) Number() uint32 { return cl.state.Number }

// Undefine drops classes that the job does not need: see job.State.NeededClasses.
func (o *Owner) Undefine(numbers []uint32) {
	for _, n := range numbers {
		cl, _ := o.State.Class(n).Soft.(*Class)
		cl.dispatcher.Close()
	}
	if len(numbers) > 0 {
		o.Apply(&job.Undefine{Numbers: numbers})
	}
}

func classOf(t *job.Task) *Class {
	cl, _ := t.Class().Soft.(*Class)
	return cl
}

func (o *Owner) classes(yield func(*Class) bool) {
	for _, state := range o.State.Classes() {
		if cl, ok := state.Soft.(*Class); ok && !yield(cl) {
			return
		}
	}
}

// submit adds a call of the class to the job's state.
func (cl *Class) submit(r *msg.Submit) {
	o, e := cl.o, &cl.o.submit
	e.Submit, e.Created, e.Excess, e.Refused = *r, o.g.step.Now.UnixNano(), o.tooManyCalls(haltAt), cl.refusal(r)
	e.Class, e.Upgrades = msg.ClassID(cl.state.Number), cl.state.Options.Upgrades()
	if p := r.Published; p != nil {
		e.Created -= int64(max(p.Age, 0))
		if p.Peer != "" { // It runs already.
			e.Refused = nil
		}
	}
	if a := cl.state.Options.Actor; a != nil && a.OfJob {
		e.Parent = o.parentForJob(r.Parent)
	}
	if method := cl.state.Options.Method; method != nil {
		o.keepProxy(e, method)
	}
	o.noteLasting(r)
	o.backups.noteCall(r)
	o.Apply(e)
	o.noteEdges(r)
	if cl.state.Options.Request != nil {
		if kept := o.State.KeptByScript(r); kept != nil {
			o.Apply(kept)
		}
		o.noteGroup(r)
	}
	if e.Refused == nil && o.tooManyCalls(haltAt) {
		o.halt(r)
	}
	if o.State.Term > 1 && o.State.Task(r.Task) != nil && o.log.Repeats(o.peerOf(r.Proc)) {
		o.task(o.State.Task(r.Task)).inherited = true
	}
}

// refusal is the failure with which a call is rejected at once, or nil if the call is accepted.
func (cl *Class) refusal(r *msg.Submit) *model.Failure {
	o, g := cl.o, cl.o.g
	calls, args := o.State.Load.Calls+1, o.State.Load.Args+int64(len(r.Args))
	left := g.left()
	maxCalls, maxArgs := haltAt*left.Calls+UnderWay, haltAt*left.Args+UnderWayBytes
	if r.Published != nil { // Its process could not be halted in time.
		maxCalls += maxPublishedCalls * (len(g.peers) + 1)
		maxArgs += maxPublishedBytes * int64(len(g.peers)+1)
	}
	if calls > maxCalls || args > maxArgs {
		return model.Fail(model.CodeQueueFull, "this job has %d unfinished calls with %d bytes of arguments; the "+
			"peer accepts %d calls with %d bytes in total, and reserves capacity for other jobs: wait for some "+
			"results before submitting more", calls, args, g.cfg.MaxTasks, g.cfg.MaxArgs)
	}
	return cl.dispatcher.Unschedulable()
}

// tickets implements place.Owner. A dispatcher knows a task only by its ready.Ticket, and asks here for the
// rest.
type tickets struct{ o *Owner }

func taskOf(tk *ready.Ticket) *task {
	t, _ := tk.Task.(*task)
	return t
}

func (tickets) ID(tk *ready.Ticket) model.TaskID { return taskOf(tk).state.ID }

func (ts tickets) ParentAt(tk *ready.Ticket) string {
	if parent := ts.o.State.Task(taskOf(tk).state.Parent); parent != nil {
		return parent.At
	}
	return ""
}

// argsCheck says that a task had all its arguments, after so many of its job's setbacks.
type argsCheck struct {
	task     model.TaskID
	setbacks uint64
}

func (t *task) checkNow() argsCheck { return argsCheck{t.state.ID, t.class.o.State.Setbacks()} }

// Lost is asked at every step while a task is next, and that of a shuffle has thousands of arguments.
func (tickets) Lost(tk *ready.Ticket) bool {
	t := taskOf(tk)
	if len(t.state.Deps) == 0 || t.class.lastCheck == t.checkNow() {
		return false
	}
	if t.state.LacksArgs() {
		return true
	}
	t.class.lastCheck = t.checkNow()
	return false
}

func (tickets) Inputs(tk *ready.Ticket, buf []msg.Source) []msg.Source {
	for obj := range taskOf(tk).state.Arguments {
		if b := obj.Bytes(); b != nil {
			buf = append(buf, msg.Source{Object: b.ID, Size: b.Value.Size, Holders: b.Holders()})
		}
	}
	return buf
}

func (ts tickets) Rebuild(tk *ready.Ticket) { ts.o.Apply(&job.Stall{Task: ts.ID(tk)}) }

func (tickets) Fail(tk *ready.Ticket, why *model.Failure) { taskOf(tk).abort(why) }

func (ts tickets) Award(tk *ready.Ticket, peer string, a *msg.Assigned) {
	t := taskOf(tk)
	ts.o.giveTo(t, peer)
	t.assignment(a)
}

// giveTo records in the job's state that a peer has the task, under a new award. It sends nothing.
func (o *Owner) giveTo(t *task, peer string) {
	o.give = job.Give{Task: t.state.ID, Peer: peer}
	o.Apply(&o.give)
	t.sent()
}
