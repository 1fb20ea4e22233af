package sched

import "slices"

// Needs reports whether a job, a log or a name depends on a peer. The link to such a peer must be watched, so
// its connection may not be closed while it is idle.
func (c *Core) Needs(id string) bool {
	p := c.peers[id]
	if p == nil {
		return false
	}
	if len(p.opened) > 0 || p.jobs() > 0 {
		return true
	}
	for _, log := range c.Logs() {
		if log.Owner == id || slices.Contains(log.Voters, id) || slices.Contains(log.Joining, id) {
			return true
		}
	}
	return c.directory.Needs(id)
}
