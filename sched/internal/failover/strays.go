package failover

import (
	"slices"
	"time"
)

// An owner sends tasks off without waiting for its log. So an earlier owner may have started tasks
// of which this one does not know: strays. The log does name every peer that can have one, because
// a peer's bids count only once its session is committed.

// closeWait is how long the workers of a job may outlast its closing, to clean up.
const closeWait = 2 * time.Second

// Later calls do once the entries so far are committed, as Hold does. It also has the owner review
// its executors then, so use it for what may let tasks start.
func (c *Replica) Later(do func()) {
	c.Hold(func() {
		c.recheck = true
		do()
	})
}

// Repeats reports whether a peer is still repeating to this owner what it told an earlier one. A
// task that it submits meanwhile may already run as a stray.
func (c *Replica) Repeats(peer string) bool { return slices.Contains(c.unlisted, peer) }

// MayHaveStrays reports whether some peer may run tasks of which it has not told this owner.
func (c *Replica) MayHaveStrays() bool {
	return c.f.step.Now.Before(c.closedBy) ||
		slices.ContainsFunc(c.unlisted, func(peer string) bool { return c.f.peers.Get(peer).MayRun() })
}

// expectList notes that a peer has joined an owner which is not the job's first, and has yet to
// list its tasks. c may be nil, for a job without a log.
func (c *Replica) expectList(peer string) {
	if c != nil && c.Term() > firstTerm && !c.Repeats(peer) {
		c.unlisted = append(c.unlisted, peer)
	}
}

// listed notes that a peer has listed all its tasks, so none of them is a stray.
func (c *Replica) listed(peer string) {
	c.unlisted = slices.DeleteFunc(c.unlisted, func(p string) bool { return p == peer })
}

// closedAt notes that a peer which was to list its tasks does not have the job open. Its workers
// may run on for closeWait. c may be nil.
func (c *Replica) closedAt(peer string) {
	if c != nil && c.Repeats(peer) {
		c.listed(peer)
		c.closedBy = c.f.step.Now.Add(closeWait)
	}
}
