package place

import (
	"cmp"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/internal/ready"
	"github.com/raygo/raygo/sched/msg"
)

// Depth is that of the next task.
func (cl *Class) Depth() int32 {
	if t := cl.queue.Head(); t != nil {
		return t.Depth
	}
	return 0
}

// Reads reports whether the next task has stored arguments.
func (cl *Class) Reads() bool {
	pl := cl.pl
	if cl.Len() == 0 {
		return false
	}
	pl.inputsOf, pl.inputs = nil, cl.owner.Inputs(cl.queue.Head(), pl.inputs[:0])
	return len(pl.inputs) > 0
}

// Ahead reports whether the next task may wait behind another one on a worker here.
func (cl *Class) Ahead() bool {
	if cl.avoids(&cl.pl.self) {
		return false
	}
	s := &cl.opts.Strategy
	choosy := s.Kind == raygo.StrategySpread || s.Prefer != ""
	return (!choosy || !cl.Shared()) && !cl.owner.Lost(cl.queue.Head())
}

// Take awards the next task to this machine.
func (cl *Class) Take(a *msg.Assigned) { cl.owner.Award(cl.queue.Pop(), cl.pl.cfg.Self, a) }

// Turn places one ready task, or says what is lacking.
func (cl *Class) Turn(turn msg.Turn) (ok bool, lacks string) {
	switch t := cl.queue.Head(); {
	case cl.owner.Lost(t):
		cl.owner.Rebuild(cl.queue.Pop())
		return true, ""
	case cl.Shared():
		cl.pl.turn = turn
		ok, lacks = cl.placeShared(t)
		cl.pl.turn, cl.pl.inputsOf = msg.Turn{}, nil
		return ok, lacks
	}
	if ok, lacks = cl.home.Room(); !ok {
		return false, lacks
	}
	return cl.home.Start()
}

// kept reports whether the room of a peer is set aside for another class than the one whose turn
// it is. nil is this peer.
func (pl *Placer) kept(p *peer) bool {
	switch starved, owned := pl.turn.To.(*Class); {
	case !owned:
		return pl.turn.Yields && p == nil
	case p == nil:
		return starved.atHome()
	default:
		return p.among(starved.feasible())
	}
}

// placeShared places one task on another peer or this one. It reports false when the
// task has to wait.
func (cl *Class) placeShared(t *ready.Ticket) (ok bool, lacks string) {
	pl := cl.pl
	var fits bool
	if cl.atHome() && !pl.kept(nil) {
		fits, lacks = cl.home.Room()
	}
	s := &cl.here
	if !fits || !cl.startsHere(t) {
		s = cl.nearSeat(t, fits)
	}
	switch {
	case s == &cl.here:
		cl.nearAt = pl.step.Now
		if ok, lacks = cl.home.Start(); ok {
			s.placed++
		}
		return ok, lacks
	case s != nil:
		cl.nearAt = pl.step.Now
		s.assign(t)
	case cl.asking != nil || !cl.placeFar():
		cl.seek()
		return false, cmp.Or(lacks, "room on any of the peers that were asked")
	}
	return true, ""
}

// nearSeat is the best place near by; nil if there is none, or bids are still awaited.
func (cl *Class) nearSeat(t *ready.Ticket, fits bool) *seat {
	if cl.asking == nil && cl.shouldAsk(t) {
		cl.seek()
	}
	if cl.asking != nil {
		return nil
	}
	if s := cl.choose(t, fits); s != nil {
		cl.decide(t, s)
		return s
	}
	return cl.aheadSeat(t)
}

// shouldAsk reports whether peers are to be asked before a task gets its place:
// if nobody has room that is known of, if the strategy compares all, or if its
// arguments are somewhere else.
func (cl *Class) shouldAsk(t *ready.Ticket) bool {
	if len(cl.open) > 0 && !cl.patient() && cl.inputs(t).missingAt(&cl.pl.self) <= elsewhere {
		far := cl.near().limit
		for _, s := range cl.open {
			if s.free(cl.pl.step.Now) > 0 && s.peer.rtt <= far {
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
	if cl.inputs(t).missingAt(&pl.self) > elsewhere {
		return false
	}
	if pl.cfg.Resources.CPU == 0 || cl.opts.CPU == 0 {
		return true
	}
	return cl.home.Bid().Used+cl.opts.CPU.Float()/pl.cfg.Resources.CPU.Float() <= 0.5
}

// elsewhere is how many bytes of arguments must lie on other peers before a task
// is not started here without asking.
const elsewhere = 256 << 10
