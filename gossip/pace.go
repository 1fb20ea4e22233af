package gossip

import "time"

// This file says how often the core wants to be woken. In a large cluster that is rare while nothing happens, because
// waking up is most of what an idle peer costs. A small cluster pings too often for that to matter.

// tickEvery is the pause until the next Tick.
func (c *Core) tickEvery(now time.Time) time.Duration {
	if c.det.pingsSlowly() && !c.det.isWaiting(now) && now.Sub(c.ownChangedAt) > 2*roundCalm {
		return c.det.times.Ping
	}
	return c.det.times.Ping / 4
}

// tickSoon ends a long pause between ticks.
func (c *Core) tickSoon(now time.Time) {
	if soon := now.Add(c.cfg.UntilTick(now, c.det.times.Ping/4)); soon.Before(c.tickAt) {
		c.tickAt = soon
	}
}

// roundEvery is the pause until the next digest of loads. roundIdle needs many idle links, with which checkQuiet
// waits longer for news.
func (c *Core) roundEvery(now time.Time) time.Duration {
	switch {
	case c.changed:
		return roundBusy
	case len(c.idle) >= maxDigestLoads && now.Sub(c.changedAt) > idleAfter:
		return roundIdle
	}
	return roundCalm
}

// noteChange ends a long pause between rounds.
func (c *Core) noteChange(now time.Time) {
	if soon := now.Add(c.stretched(roundCalm)); now.Sub(c.changedAt) > idleAfter && soon.Before(c.roundAt) {
		c.roundAt = soon
	}
	c.changedAt = now
}

// stretched is a pause under the present strain.
func (c *Core) stretched(pause time.Duration) time.Duration {
	return pause * time.Duration(c.det.strain)
}
