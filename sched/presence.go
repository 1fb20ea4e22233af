package sched

import (
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Presence says whether a peer is linked, unreachable, has left or is declared dead.
func (c *Core) Presence(peer string) msg.Presence { return c.presence.Get(peer) }

// Presences lists the Presence of every peer that this one knows.
func (c *Core) Presences() []msg.Presence { return c.presence.All() }

// Unmet lists the Presence of the peers that the core depends on, but of which it knows no run.
func (c *Core) Unmet() []msg.Presence { return c.presence.Unmet() }

// Grace is the grace period.
func (c *Core) Grace() time.Duration { return c.step.Grace }

// OwnerlessSince says since when a job has had no owner in reach of this peer that can commit. It is zero
// while there is one. It leaves out the time for an election, if one is to be expected.
func (c *Core) OwnerlessSince(id model.JobID) time.Time { return c.detached.OwnerlessSince(id) }

// HasScript reports whether the submitted program of a job is placed at this peer.
func (c *Core) HasScript(id model.JobID) bool {
	j := c.liveJob(id)
	return j != nil && j.run.HasScript()
}

// presenceChanged tells the parts that a peer has lost its link, is suspect, or is gone.
func (c *Core) presenceChanged(peer string) {
	c.registry.PresenceChanged(peer)
	if c.presence.Get(peer).Gone() {
		c.placer.PeerGone(peer)
	}
	c.detached.PeerChanged(peer)
}

// isAwaited reports whether a peer has been met and is not gone.
func (c *Core) isAwaited(peer string) bool {
	p := c.presence.Get(peer)
	return !p.Since.IsZero() && !p.Gone()
}
