package replica

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// inheritChange restarts two voters during a change of members. It returns when the one that has the change is
// elected, and has heard from the other but has not committed.
func inheritChange(t *testing.T) (leader, follower *peer) {
	c := newCluster(t, 3, 0)
	leader, follower = c.mustWork(), c.peers[1]
	third := c.peers[2]
	third.kill()
	c.mustWork()
	follower.hung = true
	third.restart()
	c.run(50 * time.Millisecond)
	follower.kill()
	follower.hung = false
	leader.kill()
	leader.restart()
	follower.restart()
	for end := c.now.Add(time.Minute); !leader.log.contacts[follower.log.id].follows && c.now.Before(end); {
		c.run(time.Millisecond)
	}
	l := leader.log
	if l.leader() != l.id || leader.owns() || !isChange(l.store.between(l.applied, l.store.last())[0]) {
		t.Fatal("no leader has inherited a change")
	}
	return leader, follower
}

func TestALeaderThatHasInheritedAChangeGoesOnWhenItsFollowerReturns(t *testing.T) {
	leader, follower := inheritChange(t)
	follower.kill()
	leader.mustWait()
	follower.restart()
	leader.mustWork()
	leader.mustRest(3)
}

func TestForceAtALeaderThatHasInheritedAChange(t *testing.T) {
	leader, follower := inheritChange(t)
	follower.kill()
	leader.mustWait()
	leader.log.Force()
	leader.turn()
	leader.mustWork()
	leader.mustRest(2)
}

func TestALeaderThatHasInheritedAChangeKeepsTheLastCopy(t *testing.T) {
	leader, follower := inheritChange(t)
	follower.kill()
	follower.disk = nil
	follower.restart()
	leader.mustWait()
	if leader.log == nil {
		t.Fatal("the last copy is deleted")
	}
	leader.log.Force()
	leader.turn()
	leader.mustWork()
}

// The leader commits a promotion in its follower's name. Then two of three voters are enough, whichever they are.
func TestAVoterThatWasGivenUpIsNeededAfterAPromotion(t *testing.T) {
	c := newCluster(t, 3, 0)
	leader, follower, third := c.mustWork(), c.peers[1], c.peers[2]
	third.kill()
	c.mustWork()
	third.restart()
	for len(leader.log.members) < 3 || leader.log.applied >= leader.log.changeAt {
		c.run(100 * time.Microsecond)
	}
	third.kill()
	follower.kill()
	c.mustWait()
	follower.restart()
	c.mustWork()
	c.mustRest(2)
}

// The follower commits a promotion that its leader had proposed. That leader counts again as soon as it is back.
func TestTheProposerOfAPromotionIsNotGivenUp(t *testing.T) {
	faults := map[string]func(*peer){
		"silent":    func(p *peer) { p.link(Down) },
		"hung disk": func(p *peer) { p.hung = true },
	}
	for name, fail := range faults {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3, 0)
			leader, follower, third := c.mustWork(), c.peers[1], c.peers[2]
			third.kill()
			c.mustWork()
			third.restart()
			hasPromotion := func() bool {
				l := follower.log
				return len(l.members) == 3 && l.writing == nil &&
					slices.ContainsFunc(l.store.between(l.applied, l.store.last()), isChange)
			}
			for !hasPromotion() {
				c.run(100 * time.Microsecond)
			}
			leader.kill()
			for follower.log.leader() != follower.log.id {
				c.run(100 * time.Microsecond)
			}
			fail(third)
			c.run(time.Second)
			leader.restart()
			c.mustWork()
		})
	}
}

// Faults follow each other within the time of a change of members. Some peers stay away. If the others can go on
// after a restart, they must do so without one, since a restart only forgets.
func TestARestartIsNeverNeeded(t *testing.T) {
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c := newCluster(t, 3+int(seed%2), seed)
			for range 4 {
				c.disturbAChange()
			}
			away := c.peers[c.rng.IntN(len(c.peers))]
			away.kill()
			rest := slices.DeleteFunc(slices.Clone(c.peers), func(p *peer) bool { return p == away })
			for _, p := range rest {
				p.comeBack()
			}
			if c.working() != nil {
				return
			}
			for _, p := range rest {
				p.log, p.off = nil, true
			}
			for _, p := range rest {
				p.restart()
			}
			c.mustWait()
		})
	}
}

// comeBack starts a peer if it is off, and mends its links.
func (p *peer) comeBack() {
	if p.off {
		p.restart()
	}
	p.link(Up)
}

// disturbAChange has a peer leave the members and join them again, and makes up to three faults meanwhile.
func (c *cluster) disturbAChange() {
	for _, p := range c.peers {
		p.comeBack()
	}
	c.mustWork()
	c.mustRest(copies)
	joiner := c.peers[c.rng.IntN(len(c.peers))]
	joiner.kill()
	c.working()
	joiner.restart()
	c.run(time.Duration(c.rng.IntN(60)) * time.Millisecond)
	for range 3 {
		p := c.peers[c.rng.IntN(len(c.peers))]
		switch n := c.rng.IntN(4); {
		case p.off:
			p.restart()
		case n == 0:
			p.link(Dead)
		case n == 1 && p.owns():
			p.write(p.name)
		default:
			p.kill()
		}
		c.run(time.Duration(c.rng.IntN(8)) * time.Millisecond)
	}
	c.working()
}
