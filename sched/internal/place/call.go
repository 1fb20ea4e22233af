package place

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// These time the calls for bids.
const (
	// askCompare is how many bids a round waits for, even if fewer offer enough.
	askCompare = 3
	// answerFirst is the assumed time until a bid, before one was measured.
	answerFirst = 20 * time.Millisecond
	// answerLeast and answerMost bound how long a round waits for bids.
	answerLeast = 5 * time.Millisecond
	answerMost  = 250 * time.Millisecond
	// backoffFirst and backoffMost shape the pause after a round that brought too little. It doubles
	// from half of backoffFirst, up to backoffMost at most.
	backoffFirst = 10 * time.Millisecond
	backoffMost  = 500 * time.Millisecond
	// backoffGrowing takes the place of backoffMost while peers that the class has never used offer room. Then it is
	// the sample that was too small, and not the cluster.
	backoffGrowing = 50 * time.Millisecond
)

// round is a call for bids that is being answered.
type round struct {
	// id is the number that the round's calls carry, and that bids repeat. A bid with another
	// number still offers its slots, but does not help to end this round.
	id uint64

	// want is how many slots each call asks for. asked counts the peers whose answers the round
	// waits for, and offered the slots that those have offered so far.
	want    int
	asked   int
	offered int

	// shunned counts those of the offered slots that the class would rather not use.
	shunned int

	// began is when the calls were sent.
	began time.Time

	// from has the asked peers that have yet to answer. A far peer is called too, but is here only
	// if it holds arguments that are worth the wait.
	from map[*peer]bool

	// holders are the asked peers that hold large arguments of the next task. The round does not
	// end early while one of them has yet to answer.
	holders []*peer
}

// callForBids opens a round, unless one is open or nobody is left to ask.
func (cl *Class) callForBids() {
	pl := cl.pl
	h := cl.pick(nil)
	if cl.asking != nil || h == nil {
		return
	}
	ask := cl.unasked()
	if len(ask) == 0 {
		cl.callLater()
		return
	}
	ask = cl.sample(ask)
	pl.rounds++
	r := &round{id: pl.rounds, want: min(cl.unbound(), msg.MaxWant), began: pl.step.Now, from: map[*peer]bool{}}
	if cl.opts.Strategy.Kind == model.StrategyPack {
		r.want = msg.MaxWant // who has room for most is to be known
	}
	cl.asking = r
	brief := pl.samples() && cl.backoff == 0 // of many peers others are asked rather than waited for
	far := cl.near().limit
	for _, p := range ask {
		holds := cl.inputs(h).heldBy(p) > largeInputs
		if p.rtt <= far || holds && pl.transferTime(cl.inputs(h), &pl.self) > farHolder*p.rtt {
			r.from[p] = true
			if holds {
				r.holders = append(r.holders, p)
			}
		}
		cl.targetAt(p).call(&msg.Call{Round: r.id, Want: r.want, Quiet: pl.samples(), Brief: brief})
	}
	r.asked = len(r.from)
	if r.asked == 0 { // what far peers offer is taken when it comes
		cl.asking = nil
		cl.callLater()
		return
	}
	wait := max(2*pl.answerTime, answerLeast)
	if b := cl.inputs(h).missingAt(&pl.self); b > largeInputs { // its holders are worth waiting for
		wait = max(wait, took(float64(b), guessRate))
	}
	// A late bid may be the better one.
	if cl.isLastResort(&pl.self) || slices.ContainsFunc(ask, cl.isLastResort) || cl.packsGPUs() && !pl.samples() {
		wait = answerMost
	}
	if !pl.samples() && (cl.shuns(&pl.self) || slices.ContainsFunc(cl.feasible(), cl.shuns)) {
		wait = max(wait, cl.expectedRun()/2)
	}
	wait = min(wait, answerMost)
	pl.step.After(wait, func() {
		if cl.asking == r {
			cl.endRound()
		}
	})
	cl.callLater()
}

// call sends a call for bids, after it has filled in the class and its next task.
func (to *target) call(m *msg.Call) {
	cl, pl := to.class, to.class.pl
	next := cl.Next()
	m.Class, m.Depth, m.Reads, m.Runs = cl.id, next.Depth, next.Reads, m.Overdue && cl.Runs()
	m.Unawaited = next.Unawaited
	m.ChildrenRun = pl.ChildrenRun != nil && pl.ChildrenRun(cl.job, next.Depth)
	cl.calling, cl.allStandUntil = true, time.Time{}
	m.Excluded = cl.excludedPeers()
	to.wanting, to.brief, to.claimed = m.Want, m.Brief, m.Overdue
	to.callUntil = pl.step.Now.Add(msg.StandFor)
	if m.Brief {
		to.callUntil = pl.step.Now.Add(2 * msg.BriefFor)
	}
	pl.introduce(to.peer.id, cl.id)
	pl.send(to.peer, m)
}

// callStands reports whether the peer still has the last call, and so offers slots as they fall
// free.
func (to *target) callStands() bool {
	return to.wanting > 0 && to.class.pl.step.Now.Before(to.callUntil)
}

// endCall notes that the peer has no call of the class any more.
func (to *target) endCall() { to.wanting, to.class.allStandUntil = 0, time.Time{} }

