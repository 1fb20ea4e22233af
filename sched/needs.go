package sched

import "slices"

// Needs reports whether a job, a log or a name depends on a peer. The link to such a peer must be watched, so its
// connection may not be closed while it is idle. That takes the consent of both sides, so an executor speaks for its
// owners too: only it can tell quickly whether a job has anything here. A peer without a link is needed if tasks
// wait for it alone.
func (c *Core) Needs(id string) bool {
	p := c.peers[id]
	if p == nil {
		return c.placer.IsPinnedTo(id)
	}
	needs := func(j *jobHere) bool { return j.needsOwner(id) || j.private.Needs(id) }
	if p.procs > 0 || slices.ContainsFunc(c.sortedJobs(), needs) {
		return true
	}
	for _, log := range c.Logs() {
		if log.Owner == id || slices.Contains(log.Voters, id) || slices.Contains(log.Joining, id) {
			return true
		}
	}
	return c.registry.Needs(id)
}

// needsOwner reports whether a peer owns the job, and the job has tasks, bundles, objects or processes here. A job that
// has only asked for bids, or has long left, is open but has nothing to lose.
func (j *jobHere) needsOwner(peer string) bool {
	if j.owner == nil || j.owner.id != peer {
		return false
	}
	return len(j.run.Attempts()) > 0 || len(j.run.Holdings()) > 0 || j.session.HasObjects() ||
		slices.ContainsFunc(j.c.sortedProcs(), func(p *proc) bool { return p.job == j })
}
