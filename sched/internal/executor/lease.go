package executor

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/rank"
)

// An owner at another peer answers only after a round trip, so slots are kept for it in two ways. An
// offer is a slot that a bid has promised. A lease is a slot whose task has ended: it promises
// nothing, and gives way to anybody who lacks room, but see keepsLeasesFrom.

// offerFor is how long an offered slot is held.
const offerFor = 2 * time.Second

// whyNoBid says why this peer offers the class no slots at all. It is "" if it may, now or later.
func (cl *Class) whyNoBid() string {
	if cl.job.evacuates() {
		return "it is draining"
	}
	return cl.refusal
}

// offer reserves one slot for the call, which the bid at the end of the step names.
func (cl *Class) offer() {
	x := cl.x
	cl.offers = append(cl.offers, cl.led.reserve(&cl.demand, &cl.job.share))
	cl.childCame(cl.next())
	cl.call.Want--
	cl.call.Overdue = false
	cl.claimMet()
	cl.rerank()
	cl.newOffers++
	if cl.newOffers > 1 {
		return
	}
	cl.expireOffersLater()
	if !cl.mustBid {
		x.bidding = append(x.bidding, cl)
	}
}

func (cl *Class) expireOffersLater() {
	x := cl.x
	cl.offersUntil = x.step.Now.Add(offerFor)
	x.step.After(offerFor, func() {
		if len(cl.offers) > 0 && !x.step.Now.Before(cl.offersUntil) {
			cl.offers.releaseAll()
			cl.reportSlotsLater()
		}
	})
}

// TakeSlotOf turns an offer or a lease of another class of the job into an offer for this one. It does
// nothing if other is nil, has no slot any more, or needs other resources.
func (cl *Class) TakeSlotOf(other *Class) {
	if other == nil || other.job != cl.job || !other.hasSlot() || cl.group != nil || other.group != nil {
		return
	}
	needsSame := slices.Equal(cl.demand.amounts, other.demand.amounts) && cl.demand.takesSameDevices(&other.demand)
	if cl.refusal != "" || !needsSame {
		return
	}
	slot := other.takeSlot()
	slot.demand = &cl.demand
	cl.offers = append(cl.offers, slot)
	cl.expireOffersLater()
}

// Flush ends a step: it tells owners what they have here, and answers calls.
func (x *Executor) Flush() {
	if len(x.bidding)+len(x.reporting) == 0 {
		return
	}
	for _, cl := range x.reporting {
		cl.mustReportSlots = false
		if !cl.job.ended && !cl.job.local {
			s := msg.Stand{Class: cl.number, Slots: len(cl.leases), Running: cl.active, Seen: cl.seen}
			s.StoredPercent = int(100 * x.storeUsed)
			x.host.Stand(cl.job.id, s)
		}
	}
	for _, cl := range x.bidding {
		if cl.job.ended || !cl.mustBid && cl.newOffers == 0 {
			continue
		}
		b := cl.Bid()
		b.Round, b.Class, b.Slots = cl.call.Round, cl.number, cl.newOffers
		if b.Slots == 0 {
			b.Reason = cl.whyNoBid()
		}
		cl.mustBid, cl.newOffers = false, 0
		x.host.Send(cl.job.id, &b)
	}
	clear(x.bidding)
	clear(x.reporting)
	x.bidding, x.reporting = x.bidding[:0], x.reporting[:0]
}

// reportSlotsLater has Flush tell the owner how many leases and tasks the class has here.
func (cl *Class) reportSlotsLater() {
	if !cl.mustReportSlots && !cl.isPrivate() {
		cl.mustReportSlots = true
		cl.x.reporting = append(cl.x.reporting, cl)
	}
}

// Bid describes the machine, without offering slots. Leases do not count as used.
func (cl *Class) Bid() msg.Bid {
	x := cl.x
	b := msg.Bid{Program: cl.job.program, Stored: x.storeUsed}
	for _, w := range x.order {
		if w.state == idle && w.job == cl.job && w.key.env == cl.env {
			b.Warm++
		}
	}
	for i := range cl.demand.devices {
		if n := &cl.demand.devices[i]; n.resource == model.GPU {
			b.FreeGPUs = n.q*model.Quantity(len(cl.offers)+len(cl.leases)) + x.led.freeOf(n)
		}
	}
	used := x.led.total[cpu] - x.led.free[cpu]
	for _, o := range x.leased {
		used -= o.demand.cpu * model.Quantity(len(o.leases))
	}
	if used > 0 {
		b.Used = float64(used) / float64(x.led.total[cpu])
	}
	return b
}

