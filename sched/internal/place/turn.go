package place

import (
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/rank"
	"github.com/raygo/raygo/sched/internal/ready"
)

// head is one of the class's deepest ready tasks, or nil. It stands for them all towards executors.
func (cl *Class) head() *ready.Ticket {
	if cl.retries.Len()+cl.pooled.Len() == 0 {
		return cl.queue.Head()
	}
	head := cl.retries.Head()
	for _, t := range [...]*ready.Ticket{cl.pooled.Head(), cl.queue.Head()} {
		if head == nil || t != nil && standsBefore(t, head) {
			head = t
		}
	}
	return head
}

func standsBefore(a, b *ready.Ticket) bool {
	return a.Depth > b.Depth || a.Depth == b.Depth && b.Unawaited && !a.Unawaited
}

// Next describes the task for which the class wants room, if there is one.
func (cl *Class) Next() msg.NextTask { return describe(cl.head()) }

func describe(t *ready.Ticket) msg.NextTask {
	if t == nil {
		return msg.NextTask{}
	}
	return msg.NextTask{Depth: t.Depth, Reads: t.Reads, Unawaited: t.Unawaited}
}

// classOf is the class of a task that was picked in a turn of cl.
func (cl *Class) classOf(t *ready.Ticket) *Class {
	if n := nodeOf(t); n != nil {
		return n.class
	}
	return cl
}

// unbound counts the tasks for which the class could use a slot at any peer.
func (cl *Class) unbound() int {
	if cl.pool == nil {
		return cl.queue.Len()
	}
	return cl.queue.Len() + cl.pool.anywhere.len
}

// MayGoAhead reports whether the next task may wait behind another one on a worker here.
func (cl *Class) MayGoAhead() bool {
	if cl.pl.drains(&cl.pl.self) {
		return false
	}
	if cl.avoids(&cl.pl.self) || cl.limit != nil || cl.retries.Len() > 0 && cl.retryFor(&cl.pl.self) != nil {
		return false
	}
	s := &cl.opts.Strategy
	choosy := s.Kind == model.StrategySpread || s.Prefer != ""
	t := cl.nextHere()
	if choosy && cl.Shared() || t == nil || cl.classOf(t) != cl || cl.owner.Lost(t) {
		return false
	}
	cl.pl.inputsOf = nil
	return cl.inputs(t).missingAt(&cl.pl.self) == 0 && (cl.mean <= msg.TinyRun || cl.mayBindEarly(t))
}

// mayBindEarly reports whether a task may get its worker a whole run before it can begin. No other peer must run out of
// tasks meanwhile, and no chain that decides when the job ends must find its next slot taken.
func (cl *Class) mayBindEarly(t *ready.Ticket) bool {
	if (!isPooled(t) || nodeOf(t).site == nil) && cl.Shared() && float64(cl.unbound()) < cl.clusterSlots() {
		return false
	}
	if isPooled(t) && cl.isCritical(nodeOf(t)) {
		return false
	}
	return cl.pool == nil || cl.pl.step.Now.Sub(cl.pool.criticalAt) > 2*msg.ShortRun
}

// Take awards the next task to this machine.
func (cl *Class) Take(a *msg.Assigned) { cl.award(cl.nextHere(), &cl.here, a) }

// nextHere is the task that a slot on this machine would get, or nil.
func (cl *Class) nextHere() *ready.Ticket {
	if cl.pool == nil || len(cl.pool.loaded) == 0 {
		return cl.pick(nil)
	}
	return cl.pick(&cl.siteAt(&cl.pl.self).local)
}

// chosen is a msg.Backlog of one task.
type chosen struct {
	class *Class
	task  *ready.Ticket
}

func (c *chosen) Len() int             { return 1 }
func (c *chosen) Next() msg.NextTask   { return describe(c.task) }
func (c *chosen) MayGoAhead() bool     { return false }
func (c *chosen) Take(a *msg.Assigned) { c.class.award(c.task, &c.class.here, a) }

