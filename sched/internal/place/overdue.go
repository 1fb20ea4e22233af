package place

import (
	"math/bits"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

// A class that has placed no task for a while is overdue, and claims room: at this machine directly,
// and at others by a call for bids that says so. Each executor then sets aside what falls free. That
// leaves resources idle, so the class claims at only a few peers. It claims at more of them as it goes on
// waiting, since the first ones may be held by tasks that never end.
const (
	// overdueAfter is how long a class must find no room before it claims some.
	overdueAfter = time.Second
	// claimEvery is how often claims are renewed, which is before their calls run out.
	claimEvery = msg.StandFor * 3 / 4
	// claimsLeast is the number of peers that get a claim for each waiting task. It doubles each time
	// that the wait has grown fourfold.
	claimsLeast = 2
)

// wait is how long a class has been without room.
type wait struct {
	// since is when the first turn in a row found no room. It is zero if the last turn placed a
	// task.
	since time.Time

	// claimAt is when claims are next made or renewed. claimed is true once they were made during
	// this wait.
	claimAt time.Time
	claimed bool

	// first is the index, among the feasible peers, of the first one that gets a claim. It is drawn
	// once for each wait, so that renewals go to the same peers.
	first int

	// timed is true while a timer is set, for claimAt or earlier.
	timed bool
}

// keepWaiting notes a turn that found no room, and claims room if the class is overdue.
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

// endWait ends the wait, and the claim at this machine. Claims at other peers end with their next
// offer, or with their calls.
func (cl *Class) endWait() {
	w := &cl.wait
	if w.claimed {
		cl.home.Unclaim()
	}
	w.since, w.claimed = time.Time{}, false
}

// placesChanged brings the class's claim and rank up to date. Call it when the peers that can run
// the class have changed.
func (cl *Class) placesChanged() {
	if cl.wait.claimed && !cl.atHome() {
		cl.home.Unclaim()
	}
	if cl.pool != nil {
		cl.pool.placesChanged = true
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
	if cl.atHome() && cl.hasUseFor(&pl.self) {
		cl.home.Claim(cl.Next())
		n--
	} else {
		cl.home.Unclaim()
	}
	var round uint64
	if cl.asking != nil {
		round = cl.asking.id
	}
	claimAt := func(p *peer) {
		if cl.runsAt(p) && p != &pl.self && cl.hasUseFor(p) {
			cl.targetAt(p).call(&msg.Call{Round: round, Want: min(cl.Len(), msg.MaxWant), Quiet: true, Overdue: true})
		}
	}
	if next := nodeOf(cl.head()); next != nil && next.site != nil {
		claimAt(next.site.peer)
	}
	for i := range min(n, askAtMost, len(peers)) {
		claimAt(peers[(w.first+i)%len(peers)])
	}
}
