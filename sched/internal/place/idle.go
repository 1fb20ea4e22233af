package place

import (
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

// The other files guess, and may leave a slot unused for the sake of a better place or order. This one bounds what
// a wrong guess can cost (invariant 4). It knows none of their rules: it only sees that a turn has left room unused.
// Once a peer's room has stayed unused for idleMost, the oldest tasks get it. Only the facts that patience
// lists allow a longer wait. Declared limits and reservations are not its concern, since those offer no room.
const (
	// idleMost is how long a guess may keep a slot idle, from when the owner learns of it.
	idleMost = 1500 * time.Millisecond
	// lookEvery is how often a class with waiting tasks asks for room at the peers that it has no use for.
	lookEvery = time.Second
	// crowdedMost takes the place of idleMost for a source at a crowded store. It ends at all because the readers
	// that would empty the store may be waiting for that source, in a way that the graph does not show.
	crowdedMost = 30 * time.Second
	// searchOldest is how many tasks of each of a class's queues are considered for an idle slot.
	searchOldest = 16
)

// idleness is a time during which a class has left room at a peer unused. The zero value is none.
type idleness struct {
	// since and until are when that was first and last seen.
	since, until time.Time

	// searchAt spares the search for a task, after one that found none.
	searchAt time.Time
}

func (cl *Class) queues() [4]*ready.Queue {
	return [...]*ready.Queue{&cl.retries.last, &cl.retries.earlier, &cl.pooled, &cl.queue}
}

// age is how long a task has been ready.
func (cl *Class) age(t *ready.Ticket) time.Duration {
	return time.Duration(cl.pl.step.Now.UnixNano() - t.Since)
}

// waitedInVain is how long a task has waited, as seen from an idle peer. A prefetch is progress that a peer without
// the inputs would have to repeat, so there the time begins at its end.
func (cl *Class) waitedInVain(t *ready.Ticket, p *peer) time.Duration {
	switch n := nodeOf(t); {
	case n == nil || cl.inputs(t).missingAt(p) <= largeInputs:
		return cl.age(t)
	case n.arrival != nil:
		return 0
	default:
		return min(cl.age(t), cl.pl.step.Now.Sub(n.arrivedAt))
	}
}

// patience is how long a peer may stand idle while a task waits that it could run. It reports false if the task
// must not go there at all.
func (cl *Class) patience(t *ready.Ticket, p *peer) (wait time.Duration, mayGo bool) {
	wait = max(idleMost, cl.tripTime(t, p))
	if isPooled(t) && !nodeOf(t).reads && cl.wouldSpill(p) {
		wait = max(wait, crowdedMost)
	}
	return wait, !cl.withholdsRetry(t, p)
}

// tripTime is the time to bring a task's inputs to a peer, and its result back if the peer is far. Transfers share
// a link, so a small one does not wait for the end of all that are under way.
func (cl *Class) tripTime(t *ready.Ticket, p *peer) time.Duration {
	const slowedMost = 3
	pl, in := cl.pl, cl.inputs(t)
	var alone time.Duration
	for i := range in {
		alone += took(float64(in[i:i+1].missingAt(p)), pl.rate(pl.sender(&in[i], p), p))
	}
	trip := min(slowedMost*alone, pl.transferTime(in, p))
	if p.rtt >= farAway {
		trip += farRoundTrips*p.rtt + cl.returnTime(p)
	}
	return trip
}

// placeAtIdlePeer follows a turn that has placed nothing. It gives a task to a peer that has stood idle for too long,
// and reports whether it did. fits says whether this peer has room.
func (cl *Class) placeAtIdlePeer(fits bool) bool {
	step := cl.pl.step
	if !fits {
		cl.here.idle = idleness{}
	}
	if cl.asking != nil { // The offers are about to be compared.
		return false
	}
	for _, to := range cl.freeTargets(fits) {
		if step.Now.Sub(to.idle.until) > 2*lookEvery {
			to.idle = idleness{since: step.Now}
		}
		to.idle.until = step.Now
		idle := step.Now.Sub(to.idle.since)
		if idle < idleMost || step.Now.Before(to.idle.searchAt) {
			continue
		}
		t, patience := cl.oldestFor(to.peer, idle)
		if t == nil {
			to.idle.searchAt = step.Now.Add(lookEvery / 2)
			continue
		}
		if patience > idleMost { // The fact still holds, so one task goes. Otherwise all idle slots are filled.
			to.idle = idleness{}
		}
		step.After(0, func() { to.idle = idleness{} })
		cl.decide(t, to, whyIdle)
		if cl.give(t, to) {
			return true
		}
	}
	return false
}

// oldestFor is the oldest task whose patience with an idle peer is over, and that patience. It is nil if there is none.
func (cl *Class) oldestFor(p *peer, idle time.Duration) (oldest *ready.Ticket, itsPatience time.Duration) {
	for _, q := range cl.queues() {
		t := q.Head()
		for i := 0; t != nil && i < searchOldest && (oldest == nil || t.Since < oldest.Since); i++ {
			if wait, mayGo := cl.patience(t, p); mayGo && wait <= min(idle, cl.waitedInVain(t, p)) {
				oldest, itsPatience = t, wait
			}
			t = t.Behind()
		}
	}
	return oldest, itsPatience
}

// lookForIdlePeers calls the peers at which no call stands, since the rules call only those that they would use.
// A peer without room says so, which ends its idleness.
func (cl *Class) lookForIdlePeers() {
	pl := cl.pl
	if pl.step.Now.Before(cl.lookAt) || cl.Len() == 0 {
		return
	}
	hasWaited := false
	for _, q := range cl.queues() {
		hasWaited = hasWaited || q.Len() > 0 && cl.age(q.Head()) >= lookEvery
	}
	cl.lookAt = pl.step.Now.Add(lookEvery)
	pl.wake(lookEvery)
	// For independent calls in a large cluster, one round follows another until they find room.
	if !hasWaited || cl.asking != nil || pl.samples() && cl.Len() == cl.queue.Len() {
		return
	}
	calls := 0
	for _, p := range cl.feasible() {
		if calls == askAtMost {
			return
		}
		if pl.samples() && p.free != nil && !cl.hadRoomAt(p) {
			continue
		}
		if to := cl.targetAt(p); !to.callStands() && to.free(pl.step.Now) == 0 {
			to.call(&msg.Call{Want: min(cl.Len(), msg.MaxWant)})
			calls++
		}
	}
}