// dismissOwner ends the owner's call for bids, its offers and its leases. Its tasks stay.
func (cl *Class) dismissOwner() {
	cl.Free()
	cl.endLeases()
}

// hasSlot reports whether an offer or a lease holds resources for the class's next task.
func (cl *Class) hasSlot() bool { return len(cl.leases)+len(cl.offers) > 0 }

// takeSlot takes an offer, else a lease, else free resources. The owner may have meant the other kind.
// A lease that is left over gives way, but an offer would be idle until it runs out.
func (cl *Class) takeSlot() reservation {
	switch {
	case len(cl.offers) > 0:
		return cl.offers.pop()
	case len(cl.leases) > 0:
		if len(cl.leases) == 1 {
			cl.x.leased = without(cl.x.leased, cl)
		}
		return cl.leases.pop()
	}
	return cl.led.reserve(&cl.demand, &cl.job.share)
}

// mayLease reports whether a slot that falls free stays with its owner. If anybody else wants it,
// the ranking decides, unless all those are other users who are ahead.
func (cl *Class) mayLease() bool {
	x := cl.x
	if cl.job.local || cl.isPrivate() {
		return false
	}
	if cl.job.ended || cl.queue.Len() > 0 || x.phase() != msg.Serving || cl.opts.MaxCalls > 0 {
		return false
	}
	return cl.isOwedSlot() || x.ranking.Rival(&cl.entry, cl.demand.uses) == rank.NoRival
}

// freeSlot makes a lease of a slot whose task ended, or releases it.
func (cl *Class) freeSlot(slot *reservation) {
	x := cl.x
	if !slot.held() || slot.lent || slot.ledger.closed() || !cl.mayLease() {
		slot.release()
		return
	}
	if len(cl.leases) == 0 {
		if len(x.leased) == maxLeased {
			x.leased[0].revokeLeases()
		}
		x.leased = append(x.leased, cl)
	}
	cl.leases = append(cl.leases, slot.move())
	cl.leasesUntil = x.step.Now.Add(msg.LeaseIdle)
	if !cl.leaseTimed {
		cl.leaseTimed = true
		x.step.After(msg.LeaseIdle, cl.leaseDue)
	}
}

// maxLeased bounds the classes that have leases. Resources do not, since a class may ask for none.
const maxLeased = 64

// leaseDue is a timer. It ends the class's leases if none was added for msg.LeaseIdle.
func (cl *Class) leaseDue() {
	if rest := cl.leasesUntil.Sub(cl.x.step.Now); rest > 0 && len(cl.leases) > 0 {
		cl.x.step.After(rest, cl.leaseDue)
		return
	}
	cl.leaseTimed = false
	cl.endLeases()
}

// makeRoom reports whether a demand fits the ledger, and if not, which resource is short. If it does not
// fit at first, the leases that use its resources are ended, but for those of the class except, and of its job's
// classes that have fewer places.
func (x *Executor) makeRoom(l *ledger, d *demand, except *Class) (fits bool, lacks string) {
	fits, lacks = l.fits(d)
	if fits || len(x.leased) == 0 {
		return fits, lacks
	}
	for _, cl := range slices.Clone(x.leased) {
		isKept := except != nil && (cl == except || cl.entry.HasFewerPlaces(&except.entry))
		if !isKept && !cl.keepsLeasesFrom(except) && cl.demand.uses&d.uses != 0 {
			cl.revokeLeases()
		}
	}
	return l.fits(d)
}

// revokeLeases ends the class's leases before their time, and tells the owner.
func (cl *Class) revokeLeases() {
	cl.endLeases()
	cl.reportSlotsLater()
}

func (cl *Class) endLeases() {
	if len(cl.leases) > 0 {
		cl.leases.releaseAll()
		cl.x.leased = without(cl.x.leased, cl)
	}
}
