package place

import (
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/sched/internal/ready"
)

// tieShare and tieAtLeast say when the overheads of two estimates are equal: if they differ by no more than
// that factor, or by no more than that time.
const (
	tieShare   = 1.1
	tieAtLeast = time.Millisecond
)

// choose picks the best place for a task among those that have room now; nil if none has. fits says
// whether this peer has room for it.
func (cl *Class) choose(t *ready.Ticket, fits bool) (best *target) {
	pl := cl.pl
	fits = fits && !cl.passesOver(&pl.self, fits)
	switch cl.opts.Strategy.Kind {
	case model.StrategySpread:
		return cl.chooseSpread(t, fits)
	case model.StrategyPack:
		return cl.choosePack(fits)
	}
	if cl.opts.Strategy.Prefer != "" {
		best = cl.choosePreferred(t, fits)
		if best != nil {
			return best
		}
	}
	var least time.Duration
	ties, sticky := 0, cl.stickyTarget()
	worse := func(a, b time.Duration) bool { return float64(a) > float64(b)*tieShare && a > b+tieAtLeast }
	consider := func(to *target) {
		e := cl.estimate(t, to)
		switch total := e.overhead(); {
		case ties == 0 || worse(least, total):
			least, ties, best = total, 1, to
		case !worse(total, least):
			least = min(least, total)
			ties++
			if to == sticky || best != sticky && pl.step.Rand.IntN(ties) == 0 {
				best = to
			}
		}
	}
	far, room := cl.near().limit, fits
	for _, to := range cl.open {
		if cl.mayChoose(to, fits) {
			consider(to)
			room = room || to.peer.rtt <= far
		}
	}
	if fits {
		consider(&cl.here)
	}
	if ties == 0 || !room { // a far peer has to be better than a place that is yet to fall free
		return nil
	}
	cl.lastChosen = best
	return best
}

// stickyTarget is the target that wins a tie, or nil if that is left to chance. Results of neighbouring calls
// often meet later. So if all slots will be used anyway, one peer is filled before the next.
func (cl *Class) stickyTarget() *target {
	if cl.expectedSize() == 0 || float64(cl.unbound()+cl.away) < cl.clusterSlots() {
		return nil
	}
	return cl.lastChosen
}

// choosePack takes the fullest peer that has room.
func (cl *Class) choosePack(fits bool) (best *target) {
	most := -1.0
	if fits {
		most, best = cl.home.Bid().Used+0.001, &cl.here
	}
	for _, p := range cl.feasible() {
		to := cl.targets[p]
		if to == nil || !cl.mayChoose(to, fits) {
			continue
		}
		used := to.bid.Used
		if total := p.totals[model.CPU]; total > 0 {
			used = max(used, float64(cl.opts.CPU)*float64(to.inflight)/float64(total))
		}
		if used > most {
			most, best = used, to
		}
	}
	return best
}
