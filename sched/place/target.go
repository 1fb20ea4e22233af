package place

import (
	"slices"
	"time"

	"github.com/raygo/raygo/sched/internal/ready"
	"github.com/raygo/raygo/sched/msg"
)

// leaseTrust is how long a lease is counted on: less than its executor keeps it.
const leaseTrust = msg.LeaseIdle * 8 / 10

// target is what an owner has at one executor for one class: a call, slots and tasks.
type target struct {
	peer  *peer
	class *Class

	// The last call. It stands, and the peer is full, while wanting is above 0 and until callUntil.
	wanting   int // slots that it still asks for
	callUntil time.Time
	brief     bool
	claimed   bool // it said that the class is overdue

	bid        msg.Bid   // the last one
	offered    int       // slots that bids have promised, and that no task was sent for
	lease      int       // slots that tasks have left behind
	leaseUntil time.Time // lease is not counted on afterwards
	open       bool      // it is in class.open

	inflight int            // tasks that were sent there and have not left
	running  int            // of those, the ones that are taken to have a slot; the rest were sent ahead
	batch    []msg.Assigned // of those, the ones that go out at the end of the step
	recalled bool           // a RecallTasks has not been answered
	stalled  bool           // the last task came back unstarted, so none is sent ahead until one ends

	sent   uint64    // tasks in all, to compare with Stand.Seen
	placed int       // the same for SPREAD, except that a late comer begins level with the others
	used   time.Time // when the last one was sent
}

// free is the number of tasks that could start there at once.
func (to *target) free(now time.Time) int {
	if !to.peer.takesTasks() || to.class.avoids(to.peer) {
		return 0
	}
	n := to.offered
	if now.Before(to.leaseUntil) {
		n += to.lease
	}
	return n
}

// targetAt is the class's target at a peer.
func (cl *Class) targetAt(p *peer) *target {
	to := cl.targets[p]
	if to == nil {
		to = &target{peer: p, class: cl}
		if len(cl.targets) > 0 { // a late comer is not owed what others had
			to.placed = cl.here.placed
			for _, o := range cl.targets {
				to.placed = min(to.placed, o.placed)
			}
		}
		if cl.targets == nil {
			cl.targets = map[*peer]*target{}
		}
		cl.targets[p] = to
	}
	return to
}

// dropTarget forgets a class's target at a peer that is gone.
func (cl *Class) dropTarget(p *peer) {
	to := cl.targets[p]
	if to == nil {
		return
	}
	delete(cl.targets, p)
	cl.away -= to.inflight
	cl.open = slices.DeleteFunc(cl.open, func(o *target) bool { return o == to })
	if cl.asking != nil && cl.asking.from[p] {
		delete(cl.asking.from, p)
		cl.asking.asked--
		cl.roundMayEnd()
	}
}

// Stand takes what an executor says of how the class stands there.
func (cl *Class) Stand(id string, st msg.Stand) {
	to := cl.targets[cl.pl.peers[id]]
	if to == nil || st.Slots < 0 || st.Running < 0 {
		return
	}
	to.recalled = false
	onTheWay := int(to.sent - min(st.Seen, to.sent))
	to.lease = max(0, st.Slots-onTheWay)
	to.running = st.Running + min(onTheWay, st.Slots)
	to.leaseUntil = cl.pl.step.Now.Add(leaseTrust)
	if to.lease > 0 {
		to.listOpen()
	}
}

// assign sends a task to the peer of a target, at the end of the step.
func (to *target) assign(t *ready.Ticket) {
	cl, pl := to.class, to.class.pl
	switch {
	case pl.step.Now.Before(to.leaseUntil) && to.lease > 0:
		to.lease--
		to.running++
	case to.offered > 0:
		to.offered--
		to.running++
	}
	cl.away++
	to.sent++
	to.used = pl.step.Now
	to.inflight++
	to.placed++
	pl.introduce(to.peer.id, cl.id)
	if len(to.batch) == 0 {
		pl.assigning = append(pl.assigning, to)
	}
	to.batch = append(to.batch, msg.Assigned{})
	cl.award(t, to.peer.id, &to.batch[len(to.batch)-1])
}

// flushTargets sends the assignments of a step, and gives back what was offered
// and is of no use.
func (pl *Placer) flushTargets() {
	for _, to := range pl.assigning {
		if len(to.batch) > 0 && !to.class.closed {
			more := to.class.Len() > 0
			if !more {
				to.wanting = 0
			}
			pl.send(to.peer, &msg.Assign{Class: to.class.id, Tasks: to.batch, More: more})
		}
		to.batch = nil
	}
	clear(pl.assigning)
	pl.assigning = pl.assigning[:0]
	for _, cl := range pl.withOffers {
		if cl.closed || cl.asking != nil {
			continue
		}
		idle := !cl.entry.Active()
		if idle {
			cl.callOff()
		}
		far := cl.near().limit
		cl.open = slices.DeleteFunc(cl.open, func(to *target) bool {
			spare := idle || to.free(pl.step.Now) > cl.Len() && !cl.needsAllBids()
			if to.offered > 0 && (spare || to.peer.rtt > far) {
				to.offered, to.wanting = 0, 0
				pl.send(to.peer, &msg.Free{Class: cl.id})
			}
			to.open = to.offered+to.lease > 0
			return !to.open
		})
	}
	clear(pl.withOffers)
	pl.withOffers = pl.withOffers[:0]
}

// callOff ends the calls of a class that has no use for offers. In a small cluster with nothing else
// to place, they are left to run out: that saves messages, and delays nobody.
func (cl *Class) callOff() {
	pl := cl.pl
	if !cl.calling {
		return
	}
	cl.calling = false
	inTheWay := len(pl.peers) >= askAll || pl.ranking.Len() > 0
	for _, p := range cl.feasible() {
		to := cl.targets[p]
		if to == nil || to.wanting <= 0 || to.offered > 0 || !inTheWay && !to.claimed {
			continue
		}
		to.wanting = 0
		if pl.step.Now.Before(to.callUntil) && !to.brief {
			pl.send(p, &msg.Free{Class: cl.id})
		}
	}
}
