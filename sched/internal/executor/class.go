package executor

import (
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/rank"
	"github.com/raygo/raygo/sched/internal/ready"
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
	x   *Executor
	job *Job

	// id is this peer's number for the class. number is the owner's, which messages to the owner must
	// name.
	id     msg.ClassID
	number msg.ClassID

	function string
	opts     model.Options

	// family is the same for the classes that learn from each other: see msg.Family.
	family string

	// isBundles marks the stand-in of a request for bundles.
	isBundles bool

	// demand is the resources that one task needs.
	demand demand

	// led is the ledger from which the next slot comes. It is the machine's, unless the class runs
	// in a placement group. Then each test for room points it to a bundle's.
	led *ledger

	// group is nil unless the class runs in a placement group.
	group *placementGroup

	// size is a hash of about how much a task needs: see rank.Size. The ranking assumes that
	// classes of one size find room in the same places.
	size uint64

	// env identifies the class's environment. A worker serves only one.
	env string

	// refusal says why the class can never run on this machine, and is "" if it can.
	refusal string

	// closed is set by Close. DropClosed then takes the class out of its job.
	closed bool

	// lacks names what was missing the last time that the class found no room. It serves only to
	// explain a wait.
	lacks string

	// claim is the class's element of Executor.claims, or nil.
	claim *claim

	// workers are those that execute a task of the class now, and are not blocked. Tasks may be
	// sent ahead to them.
	workers []*worker

	// active counts the attempts that have a slot or were sent ahead.
	active int

	// runs counts the attempts that have run here, and mean is the moving average of their times.
	// longest is the longest time for which one has held its slot.
	runs    int
	mean    time.Duration
	longest time.Duration

	// aheadFrom is the value that runs must reach before tasks are sent ahead again: see printed.
	aheadFrom int

	// successes counts the runs that have succeeded.
	successes int

	// hasBlocked says that one of its tasks has waited for others.
	hasBlocked bool

	// pileTimed is true while the timer for reviewPile is set.
	pileTimed bool

	// backlog has the waiting tasks of a private class, and is nil for any other: see private.go.
	backlog msg.Backlog

	// The fields from here on serve an owner at another peer.
	//
	// entry is the class's place in the ranking. It wants room while queue has tasks or call.Want
	// is above 0, so rerank must follow each change of those.
	entry rank.Entry

	// queue has the assigned tasks that have no slot yet.
	queue ready.Queue

	// seen counts the tasks that this owner has assigned. Each msg.Stand, the report of what the class
	// has here, names it, so that the owner knows which of its tasks the report accounts for.
	seen uint64

	// call is the owner's last call for bids, which came at calledAt and stands until callUntil. Its
	// Want counts down as slots are offered.
	call      msg.Call
	calledAt  time.Time
	callUntil time.Time

	// offers are the slots that were promised to the owner, and are held until offersUntil.
	// newOffers counts those that no bid has named yet. It is 0 between steps.
	offers      reservations
	offersUntil time.Time
	newOffers   int

	// leases are slots whose tasks have ended. They are kept until leasesUntil for the owner's next
	// tasks. The class is in Executor.leased exactly while it has any.
	leases      reservations
	leasesUntil time.Time

	// owedUntil is until when the leases do not give way to other users: see keepsLeasesFrom.
	owedUntil time.Time

	// mustBid and mustReportSlots say that Flush has to send the owner a Bid, even one without slots, and
	// a Stand.
	mustBid, mustReportSlots bool

	// leaseTimed and returnTimed are true while the timers for leaseDue and returnDue are set.
	leaseTimed, returnTimed bool
}

