package place

import (
	"math/bits"
	"time"

	"github.com/raygo/raygo/sched/msg"
)

// A class that has placed no task for a while is overdue, and claims room: at this machine directly,
// and at others by a call that says so. Each executor then sets aside what falls free. That leaves
// resources idle, so the class claims at only a few peers. It takes more as it goes on waiting, since
// the first ones may be held by tasks that never end.
const (
	overdueAfter = time.Second
	claimEvery   = msg.StandFor * 3 / 4 // claims are renewed before their calls run out
	claimsLeast  = 2                    // peers for each waiting task; twice as many after four times the wait
)

// wait is how long a class has been without room.
type wait struct {
	since   time.Time // its turns have placed nothing since; zero if the last one did
	claimAt time.Time // claims are made or renewed then
	claimed bool      // they were made during this wait
	first   int       // chooses the peers; it is drawn for the first claims, so that they stay the same
	timed   bool      // a timer is set, for claimAt or earlier
}

// keepWaiting follows a turn that found no room.
func (cl *Class) keepWaiting() {
	w, step := &cl.wait, cl.pl.step
	if w.since.IsZero() {
		w.since, w.claimAt = step.Now, step.Now.Add(overdueAfter)
	}
	if !step.Now.Before(w.claimAt) {
		w.claimAt = step.Now.Add(claimEvery)
		cl.claim()
	}
	if !w.timed {
		w.timed = true
		step.After(w.claimAt.Sub(step.Now), func() { w.timed = false })
	}
}

// endWait follows a placement. Claims at other peers end with their next offer, or with their calls.
func (cl *Class) endWait() {
	w := &cl.wait
	if w.claimed {
		cl.home.Unclaim()
	}
	w.since, w.claimed = time.Time{}, false
}

// placesChanged follows a change of where the class can run.
func (cl *Class) placesChanged() {
	if cl.wait.claimed && !cl.atHome() {
		cl.home.Unclaim()
	}
	cl.rerank()
}

// claim makes or renews the claims.
func (cl *Class) claim() {
	w, pl, peers := &cl.wait, cl.pl, cl.feasible()
	if !w.claimed && len(peers) > 0 {
		w.first = pl.step.Rand.IntN(len(peers))
	}
	w.claimed = true

	doublings := (bits.Len64(uint64(pl.step.Now.Sub(w.since)/overdueAfter)) - 1) / 2
	n := claimsLeast * min(cl.Len(), askAtMost) << doublings
	if cl.atHome() {
		cl.home.Claim(cl.Next())
		n--
	}
	var round uint64
	if cl.asking != nil {
		round = cl.asking.id
	}
	for i := range min(n, askAtMost, len(peers)) {
		p := peers[(w.first+i)%len(peers)]
		cl.targetAt(p).call(&msg.Call{Round: round, Want: min(cl.Len(), msg.MaxWant), Quiet: true, Overdue: true})
	}
}
