package failover

import (
	"slices"

	"github.com/raygo/raygo/sched/job"
)

// Append adds an entry that the owner applies.
func (c *Copy) Append(e job.Entry) {
	if c.touch().TakesEntries() {
		c.log.Batch = job.Append(c.log.Batch, e)
	}
}

// Tied reports whether the job's program runs at this owner and would end with it. The next owner would
// keep only the detached actors and groups, so nothing else has to wait for the log.
func (c *Copy) Tied() bool {
	r := c.roster
	return r != nil && r.Local == nil && c.Term() == firstTerm && !c.state.Detached && c.state.Program == nil
}

// Hold calls release once all entries so far are committed, or the job is unprotected. Calls keep their order.
func (c *Copy) Hold(release func()) {
	log := c.touch()
	if !c.Tied() {
		log.Hold(release)
		return
	}
	c.held = append(c.held, release)
	if !c.unprotected() {
		upTo := c.released + len(c.held)
		log.Hold(func() { c.release(upTo - c.released) })
	}
}

// release lets the first n of the held calls happen.
func (c *Copy) release(n int) {
	for ; n > 0 && len(c.held) > 0; n-- {
		first := c.held[0]
		c.held[0], c.held = nil, c.held[1:]
		c.released++
		first()
	}
}

// unprotected reports whether the job's program would end with this owner (Tied), and the log lacks a
// majority only because followers have ended. The program then goes on as one without a log would.
// Followers that may still run do not count, since they may elect another owner.
func (c *Copy) unprotected() bool {
	mayRun := func(peer string) bool { return c.f.peers.Get(peer).MayRun() }
	return c.Stalled() && c.Tied() && !slices.ContainsFunc(c.log.WaitsFor(), mayRun)
}