// give uses a slot of the class for a task, which may be of another class of the pool. It reports false if
// this machine cannot start the task after all.
func (cl *Class) give(t *ready.Ticket, to *target) bool {
	pl := cl.pl
	if cl.rebuildIfLost(t) {
		return true
	}
	if to.peer.rtt <= cl.near().limit {
		cl.nearAt = pl.step.Now
	}
	if to != &cl.here {
		to.assign(t)
		return true
	}
	if describe(t) != cl.Next() && !cl.home.Room(describe(t)) {
		return false
	}
	pl.starting = chosen{cl.classOf(t), t}
	started := pl.starting.class.home.Start(&pl.starting)
	pl.starting = chosen{}
	if started {
		cl.endWait()
	}
	return started
}

// rebuildIfLost hands a task back to its owner if one of its arguments must be made again first.
func (cl *Class) rebuildIfLost(t *ready.Ticket) bool {
	if !cl.owner.Lost(t) {
		return false
	}
	cl.classOf(t).Remove(t)
	cl.owner.Rebuild(t)
	return true
}

// award gives a ready task to a peer, which may be this one.
func (cl *Class) award(t *ready.Ticket, to *target, a *msg.Assigned) {
	p, wasPooled := to.peer, isPooled(t)
	if wasPooled && cl.isCritical(nodeOf(t)) {
		cl.pool.criticalAt = cl.pl.step.Now
	}
	cl.dequeue(t)
	cl.rerank()
	cl.endWait()
	cl.count(p.id, 1)
	cl.setRunning(t, p.id)
	to.bid.FreeGPUs -= cl.opts.GPU
	if t.Reads && len(cl.pl.peers) > 0 {
		hasWorker := to.bid.Warm > 0 || to.sent > uint64(to.inflight)
		cl.pl.beginTransfers(cl.inputs(t), p, hasWorker && cl.opts.Actor == nil, nil)
	}
	if cl.pool != nil {
		cl.pool.countStart()
	}
	if n := nodeOf(t); n != nil {
		n.setWork(0)
	}
	if wasPooled {
		nodeOf(t).enterSite(cl.siteAt(p))
	}
	if wasPooled && cl.Shared() {
		cl.siteAt(p).takeStretch(nodeOf(t))
	}
	cl.owner.Award(t, p.id, a)
}

// rerank tells the ranking what the class needs now. Call it after each change of the ready tasks, or of
// where they can run.
func (cl *Class) rerank() {
	need := rank.Need{NextTask: cl.Next(), Tasks: cl.Len()}
	if need.Tasks > 0 {
		here := cl.atHome()
		need.Wanted, need.Excluded = here || cl.Shared(), cl.excludedPeers()
		need.Kind = cl.placesHash()
		// Pooled tasks may leave a free slot unused, so they must not suspend classes that would use it.
		if cl.queue.Len() == 0 {
			need.Kind = rank.Mix(need.Kind, 0)
		}
		if cl.limit != nil {
			need.Kind = rank.Mix(need.Kind, cl.limit.serial)
		}
		if cl.nextExempt() != nil { // It may find room where a class of its kind finds none.
			need.Wanted, need.Kind = true, rank.Mix(need.Kind, uint64(cl.id))
		}
		if here {
			need.Uses = cl.uses
			need.Kind++ // The hash covers only other peers, and must differ if this one can run the tasks too.
		}
	} else {
		cl.narrowAgain()
	}
	cl.pl.ranking.Update(&cl.entry, need)
	if !need.Wanted {
		cl.Suspend()
	}
}

// Turn places one ready task, here or at another peer, and reports whether there was room.
func (cl *Class) Turn() bool {
	cl.pl.inputsOf = nil
	if cl.rebuildIfLost(cl.head()) {
		return true
	}
	if cl.AtLimit() {
		cl.Suspend()
		return false
	}
	if cl.opts.Generator {
		cl.correctCalls()
	}
	fits := cl.atHome() && cl.home.Room(cl.Next()) // whether a task could start on this peer now
	placed := cl.retries.Len() > 0 && cl.placeRetry(fits)
	switch {
	case placed:
	case cl.pool != nil && cl.pool.waiting > 0:
		placed = cl.placePooled(fits)
	case cl.queue.Len() > 0:
		placed = cl.placeAnywhere(cl.queue.Head(), fits)
	}
	placed = placed || cl.placeExempt() || cl.placeAtIdlePeer(fits)
	if !placed {
		cl.keepWaiting()
		cl.lookForIdlePeers()
		cl.widen()
	}
	return placed
}

