package failover

import (
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// joinedSession has accepted a as its owner, whom b follows.
func joinedSession(t *testing.T) (*rig, *Session) {
	r := newRig(t)
	s := r.Jobs.Open(theJob, "a", true)
	r.answers("a", &msg.Owns{Job: theJob, Term: 1, Followers: []string{"b"}}, "Rejoin Inventory")
	return r, s
}

func TestAnExecutorSpeaksOnlyToAnOwnerThatItHasJoined(t *testing.T) {
	r := newRig(t)
	s := r.Jobs.Open(theJob, "a", true)
	s.Say(&msg.Put{Proc: 1}, nil)
	if len(r.step.Out) != 0 {
		t.Fatalf("before the owner's greeting it sends %v", r.step.Out)
	}
	r.answers("a", &msg.Owns{Job: theJob, Term: 1}, "Rejoin Numbered Put Inventory")
	r.step.Out = nil
	s.Say(&msg.Put{Proc: 1}, nil)
	if len(r.step.Out) != 2 {
		t.Fatalf("it sends %v, want a number and the message", r.step.Out)
	}
	r.answers("a", &msg.Owns{Job: theJob, Term: 1, Followers: []string{"c"}}, "") // the same owner
}

func TestAnOwnerGetsNumbersOnlyOnceItHasAskedForThem(t *testing.T) {
	r := newRig(t)
	s := r.Jobs.Open(theJob, "a", false)
	s.Say(&msg.Put{Proc: 1}, nil)
	if len(r.step.Out) != 1 {
		t.Fatalf("it sends %v, want the message alone", r.step.Out)
	}
	r.answers("a", &msg.Owns{Job: theJob, Term: 1, NoLog: true}, "Rejoin")
	s.Say(&msg.Put{Proc: 1}, nil)
	r.PeerDown("a")
	r.PeerUp("a", false, false)
	r.answers("a", &msg.Owns{Job: theJob, Term: 1, NoLog: true, Session: s.id}, "Rejoin Numbered Put Inventory")
}

func TestTheCountOfAnotherSessionSaysNothingOfThisOne(t *testing.T) {
	r, s := joinedSession(t)
	s.Say(&msg.Put{Proc: 1}, nil)
	r.PeerDown("a")
	r.answers("b", &msg.Owns{Job: theJob, Term: 2, Session: s.id - 1, Heard: 1}, "Rejoin Numbered Put Inventory")
}

func TestAnExecutorThatWasGivenUpClosesTheJob(t *testing.T) {
	r, s := joinedSession(t)
	r.PeerDown("a")
	r.answers("b", &msg.Owns{Job: theJob, Term: 2, Session: s.id, Heard: expiredSeq}, "Rejoin")
	r.wait(0, "job")
}

// The owner answers a session's question before it reads the session's answer to its greeting.
func TestASessionThatEndsOnAnOutdatedWordSaysSo(t *testing.T) {
	r := newRig(t)
	s := r.Jobs.Open(theJob, "a", false)
	r.answers("a", &msg.Owns{Job: theJob, Term: 1, NoLog: true, Session: s.id - 1}, "Rejoin")
	r.answers("a", &msg.JobOver{Job: theJob, Session: s.id, Reason: DeclaredDead, Force: true}, "Rejoin")
	r.wait(0, "job")
}

func TestOnlyItsOwnerLetsASessionForget(t *testing.T) {
	r, s := joinedSession(t)
	s.Say(&msg.Put{Proc: 1}, nil)
	r.Receive("b", &msg.Committed{Job: theJob, Session: s.id, N: 1})
	r.Receive("a", &msg.Committed{Job: theJob, Session: s.id - 1, N: 1})
	if s.outbox.Bytes() == 0 {
		t.Fatal("the message is forgotten at the word of another peer, or about another session")
	}
	r.Receive("a", &msg.Committed{Job: theJob, Session: s.id, N: 1})
	if s.outbox.Bytes() != 0 {
		t.Error("the committed message is kept")
	}
}

func TestAnOwnerConfirmsWhatItHasCommitted(t *testing.T) {
	n := newNetwork(t)
	s := n.peers["x"].sessions[theJob]
	for range ackEvery {
		s.Say(&msg.Put{Proc: 1}, nil)
	}
	n.run(time.Second)
	if kept := s.outbox.Bytes(); kept != 0 {
		t.Errorf("the session keeps %d bytes", kept)
	}
}

func TestWhatASessionKeepsIsBounded(t *testing.T) {
	r, s := joinedSession(t)
	large := &msg.Put{Proc: 1, Value: msg.Value{Bytes: make([]byte, 1<<20)}}
	for range maxOutbox>>20 - 1 {
		s.Say(large, nil)
	}
	r.wait(0, "")
	s.Say(large, nil)
	r.wait(0, "job")
}

func TestASessionCountsStoredObjectsWhileItHasNoOwner(t *testing.T) {
	r, s := joinedSession(t)
	r.PeerUp("b", true, false)
	task := model.NewTaskID(theJob, 1, 1)
	stored, inline := task.Object(0), task.Object(1)
	s.Say(&msg.Put{Proc: 1, Object: stored, Value: msg.Value{Kind: msg.Stored, Store: stored}}, nil)
	s.Say(&msg.Put{Proc: 1, Object: inline, Value: msg.Value{Bytes: []byte{1}}}, nil)
	if n := s.Unaccounted(); n != 0 {
		t.Fatalf("%d objects are unaccounted for with an owner", n)
	}
	r.PeerDown("a")
	if n := s.Unaccounted(); n != 1 {
		t.Errorf("%d objects are unaccounted for, want the stored one", n)
	}
}

func TestClosingAnEarlierSessionLeavesThePresentOne(t *testing.T) {
	r, earlier := joinedSession(t)
	earlier.Close()
	r.Jobs.Open(theJob, "a", true)
	earlier.Close()
	r.answers("a", &msg.Owns{Job: theJob, Term: 1}, "Rejoin Inventory")
}

func TestAPeerThatOpensTheJobAnewHasLostWhatItHad(t *testing.T) {
	r := newRig(t)
	r.Start(detachedJob(), r).StartLog()
	r.answers("a", &msg.Rejoin{Job: theJob, Term: 1, Session: 7}, "")
	r.wait(0, "")
	r.answers("a", &msg.Rejoin{Job: theJob, Term: 1, Session: 8}, "")
	if got := strings.Join(r.lost, " "); got != "a" {
		t.Errorf("given up: %q", got)
	}
}

func TestOnlyAFollowerCanReferASessionToAnOwner(t *testing.T) {
	r, _ := joinedSession(t)
	r.PeerDown("a")
	r.answers("c", &msg.Owns{Job: theJob, Term: 3}, "")
	r.answers("c", &msg.Referral{Job: theJob, Term: 3, Owner: "c"}, "")
	r.answers("b", &msg.Referral{Job: theJob, Term: 2, Owner: "c"}, "")
	r.answers("b", &msg.Referral{Job: theJob, Term: 3, Owner: "c"}, "Rejoin Inventory")
}