// callLater asks for another turn when the class may call again, or its calls have run out.
func (cl *Class) callLater() {
	now := cl.pl.step.Now
	at := now.Add(msg.StandFor)
	if cl.nextCall.After(now) && cl.nextCall.Before(at) {
		at = cl.nextCall
	}
	if !cl.callAlarm.After(now) || at.Before(cl.callAlarm) {
		cl.callAlarm = at
		cl.pl.wake(at.Sub(now))
	}
}

// unasked returns the peers that a new round would ask: those with no call in force and no unused offer
// or lease. There are none while the class pauses between rounds.
func (cl *Class) unasked() []*peer {
	pl := cl.pl
	if pl.step.Now.Before(cl.nextCall) {
		return nil
	}
	peers := cl.feasible()
	if pl.step.Now.Before(cl.allStandUntil) {
		return nil
	}
	var ask []*peer
	far := cl.near().limit
	standing, until := 0, pl.step.Now.Add(msg.StandFor)
	for _, p := range peers {
		switch to := cl.targets[p]; {
		case to != nil && to.callStands():
			standing++
			if to.callUntil.Before(until) {
				until = to.callUntil
			}
		case to != nil && to.free(pl.step.Now) > 0:
		case p.rtt <= far || cl.targetAt(p).taskForFarPeer(0) != nil:
			ask = append(ask, p)
		}
	}
	if standing == len(peers) {
		cl.allStandUntil = until
	}
	return ask
}

// Bid takes a peer's answer to a call for bids. It is ignored if the class has no target there.
func (cl *Class) Bid(id string, m *msg.Bid) {
	pl := cl.pl
	from := pl.peers[id]
	to := cl.targets[from]
	if to == nil || m.Slots < 0 || m.Slots > msg.MaxWant {
		return
	}
	to.bid, from.stored = *m, m.Stored
	to.offered += m.Slots
	to.wanting -= m.Slots
	if to.wanting <= 0 {
		to.endCall()
	}
	if m.Slots > 0 {
		to.listOpen()
	} else {
		to.idle = idleness{}
	}
	if m.Slots > 0 && to.sent == 0 && pl.samples() {
		cl.backoff = min(cl.backoff, backoffGrowing)
	}
	if r := cl.asking; r != nil && r.id == m.Round && r.from[from] {
		delete(r.from, from)
		r.offered += m.Slots
		if cl.shuns(from) {
			r.shunned += m.Slots
		}
		// A quiet call that stands is answered when a task ends there. Counting that would make each
		// round last longer than the one before.
		prompt := to.brief || !pl.samples()
		if prompt && from.rtt <= cl.near().limit {
			pl.answerTime += (pl.step.Now.Sub(r.began) - pl.answerTime) / 8
		}
		cl.roundMayEnd()
	}
}

// listOpen notes that the target has room: it enters Class.open, and the class gives back at the
// end of the step what it has not used.
func (to *target) listOpen() {
	cl := to.class
	if !to.open {
		to.open = true
		cl.open = append(cl.open, to)
	}
	cl.pl.withOffers = append(cl.pl.withOffers, cl)
}

// roundMayEnd ends the open round if everybody has answered, or if askCompare peers have and they
// offer enough.
func (cl *Class) roundMayEnd() {
	r := cl.asking
	enough := !cl.needsAllBids() && !cl.packsGPUs() && r.asked-len(r.from) >= askCompare &&
		r.offered-r.shunned >= min(r.want, cl.unbound())
	// What a holder offers may save bringing the arguments.
	if len(r.from) == 0 || enough && !slices.ContainsFunc(r.holders, func(p *peer) bool { return r.from[p] }) {
		cl.endRound()
	}
}

// endRound ends a round. If it brought too little, the next one waits: the calls still stand, and
// peers offer what falls free.
func (cl *Class) endRound() {
	pl := cl.pl
	r := cl.asking
	cl.asking = nil
	pl.withOffers = append(pl.withOffers, cl) // what nobody takes now is given back
	if r.asked > 0 && pl.samples() {
		pl.offers += (float64(r.offered)/float64(r.asked) - pl.offers) / 8
	}
	if r.offered >= min(r.want, cl.unbound()) {
		cl.backoff = 0
		return
	}
	limit := backoffMost
	if cl.mean > 0 {
		limit = min(max(cl.mean/8, backoffFirst), backoffMost)
	}
	cl.backoff = min(max(2*cl.backoff, backoffFirst/2), limit)
	cl.nextCall = pl.step.Now.Add(cl.backoff/2 + time.Duration(pl.step.Rand.Int64N(int64(cl.backoff))))
	// The peers outside the sample have no call, so nothing of theirs would bring the next step.
	if pl.samples() {
		pl.wake(cl.nextCall.Sub(pl.step.Now))
	}
}

// awaitsBids reports whether tasks must wait for the open round, so that its bids can be compared. In a
// large cluster one round follows another while room is short. Every slot is needed then, and one that
// waited for the end of a round would only stand idle.
func (cl *Class) awaitsBids() bool {
	r := cl.asking
	if r == nil {
		return false
	}
	short := cl.pl.samples() && cl.backoff > 0
	return !short || cl.needsAllBids() || len(r.holders) > 0
}

// needsAllBids reports whether the strategy has to know all offers before it chooses.
func (cl *Class) needsAllBids() bool {
	k := cl.opts.Strategy.Kind
	return k == model.StrategySpread || k == model.StrategyPack || cl.opts.Strategy.Prefer != ""
}
