package place

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
)

// A transient peer may vanish at any time, so it gets only what it adds to the cluster:
//
//   - A class that takes none of its CPUs, GPUs or custom resources goes there only if no peer that stays
//     could run it.
//   - If it has no CPUs, an actor that is to outlive its program waits for another peer even then.
//   - Any other actor goes there only if the peers that stay have no room.
//
// A class that asks for the peer gets it.

// whyNotTransient is why a lasting actor does not start at this peer.
const whyNotTransient = "it must outlive its program, and this machine may go away"

// Detach says that the class's job outlives its program. Call it before the first Push.
func (cl *Class) Detach() {
	cl.detached = true
	cl.refused, cl.never = cl.homeRefuses()
}

// asksFor reports whether the class names a peer by its strategy, or by the bundles of its group. A
// mere preference is not worth the life of a lasting actor.
func (cl *Class) asksFor(p *peer) bool {
	s := &cl.opts.Strategy
	if s.Kind == model.StrategyAffinity && s.Peer == p.id {
		return true
	}
	return cl.opts.Group != nil || (s.Prefer != "" && !cl.lasts() && cl.prefers(p))
}

// isNeedlessRisk reports whether a peer is transient, and has nothing that the class asks for.
func (cl *Class) isNeedlessRisk(p *peer) bool {
	o := &cl.opts
	return p.transient && o.CPU == 0 && o.GPU == 0 && len(o.Custom) == 0 && !cl.asksFor(p)
}

// lasts reports whether the class is of actors that are to outlive the program.
func (cl *Class) lasts() bool {
	a := cl.opts.Actor
	return a != nil && !a.IsProxy() && (a.KeepAlive || cl.detached)
}

// wouldOutlive reports whether the class is of actors that are meant to go on when the peer has gone.
func (cl *Class) wouldOutlive(p *peer) bool {
	return cl.lasts() && !cl.selects && p.totals[model.CPU] == 0 && cl.isNeedlessRisk(p)
}

// withoutNeedlessRisks takes such peers out of the feasible ones, if one that stays could run the class.
func (cl *Class) withoutNeedlessRisks(peers []*peer) []*peer {
	staysHere := stays(&cl.pl.self) && cl.refused == "" && !cl.pl.drains(&cl.pl.self)
	if staysHere || slices.ContainsFunc(peers, stays) {
		return slices.DeleteFunc(peers, cl.isNeedlessRisk)
	}
	return peers
}

func stays(p *peer) bool { return !p.transient }

// isLastResort reports whether the class takes room at a peer only if those that stay have none.
func (cl *Class) isLastResort(p *peer) bool {
	return p.transient && cl.opts.Actor != nil && !cl.asksFor(p)
}

// passesOver reports whether a peer is a last resort, and another has room. fits says whether this one has.
func (cl *Class) passesOver(p *peer, fits bool) bool {
	if !cl.isLastResort(p) {
		return false
	}
	hasRoom := func(to *target) bool { return stays(to.peer) && to.free(cl.pl.step.Now) > 0 }
	return (fits && stays(&cl.pl.self)) || slices.ContainsFunc(cl.open, hasRoom)
}

// mayChoose reports whether a target has room that the class would take.
func (cl *Class) mayChoose(to *target, fits bool) bool {
	return to.free(cl.pl.step.Now) > 0 && !cl.passesOver(to.peer, fits)
}
