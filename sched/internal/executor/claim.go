package executor

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

// Small tasks take each resource as it falls free, so a large one would never find enough. A class
// that has waited too long therefore gets a claim, from its owner here or at another peer: others
// may then take only what leaves enough for it.
//
// A claim must not keep the machine idle behind a task that runs for hours. So a class may backfill:
// it goes ahead while the claim could not be met anyway, because of tasks that have run much longer
// than its own do. When those end, only shorter ones are in the way, and they are waited for.
const (
	// backfillFactor says when a task counts as long-running, for a class that wants to backfill:
	// at so many times the longest run of that class.
	backfillFactor = 2
	// backfillLeast is the least time after which a task counts as long-running.
	backfillLeast = time.Second

	// unfairAfter is how long a claim of a job that holds more than its share leaves slots to the others.
	unfairAfter = time.Minute

	whyClaimed = "resources (the free ones are reserved for a task that has waited longer)"
)

// claim is a class's right to the resources that fall free, until there is enough for one task.
type claim struct {
	class *Class
	// next describes the task for which resources are set aside.
	next msg.NextTask

	// longest is the longest run that has ended here while the claim stood. It is the guess for a
	// class that has not run yet.
	longest time.Duration

	// since is when the claim was made. patience is that of a request for bundles, which has waited before.
	since    time.Time
	patience time.Duration

	// collects says that the claim has kept resources from another user's smaller tasks. It then goes on doing
	// so, although that lowers the other user's share.
	collects bool
}

// Claim sets room aside for the class's next task, until that has a slot or Unclaim is called. A
// claim that is made again keeps its place among the others.
func (cl *Class) Claim(next msg.NextTask) {
	if cl.claim == nil {
		cl.claim = &claim{class: cl, since: cl.x.step.Now}
		at := slices.IndexFunc(cl.x.claims, func(c *claim) bool { return cl.entry.Outranks(&c.class.entry) })
		if at < 0 {
			at = len(cl.x.claims)
		}
		cl.x.claims = slices.Insert(cl.x.claims, at, cl.claim)
	}
	cl.claim.next = next
}

// Unclaim ends the class's claim, if it has one.
func (cl *Class) Unclaim() {
	if cl.claim != nil {
		cl.dropClaim()
	}
}

func (cl *Class) dropClaim() {
	cl.x.claims = without(cl.x.claims, cl.claim)
	cl.claim = nil
	cl.x.ranking.Retry()
}

// claimMet ends the class's claim because it has a slot. If that was the oldest of its job, the job's
// other claims go behind those of other jobs, so that a job gains nothing by having many classes.
// The same holds for a user with many jobs.
func (cl *Class) claimMet() {
	if cl.claim == nil {
		return
	}
	cl.sendBehind(func(c *claim) bool { return c.class.job.user == cl.job.user })
	cl.sendBehind(func(c *claim) bool { return c.class.job == cl.job })
	cl.dropClaim()
}

// sendBehind moves some claims to the end, if the class's own is the first of them.
func (cl *Class) sendBehind(chosen func(*claim) bool) {
	x := cl.x
	if x.claims[slices.IndexFunc(x.claims, chosen)] == cl.claim {
		moved := slices.DeleteFunc(slices.Clone(x.claims), func(c *claim) bool { return !chosen(c) })
		x.claims = append(slices.DeleteFunc(x.claims, chosen), moved...)
	}
}

// slotWasHeld notes that a task of the class held its slot for d. The longest such time is the estimate
// of how long a task would delay a claim: see backfills.
func (cl *Class) slotWasHeld(d time.Duration) {
	cl.longest = max(cl.longest, d)
	cl.x.ranking.NoteRun(&cl.job.share, d)
	for _, c := range cl.x.claims {
		c.longest = max(c.longest, d)
	}
}

// yields reports whether a task of the class must leave its slot to a claim. held says that the slot
// is out of the ledger already.
func (cl *Class) yields(next msg.NextTask, held bool) bool {
	older := true
	for _, c := range cl.x.claims {
		if c == cl.claim {
			older = false
			continue
		}
		if c.binds(cl, next, older) && cl.led.deprives(&cl.demand, &c.class.demand, held) && !c.backfills(cl, next) {
			return true
		}
	}
	return false
}

