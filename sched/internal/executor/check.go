package executor

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/rank"
)

// Check returns the first breach of the invariants that an executor can break. Tests call it after every
// step.
func (x *Executor) Check() error { return cmp.Or(x.checkLedger(), x.checkWorkers()) }

// checkLedger is invariant 3: what is free and what is held add up to the totals.
func (x *Executor) checkLedger() error {
	slots := map[*rank.Share]int{}
	held := map[*ledger][]reservation{}
	noteHeld := func(all ...reservation) {
		for _, r := range all {
			held[r.ledger] = append(held[r.ledger], r)
			if r.held() && !r.lent {
				slots[r.share]++
			}
		}
	}
	for w := range x.allWorkers {
		if a := w.holder(); a != nil {
			noteHeld(a.slot)
		}
		if w.lastSlot.held() {
			noteHeld(w.lastSlot)
		}
	}
	for _, b := range x.bundles {
		noteHeld(b.slot)
	}
	for _, j := range x.jobs {
		for _, cl := range j.classes {
			noteHeld(cl.offers...)
			noteHeld(cl.leases...)
		}
		if j.share.Slots != slots[&j.share] {
			return fmt.Errorf("job %s counts %d slots and holds %d", j.id, j.share.Slots, slots[&j.share])
		}
	}
	for _, b := range x.bundles {
		if b.closed && b.led.slots == 0 || !b.closed && b.job.ended {
			return fmt.Errorf("bundle %d of group %s has outlived its use", b.index, b.holding.Group)
		}
		if err := b.led.check(held[b.led], b.led.unbundled.deviceFree); err != nil {
			return err
		}
	}
	return x.led.check(held[x.led], wholeDevices(len(x.led.devices)))
}

// check verifies invariant 3 for one ledger: given back, the held reservations make its totals exactly.
func (l *ledger) check(held []reservation, deviceTotal []model.Quantity) error {
	sum := l.clone()
	if slices.ContainsFunc(slices.Concat(l.deviceFree, l.free), func(q model.Quantity) bool { return q < 0 }) {
		return fmt.Errorf("more is held than there is: %+v", sum)
	}
	for i := range held {
		sum.add(&held[i], 1)
	}
	isWhole := slices.Equal(sum.free, l.total) && slices.Equal(sum.deviceFree, deviceTotal) && len(sum.quotas) == 0
	if !isWhole || len(held) != l.slots {
		return fmt.Errorf("what is free and what is held do not add up to the totals: %+v", sum)
	}
	return nil
}

// checkWorkers verifies that every attempt is in one place, and that the counts are true.
func (x *Executor) checkWorkers() error {
	unplaced, running, guests := 0, 0, x.guests
	for _, j := range x.jobs {
		unplaced += len(j.attempts)
		running += j.running
		for _, a := range j.attempts {
			if a.class.hasGuests() {
				guests--
			}
		}
		for _, cl := range j.classes {
			unplaced -= cl.queue.Len()
		}
	}
	countOnWorker := func(a *attempt) {
		running--
		if !a.over {
			unplaced--
		}
	}
	for _, w := range x.actors {
		unplaced -= w.actor.unreported()
	}
	for w := range x.allWorkers {
		if x.workers[w.id] != w || w.state != stopping && w.executes() != (len(w.queue) > 0) {
			return fmt.Errorf("worker %d is %s with %d tasks", w.id, WorkerStates()[w.state], len(w.queue))
		}
		if w.bound != nil {
			countOnWorker(w.bound)
		}
		for i, a := range w.queue {
			countOnWorker(a)
			if a.worker != w || a.slot.held() != (i == 0) {
				return fmt.Errorf("task %s, number %d on worker %d, has the wrong worker or slot", a.Task, i, w.id)
			}
		}
	}
	awaitsStore := x.storeWaiters - x.count(func(w *worker) bool { return w.awaitsStore })
	workers := len(x.workers) - len(x.order) - len(x.actors)
	if off := [...]int{unplaced, running, guests, awaitsStore, workers}; off != [5]int{} {
		return fmt.Errorf("the counts of attempts, running ones, guests, store waiters and workers are off by %v", off)
	}
	return nil
}

// CheckBusy is invariant 4 for a class on a peer that is alone: after a step, no task waits that could
// start. from is as in Start.
func (cl *Class) CheckBusy(from msg.Backlog) error {
	x := cl.x
	waiting, next := cl.waiting(from)
	if x.phase() != msg.Serving { // New work waits for another peer.
		return nil
	}
	if waiting == 0 || cl.group != nil || cl.refusal != "" || cl.crowded(next) || cl.awaitsWorker() {
		return nil
	}
	if fits, _ := x.led.fits(&cl.demand); !fits || cl.demand.cpu > 0 && len(x.resume) > 0 {
		return nil
	}
	if cl.yields(next, false) || cl.delaysChild(next) || cl.keptForPaused(next) ||
		cl.pilesUp(next) || cl.exceedsMemory(cl.hasSlot()) || x.hasManyStopping() {
		return nil
	}
	if x.count(func(w *worker) bool { return w.state != stopping }) < x.cfg.MaxWorkers ||
		cl.demand.gpu == 0 && cl.Bid().Warm > 0 {
		return fmt.Errorf("class %d has a ready task that fits, and a worker is to be had", cl.id)
	}
	return nil
}