// Define makes a class known. spec.Class is this peer's number for it.
func (j *Job) Define(spec *msg.ClassOf) *Class {
	cl := &Class{
		x: j.x, job: j, led: j.x.led, id: spec.Class, function: spec.Function, opts: spec.Options,
		env: model.EnvKey(spec.Options.Env), size: rank.Size(&spec.Options),
	}
	cl.setDemand()
	if m := cl.opts.Group; m != nil {
		cl.joinGroup(m)
	}
	cl.entry = rank.Entry{Demand: guest{cl}, Share: &j.share, Priority: cl.opts.Priority}
	cl.family = msg.Family(cl.function, &cl.opts)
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

// setDemand translates the class's options for the ledger. In a placement group, the driver's list of devices has
// had its say on the bundles.
func (cl *Class) setDemand() {
	c := choices{own: msg.DeviceChoice(cl.opts.Env[msg.DevicesVariable])}
	if cl.opts.Group == nil {
		c.ofDriver = cl.job.devices
	}
	cl.demand = cl.x.led.demandOf(&cl.opts, c)
	for _, n := range cl.demand.devices {
		for _, b := range []byte(n.chosen) { // classes with other devices find room in other places
			cl.size = rank.Mix(cl.size, uint64(b))
		}
		cl.job.adviseOnDevices(n.resource, c.own)
	}
	if r := cl.opts.Request; r != nil && r.Group != nil {
		for i := range r.Group.Bundles {
			for _, n := range cl.x.led.demandOfBundle(&r.Group.Bundles[i], c).devices {
				cl.job.adviseOnDevices(n.resource, c.own)
			}
		}
	}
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
	if g := cl.demand.gpu; g > model.Unit && g%model.Unit != 0 {
		return fmt.Sprintf("it needs %s GPUs, but above 1 only whole GPUs are allowed", g), true
	}
	switch s := cl.opts.Strategy; s.Kind {
	case model.StrategyAffinity:
		if s.Peer != cl.x.cfg.Self && !s.Soft {
			return "its affinity is to peer " + s.Peer + ", which is not there", false
		}
	case model.StrategyLabels:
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

// Share returns the counter of the job's slots, and a bit for each resource that the class needs.
func (cl *Class) Share() (share *rank.Share, uses uint64) { return &cl.job.share, cl.demand.uses }

// Room reports whether a task could start now.
func (cl *Class) Room(next msg.NextTask) bool { return cl.room(next, cl.hasSlot()) }

// room reports whether a task could start now, and notes in cl.lacks why not. Both starts and offers
// depend on this one test, for any owner.
func (cl *Class) room(next msg.NextTask, hasSlot bool) bool {
	lacks := cl.lacking(next, hasSlot)
	if lacks != "" {
		cl.lacks = lacks
	}
	return lacks == ""
}

// lacking says what keeps the class's next task from starting now, or is "" if nothing does.
// hasSlot says that an offer or a lease holds its resources already.
func (cl *Class) lacking(next msg.NextTask, hasSlot bool) string {
	x := cl.x
	if cl.job.evacuates() {
		return "another peer, since this one is leaving"
	}
	if cl.crowded(next) {
		return whyCrowded
	}
	if cl.opts.Actor != nil && len(x.actors) >= MaxActors {
		return whyActors
	}
	if cl.awaitsWorker() {
		return cl.probe(next)
	}
	if cl.exceedsMemory(hasSlot) {
		return whyFootprint
	}
	if hasSlot { // even a task that was blocked waits for an offer to be used, and cannot take it
		return ""
	}
	if cl.pilesUp(next) {
		return whyPiledUp
	}
	if cl.group != nil {
		return cl.lackingInBundles(next)
	}
	return cl.lackingInLedger(next)
}

// lackingInLedger is lacking for the resources of cl.led. They may be free and yet be kept for
// others.
func (cl *Class) lackingInLedger(next msg.NextTask) string {
	switch fits, lacks := cl.x.makeRoom(cl.led, &cl.demand, cl); {
	case !fits:
		cl.x.hurryHolders(cl.led, &cl.demand)
		return lacks
	case cl.demand.cpu > 0 && cl.x.resumesIn(cl.led):
		return "CPU (tasks that were blocked resume first)"
	case cl.keptForPaused(next):
		cl.hurryPaused()
		return whyPaused
	case cl.yields(next, false):
		return whyClaimed
	case cl.awaitsHandover():
		return whyHandover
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
	devices := slot.deviceIDs()
	w := cl.findWorker(cl.pool(devices))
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
		w = cl.startWorker(devices)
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
