package place

import (
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

// prefers reports whether a class that has a preference would rather run on this peer than on any.
func (cl *Class) prefers(p *peer) bool {
	ok, err := msg.Match(cl.opts.Strategy.Prefer, p.labels)
	return ok && err == nil
}

// choosePreferred takes the best of the preferred peers that have room now; nil if none has.
// fits says whether this peer has room for the task.
func (cl *Class) choosePreferred(t *ready.Ticket, fits bool) (best *target) {
	pl := cl.pl
	var least time.Duration
	consider := func(to *target) {
		if !cl.prefers(to.peer) {
			return
		}
		if total := cl.estimate(t, to).Total; best == nil || total < least {
			best, least = to, total
		}
	}
	for _, to := range cl.open {
		if to.free(pl.step.Now) > 0 {
			consider(to)
		}
	}
	if fits {
		consider(&cl.here)
	}
	return best
}

// somePreferred returns up to most of the peers that the class prefers. They begin at a random one,
// so that repeated calls for bids reach them all.
func (cl *Class) somePreferred(among []*peer, most int) (picked []*peer) {
	if cl.opts.Strategy.Prefer == "" {
		return nil
	}
	first := cl.pl.step.Rand.IntN(len(among))
	for i := 0; i < len(among) && len(picked) < most; i++ {
		if p := among[(first+i)%len(among)]; cl.prefers(p) {
			picked = append(picked, p)
		}
	}
	return picked
}