// binds reports whether a class has to respect the claim. older is false if that class has an earlier
// claim of its own. Deeper tasks of the same job never yield, since their parents wait for them.
func (c *claim) binds(cl *Class, next msg.NextTask, older bool) bool {
	claimant := c.class
	switch {
	case cl.led != claimant.led:
		return false
	case cl.job == claimant.job && next.Depth > c.next.Depth:
		return false
	case claimant.crowded(c.next) || claimant.awaitsWorker() || claimant.keptForPaused(c.next):
		return false
	case claimant.exceedsMemory(false) || claimant.pilesUp(c.next):
		return false
	case cl.entry.Outranks(&claimant.entry) || c.leavesToRanking(cl):
		return false
	}
	return older
}

// leavesToRanking reports whether a class may pass the claim because its job is owed the slot. That holds
// if the slot would do for the claimant too, so that nothing has to be collected, or if the claimant's user is ahead.
func (c *claim) leavesToRanking(cl *Class) bool {
	needs, takes := &c.class.demand, &cl.demand
	needsMore := needs.gpu > takes.gpu ||
		slices.ContainsFunc(needs.amounts, func(a amount) bool { return a.q > takes.of(a.index) })
	if needsMore {
		c.collects = c.collects || cl.job.user != c.class.job.user && !c.isAheadOf(cl)
		return !c.collects && c.isAheadOf(cl)
	}
	if c.isAheadOf(cl) || cl.job.user != c.class.job.user && cl.x.ranking.IsDeferred(&c.class.job.share) {
		return true
	}
	hasWaitedLong := cl.x.step.Now.Sub(c.since) >= unfairAfter+backfillFactor*c.longest
	// Within a job, the slot is owed to the class that fewer peers can run.
	return !hasWaitedLong && (cl.job.share.GoesBefore(&c.class.job.share) || cl.entry.HasFewerPlaces(&c.class.entry))
}

// backfills reports whether the claim will still be waiting when a task of cl has ended. It will if
// long-running tasks are in its way, or blocked ones that may be waiting for that very task.
func (c *claim) backfills(cl *Class, next msg.NextTask) bool {
	x, longest := cl.x, cl.longest
	if cl.runs == 0 {
		longest = c.longest
	}
	longAgo := x.step.Now.Add(-max(backfillFactor*longest, backfillLeast)).UnixNano()
	// A new actor or bundle would keep its room, so it does not pass a claim that young ones are in the way of.
	wouldStay, patience := cl.isActor() || cl.isBundles, max(c.patience, x.step.Now.Sub(c.since)/2)
	later := cl.led.emptied()
	for w := range x.allWorkers {
		a := w.holder()
		if a == nil || a.slot.ledger != cl.led {
			continue
		}
		mayBeParent := w.state == blocked && w.job == cl.job && a.Depth < next.Depth
		stays := a.reservedAt < longAgo
		if wouldStay && a.class.isActor() {
			stays = !x.mayEndSoon(msg.When(a.ticket.Since), patience)
		}
		if mayBeParent || stays {
			later.add(&a.slot, -1)
		}
	}
	for _, b := range x.bundles {
		if wouldStay && !b.closed && cl.led == x.led && x.mayEndSoon(b.since, patience) {
			later.add(&b.slot, 1)
		}
	}
	fits, _ := later.fits(&c.class.demand)
	return !fits
}

// holder is the worker's attempt that has a slot; nil if there is none.
func (w *worker) holder() *attempt {
	if len(w.queue) > 0 {
		return w.queue[0]
	}
	return w.bound
}

// deprives reports whether a slot for d leaves too little for other, of a resource that both want.
// held says that the slot is taken already; if not, d must fit.
func (l *ledger) deprives(d, other *demand, held bool) bool {
	if d.uses&other.uses == 0 {
		return false
	}
	var taken []int // the devices that the slot may have
	if held {
		for _, n := range d.devices {
			taken = append(taken, n.among...)
		}
	} else {
		trial := reservation{demand: d, devices: l.pickAll(d)}
		for _, share := range trial.devices {
			taken = append(taken, share.index)
		}
		l.add(&trial, -1)
		defer l.add(&trial, 1)
	}
	for _, a := range d.amounts {
		if l.free[a.index] < other.of(a.index) {
			return true
		}
	}
	return l.lacksOneOf(other, taken)
}
