package executor

import (
	"testing"

	"github.com/raygo/raygo/internal/model"
)

func (r *rig) classOf(user string, cpus model.Quantity) *Class {
	cl := r.class(func(o *model.Options) { o.CPU = cpus * model.Unit })
	cl.job.user = user
	r.x.ranking.SetUser(&cl.job.share, user)
	return cl
}

// Ann holds half of the machine, and claims two more CPUs for one task. Another job wants a single CPU.
func TestWhoMayPassTheClaimOfAUserWhoIsAhead(t *testing.T) {
	for name, test := range map[string]struct {
		user    string
		change  func(*claim)
		mayPass bool
	}{
		"another user":         {"bob", func(*claim) {}, true},
		"her other job":        {"ann", func(*claim) {}, false},
		"nobody after long":    {"bob", func(c *claim) { c.since = c.since.Add(-aheadAfter) }, false},
		"nobody if it starves": {"bob", func(c *claim) { c.class.call.Runs = false }, false},
		"nobody if the owner here says that it starves": {"bob", func(c *claim) { c.class.job.local = true }, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 4)
			claimant, other := r.classOf("ann", 2), r.classOf(test.user, 1)
			r.assign(claimant, 0)
			claimant.call.Runs = true
			c := &claim{class: claimant, since: r.step.Now}
			test.change(c)
			r.expect("it may pass", c.leavesToRanking(other), test.mayPass)
		})
	}
}

func TestALeaseFromBeforeAnotherUserCameIsNotKeptFromThatUser(t *testing.T) {
	r := newRig(t, 1)
	alone := r.classOf("ann", 1)
	r.assign(alone, 0)
	r.expect("the slot is owed to its user", alone.isOwedSlot(), false)
	r.expect("it is kept", alone.keepsLeasesFrom(r.classOf("bob", 1)), false)
}
