package replica

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

var seeds = flag.Uint64("seeds", 150, "runs of TestFaults")

func TestOwnersDieUntilOneIsLeft(t *testing.T) {
	c := newCluster(t, 5, 0)
	for left := 5; left > 0; left-- {
		owner := c.mustWork()
		c.mustRest(min(left, copies))
		owner.lose()
	}
}

func TestTheFirstAnswerOutlivesTheOwner(t *testing.T) {
	for seed := range uint64(20) {
		c := newCluster(t, 3, seed)
		c.peers[0].kill()
		c.mustWork()
	}
}

func TestWhatDoesNotHurryStillWaitsForTheMajority(t *testing.T) {
	c := newCluster(t, 3, 0)
	owner, released := c.mustWork(), false
	owner.write("entry")
	owner.log.AfterCommit(func() { released = true })
	if released {
		t.Fatal("it is released before any follower has the entry")
	}
	owner.turn()
	c.run(time.Minute)
	if !released {
		t.Fatal("it is never released")
	}
}

func TestTheMajorityGoesOn(t *testing.T) {
	c := newCluster(t, 3, 0)
	a := c.mustWork()
	a.link(Dead)
	read, written := a.write(""), a.write("lost")
	if c.mustWork() == a {
		t.Fatal("the owner goes on alone")
	}
	a.link(Up)
	c.mustRest(3)
	if *read || *written {
		t.Fatal("the owner answered while it was cut off")
	}
}

func TestBrokenLinksDoNotMoveTheJob(t *testing.T) {
	c := newCluster(t, 3, 0)
	a := c.mustWork()
	a.link(Down)
	c.run(time.Second)
	a.link(Up)
	c.run(time.Second)
	a.link(Dead, c.peers[1])
	if c.mustWork() != a || a.log.Term() != 1 {
		t.Fatal("there was an election")
	}
}

func TestALeaderThatIsBackAndSlowToSpeakStays(t *testing.T) {
	for _, backAt := range []int{1, 2} { // so many followers
		c := newCluster(t, 3, 0)
		a := c.mustWork()
		a.link(Suspect)
		c.run(time.Second)
		for _, follower := range c.peers[1 : 1+backAt] {
			a.busy[follower.name] = c.now.Add(10 * time.Second)
			a.link(Up, follower)
		}
		c.run(11 * time.Second)
		if c.mustWork() != a || a.log.Term() != 1 {
			t.Errorf("back at %d followers: there was an election", backAt)
		}
	}
}

func TestALeaderThatRestartsUnseenIsNotWaitedFor(t *testing.T) {
	c := newCluster(t, 3, 0)
	a := c.mustWork()
	a.link(Suspect)
	a.restart()
	c.run(3 * time.Second)
	if !a.owns() && !c.peers[1].owns() && !c.peers[2].owns() {
		t.Error("nobody leads")
	}
}

func TestAVoterIsNotRemovedInFavourOfOneThatHasDiedUnnoticed(t *testing.T) {
	c := newCluster(t, 3, 0)
	a := c.mustWork()
	unreachable, dead := c.peers[1], c.peers[2]
	dead.log = nil
	dead.off = true
	a.link(Dead, unreachable)
	c.run(time.Second)
	dead.link(Dead)
	a.link(Up, unreachable)
	c.run(time.Second)
	c.mustWork()
}

func TestOfTwoThatAreApartOnlyTheLeaderGoesOn(t *testing.T) {
	c := newCluster(t, 2, 0)
	leader := c.mustWork()
	leader.link(Dead)
	if c.mustWork() != leader || c.peers[1].owns() {
		t.Fatal("the follower goes on")
	}
	leader.kill()
	c.mustWait() // the follower's log is old
	leader.restart()
	c.mustWork()
	c.mustRest(2)
}

// An owner whose handover has failed deposes itself, and may just have proposed a change of members then.
func TestALeaderThatHasGivenItsFollowerUpLeadsAgainAfterItWasDeposed(t *testing.T) {
	c := newCluster(t, 3, 0)
	leader := c.mustWork()
	learner := c.peers[1]
	follower := c.peers[2]
	learner.kill()
	c.mustWork()
	leader.sees(learner, Up) // It is invited, and never answers.
	c.run(time.Second)
	follower.kill() // It joins anew, and so is removed after the learner.
	c.mustWork()
	follower.restart()
	c.run(time.Minute)

	leader.log.HandOver(follower.name)
	leader.link(Suspect, follower)
	leader.sees(learner, Suspect)
	for leader.log.HandsOver() {
		c.run(10 * time.Microsecond)
	}
	leader.log.Depose(leader.log.Term() + 1)
	leader.turn()
	c.mustWork()
}

func TestAJobThatEndedWithoutItsOnlyFollowerStaysEnded(t *testing.T) {
	c := newCluster(t, 2, 0)
	leader := c.mustWork()
	leader.link(Suspect)
	c.mustWork().log.End()
	leader.turn()
	c.run(time.Second)
	leader.link(Up)
	c.mustRest(0)
}

