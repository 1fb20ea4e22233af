package place

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/sched/internal/ready"
)

// Decision records why a task was given to a peer, for raygo explain.
type Decision struct {
	// At is when the task was placed. Asked counts the other peers that its class had asked by
	// then.
	At    time.Time
	Asked int

	// Winner is the ID of the peer that got the task, or "" for this peer.
	Winner string

	// Reason says why, in words that follow "because". It is empty for the ordinary choice, which weighs the bids by
	// the task's strategy.
	Reason string

	// Bids are the estimates of some peers that had room. Another peer that won comes first, and
	// this peer last.
	Bids []Terms

	// Took is the time from sending the task until its result. It is set only for a task that
	// succeeded at another peer.
	Took time.Duration
}

// The reasons of decisions.
const (
	whyRetry   = "an earlier attempt has failed, and it was the best of the peers left to try"
	whyAhead   = "the task is short, and could queue behind others there"
	whyFar     = "its high latency cost less than a wait for a nearer peer"
	whyHolder  = "it had the most of the task's inputs"
	whyPartner = "the task's result is needed there, together with other values"
	whyIdle    = "it had stood idle for seconds while the task waited for a better place or time"
	whyStolen  = "moving the task cost less than a wait for the peer where it would have run best"
)

// whyHere is the reason for giving a task to the peer of its site.
func (n *node) whyHere() string {
	switch {
	case n.stolen:
		return whyStolen
	case n.reads:
		return whyHolder
	}
	return whyPartner
}

// maxDecisions bounds those that are kept; the oldest go.
const maxDecisions = 8192

// decide keeps the decision about a task.
func (cl *Class) decide(t *ready.Ticket, best *target, why string) {
	pl := cl.pl
	if pl.cfg.NoDecisions {
		return
	}
	id := cl.owner.ID(t)
	d := &Decision{At: pl.step.Now, Asked: len(cl.targets), Reason: why}
	t.Explained = true
	const shown = 8
	if best != &cl.here {
		d.Winner = best.peer.id
		d.Bids = append(d.Bids, cl.estimate(t, best))
	}
	for _, to := range cl.open {
		if len(d.Bids) < shown && to != best && to.free(pl.step.Now) > 0 {
			d.Bids = append(d.Bids, cl.estimate(t, to))
		}
	}
	if isPooled(t) && nodeOf(t).site != nil {
		d.Bids = cl.addRivals(d.Bids, t)
	}
	if cl.atHome() {
		d.Bids = append(d.Bids, cl.estimate(t, &cl.here))
	}
	if pl.decisions[id] == nil {
		pl.decided = append(pl.decided, id)
		if len(pl.decided) > maxDecisions {
			delete(pl.decisions, pl.decided[0])
			pl.decided = pl.decided[1:]
		}
	}
	pl.decisions[id] = d
}

// addRivals adds estimates for a few peers without a bid, to show what a task would have cost elsewhere.
// The holder of its first input is among them.
func (cl *Class) addRivals(bids []Terms, t *ready.Ticket) []Terms {
	const shown = 3
	add := func(p *peer) {
		if p == nil || !cl.runsAt(p) || slices.ContainsFunc(bids, func(b Terms) bool { return b.Peer == p.id }) {
			return
		}
		e := cl.classOf(t).cost(t, p)
		e.Wait = cl.siteAt(p).backlog()
		e.Total += e.Wait
		bids = append(bids, e)
	}
	if in := cl.inputs(t); len(in) > 0 && len(in[0].Holders) > 0 {
		add(cl.pl.peers[in[0].Holders[0]])
	}
	for _, p := range cl.feasible() {
		if len(bids) >= shown {
			break
		}
		add(p)
	}
	return bids
}

// Explain is the last decision about a task. There is none for a task that was simply started here, for a
// very short one that was sent ahead, or after many later decisions.
func (pl *Placer) Explain(id model.TaskID) (Decision, bool) {
	if d := pl.decisions[id]; d != nil {
		return *d, true
	}
	return Decision{}, false
}
