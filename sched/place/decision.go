package place

import (
	"time"

	raygo "github.com/raygo/raygo"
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

	// Bids are the estimates of some peers that had room. Another peer that won comes first, and
	// this peer last.
	Bids []Terms

	// Took is the time from sending the task until its result. It is set only for a task that
	// succeeded at another peer and was estimated at a millisecond or more.
	Took time.Duration
}

// maxDecisions bounds those that are kept; the oldest go.
const maxDecisions = 8192

// decide keeps the decision about a task.
func (cl *Class) decide(t *ready.Ticket, best *target) {
	pl := cl.pl
	if pl.cfg.NoDecisions {
		return
	}
	id := cl.owner.ID(t)
	d := &Decision{At: pl.step.Now, Asked: len(cl.targets)}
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

// Explain is the last decision about a task. There is none for a task that was simply started here, for a
// very short one that was sent ahead, or after many later decisions.
func (pl *Placer) Explain(id raygo.TaskID) (Decision, bool) {
	if d := pl.decisions[id]; d != nil {
		return *d, true
	}
	return Decision{}, false
}