func TestASuspectLeaderIsNotReplaced(t *testing.T) {
	c := newCluster(t, 3, 0)
	leader := c.mustWork()
	leader.link(Suspect)
	c.mustWait()
	leader.link(Up)
	if c.mustWork() != leader || leader.log.Term() != 1 {
		t.Fatal("there was an election")
	}
}

func TestTheLeaderOfTwoGoesOnWhenTheOtherHasExited(t *testing.T) {
	c := newCluster(t, 2, 0)
	leader, follower := c.peers[0], c.peers[1]
	follower.kill()
	c.mustWork()
	leader.kill()
	follower.restart()
	follower.sees(leader, Exited)
	c.mustWait() // its log is old
	leader.restart()
	c.mustWork()
	c.mustRest(2)
}

// The follower never notices the break, so for all it knows the leader has ended at once.
func TestTheFollowerOfTwoWaitsForALeaderThatMayHaveGoneOnAlone(t *testing.T) {
	c := newCluster(t, 2, 0)
	leader, follower := c.mustWork(), c.peers[1]
	leader.sees(follower, Suspect)
	c.mustWork()
	leader.kill()
	c.mustWait()
	leader.restart()
	c.mustWork()
	c.mustRest(2)
}

func TestTheFollowerOfTwoGoesOnWhenTheLeaderIsLostForGood(t *testing.T) {
	c := newCluster(t, 2, 0)
	c.mustWork().lose()
	c.mustWork()
}

func TestTheFollowerOfTwoKeepsTheLastCopy(t *testing.T) {
	c := newCluster(t, 2, 0)
	leader, follower := c.mustWork(), c.peers[1]
	follower.sees(leader, Suspect)
	leader.kill()
	leader.disk = nil
	leader.restart()
	c.mustWait()
	if follower.log == nil {
		t.Fatal("it has deleted its copy")
	}
	follower.log.Force()
	follower.turn()
	c.mustWork()
}

// An owner that restarts just as it gets a follower must not believe that it is still alone.
func TestARestartRemembersTheMembers(t *testing.T) {
	c := newCluster(t, 2, 0)
	a, b := c.peers[0], c.peers[1]
	b.kill()
	c.mustWork()
	b.restart()
	c.run(time.Minute)
	a.lose()
	c.mustWork()
	b.kill()
	a.restart()
	c.mustWait()
}

func TestForce(t *testing.T) {
	for i := range 3 {
		c := newCluster(t, 3, 0)
		c.mustWork()
		c.peers[(i+1)%3].kill()
		c.peers[(i+2)%3].kill()
		c.mustWait()
		c.peers[i].log.Force()
		c.peers[i].turn()
		c.mustWork()
		c.mustRest(1)
	}
}

func TestAllRestart(t *testing.T) {
	for n := 1; n <= 3; n++ {
		c := newCluster(t, n, 0)
		c.peers[0].log.SetHeard("x", AppliedSeq{Session: 7, N: 3})
		c.mustWork().log.SetHeard("x", AppliedSeq{Session: 7, N: 4}) // never committed
		for _, p := range c.peers {
			p.kill()
		}
		for _, p := range c.peers {
			p.restart()
		}
		if got := c.mustWork().log.Heard("x"); got != (AppliedSeq{Session: 7, N: 3}) {
			t.Fatalf("%d peers: the mark is %v", n, got)
		}
	}
}

func TestSnapshotsShortenTheLogAndTravelInPieces(t *testing.T) {
	c := newCluster(t, 4, 0)
	a := c.mustWork()
	for i := range 4 {
		a.write(strings.Repeat(fmt.Sprint(i), compactBytes/3))
		c.run(time.Second)
	}
	for _, p := range c.peers[:3] {
		if len(p.disk[0].Snapshot.State) < compactBytes || len(p.disk) > 5 {
			t.Fatalf("%s has %d records", p.name, len(p.disk))
		}
	}
	a.kill()
	c.mustRest(3)
}

func TestHandOverAndLeave(t *testing.T) {
	c := newCluster(t, 4, 0)
	a := c.mustWork()
	for _, p := range c.peers[1:] {
		p.sees(a, Leaving)
	}
	a.log.HandOver("c")
	a.turn()
	if c.mustWork().name != "c" || a.log != nil {
		t.Fatal("the job has not moved, or its old owner is still a member")
	}
	c.mustRest(3)
}

func TestAnEndedJobStaysEnded(t *testing.T) {
	c := newCluster(t, 3, 0)
	a := c.mustWork()
	c.peers[2].kill()
	a.log.End()
	a.turn()
	c.run(time.Second)
	c.peers[2].restart()
	c.mustRest(0)
}

