package executor

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/sched/internal/rank"
)

// reservation is one slot: the resources of one task, taken from a ledger. Nothing leaves a ledger in
// any other way. A reservation has one holder at a time, which is an offer, a lease or an attempt, and
// moves between them without passing through the ledger. The zero value holds nothing.
type reservation struct {
	// ledger is where the resources came from. It is nil if the reservation holds nothing.
	ledger *ledger

	demand *demand

	// share counts the reservation in its Slots, except while lent is set.
	share *rank.Share

	// devices says how much it holds of which devices.
	devices []deviceShare

	// lent says that the CPU is back in the ledger, because the task is blocked.
	lent bool
}

// reserve takes a slot for a job. The demand must fit.
func (l *ledger) reserve(d *demand, share *rank.Share) reservation {
	r := reservation{ledger: l, demand: d, share: share, devices: l.pickAll(d)}
	l.add(&r, -1)
	l.slots++
	r.count(1)
	return r
}

// count adds the reservation to its job's share, or with a sign of -1 takes it away. A slot in a bundle
// holds nothing beyond what the bundle does.
func (r *reservation) count(sign int) {
	portion := r.demand.portion
	if r.lent {
		portion[cpu] = 0
	} else {
		r.share.Slots += sign
	}
	if r.ledger.bundle == nil {
		r.share.Hold(&portion, int64(sign))
	}
}

// add adds what a reservation holds to what is free, or with a sign of -1 takes it away.
func (l *ledger) add(r *reservation, sign model.Quantity) {
	for _, a := range r.demand.amounts {
		if a.index != cpu || !r.lent {
			l.free[a.index] += sign * a.q
		}
	}
	l.count(r.demand.quota, -int(sign))
	for _, share := range r.devices {
		l.deviceFree[share.index] += sign * share.q
	}
}

func (r *reservation) held() bool { return r.ledger != nil }

// move returns the reservation for a new holder, and leaves the old one with nothing.
func (r *reservation) move() reservation {
	moved := *r
	*r = reservation{}
	return moved
}

// release gives back all that the reservation holds, if anything.
func (r *reservation) release() {
	if !r.held() {
		return
	}
	r.ledger.add(r, 1)
	r.count(-1)
	l := r.ledger
	*r = reservation{}
	l.slots--
	if l.bundle != nil {
		l.bundle.mayGo()
	}
}

// lend gives the CPU back and keeps all else.
func (r *reservation) lend() {
	if r.lent { // see Executor.Resume
		return
	}
	r.ledger.free[cpu] += r.demand.cpu
	r.count(-1)
	r.lent = true
	r.count(1)
}

// reclaim takes the lent CPU again, which must be free.
func (r *reservation) reclaim() {
	r.ledger.free[cpu] -= r.demand.cpu
	r.count(-1)
	r.lent = false
	r.count(1)
}

// reservations are those that a class keeps for tasks to come.
type reservations []reservation

// pop removes the last one, which must be there.
func (rs *reservations) pop() reservation {
	last := len(*rs) - 1
	r := (*rs)[last].move()
	*rs = (*rs)[:last]
	return r
}

func (rs *reservations) releaseAll() {
	for len(*rs) > 0 {
		r := rs.pop()
		r.release()
	}
}
