package executor

import (
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

const (
	reserveFor = 2 * time.Second        // an offered slot is held so long
	leaseTurn  = 100 * time.Millisecond // an owner keeps its slots so long while others wait
)

// Called takes another peer's call for bids. Flush answers it with what was reserved by then.
func (cl *Class) Called(m *msg.Call) {
	x := cl.x
	cl.number, cl.call = m.Class, *m
	if cl.mustBid = !m.Quiet || cl.whyNoBid() != ""; cl.mustBid {
		x.bidding = append(x.bidding, cl)
	}
	if cl.whyNoBid() != "" || m.Want <= 0 {
		cl.call.Want = 0
		return
	}
	cl.call.Want, cl.callUntil = min(m.Want, msg.MaxWant), x.step.Now.Add(msg.StandFor)
	if m.Brief {
		cl.callUntil = x.step.Now.Add(msg.BriefFor)
	}
	cl.list()
}

// whyNoBid is "" if slots may be offered, now or later.
func (cl *Class) whyNoBid() string {
	if cl.x.draining {
		return "it is draining"
	}
	return cl.refusal
}

// reserve sets one slot aside, to be offered.
func (cl *Class) reserve() {
	x := cl.x
	cl.reserved = append(cl.reserved, x.led.take(&cl.demand))
	cl.call.Want--
	if cl.offer++; cl.offer > 1 {
		return
	}
	cl.reservedUntil = x.step.Now.Add(reserveFor)
	x.step.After(reserveFor, func() {
		if len(cl.reserved) > 0 && !x.step.Now.Before(cl.reservedUntil) {
			cl.unreserve()
			cl.oweStand()
		}
	})
	if !cl.mustBid {
		x.bidding = append(x.bidding, cl)
	}
}

// Flush ends a step: it answers calls, and tells owners what they have here.
func (x *Executor) Flush() {
	if len(x.bidding)+len(x.standing) == 0 {
		return
	}
	for _, cl := range x.bidding {
		if cl.job.ended || !cl.mustBid && cl.offer == 0 {
			continue
		}
		b := cl.Bid()
		if b.Round, b.Class, b.Slots = cl.call.Round, cl.number, cl.offer; b.Slots == 0 {
			b.Reason = cl.whyNoBid()
		}
		cl.mustBid, cl.offer = false, 0
		x.host.Send(cl.job.id, &b)
	}
	for _, cl := range x.standing {
		if cl.mustStand = false; !cl.job.ended && !cl.job.local {
			s := msg.Stand{Class: cl.number, Slots: len(cl.lease), Running: cl.active, Seen: cl.seen}
			x.host.Stand(cl.job.id, s)
		}
	}
	clear(x.bidding)
	clear(x.standing)
	x.bidding, x.standing = x.bidding[:0], x.standing[:0]
}

func (cl *Class) oweStand() {
	if !cl.mustStand {
		cl.mustStand = true
		cl.x.standing = append(cl.x.standing, cl)
	}
}

// Bid describes the machine, without offering slots. Idle leases do not count as used.
func (cl *Class) Bid() msg.Bid {
	x := cl.x
	b := msg.Bid{Program: cl.job.program, Stored: x.storeUsed}
	for _, w := range x.order {
		if w.state == idle && w.job == cl.job && w.key.env == cl.env {
			b.Warm++
		}
	}
	used := x.led.total[cpu] - x.led.free[cpu]
	for _, o := range x.leased {
		used -= o.demand.cpu * raygo.Quantity(len(o.lease))
	}
	if used > 0 {
		b.Used = float64(used) / float64(x.led.total[cpu])
	}
	return b
}

// Assign takes tasks from another peer. Those that cannot be taken are reported as not started.
func (cl *Class) Assign(m *msg.Assign) {
	x, j := cl.x, cl.job
	cl.number = m.Class
	for i := range m.Tasks {
		t := &m.Tasks[i]
		if t.Task.Job() != j.id {
			continue // a report would go to the owner of another job
		}
		cl.seen++
		if j.ended || x.draining || j.attempts[t.Task] != nil || x.guests >= x.cfg.MaxTasks {
			x.host.Report(msg.TaskResult{Task: t.Task, Award: t.Award, Status: raygo.StatusNotStarted})
			cl.oweStand()
			continue
		}
		if cl.active == 0 && len(cl.lease) == 0 {
			cl.leaseSince = x.step.Now
		}
		a := cl.newAttempt()
		a.Assigned = *t
		a.admit()
		cl.enqueue(a, false)
		cl.warmUp()
	}
	if !m.More {
		cl.call.Want = 0
	}
}

func (cl *Class) enqueue(a *attempt, front bool) {
	a.state = raygo.PendingNodeAssignment
	cl.queue.Push(&a.ticket, front)
	cl.list()
	if !cl.returnTimed {
		cl.returnTimed = true
		cl.x.step.After(min(msg.ReturnAfter, cl.returnAfter()), cl.returnDue)
	}
}

// returnAfter is how long an assigned task may wait here for room. Only the owner can end a task
// whose PendingTimeout is over, so such a task goes back several times within it.
func (cl *Class) returnAfter() time.Duration {
	wait := max(msg.ReturnAfter, 2*cl.mean)
	if limit := cl.opts.PendingTimeout; limit > 0 {
		wait = min(wait, max(limit/4, recallAfter))
	}
	return wait
}

// returnDue hands back tasks that have found no room for too long. Their owner may know better.
func (cl *Class) returnDue() {
	limit := cl.returnAfter()
	for t := cl.queue.Head(); t != nil; t = cl.queue.Head() {
		if waited := time.Duration(cl.x.step.Now.UnixNano() - t.Since); waited < limit {
			cl.x.step.After(limit-waited, cl.returnDue)
			return
		}
		attemptOf(t).end(msg.TaskResult{Status: raygo.StatusNotStarted})
	}
	cl.returnTimed = false
}

// Recall hands back up to n assigned tasks that have no slot yet, the last ones first.
func (cl *Class) Recall(n int) {
	cl.handBack(n)
	cl.oweStand()
}

func (cl *Class) handBack(n int) {
	for range min(n, cl.queue.Len()) {
		attemptOf(cl.queue.Tail()).end(msg.TaskResult{Status: raygo.StatusNotStarted})
	}
}

// Free ends the standing call, and frees the slots that were offered.
func (cl *Class) Free() {
	cl.call.Want = 0
	cl.unreserve()
}

func (cl *Class) dropOffers() {
	cl.Free()
	cl.endLease()
}

func (cl *Class) unreserve() {
	for i := range cl.reserved {
		cl.x.led.give(&cl.demand, &cl.reserved[i])
	}
	cl.reserved = cl.reserved[:0]
}

// takeSlot takes a leased slot, else a reserved one, else free resources.
func (cl *Class) takeSlot() grant {
	if n := len(cl.lease); n > 0 {
		g := cl.lease[n-1]
		cl.cutLease(n - 1)
		return g
	}
	if n := len(cl.reserved); n > 0 {
		g := cl.reserved[n-1]
		cl.reserved = cl.reserved[:n-1]
		return g
	}
	return cl.x.led.take(&cl.demand)
}

// mayLease reports whether a slot that falls free stays with its owner: if nobody else waits for
// it, or the owner's turn is not over.
func (cl *Class) mayLease() bool {
	x := cl.x
	if cl.job.local || cl.job.ended || cl.queue.Len() > 0 || x.draining || cl.opts.MaxCalls > 0 {
		return false
	}
	return !slices.ContainsFunc(x.ready, func(o *Class) bool {
		return o != cl && overlap(&cl.demand, &o.demand) && o.wants() &&
			(o.opts.Priority > cl.opts.Priority || x.step.Now.Sub(cl.leaseSince) > leaseTurn)
	})
}

// freeSlot makes a lease of a slot whose task ended, or gives it back to the ledger.
func (cl *Class) freeSlot(g *grant) {
	x := cl.x
	if !g.held || g.lent > 0 || !cl.mayLease() {
		x.led.give(&cl.demand, g)
		return
	}
	if len(cl.lease) == 0 {
		x.leased = append(x.leased, cl)
	}
	cl.lease, *g = append(cl.lease, *g), grant{}
	cl.leaseUntil = x.step.Now.Add(msg.LeaseIdle)
	if !cl.leaseTimed {
		cl.leaseTimed = true
		x.step.After(msg.LeaseIdle, cl.leaseDue)
	}
}

func (cl *Class) leaseDue() {
	if rest := cl.leaseUntil.Sub(cl.x.step.Now); rest > 0 && len(cl.lease) > 0 {
		cl.x.step.After(rest, cl.leaseDue)
		return
	}
	cl.leaseTimed = false
	cl.endLease()
}

// revokeLeases ends the leases of other classes than cl that hold some of d, and reports whether
// there were any.
func (x *Executor) revokeLeases(cl *Class, d *demand) (some bool) {
	for _, o := range slices.Clone(x.leased) {
		if o != cl && overlap(&o.demand, d) {
			o.endLease()
			o.oweStand()
			some = true
		}
	}
	return some
}

func (cl *Class) endLease() {
	for i := range cl.lease {
		cl.x.led.give(&cl.demand, &cl.lease[i])
	}
	cl.cutLease(0)
}

func (cl *Class) cutLease(n int) {
	if cl.lease = cl.lease[:n]; n == 0 {
		cl.x.leased = without(cl.x.leased, cl)
	}
}
