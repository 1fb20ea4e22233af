package place

import (
	"slices"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/gang"
	"github.com/raygo/raygo/sched/internal/ready"
)

// A peer that drains is feasible for no class. It is the last resort of single tasks: those that
// its running tasks may be waiting for. Their owner says which these are.

// Leaving says that the drain of a peer, which may be this one, has begun or was undone.
func (pl *Placer) Leaving(string) { pl.topologyChanged() }

func (pl *Placer) drains(p *peer) bool { return pl.step.Drains.Has(p.id) }

// Exempt names the ready tasks that may start at peers that drain, in place of those named before.
func (cl *Class) Exempt(tasks []*ready.Ticket) {
	cl.exempt = tasks
	cl.rerank()
}

// nextExempt returns the first of those tasks that still waits, or nil.
func (cl *Class) nextExempt() *ready.Ticket {
	for ; len(cl.exempt) > 0; cl.exempt = cl.exempt[1:] {
		if cl.exempt[0].Queued() {
			return cl.exempt[0]
		}
	}
	return nil
}

// drainingPeers returns the peers that could run the class if they did not drain.
func (cl *Class) drainingPeers() []*peer {
	return slices.DeleteFunc(append([]*peer{&cl.pl.self}, cl.pl.peerOrder...), func(p *peer) bool {
		return !cl.pl.drains(p) || p.distrusted || cl.avoids(p) || !cl.couldRunAt(p)
	})
}

// placeExempt gives an exempt task to a draining peer with room, or else calls such peers for bids.
func (cl *Class) placeExempt() bool {
	t := cl.nextExempt()
	if t == nil || cl.awaitsBids() { // A serving peer may have room.
		return false
	}
	for _, p := range cl.drainingPeers() {
		if p == &cl.pl.self {
			if cl.home.Room(describe(t)) && cl.give(t, &cl.here) {
				return true
			}
		} else if to := cl.targetAt(p); to.offered > 0 {
			return cl.give(t, to)
		} else if !to.callStands() {
			to.call(&msg.Call{Want: min(len(cl.exempt), msg.MaxWant), Quiet: true})
		}
	}
	return false
}

// DrainingMachines are the peers that Machines leaves out because they drain. They are marked as transient,
// which makes them the last choice for a bundle.
func (pl *Placer) DrainingMachines(builds []string) (machines []gang.Machine) {
	for _, p := range append([]*peer{&pl.self}, pl.peerOrder...) {
		if pl.drains(p) && p.runs(builds) {
			m := p.machine()
			m.Transient = true
			machines = append(machines, m)
		}
	}
	return machines
}

// HasServingPeer reports whether a peer that does not drain could run the class. For a class in a
// placement group, that peer may need a bundle first.
func (cl *Class) HasServingPeer() bool {
	if cl.confined == nil {
		return cl.atHome() || cl.Shared()
	}
	fits := func(p *peer) bool { return cl.pl.takesTasks(p) && cl.hasResources(p) }
	return fits(&cl.pl.self) || slices.ContainsFunc(cl.pl.peerOrder, fits)
}
