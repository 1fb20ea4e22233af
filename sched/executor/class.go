package executor

import (
	"fmt"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/internal/rank"
	"github.com/raygo/raygo/sched/internal/ready"
	"github.com/raygo/raygo/sched/msg"
)

// A program is told once if so many tasks of a class were this short on average.
const (
	hintRuns = 10_000
	hintMean = 50 * time.Microsecond
)

// Class is what this machine has of one function with its options.
//
// An owner on this machine asks it for room directly, by Room and Start. An owner at another peer
// sends calls and tasks, which wait here for their turn (guest.go), and then take the same way.
type Class struct {
	x        *Executor
	job      *Job
	id       msg.ClassID
	number   msg.ClassID // what its owner calls it
	function string
	opts     raygo.Options
	demand   demand
	led      *ledger // that its next slot comes from
	group    *group  // nil unless it runs in a placement group
	size     uint64  // rank.Size of opts
	env      string
	refusal  string // why it cannot run here; "" if it can
	closed   bool

	lacks string // what its last try for room lacked
	claim *claim // nil, or one of Executor.claims

	workers   []*worker // execute it now and are not blocked
	active    int       // attempts that have a slot or were sent ahead
	runs      int       // attempts that have ended here
	mean      time.Duration
	longest   time.Duration // that an attempt has held its slot
	aheadFrom int           // it is not sent ahead before so many runs: see printed

	// The rest is for an owner at another peer.

	entry     rank.Entry  // wants room while queue has tasks or call.Want is above 0: see rerank
	queue     ready.Queue // assigned tasks that have no slot
	seen      uint64      // assigned tasks that have arrived
	call      msg.Call    // the last one; Want counts down as slots are offered
	callUntil time.Time

	offers      reservations
	offersUntil time.Time
	newOffers   int          // of offers, those that no bid has named yet; 0 between steps
	leases      reservations // the class is in Executor.leased exactly while it has any
	leasesUntil time.Time

	mustBid, mustStand      bool // at the end of the step
	leaseTimed, returnTimed bool // a timer is set
}

// Define makes a class known. spec.Class is this peer's number for it.
func (j *Job) Define(spec *msg.ClassOf) *Class {
	cl := &Class{
		x: j.x, job: j, led: j.x.led, id: spec.Class, function: spec.Function, opts: spec.Options,
		env: raygo.EnvKey(spec.Options.Env), demand: j.x.led.demandOf(&spec.Options), size: rank.Size(&spec.Options),
	}
	if m := cl.opts.Group; m != nil {
		cl.joinGroup(m)
	}
	cl.entry = rank.Entry{Demand: guest{cl}, Share: &j.share, Priority: cl.opts.Priority}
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
		return why, false
	}
	if cl.x.led.offersNothing() {
		return "this peer offers no resources, and runs no tasks", false
	}
	if a := cl.opts.Actor; a != nil && a.NeedsCPU && cl.x.led.total[cpu] == 0 {
		return "an actor needs a peer with a CPU, unless it requests 0 CPUs", false
	}
	if g := cl.demand.gpu; g > raygo.Unit && g%raygo.Unit != 0 {
		return fmt.Sprintf("it needs %s GPUs, but above 1 only whole GPUs are allowed", g), true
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

// Share is the job's part of this machine, and the resources that the class would take of it.
func (cl *Class) Share() (share *rank.Share, uses uint64) { return &cl.job.share, cl.demand.uses }

// Room reports whether a task could start now.
func (cl *Class) Room(next msg.NextTask) bool { return cl.room(next, cl.hasSlot()) }

// room is the one test behind starts and offers, for any owner. It notes what is lacking.
func (cl *Class) room(next msg.NextTask, hasSlot bool) bool {
	lacks := cl.lacking(next, hasSlot)
	if lacks != "" {
		cl.lacks = lacks
	}
	return lacks == ""
}

func (cl *Class) lacking(next msg.NextTask, hasSlot bool) string {
	x := cl.x
	if cl.crowded(next) {
		return whyCrowded
	}
	if cl.opts.Actor != nil && len(x.actors) >= MaxActors {
		return whyActors
	}
	if cl.awaitsWorker() {
		return cl.probe(next)
	}
	if hasSlot { // even a task that was blocked waits for an offer to be used, and cannot take it
		return ""
	}
	if cl.group != nil {
		return cl.lackingInBundles(next)
	}
	return cl.lackingInLedger(next)
}

func (cl *Class) lackingInLedger(next msg.NextTask) string {
	switch fits, lacks := cl.x.makeRoom(cl.led, &cl.demand, cl); {
	case !fits:
		return lacks
	case cl.demand.cpu > 0 && cl.x.resumesIn(cl.led):
		return "CPU (tasks that were blocked resume first)"
	case cl.keptForPaused():
		return whyPaused
	case cl.yields(next, false):
		return whyClaimed
	case cl.delaysChild(next):
		return "CPU (a blocked task's CPU is reserved for its child)"
	}
	return ""
}

// Start gives the first task of a backlog a slot and a worker, after Room said yes. It fails only
// when no worker may be started. Here and in SendAhead, nil stands for the class's assigned tasks.
func (cl *Class) Start(from msg.Backlog) bool {
	x := cl.x
	_, next := cl.waiting(from)
	if x.guests > 0 && len(cl.offers) == 0 {
		cl.childCame(next)
	}
	slot := cl.takeSlot()
	cl.claimMet() // also if no worker is to be had: no resource is what the class lacks then
	if cl.refusesTasks() {
		slot.release()
		cl.take(from).refuse()
		return true
	}
	gpus := slot.gpuNames()
	w := cl.findWorker(cl.pool(gpus))
	if w == nil {
		if cl.pacesStarts() {
			slot.release()
			cl.lacks = "a worker process (others are starting)"
			return false
		}
		if !x.canStartWorker(next.Depth) {
			slot.release()
			cl.lacks = "a worker process (limit reached)"
			return false
		}
		w = cl.startWorker(gpus)
	}
	a := cl.take(from)
	a.slot, a.reservedAt = slot, x.step.Now.UnixNano()
	if w.state == starting {
		w.bound = a
	} else {
		w.give(a)
	}
	return true
}

// waiting counts the tasks of a backlog, and describes the first.
func (cl *Class) waiting(from msg.Backlog) (tasks int, next msg.NextTask) {
	if from == nil {
		return cl.queue.Len(), cl.next()
	}
	return from.Len(), from.Next()
}

// take gets the first task of a backlog.
func (cl *Class) take(from msg.Backlog) *attempt {
	cl.active++
	cl.job.running++
	if from == nil {
		a := attemptOf(cl.queue.Pop())
		cl.rerank()
		return a
	}
	a := cl.newAttempt()
	from.Take(&a.Assigned)
	a.admit()
	return a
}

// measure learns how long tasks of the class run.
func (cl *Class) measure(d time.Duration) {
	cl.runs++
	cl.mean = msg.Mean(cl.mean, d)
	if cl.runs == hintRuns && cl.mean < hintMean && !cl.job.advisedSize {
		cl.job.advisedSize = true
		cl.job.hint("%d calls of %s took about %s each, too short to send to other peers: do more work per call",
			cl.runs, cl.function, cl.mean.Round(time.Microsecond))
	}
}