// faults lets anything happen at any moment. Nothing released may be taken back, and the job must go
// on when all is mended.
func faults(t *testing.T, seed uint64) uint64 {
	c := newCluster(t, 2+int(seed%4), seed)
	for i := range 60 {
		p, q := c.peers[c.rng.IntN(len(c.peers))], c.peers[c.rng.IntN(len(c.peers))]
		switch n := c.rng.IntN(9); {
		case p.off:
			p.restart()
		case n == 0:
			p.kill()
		case n == 1:
			p.link(Dead)
		case n <= 3:
			p.link(Down+Health(c.rng.IntN(3)), q)
		case n == 4 && p.owns():
			p.log.HandOver(q.name)
		default:
			p.link(Up)
		}
		for _, p := range c.peers {
			if p.owns() {
				p.write(fmt.Sprint(p.name, i))
			}
		}
		c.run(time.Millisecond << c.rng.IntN(13))
	}
	for _, p := range c.peers {
		if p.off {
			p.restart()
		}
		p.link(Up)
	}
	c.mustWork()
	c.mustRest(min(len(c.peers), copies))
	return c.trace.Sum64()
}

func TestFaults(t *testing.T) {
	faults(t, 2763) // one of two voters dies just as a third is added
	faults(t, 7334) // a learner refuses, and then gets an invitation that was on its way
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			if trace := faults(t, seed); seed < 10 && trace != faults(t, seed) {
				t.Fatal("the same seed gave other messages")
			}
		})
	}
}

func TestOutbox(t *testing.T) {
	var o Outbox[string]
	for _, m := range []string{"one", "two", "three"} {
		o.Add(m, len(m))
	}
	o.Commit(1)
	if rest, ok := o.After(2); !ok || !slices.Equal(rest, []string{"three"}) || o.Bytes() != 8 {
		t.Fatal(rest, ok, o.Bytes())
	}
	for _, n := range []uint64{0, 4} {
		if _, ok := o.After(n); ok {
			t.Errorf("it can go on after %d", n)
		}
	}
}

// A faulty member may cost a copy of the log. It must not crash the peer.
func FuzzReceive(f *testing.F) {
	f.Add(uint8(0), uint8(8), uint8(1), uint8(0), uint8(99), false, []byte{})
	f.Add(uint8(0), uint8(3), uint8(2), uint8(0), uint8(99), true, []byte{16, 1, 24, 1})
	f.Add(uint8(1), uint8(0), uint8(2), uint8(9), uint8(0), true, []byte{1, 1, 0, 0, 0})
	f.Fuzz(func(t *testing.T, kind, typ, term, ahead, commit uint8, flag bool, data []byte) {
		c := newCluster(t, 3, 0)
		for _, p := range c.peers[:2] {
			l, index := p.log, p.log.store.last()+uint64(ahead)
			l.Receive("c", &Message{
				Kind: Kind(kind), From: 3, To: l.id, Type: int32(typ), Term: uint64(term), LogTerm: 1, Index: index,
				Commit: uint64(commit), Reject: flag, Entries: []Entry{{uint64(term), index + 1, flag, data}},
				Snapshot: &Snapshot{Index: index, Term: 1, Members: []Member{{ID: l.id, Voter: flag}}, State: data},
			})
			for range 4 {
				l.Run(c.now)
				l.Written()
			}
			if l.Err() != nil && l.Term() != 0 {
				t.Fatal("a closed log still leads")
			}
		}
	})
}

// crashDuringDrain kills the owner of two peers some time after the other has begun to drain.
func crashDuringDrain(t *testing.T, seed uint64) (owner, other *peer) {
	c := newCluster(t, 2, seed)
	owner, other = c.mustWork(), c.peers[1]
	owner.sees(other, Leaving)
	c.run(time.Duration(seed%20) * time.Millisecond)
	owner.write("more")
	c.run(2 * time.Millisecond)
	owner.kill()
	c.run(time.Minute)
	return owner, other
}

func TestTheOwnerCrashesWhileTheOtherDrains(t *testing.T) {
	for seed := range uint64(400) {
		a, b := crashDuringDrain(t, seed)
		a.restart()
		// The other may be elected only to find itself removed. Just then the owner crashes again.
		for i := 0; i < 3000 && b.log != nil; i++ {
			a.run(time.Millisecond)
		}
		a.kill()
		a.restart()
		a.mustWork()
	}
}

func TestForceAtAPeerThatWasBeingRemoved(t *testing.T) {
	waited := 0
	for seed := range uint64(40) {
		if _, b := crashDuringDrain(t, seed); b.log != nil && !b.owns() {
			waited++
			b.log.Force()
			b.turn()
			b.mustWork()
		}
	}
	if waited == 0 {
		t.Fatal("it never kept its log")
	}
}

// The leader removes one of three, and is cut off at any moment of that. The other two meet again.
func TestAFreshPairHasOneLeader(t *testing.T) {
	for wait := time.Duration(0); wait < 40*time.Millisecond; wait += time.Millisecond {
		c := newCluster(t, 3, 0)
		leader, second, third := c.mustWork(), c.peers[1], c.peers[2]
		third.link(Dead)
		c.run(wait)
		leader.link(Dead)
		second.link(Up, third)
		c.run(time.Minute)
		if leader.owns() && leader.alone() && (second.owns() || third.owns()) {
			t.Fatalf("after %s both sides lead", wait)
		}
	}
}
