package place

import (
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

const (
	// aheadRemote is how much work is queued at another peer for each of its slots.
	aheadRemote = 10 * time.Millisecond
	// aheadRemoteIn is the mean run time from which tasks are sent ahead only to hide a long round trip.
	aheadRemoteIn = 20 * time.Millisecond
	// aheadMax bounds the tasks that are sent ahead for each slot.
	aheadMax = 256
	// explainAbove is the mean run time above which a task that is sent ahead gets a Decision.
	explainAbove = time.Millisecond
)

// aheadTarget picks a peer at which t may wait behind running tasks, though all its slots are busy;
// nil if there is none. That pays when tasks are short compared with the round trip. The peer with
// the shortest queue for each slot wins. t is an independent call: for tasks of a pool see sendAheadTo.
func (cl *Class) aheadTarget(t *ready.Ticket) *target {
	if cl.opts.MaxCalls > 0 || cl.opts.Generator || cl.needsAllBids() || len(cl.targets) == 0 || cl.mean == 0 {
		return nil
	}
	if cl.mean >= aheadRemoteIn && cl.pl.slowestRTT <= cl.mean/10 {
		return nil // aheadDepth is 0 for every peer
	}
	var best *target
	far := cl.near().limit
	for _, p := range cl.feasible() {
		to := cl.targets[p]
		if to == nil || to.running == 0 || to.stalled || p.rtt > far {
			continue
		}
		if cl.Len() < to.running || cl.retryFor(p) != nil { // A retry takes only a free slot.
			continue
		}
		depth := cl.aheadDepth(p)
		if depth == 0 || to.inflight >= to.running*(1+depth) {
			continue
		}
		if best == nil || to.inflight*best.running < best.inflight*to.running {
			best = to
		}
	}
	if best != nil {
		cl.listAhead()
		if cl.mean > explainAbove {
			cl.decide(t, best, whyAhead)
		}
	}
	return best
}

// sendAheadTo queues short tasks of the pool behind those that run at a site.
func (cl *Class) sendAheadTo(st *site) {
	if st.peer == &cl.pl.self || st.stalled || st.given == 0 || cl.opts.MaxCalls > 0 || cl.opts.Generator {
		return
	}
	for !cl.AtLimit() && cl.retryFor(st.peer) == nil {
		t := cl.pick(&st.local)
		if t == nil || !isPooled(t) || cl.owner.Lost(t) {
			return
		}
		n := nodeOf(t)
		if n.site == nil && float64(st.pool.anywhere.len) < cl.clusterSlots() {
			return // The last ones go to whoever is free first.
		}
		limit := st.slots * float64(1+n.class.aheadDepth(st.peer))
		isFull := float64(st.given) >= limit || float64(st.givenRun) >= limit*float64(n.class.mean)
		if n.class.aheadDepth(st.peer) == 0 || isFull {
			return
		}
		to := n.class.targetAt(st.peer)
		if n.class.mean > explainAbove {
			n.class.decide(t, to, whyAhead)
		}
		to.assign(t)
	}
}

// listAhead notes that tasks of a class wait behind others at other peers.
func (cl *Class) listAhead() {
	if !cl.aheadListed {
		cl.aheadListed = true
		cl.pl.aheads = append(cl.pl.aheads, cl)
	}
}

// aheadDepth is how many tasks may wait behind each that runs at a peer.
func (cl *Class) aheadDepth(p *peer) int {
	switch {
	case cl.mean == 0:
		return 0
	case cl.mean < aheadRemoteIn:
		return min(aheadMax, max(1, int((aheadRemote+2*p.rtt)/cl.mean)))
	case p.rtt > cl.mean/10:
		return 1
	}
	return 0
}

// taskCounts are the fields of a target that change when a task comes, starts or leaves.
type taskCounts struct {
	sent              uint64
	inflight, running int
}

func (to *target) counts() taskCounts { return taskCounts{to.sent, to.inflight, to.running} }

// recallAhead asks the peer with the most tasks that were sent ahead to give up to half of them
// back, if there is room for them elsewhere.
func (cl *Class) recallAhead() {
	var most *target
	over, room := 0, 0
	for _, p := range cl.feasible() {
		if to := cl.targets[p]; to != nil {
			room += to.free(cl.pl.step.Now)
			if n := to.inflight - to.running; n > over && !to.recalled && to.counts() != to.recalledFrom {
				most, over = to, n
			}
		}
	}
	if most == nil {
		return
	}
	if room == 0 && cl.atHome() && cl.home.Room(cl.Next()) {
		room = 1
	}
	if room > 0 {
		most.recalled, most.recalledFrom = true, most.counts()
		cl.pl.send(most.peer, &msg.RecallTasks{Class: cl.id, N: min((over+1)/2, room)})
	}
}
