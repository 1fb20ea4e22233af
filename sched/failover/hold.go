package failover

import (
	"slices"

	"github.com/raygo/raygo/sched/job"
)

// Append adds an entry that the owner applies.
func (c *Copy) Append(e job.Entry) {
	c.noteScript(e)
	if c.touch().TakesEntries() {
		c.log.Batch = job.Append(c.log.Batch, e)
	}
}

// Mode is the job's mode, as far as this peer knows it. The copy must have a state.
func (c *Copy) Mode() job.Mode { return c.state.Mode() }

// reviewQuorum moves a job that ends with this owner between Tied and Unprotected. It releases the calls that
// need no commit, and reports whether there were any.
func (c *Copy) reviewQuorum() bool {
	wasUnprotected := c.Mode() == job.Unprotected
	// Followers that may still run could elect another owner.
	mayRun := func(peer string) bool { return c.f.peers.Get(peer).MayRun() }
	if c.Stalled() && !slices.ContainsFunc(c.log.WaitsFor(), mayRun) {
		c.state.ChangeMode(job.QuorumEnds)
	} else {
		c.state.ChangeMode(job.QuorumReturns)
	}
	if len(c.held) == 0 || (!wasUnprotected && c.Mode() != job.Unprotected) {
		return false
	}
	c.release(len(c.held))
	return true
}

// Hold calls release once all entries so far are committed, or the job is unprotected. Calls keep their order.
func (c *Copy) Hold(release func()) {
	log := c.touch()
	if !c.Mode().EndsWithOwner() {
		log.Hold(release)
		return
	}
	c.held = append(c.held, release)
	if c.Mode() != job.Unprotected {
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