// SendAhead prepares the next tasks once all slots are used. It prefetches their inputs, queues short ones
// behind those that run, and calls the peers for which tasks wait.
func (cl *Class) SendAhead() {
	if cl.AtLimit() {
		return
	}
	if po := cl.pool; po != nil && po.placesChanged {
		cl.reviewSites()
	}
	if po := cl.pool; po != nil && len(po.changed) > 0 {
		cl.prepareSites()
	}
	if cl.Len() > 0 {
		cl.home.SendAhead(&cl.entry, cl)
	}
	if cl.pooled.Len() > 0 && len(cl.pool.loaded) > 0 {
		cl.callSites()
		cl.callThieves()
	}
}

// Suspend gives up the claims and offers that were kept for the class, when it gets no turns or has no use
// for them. Other peers are told at the end of the step.
func (cl *Class) Suspend() {
	cl.endWait()
	cl.nextCall, cl.backoff = time.Time{}, 0
	if cl.calling || len(cl.open) > 0 {
		cl.pl.withOffers = append(cl.pl.withOffers, cl)
	}
}

// placeAnywhere gives a task that waits for no particular peer to the best bid. It reports false when the
// task has to wait.
func (cl *Class) placeAnywhere(t *ready.Ticket, fits bool) bool {
	if !cl.Shared() || fits && cl.startsHere(t) {
		return fits && cl.give(t, &cl.here)
	}
	if to := cl.nearTarget(t, fits); to != nil {
		return cl.give(t, to)
	}
	// No peer near by has room. A far one may do, unless bids are still awaited.
	if cl.asking == nil && cl.placeFar() {
		return true
	}
	cl.callForBids()
	return false
}

// nearTarget is the best place near by; nil if there is none, or bids are still awaited.
func (cl *Class) nearTarget(t *ready.Ticket, fits bool) *target {
	if cl.asking == nil && cl.shouldAsk(t) {
		cl.callForBids()
	}
	if cl.awaitsBids() {
		return nil
	}
	if to := cl.choose(t, fits); to != nil {
		cl.decide(t, to, "")
		return to
	}
	if isPooled(t) {
		return nil
	}
	return cl.aheadTarget(t)
}

// shouldAsk reports whether peers are to be asked before a task gets its place:
// if nobody has room that is known of, if the strategy compares all, or if its
// arguments are somewhere else.
func (cl *Class) shouldAsk(t *ready.Ticket) bool {
	if len(cl.open) > 0 && !cl.needsAllBids() && cl.inputs(t).missingAt(&cl.pl.self) <= largeInputs {
		far := cl.near().limit
		for _, to := range cl.open {
			if to.free(cl.pl.step.Now) > 0 && to.peer.rtt <= far && !cl.shuns(to.peer) {
				return false
			}
		}
	}
	return len(cl.unasked()) > 0
}

// startsHere reports whether a task starts here without a call for bids. It must have no special
// wishes, have its arguments here, and leave half of the CPUs free.
func (cl *Class) startsHere(t *ready.Ticket) bool {
	pl := cl.pl
	if cl.isLastResort(&pl.self) || (cl.shuns(&pl.self) || cl.packsGPUs()) && !cl.asksFor(&pl.self) {
		return false
	}
	switch cl.opts.Strategy.Kind {
	case model.StrategyDefault, model.StrategyLabels:
		if cl.opts.Strategy.Prefer != "" {
			return cl.prefers(&pl.self)
		}
	case model.StrategyAffinity:
		return cl.opts.Strategy.Peer == pl.cfg.Self
	default:
		return false
	}
	if cl.inputs(t).missingAt(&pl.self) > largeInputs {
		return false
	}
	if pl.cfg.Resources.CPU == 0 || cl.opts.CPU == 0 {
		return true
	}
	return cl.home.Bid().Used+cl.opts.CPU.Float()/pl.cfg.Resources.CPU.Float() <= 0.5
}

// largeInputs is the size, in bytes, above which stored arguments are worth placing a task for. A
// task that lacks more than this here is not started here without a call for bids.
const largeInputs = 256 << 10
