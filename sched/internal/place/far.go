package place

import (
	"math"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

// A peer is far when the round trip to it is longer than a task usually waits near by. A far peer
// gets only what is done sooner there: long tasks, tasks whose arguments it holds, and the last of
// a long queue. So it helps, and the end of a job does not wait for it.

const (
	// farAway is how much longer than to the nearest place the round trip to a far peer is.
	farAway = 10 * time.Millisecond
	// farMargin is the factor by which the extra time at a far peer must be less than the wait near by.
	farMargin = 2
	// farHolder says when the bid of a far peer with a task's arguments is awaited: if bringing those
	// here takes more than so many round trips.
	farHolder = 4
	// farWindow is the bytes that are assumed to be in flight at once on a new connection.
	farWindow = 256 << 10
	// farWaitMost is the wait for a near place after which a task goes wherever there is room.
	farWaitMost = time.Second
)

// nearby caches which of a class's peers count as near.
type nearby struct {
	// at is the sum of Placer.topology and Placer.distances for which the other fields are valid.
	at uint64

	// limit is the longest round trip of a near peer. It is the largest duration if no peer counts
	// as far.
	limit time.Duration

	// slots is how many tasks of the class the near peers can run at once, this one included.
	slots float64
}

// near returns which peers are near: those within farAway of the nearest peer that can run the
// class, which may be this one. A peer that was not measured is near, but does not count as the nearest.
func (cl *Class) near() *nearby {
	pl := cl.pl
	n := &cl.nearby
	if at := pl.topology + pl.distances; n.at == at {
		return n
	}
	*n = nearby{at: pl.topology + pl.distances, limit: math.MaxInt64}
	if pl.slowestRTT < farAway || cl.needsAllBids() {
		return n
	}
	peers := cl.feasible()
	nearest := time.Duration(math.MaxInt64)
	if cl.atHome() {
		nearest = 0
		n.slots = pl.self.slots(&cl.opts)
	}
	for _, p := range peers {
		if p.rtt > 0 {
			nearest = min(nearest, p.rtt)
		}
	}
	if nearest == math.MaxInt64 {
		return n
	}
	n.limit = nearest + farAway
	for _, p := range peers {
		if p.rtt <= n.limit {
			n.slots += p.slots(&cl.opts)
		}
	}
	return n
}

// slots is how many tasks with those options the peer runs at the same time.
func (p *peer) slots(o *model.Options) float64 {
	cpu, gpu, memory := p.totals[model.CPU], p.totals[model.GPU], p.totals[model.Memory]
	n := math.Inf(1)
	if o.CPU > 0 {
		n = math.Floor(float64(cpu) / float64(o.CPU))
	}
	if o.GPU > 0 {
		n = min(n, math.Floor(float64(gpu)/float64(o.GPU)))
	}
	if o.Memory > 0 {
		n = min(n, math.Floor(float64(memory)/float64(o.Memory)))
	}
	return n
}

// returnTime is how long it takes to bring the result of a call back from a far peer.
func (cl *Class) returnTime(p *peer) time.Duration {
	if cl.resultSize == 0 {
		return 0
	}
	return p.rtt + took(float64(cl.resultSize), cl.pl.rate(p, &cl.pl.self))
}

// finishesSooner reports whether a task should go to this far peer. There it would queue for the
// time wait. Near by it would wait for before other tasks of its class. A task that has waited for
// farWaitMost always goes.
func (to *target) finishesSooner(t *ready.Ticket, before int, wait time.Duration) bool {
	cl := to.class
	waited := cl.waited(cl.pl.step.Now, t)
	if waited >= farWaitMost {
		return true
	}
	turn := time.Duration(float64(cl.mean) * float64(before+1) / max(cl.near().slots, 1))
	turn = max(turn, waited) // a task is expected to wait as long again
	turn += cl.pl.transferTime(cl.inputs(t), &cl.pl.self)
	return farMargin*(to.detour(t)+wait) < turn
}

// detour is how long a task takes at a far peer besides its run.
func (to *target) detour(t *ready.Ticket) time.Duration {
	e := to.class.estimate(t, to)
	return e.overhead()
}

// waited is how long a task has been waiting while no place near by fell free.
func (cl *Class) waited(now time.Time, t *ready.Ticket) time.Duration {
	return min(now.Sub(cl.nearAt), cl.age(t))
}

// taskForFarPeer picks the task that this far peer should have: the next one, or else the one that
// would wait longest. It is nil if neither is worth the way. wait is how long the task would queue
// there.
func (to *target) taskForFarPeer(wait time.Duration) *ready.Ticket {
	cl := to.class
	if h := cl.pick(nil); h == nil || to.finishesSooner(h, 0, wait) {
		return h
	}
	t := cl.queue.Tail()
	if t == nil {
		t = cl.pool.anywhere.last().ticket
	}
	if !cl.owner.Lost(t) && to.finishesSooner(t, cl.unbound()-1, wait) {
		return t
	}
	to.wakeForFarPeer()
	return nil
}

// wakeForFarPeer sets a timer for another turn, at the time when the class's next task has waited long enough
// to go to this far peer.
func (to *target) wakeForFarPeer() {
	cl, pl := to.class, to.class.pl
	h := cl.pick(nil)
	if pl.step.Now.Before(cl.farUntil) {
		return
	}
	d := max(answerLeast, min(farWaitMost, farMargin*to.detour(h))-cl.waited(pl.step.Now, h))
	cl.farUntil = pl.step.Now.Add(d)
	pl.wake(d)
}

// placeFar gives a task of a class for which there is no room near by to a far peer,
// if one is worth the way.
func (cl *Class) placeFar() bool {
	limit := cl.near().limit
	if limit == math.MaxInt64 {
		return false
	}
	for _, p := range cl.feasible() {
		to := cl.targets[p]
		if p.rtt <= limit || to == nil {
			continue
		}
		wait := time.Duration(0)
		if to.free(cl.pl.step.Now) == 0 {
			if to.running == 0 || to.stalled || cl.Len() < to.running ||
				to.inflight >= to.running*(1+cl.aheadDepth(p)) {
				continue
			}
			wait = cl.mean * time.Duration(to.inflight-to.running+1) / time.Duration(to.running)
			if wait > msg.ReturnAfter/2 {
				continue // it would be sent back
			}
		}
		if t := to.taskForFarPeer(wait); t != nil {
			if wait > 0 {
				cl.classOf(t).listAhead()
			}
			cl.decide(t, to, whyFar)
			return cl.give(t, to)
		}
	}
	return false
}
