package sched

import "slices"

// Needs reports whether a job or a log depends on a peer. The link to such a peer must be watched, so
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
	voters := c.directory.View().Voters
	return slices.Contains(voters, id) && slices.Contains(voters, c.cfg.Self)
}
