package place

import "github.com/raygo/raygo/internal/model"

// hosts reports whether a peer has what an actor needs beyond its resources. It is true for other tasks.
func (p *peer) hosts(o *model.Options) bool {
	return o.Actor == nil || !o.Actor.NeedsCPU || p.totals[model.CPU] > 0
}

// spreadIdleActors spreads actors that hold no CPU. Any number of them fit one peer, and they would all
// start at their owner, to compete for its CPUs later.
func spreadIdleActors(o *model.Options) {
	if o.Actor == nil || o.Actor.IsProxy() || o.CPU > 0 || o.GPU > 0 || o.Strategy.Prefer != "" {
		return
	}
	if o.Strategy.Kind == model.StrategyDefault || o.Strategy.Kind == model.StrategyLabels {
		o.Strategy.Kind = model.StrategySpread
	}
}
