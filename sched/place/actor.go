package place

import raygo "github.com/raygo/raygo"

// hosts reports whether a peer has what an actor needs beyond its resources. It is true for other tasks.
func (p *peer) hosts(o *raygo.Options) bool {
	return o.Actor == nil || !o.Actor.NeedsCPU || p.totals[raygo.CPU] > 0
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
