package place

import (
	"slices"

	"github.com/raygo/raygo/internal/msg"
)

// This file matches the slots that a class has been offered with the tasks of its pool.

// placePooled is the turn of a class whose pool has tasks. A slot gets a task that waits at its peer, or
// else one that can run anywhere, or else one that it steals.
func (cl *Class) placePooled(fits bool) bool {
	po, free := cl.pool, cl.freeTargets(fits)
	if po.placesChanged {
		cl.reviewSites()
	}
	po.resumeLoads()
	if len(free) > 0 && po.plan.surveys.isDue(cl.pl.step.Now) {
		po.plan.survey(po)
	}
	if len(free) > 0 {
		po.settleAnywhere()
	}
	if len(free) > 0 && len(po.loaded) > 0 && po.isOldestsTurn() {
		cl.siteAt(free[0].peer).stealStranded()
	}
	for _, to := range free {
		if n := cl.nextAt(to.peer); n != nil && cl.giveOwn(n, to) {
			return true
		}
	}
	unbound := cl.pick(nil)
	if unbound != nil && (cl.rebuildIfLost(unbound) || cl.placeAnywhere(unbound, fits)) {
		return true
	}
	// A full store here refuses a source that went first, and admits a reader.
	if n := po.anywhere.first(); fits && !cl.Shared() && n != nil && n.reads && cl.give(n.ticket, &cl.here) {
		return true
	}
	if unbound == nil || cl.asking == nil {
		for _, to := range free {
			if n := cl.lastResortAt(to.peer); n != nil && cl.giveOwn(n, to) {
				return true
			}
		}
	}
	if len(free) > 0 {
		cl.pl.withOffers = append(cl.pl.withOffers, cl)
	}
	return false
}

// freeTargets lists some targets that have room now.
func (cl *Class) freeTargets(fits bool) (free []*target) {
	if fits {
		free = append(free, &cl.here)
	}
	for _, to := range cl.open {
		if to.free(cl.pl.step.Now) > 0 && cl.runsAt(to.peer) {
			free = append(free, to)
		}
	}
	return free
}

// nextAt is the task of its own site that a peer should run now. It is nil if there is none, or if one for
// any peer goes first.
func (cl *Class) nextAt(p *peer) *node {
	st := cl.pool.sites[p]
	if st == nil || st.len() == 0 {
		return nil
	}
	st.prefetchOwn()
	t := cl.pick(&st.local)
	// Further loads would fill the store while the readers wait for the network.
	isBehind := p.stored > msg.StoreCrowded || float64(st.lacking.len) > behindPerSlot*st.slots
	if isBehind && st.arriving.len > 0 && (t == nil || !t.Reads && isPooled(t)) {
		return st.arriving.first()
	}
	if t == nil || !isPooled(t) || nodeOf(t).site != st {
		return nil
	}
	return nodeOf(t)
}

// behindPerSlot is how many readers for each slot may wait for their turn on the network before loads pause.
const behindPerSlot = 4

// lastResortAt finds a task for a slot that would otherwise stay idle, or returns nil.
func (cl *Class) lastResortAt(p *peer) *node {
	st := cl.siteAt(p)
	for st.local.len == 0 {
		n := st.findTheft(0)
		if n == nil {
			return nil
		}
		st.steal(n)
	}
	if n := st.local.first(); !n.pause() {
		return n
	}
	return nil
}

// giveOwn gives a task to the peer at whose site it waits.
func (cl *Class) giveOwn(n *node, to *target) bool {
	if n.class.expectedRun() > explainAbove {
		cl.decide(n.ticket, to, n.whyHere())
	}
	return cl.give(n.ticket, to)
}

// prepareSites prefetches and sends ahead for the sites at which something has changed.
func (cl *Class) prepareSites() {
	po := cl.pool
	cl.pl.inputsOf = nil
	for len(po.changed) > 0 {
		last := len(po.changed) - 1
		st := po.changed[last]
		po.changed = slices.Delete(po.changed, last, last+1)
		if cl.Shared() && cl.runsAt(st.peer) {
			hadLocal := st.local.len > 0
			st.prefetchOwn()
			st.prefetchOthers()
			cl.sendAheadTo(st)
			if !hadLocal && st.local.len > 0 {
				cl.pl.ranking.Retry()
			}
		}
		st.isChanged = false
	}
}

// hasUseFor reports whether the class would take a slot at a peer, which may be this one.
func (cl *Class) hasUseFor(p *peer) bool {
	if cl.pick(nil) != nil || cl.retryFor(p) != nil {
		return true
	}
	if cl.pool == nil || len(cl.pool.loaded) == 0 {
		return false
	}
	st := cl.siteAt(p)
	return st.local.len > 0 || st.findTheft(0) != nil
}

// callSites has a call stand at the peers for which tasks wait. No round is needed, since nothing is compared.
func (cl *Class) callSites() {
	po := cl.pool
	for i := 0; i < min(len(po.loaded), askAtMost); i++ {
		cl.sitesCursor++
		st := po.loaded[cl.sitesCursor%len(po.loaded)]
		if st.len() == st.lacking.len { // The last prefetchOwn has stopped at its bound.
			st.prefetchOwn()
		}
		if st.local.len > 0 && cl.mayCall(st.peer) {
			cl.callAt(st.peer)
		}
	}
}

// callThieves calls the peers that should steal a task if they have room. Waiting makes more thefts
// worthwhile, so it looks again after a while.
func (cl *Class) callThieves() {
	po, peers, now := cl.pool, cl.feasible(), cl.pl.step.Now
	if now.Before(cl.thievesAt) {
		return
	}
	calls := 0
	for range min(len(peers), askAtMost) {
		cl.thievesCursor++
		p := peers[cl.thievesCursor%len(peers)]
		if cl.mayCall(p) && cl.siteAt(p).len() == 0 && cl.siteAt(p).findTheft(0) != nil {
			cl.callAt(p)
			calls++
		}
		if cl.pl.samples() && calls >= po.waiting {
			break
		}
	}
	pause := searchAgainMost
	for _, st := range po.loaded[:min(len(po.loaded), searchSites)] {
		pause = min(pause, max(now.Sub(st.lastStart)/4, searchAgainLeast))
	}
	cl.thievesAt = now.Add(pause)
	cl.pl.wake(pause)
}

// mayCall reports whether p is another peer, at which the class has neither a call nor a slot. The call of
// another class of the pool does as well, if it asks for the same.
func (cl *Class) mayCall(p *peer) bool {
	serves := func(to *target) bool {
		return to != nil && to.class.entry.Active() && to.class.pool == cl.pool && to.class.Next() == cl.Next() &&
			(to.callStands() || to.free(cl.pl.step.Now) > 0)
	}
	return p != &cl.pl.self && !serves(cl.targets[p]) && !serves(cl.siteAt(p).caller)
}

func (cl *Class) callAt(p *peer) {
	to := cl.targetAt(p)
	cl.siteAt(p).caller = to
	to.call(&msg.Call{Want: min(cl.pool.waiting, msg.MaxWant), Quiet: true})
}
