package place

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

// leaseTrust is how long an owner counts on a lease. It is less than the executor keeps it.
const leaseTrust = msg.LeaseIdle * 8 / 10

// target is what an owner has at one executor for one class: a call, slots and tasks.
type target struct {
	peer  *peer
	class *Class

	// wanting is how many slots the last call for bids still asks for. While that is above 0, and
	// until callUntil, the call stands: the peer offers slots as they fall free, and is not asked
	// again.
	wanting   int
	callUntil time.Time

	// brief and claimed are the flags Brief and Overdue of that call.
	brief   bool
	claimed bool

	// bid is the peer's last bid.
	bid msg.Bid

	// offered counts the slots that bids have promised, and that no task was sent for.
	offered int

	// lease counts the slots that ended tasks have left reserved for the class. They are not
	// counted on after leaseUntil.
	lease      int
	leaseUntil time.Time

	// open is true while the target is in Class.open.
	open bool

	// inflight counts the tasks that were sent there and have not left. running is how many of them
	// are taken to have a slot. The rest were sent ahead.
	inflight int
	running  int

	// batch has the tasks that go out at the end of this step. They count in inflight already.
	batch []msg.Assigned

	// recalled is true from a RecallTasks until the peer next reports its leases and tasks (msg.Stand).
	recalled bool

	// recalledFrom is the state at the last RecallTasks. While that lasts, the peer has nothing to give back.
	recalledFrom taskCounts

	// stalled says that the last task to leave came back unstarted. None is sent ahead meanwhile.
	stalled bool

	// sent counts all tasks that were ever sent there. What exceeds msg.Stand.Seen is still on its
	// way.
	sent uint64

	// idle says for how long the class has left room there unused.
	idle idleness

	// used is when the last task was sent.
	used time.Time
}

// free is the number of tasks that could start there at once.
func (to *target) free(now time.Time) int {
	if !to.class.pl.takesTasks(to.peer) || to.class.avoids(to.peer) {
		return 0
	}
	n := to.offered
	if now.Before(to.leaseUntil) {
		n += to.lease
	}
	return n
}

// targetAt returns the class's target at a peer, and makes it if need be.
func (cl *Class) targetAt(p *peer) *target {
	to := cl.targets[p]
	if to == nil {
		to = &target{peer: p, class: cl}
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

// Stand takes an executor's count of the class's leases and running tasks. Tasks that it had not
// seen yet will use up some of those leases, so they are subtracted.
func (cl *Class) Stand(id string, st msg.Stand) {
	to := cl.targets[cl.pl.peers[id]]
	if to == nil || st.Slots < 0 || st.Running < 0 {
		return
	}
	to.recalled = false
	to.peer.stored = float64(st.StoredPercent) / 100
	onTheWay := int(to.sent - min(st.Seen, to.sent))
	to.lease = max(0, st.Slots-onTheWay)
	to.running = st.Running + min(onTheWay, st.Slots)
	to.leaseUntil = cl.pl.step.Now.Add(leaseTrust)
	if to.lease > 0 {
		to.listOpen()
	}
}

// takeSlot uses up a lease or an offer, and reports whether there was one.
func (to *target) takeSlot() bool {
	switch {
	case to.class.pl.step.Now.Before(to.leaseUntil) && to.lease > 0:
		to.lease--
	case to.offered > 0:
		to.offered--
	default:
		return false
	}
	return true
}

// assign sends a task to the peer of a target, at the end of the step. If the task is of another class of
// the pool, that class takes the slot over.
func (to *target) assign(t *ready.Ticket) {
	hasSlot, own := to.takeSlot(), to.class.classOf(t).targetAt(to.peer)
	if hasSlot {
		own.running++
	}
	own.send(t)
	if own == to || !hasSlot {
		return
	}
	to.class.endWait()
	own.batch[len(own.batch)-1].SlotOf = to.class.id
}

// giveBack frees the offers that the class has at the peer, and ends its call.
func (to *target) giveBack() {
	to.offered = 0
	to.endCall()
	to.class.pl.send(to.peer, &msg.Free{Class: to.class.id})
}

func (to *target) send(t *ready.Ticket) {
	cl, pl := to.class, to.class.pl
	cl.away++
	to.sent++
	to.used = pl.step.Now
	to.inflight++
	pl.introduce(to.peer.id, cl.id)
	if len(to.batch) == 0 {
		pl.assigning = append(pl.assigning, to)
	}
	to.batch = append(to.batch, msg.Assigned{})
	cl.award(t, to, &to.batch[len(to.batch)-1])
}

// flushTargets sends the assignments of a step, and gives back what was offered
// and is of no use.
func (pl *Placer) flushTargets() {
	for _, to := range pl.assigning {
		if len(to.batch) > 0 && !to.class.closed {
			more := to.class.Len() > 0
			if !more {
				to.endCall()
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
		idle := !cl.entry.Active() || cl.AtLimit()
		if idle {
			cl.callOff()
		}
		far := cl.near().limit
		cl.open = slices.DeleteFunc(cl.open, func(to *target) bool {
			spare := idle || cl.queue.Len() == 0 || !cl.needsAllBids() && to.free(pl.step.Now) > cl.queue.Len()
			if to.offered > 0 && (spare || to.peer.rtt > far) {
				to.giveBack()
			}
			to.open = to.offered > 0 || to.lease > 0 && pl.step.Now.Before(to.leaseUntil)
			return !to.open
		})
	}
	clear(pl.withOffers)
	pl.withOffers = pl.withOffers[:0]
}

// callOff withdraws the calls for bids of a class that has no use for offers. In a small cluster with
// nothing else to place, they are left to run out: that saves messages, and delays nobody.
func (cl *Class) callOff() {
	pl := cl.pl
	if !cl.calling {
		return
	}
	cl.calling = false
	inTheWay := pl.samples() || pl.ranking.Len() > 0
	for _, p := range cl.feasible() {
		to := cl.targets[p]
		if to == nil || to.wanting <= 0 || to.offered > 0 || !inTheWay && !to.claimed {
			continue
		}
		to.endCall()
		if pl.step.Now.Before(to.callUntil) && !to.brief {
			pl.send(p, &msg.Free{Class: cl.id})
		}
	}
}
