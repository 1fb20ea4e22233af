package replica

import (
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
