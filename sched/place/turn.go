package place

import (
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/internal/rank"
	"github.com/raygo/raygo/sched/internal/ready"
	"github.com/raygo/raygo/sched/msg"
)

// Next describes the task that is placed next, if there is one.
func (cl *Class) Next() msg.NextTask {
	if t := cl.queue.Head(); t != nil {
		return msg.NextTask{Depth: t.Depth, Reads: t.Reads}
	}
	return msg.NextTask{}
}

// MayGoAhead reports whether the next task may wait behind another one on a worker here.
func (cl *Class) MayGoAhead() bool {
	if cl.avoids(&cl.pl.self) {
		return false
	}
	s := &cl.opts.Strategy
	choosy := s.Kind == raygo.StrategySpread || s.Prefer != ""
	return (!choosy || !cl.Shared()) && !cl.owner.Lost(cl.queue.Head())
}

// Take awards the next task to this machine.
func (cl *Class) Take(a *msg.Assigned) { cl.award(cl.queue.Head(), cl.pl.cfg.Self, a) }

// award gives a ready task to a peer, which may be this one.
func (cl *Class) award(t *ready.Ticket, peer string, a *msg.Assigned) {
	cl.Remove(t)
	cl.endWait()
	cl.count(peer, 1)
	cl.owner.Award(t, peer, a)
}

// rerank tells the ranking what the class needs now. Call it after each change of the ready tasks, or of
// where they can run.
func (cl *Class) rerank() {
	need := rank.Need{NextTask: cl.Next(), Tasks: cl.Len()}
	if need.Tasks > 0 {
		here := cl.atHome()
		need.Wanted = here || cl.Shared()
		need.Kind = cl.placesHash()
		if here {
			need.Uses = cl.uses
			need.Kind++ // The hash covers only other peers, and must differ if this one can run the tasks too.
		}
	} else {
		cl.narrowAgain()
	}
	cl.pl.ranking.Update(&cl.entry, need)
	if !need.Wanted {
		cl.Suspend()
	}
}

// Turn places one ready task, here or at another peer, and reports whether there was room.
func (cl *Class) Turn() (placed bool) {
	switch t := cl.queue.Head(); {
	case cl.owner.Lost(t): // One of its arguments has been lost, and must be made again first.
		cl.Remove(t)
		cl.owner.Rebuild(t)
		return true
	case cl.Shared(): // Other peers could run it.
		placed = cl.placeShared(t)
		cl.pl.inputsOf = nil
	default:
		if cl.home.Room(cl.Next()) {
			placed = cl.home.Start(cl)
		}
	}
	if !placed {
		cl.keepWaiting()
		cl.widen()
	}
	return placed
}

// SendAhead lets the executor here queue short tasks behind running ones.
func (cl *Class) SendAhead() { cl.home.SendAhead(&cl.entry, cl) }

// Suspend gives up the claims and offers that were kept for the class, when it gets no turns or has no use
// for them. Other peers are told at the end of the step.
func (cl *Class) Suspend() {
	cl.endWait()
	cl.nextCall, cl.backoff = time.Time{}, 0
	if cl.calling || len(cl.open) > 0 {
		cl.pl.withOffers = append(cl.pl.withOffers, cl)
	}
}

// placeShared places one task on another peer or this one. It reports false when the task has to wait.
func (cl *Class) placeShared(t *ready.Ticket) bool {
	pl := cl.pl
	fits := false // whether it could start on this peer now
	if cl.atHome() {
		fits = cl.home.Room(cl.Next())
	}
	to := &cl.here
	if !fits || !cl.startsHere(t) {
		to = cl.nearTarget(t, fits)
	}
	switch {
	case to == &cl.here:
		cl.nearAt = pl.step.Now
		if !cl.home.Start(cl) {
			return false
		}
	case to != nil:
		cl.nearAt = pl.step.Now
		to.assign(t)
	default: // No peer near by has room. A far one may do, unless bids are still awaited.
		placed := false
		if cl.asking == nil {
			placed = cl.placeFar()
		}
		if !placed {
			cl.callForBids()
			return false
		}
	}
	return true
}

// nearTarget is the best place near by; nil if there is none, or bids are still awaited.
func (cl *Class) nearTarget(t *ready.Ticket, fits bool) *target {
	if cl.asking == nil && cl.shouldAsk(t) {
		cl.callForBids()
	}
	if cl.awaitsBids() {
		return nil
	}
	if to := cl.choose(t, fits); to != nil {
		cl.decide(t, to)
		return to
	}
	return cl.aheadTarget(t)
}

// shouldAsk reports whether peers are to be asked before a task gets its place:
// if nobody has room that is known of, if the strategy compares all, or if its
// arguments are somewhere else.
func (cl *Class) shouldAsk(t *ready.Ticket) bool {
	if len(cl.open) > 0 && !cl.needsAllBids() && cl.inputs(t).missingAt(&cl.pl.self) <= largeInputs {
		far := cl.near().limit
		for _, to := range cl.open {
			if to.free(cl.pl.step.Now) > 0 && to.peer.rtt <= far {
				return false
			}
		}
	}
	return len(cl.unasked()) > 0
}

// startsHere reports whether a task starts here without a call for bids. It must have no special
// wishes, have its arguments here, and leave half of the CPUs free.
func (cl *Class) startsHere(t *ready.Ticket) bool {
	pl := cl.pl
	if cl.isLastResort(&pl.self) {
		return false
	}
	switch cl.opts.Strategy.Kind {
	case raygo.StrategyDefault, raygo.StrategyLabels:
		if cl.opts.Strategy.Prefer != "" {
			return cl.prefers(&pl.self)
		}
	case raygo.StrategyAffinity:
		return cl.opts.Strategy.Peer == pl.cfg.Self
	default:
		return false
	}
	if cl.inputs(t).missingAt(&pl.self) > largeInputs {
		return false
	}
	if pl.cfg.Resources.CPU == 0 || cl.opts.CPU == 0 {
		return true
	}
	return cl.home.Bid().Used+cl.opts.CPU.Float()/pl.cfg.Resources.CPU.Float() <= 0.5
}

// largeInputs is the size, in bytes, above which stored arguments are worth placing a task for. A
// task that lacks more than this here is not started here without a call for bids.
const largeInputs = 256 << 10
