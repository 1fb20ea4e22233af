package executor

import (
	"fmt"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/internal/ready"
	"github.com/raygo/raygo/sched/msg"
)

// A program is told once if so many tasks of a class were this short on average.
const (
	hintRuns = 10_000
	hintMean = 50 * time.Microsecond
)

// Class is a function with its options. It is the [msg.Home] of an owner on this machine.
type Class struct {
	x        *Executor
	job      *Job
	id       msg.ClassID
	number   msg.ClassID // what its owner calls it
	function string
	opts     raygo.Options
	demand   demand
	env      string
	refusal  string // why it cannot run here

	// Who wants room: an owner here, or another peer with its assigned tasks and its call.
	caller    msg.Caller
	queue     ready.Queue
	call      msg.Call // Want counts down as slots are offered
	callUntil time.Time

	listed  bool      // in Executor.ready
	served  uint64    // when it last got a slot
	skip    uint64    // the pass in which it found none
	stuck   time.Time // it has found none since
	lacks   string    // for want of this
	starves time.Time // room is set aside for it from then on, if it is still stuck

	workers  []*worker // execute it now and are not blocked
	active   int       // attempts that have a slot or were sent ahead
	mean     time.Duration
	runs     int
	calmFrom int // it is not sent ahead before so many runs: see printed

	reserved      []grant // offered
	reservedUntil time.Time
	lease         []grant // kept for the owner's next tasks
	leaseUntil    time.Time
	leaseSince    time.Time
	offer         int    // slots reserved in this step
	seen          uint64 // assigned tasks that have arrived

	mustBid, mustStand      bool // at the end of the step
	leaseTimed, returnTimed bool // a timer is set
}

// Define makes a class known. spec.Class is this peer's number for it.
func (j *Job) Define(spec *msg.ClassOf) *Class {
	cl := &Class{
		x: j.x, job: j, id: spec.Class, function: spec.Function, opts: spec.Options,
		env: raygo.EnvKey(spec.Options.Env), demand: j.x.led.demandOf(&spec.Options),
	}
	first, all := msg.Selectors(&cl.opts.Strategy)
	cl.refusal, _ = cl.Refuses(first)
	for _, s := range all { // any will do, since the owner chooses among them
		if why, _ := cl.Refuses(s); why == "" {
			cl.refusal = ""
		}
	}
	j.classes = append(j.classes, cl)
	if j.local {
		cl.warmUp()
	}
	return cl
}

// Refuses says why the class cannot run here under a label selector, or "". If never is set, it can
// run on no other peer either.
func (cl *Class) Refuses(selector string) (why string, never bool) {
	if why := cl.x.led.impossible(&cl.demand); why != "" {
		return "it asks for " + why, false
	}
	if g := cl.demand.gpu; g > raygo.Unit && g%raygo.Unit != 0 {
		return fmt.Sprintf("it asks for GPU %s: above 1 only whole ones are given", g), true
	}
	switch s := cl.opts.Strategy; s.Kind {
	case raygo.StrategyAffinity:
		if s.Peer != cl.x.cfg.Self && !s.Soft {
			return "its affinity is to peer " + s.Peer + ", which is not there", false
		}
	case raygo.StrategyLabels:
		ok, err := msg.Match(selector, msg.LabelsOf(cl.x.cfg.Self, cl.x.cfg.Labels))
		if err != nil {
			return err.Error(), true
		}
		if !ok {
			return "no peer has labels that match " + s.Selector, false
		}
	}
	return "", false
}

// Call says that an owner on this machine has ready tasks; nil takes that back.
func (cl *Class) Call(c msg.Caller) {
	cl.caller = c
	cl.list()
}

// Afresh forgets how long the class has waited, so that no room stays set aside for it.
func (cl *Class) Afresh() { cl.stuck = time.Time{} }

func (cl *Class) list() {
	if !cl.listed {
		cl.listed = true
		cl.x.ready = append(cl.x.ready, cl)
	}
}

// waiting is the number of tasks that could be taken at once.
func (cl *Class) waiting() int {
	if cl.caller != nil {
		return cl.caller.Len()
	}
	return cl.queue.Len()
}

// wants reports whether tasks wait or a call stands.
func (cl *Class) wants() bool {
	return cl.waiting() > 0 || cl.call.Want > 0 && !cl.x.step.Now.After(cl.callUntil)
}

// depth is that of the task for which the class wants room.
func (cl *Class) depth() int32 {
	switch {
	case cl.caller != nil:
		return cl.caller.Depth()
	case cl.queue.Len() > 0:
		return cl.queue.Head().Depth
	}
	return cl.call.Depth
}

// reads reports whether that task has stored arguments.
func (cl *Class) reads() bool {
	switch {
	case cl.caller != nil:
		return cl.caller.Reads()
	case cl.queue.Len() > 0:
		return len(attemptOf(cl.queue.Head()).stored) > 0
	}
	return cl.call.Reads
}

func (cl *Class) refused() bool { return cl.refusal != "" || cl.caller != nil && cl.caller.Refused() }

func (cl *Class) shared() bool { return cl.caller != nil && cl.caller.Shared() }

// Room reports whether a task could start now, and what is lacking if not.
func (cl *Class) Room() (ok bool, lacks string) { return cl.room(len(cl.lease)+len(cl.reserved) > 0) }

// room is the one test behind starts and bids. Idle leases of other classes give way.
func (cl *Class) room(hasSlot bool) (ok bool, lacks string) {
	if cl.crowded() {
		return false, whyCrowded
	}
	if cl.awaitsWorker() {
		return false, cl.probe()
	}
	if !hasSlot {
		if ok, lacks = cl.x.led.fits(&cl.demand); !ok && len(cl.x.leased) > 0 && cl.x.revokeLeases(cl, &cl.demand) {
			ok, lacks = cl.x.led.fits(&cl.demand)
		}
		if !ok {
			return false, lacks
		}
	}
	if len(cl.x.resume) > 0 && cl.demand.cpu > 0 {
		return false, "CPU (tasks that were blocked go on first)"
	}
	return true, ""
}

// Start gives the next task a slot and a worker, after Room said yes. It fails only when no worker
// may be started.
func (cl *Class) Start() (ok bool, lacks string) {
	x, g := cl.x, cl.takeSlot()
	if cl.refusesTasks() {
		x.led.give(&cl.demand, &g)
		cl.take().refuse()
		return true, ""
	}
	gpus := x.led.gpuNames(&g)
	w := x.findWorker(cl.pool(gpus))
	if w == nil {
		if !x.canStartWorker(cl.depth()) {
			x.led.give(&cl.demand, &g)
			return false, "a worker process (limit reached)"
		}
		w = cl.startWorker(gpus)
	}
	a := cl.take()
	if a.grant = g; w.state == starting {
		w.bound = a
	} else {
		w.give(a)
	}
	return true, ""
}

// take gets the next task that waits.
func (cl *Class) take() *attempt {
	cl.active++
	cl.job.running++
	if cl.caller == nil {
		return attemptOf(cl.queue.Pop())
	}
	a := cl.newAttempt()
	cl.caller.Take(&a.Assigned)
	a.admit()
	return a
}

// measure learns how long tasks of the class run.
func (cl *Class) measure(d time.Duration) {
	cl.mean = msg.Mean(cl.mean, d)
	if cl.runs++; cl.runs == hintRuns && cl.mean < hintMean && !cl.job.advisedSize {
		cl.job.advisedSize = true
		cl.job.hint("%d calls of %s took about %s each, less than to have them run elsewhere: let one call do many",
			cl.runs, cl.function, cl.mean.Round(time.Microsecond))
	}
}
