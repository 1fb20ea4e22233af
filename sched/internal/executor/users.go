package executor

import (
	"time"

	"github.com/raygo/raygo/internal/msg"
)

const (
	// briefRun is the mean time of tasks that are over before a wrong share could matter.
	briefRun = time.Second

	// aheadAfter takes the place of unfairAfter for the claim of a user who is ahead, and is not starving.
	aheadAfter = time.Hour

	whyHandover = "resources (they pass from one user to another, a few slots at a time)"
)

// awaitsHandover reports whether a task that fits must wait, so that its user does not overshoot its share.
func (cl *Class) awaitsHandover() bool {
	isBrief := cl.runs > 0 && cl.mean < briefRun
	return !isBrief && cl.led == cl.x.led && cl.x.ranking.Defers(&cl.job.share, &cl.demand.portion, cl.demand.uses)
}

// isAheadOf reports whether the claim only adds to the lead of its user over that of a class. It does not if the
// claimant starves: then the work that its user has running may be waiting for it. Otherwise a user with long
// tasks would gain a slot with every claim.
func (c *claim) isAheadOf(cl *Class) bool {
	claimant := c.class
	if cl.job.user == claimant.job.user || cl.x.step.Now.Sub(c.since) >= aheadAfter {
		return false
	}
	return cl.job.share.GoesBefore(&claimant.job.share) && (msg.IsScript(&claimant.opts) || claimant.runsSomewhere())
}

// runsSomewhere is the owner's word that calls of the class's function run.
func (cl *Class) runsSomewhere() bool {
	if cl.job.local {
		return cl.x.host.Runs(cl.id)
	}
	return cl.call.Runs
}

// isOwedSlot reports whether the class's user would go first for a slot that its task has just left, and notes that.
func (cl *Class) isOwedSlot() bool {
	x, share := cl.x, &cl.job.share
	if !x.ranking.IsShared() || cl.group != nil || len(x.resume) > 0 {
		return false
	}
	share.Hold(&cl.demand.portion, -1)
	defer share.Hold(&cl.demand.portion, 1)
	if !x.ranking.UserGoesFirst(&cl.entry, cl.demand.uses) || cl.yields(cl.next(), true) {
		return false
	}
	cl.owedUntil = x.step.Now.Add(msg.LeaseIdle)
	return true
}

// keepsLeasesFrom reports whether the class's leases stay although another class, which may be nil, lacks room.
// An owner's calls for bids have gaps, and a user with long tasks must not gain a slot in each.
func (cl *Class) keepsLeasesFrom(other *Class) bool {
	return other != nil && other.job.user != cl.job.user && cl.x.step.Now.Before(cl.owedUntil)
}
