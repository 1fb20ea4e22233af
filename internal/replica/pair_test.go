package replica

import (
	"slices"
	"testing"
	"time"
)

// inheritChange restarts two voters during a change of members. It returns when the one that has the change is
// elected and has not committed. If isHeard, the other has answered that leader once.
func inheritChange(t *testing.T, isHeard bool) (leader, follower *peer) {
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
	l := leader.log
	isThere := func() bool { return l.leader() == l.id && l.contacts[follower.log.id].follows == isHeard }
	for end := c.now.Add(time.Minute); !isThere() && c.now.Before(end); {
		c.run(100 * time.Microsecond)
	}
	if !isThere() || leader.owns() || !isChange(l.store.between(l.applied, l.store.last())[0]) {
		t.Fatal("no leader has inherited a change")
	}
	return leader, follower
}

func TestALeaderThatHasInheritedAChangeGoesOnWhenItsFollowerReturns(t *testing.T) {
	leader, follower := inheritChange(t, true)
	follower.kill()
	leader.mustWait()
	follower.restart()
	leader.mustWork()
	leader.mustRest(3)
}

func TestForceAtALeaderThatHasInheritedAChange(t *testing.T) {
	leader, follower := inheritChange(t, true)
	follower.kill()
	leader.mustWait()
	leader.log.Force()
	leader.turn()
	leader.mustWork()
	leader.mustRest(2)
}

func TestALeaderThatHasInheritedAChangeKeepsTheLastCopy(t *testing.T) {
	for _, isHeard := range []bool{true, false} {
		leader, follower := inheritChange(t, isHeard)
		follower.kill()
		follower.disk = nil
		follower.restart()
		leader.mustWait()
		follower.link(Down)
		follower.link(Up)
		leader.mustWait()
		if leader.log == nil {
			t.Fatalf("the last copy is deleted; the follower was heard: %v", isHeard)
		}
		leader.log.Force()
		leader.turn()
		leader.mustWork()
	}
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
			leader.lose()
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

// The leader commits a promotion in its follower's name, and loses the new voter. It does not listen to the follower
// again, so it waits. Its copy stays, even if the others return without theirs.
func TestALeaderThatLosesBothOthersDuringAPromotionCanGoOn(t *testing.T) {
	remedies := map[string]func(leader, follower, third *peer){
		"the new voter returns": func(_, follower, third *peer) {
			follower.restart()
			third.restart()
		},
		"the leader restarts": func(leader, follower, _ *peer) {
			follower.restart()
			leader.kill()
			leader.restart()
		},
		"force": func(leader, follower, third *peer) {
			follower.disk, third.disk = nil, nil
			follower.restart()
			third.restart()
			leader.mustWait()
			if leader.log == nil {
				leader.t.Fatal("the last copy is deleted")
			}
			leader.log.Force()
			leader.turn()
		},
	}
	for name, remedy := range remedies {
		t.Run(name, func(t *testing.T) {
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
			remedy(leader, follower, third)
			c.mustWork()
		})
	}
}
