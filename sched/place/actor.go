package place

import (
	"slices"

	raygo "github.com/raygo/raygo"
)

// hosts reports whether a peer has what an actor needs beyond its resources. It is true for other tasks.
func (p *peer) hosts(o *raygo.Options) bool {
	if o.Plain() {
		return true
	}
	return p.knowsActors && (o.Actor == nil || !o.Actor.NeedsCPU || p.totals[raygo.CPU] > 0)
}

// spreadIdleActors spreads actors that hold no CPU. Any number of them fit one peer, and they would all
// start at their owner, to compete for its CPUs later.
func spreadIdleActors(o *raygo.Options) {
	if o.Actor == nil || o.Actor.IsProxy() || o.CPU > 0 || o.GPU > 0 || o.Strategy.Prefer != "" {
		return
	}
	if o.Strategy.Kind == raygo.StrategyDefault || o.Strategy.Kind == raygo.StrategyLabels {
		o.Strategy.Kind = raygo.StrategySpread
	}
}

// PreferActors says that the class's tasks may call actors. They then go to peers that know no actors
// only if no other could run them.
func (cl *Class) PreferActors() {
	cl.mayCall, cl.lookedAt = true, 0
	if cl.Len() > 0 {
		cl.placesChanged()
	}
}

func (cl *Class) dropOlderPeers() {
	if !cl.mayCall || cl.opts.Strategy.Kind == raygo.StrategyAffinity {
		return
	}
	if cl.refused == "" || slices.ContainsFunc(cl.peers, func(p *peer) bool { return p.knowsActors }) {
		cl.peers = slices.DeleteFunc(cl.peers, func(p *peer) bool { return !p.knowsActors })
	}
}
