package failover

import (
	"slices"

	"github.com/raygo/raygo/sched/internal/job"
)

// Append adds an entry that the owner applies.
func (c *Replica) Append(e job.Entry) {
	c.noteScript(e)
	c.scheduleRun()
	if c.log.TakesEntries() {
		c.log.Batch = job.Append(c.log.Batch, e)
	}
}

// Mode is the job's mode, as far as this peer knows it. The copy must have a state.
func (c *Replica) Mode() job.Mode { return c.state.Mode() }

// reviewQuorum moves a job that ends with this owner between Tied and Unprotected. It runs the callbacks that
// need no commit, and reports whether there were any.
func (c *Replica) reviewQuorum() bool {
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

// Hold calls release once all entries so far are committed, or the job is unprotected. Callbacks keep their order.
func (c *Replica) Hold(release func()) {
	c.scheduleRun()
	if !c.Mode().EndsWithOwner() {
		c.log.Hold(release)
		return
	}
	c.held = append(c.held, release)
	if c.Mode() != job.Unprotected {
		upTo := c.released + len(c.held)
		c.log.Hold(func() { c.release(upTo - c.released) })
	}
}

// release runs the first n of the held callbacks.
func (c *Replica) release(n int) {
	for ; n > 0 && len(c.held) > 0; n-- {
		first := c.held[0]
		c.held[0], c.held = nil, c.held[1:]
		c.released++
		first()
	}
}
