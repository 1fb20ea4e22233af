package registry

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

func TestTheFollowerOfTwoGoesOnIfItsLeaderIsLostForGood(t *testing.T) {
	for _, proof := range []msg.PeerDead{{Notice: msg.ProofProvider}, {Notice: msg.ProofPerson}} {
		w := newWorld(t, 1, 2)
		leader, follower := w.machines[0], w.machines[1]
		actor := follower.actor("a")
		leader.put("k", "1")
		w.end(proof, leader)
		follower.reads("k", "1")
		follower.ask(msg.DeleteValue, valueKey("k"), "")
		leader.start()
		leader.reads("k", "")
		if leader.actor("a") != actor {
			t.Fatal("the actor has lost its name")
		}
	}
}

func TestADrainWaitsForTheLastCopyToGoOn(t *testing.T) {
	w := newWorld(t, 1, 2)
	leader, follower := w.machines[0], w.machines[1]
	leader.put("k", "1")
	w.cut(leader) // It may have gone on alone, so the follower has to look for newer copies.
	w.run(10 * time.Second)
	w.end(msg.PeerDead{Notice: msg.ProofProvider}, leader)
	fresh := w.add()
	fresh.start()
	w.run(500 * time.Millisecond)
	follower.drain()
	fresh.reads("k", "1")
}

func TestAFollowerThatWasLeftBehindWaitsForItsLeader(t *testing.T) {
	for _, proof := range []msg.PeerDead{{Refused: true}, {Exited: true}} {
		w := newWorld(t, 1, 2)
		leader, follower := w.machines[0], w.machines[1]
		follower.put("k", "1")
		w.cut(follower)
		w.run(10 * time.Second)
		leader.ask(msg.DeleteValue, valueKey("k"), "")
		w.end(proof, leader)
		w.cut()
		follower.waits(time.Hour, "waits for peer p0")
		leader.start()
		follower.reads("k", "")
	}
}

func TestKilledVotersAreWaitedForUntilAPersonGivesThemUp(t *testing.T) {
	w := newWorld(t, 1, 3)
	last := w.machines[2]
	last.put("k", "1")
	w.run(time.Second)
	w.end(msg.PeerDead{Refused: true}, w.machines[:2]...)
	last.waits(time.Hour, "waits for peers p0, p1; "+recoverAdvice)
	last.do(&msg.RegistryRecover{})
	last.reads("k", "1")
}

// voters returns the machines that a machine's charter names.
func (m *machine) voters() (voters []*machine) {
	for _, id := range m.d.View().Voters {
		voters = append(voters, m.w.machine(id))
	}
	return voters
}

// late starts a machine that is not needed as a voter.
func (w *world) late() *machine {
	w.run(5 * time.Second)
	m := w.add()
	m.start()
	w.run(5 * time.Second)
	return m
}

func TestAFormerVotersCopyDoesNotStandInForTheVoters(t *testing.T) {
	w := newWorld(t, 1, 4)
	user := w.late()
	user.put("k", "1")
	former := user.voters()[2]
	former.powerOff()
	w.run(time.Hour)
	user.ask(msg.DeleteValue, valueKey("k"), "")
	voters := user.voters()
	w.end(msg.PeerDead{Refused: true}, voters...)
	former.start()
	user.waits(5*time.Minute, "too few voters for a quorum")
	voters[1].start()
	voters[2].start()
	former.reads("k", "")
}

func TestNamesOutliveAllVoters(t *testing.T) {
	w := newWorld(t, 1, 3)
	holder := w.late()
	holder.put("k", "1")
	actor := holder.actor("a")
	w.end(msg.PeerDead{Notice: msg.ProofProvider}, holder.voters()...)
	fresh := w.add()
	fresh.start()
	fresh.reads("k", "")
	if fresh.actor("a") != actor || w.emptied != 1 {
		t.Fatalf("the actor has lost its name, or the loss of the values was told %d times", w.emptied)
	}
}

func TestTheLastCopyStaysWhenTheOtherVotersLoseTheirFiles(t *testing.T) {
	w := newWorld(t, 1, 3)
	w.machines[0].put("k", "1")
	w.run(time.Second)
	w.end(msg.PeerDead{Refused: true}, w.machines[:2]...)
	for _, m := range w.machines[:2] {
		m.records = nil
		m.start()
	}
	w.machines[0].reads("k", "1")
}
