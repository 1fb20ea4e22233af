package sched

import "github.com/raygo/raygo/internal/msg"

// DrainPhase returns the phase of this peer.
func (c *Core) DrainPhase() msg.DrainPhase { return c.step.Drains[c.cfg.Self] }

// drain moves this peer to another phase.
func (c *Core) drain(e *msg.Drain) {
	phase := msg.Cordoned
	if e.Evacuate || c.DrainPhase() == msg.Evacuating {
		phase = msg.Evacuating
	} else if e.Undo {
		phase = msg.Serving
	}
	if changed := c.setPhase(c.cfg.Self, phase); changed {
		for _, p := range c.peerOrder {
			p.send(&msg.Leaving{Undone: e.Undo})
		}
		c.drainChanged(c.cfg.Self)
		if phase != msg.Serving {
			c.publishAll()
		}
		c.exec.Drain()
	}
	for _, j := range c.sortedJobs() {
		if j.own == nil || j.own.Mode().HasLog() { // Any other job ends with this peer.
			j.run.HandOverActors()
		}
	}
}

// setDraining records whether the other peer drains, and reports whether that is news.
func (p *peer) setDraining(drains bool) (changed bool) {
	p.c.presence.Leaving(p.id, drains)
	if drains {
		return p.c.setPhase(p.id, msg.Cordoned)
	}
	return p.c.setPhase(p.id, msg.Serving)
}

// setPhase is the only writer of Step.Drains. It reports whether a drain has begun or ended.
func (c *Core) setPhase(peer string, phase msg.DrainPhase) (changed bool) {
	drained := c.step.Drains.Has(peer)
	c.step.Drains[peer] = phase
	if phase == msg.Serving {
		delete(c.step.Drains, peer)
	}
	return drained != c.step.Drains.Has(peer)
}

// drainChanged has the parts of the core act on the beginning or the undo of a peer's drain.
func (c *Core) drainChanged(peer string) {
	c.detached.Leaving(peer)
	c.placer.Leaving(peer)
	c.owners.Leaving(peer)
}
