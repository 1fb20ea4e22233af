package failover

import (
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/replica"
)

func TestAnOwnerThatIsCutOffNamesNoOwnerAndNoSuccessor(t *testing.T) {
	n := newNetwork(t)
	log := n.peers["a"].log()
	log.state.Finished = 3
	_, owner := log.State()
	if v := log.View(); owner != "a" || v.Finished != 3 || len(v.Successors) != 2 {
		t.Fatalf("the owner is %q, and the view %+v", owner, v)
	}
	n.cut("a", "b", "c")
	n.run(time.Second)
	_, owner = log.State()
	if v := log.View(); owner != "" || len(v.Voters) != 2 || len(v.Successors) != 0 {
		t.Errorf("the owner is %q, and the view %+v", owner, v)
	}
}

func TestAnEndedJobLeavesNoCopyAndClosesNowhere(t *testing.T) {
	n := newNetwork(t)
	n.peers["b"].log().End() // a follower cannot
	n.run(time.Second)
	if n.peers["b"].log() == nil {
		t.Fatal("a follower has ended the job")
	}
	n.peers["a"].log().End()
	n.run(time.Second)
	for name, m := range n.peers {
		if m.log() != nil || len(m.lost) > 0 {
			t.Errorf("%s has a copy: %t, and has given up %v", name, m.log() != nil, m.lost)
		}
	}
}

func TestALogOnDiskCommitsOnlyWhatWasWritten(t *testing.T) {
	r := newRig(t)
	r.disk = true
	log := r.Start(detachedJob(), r).StartLog()
	// next runs a step, and returns the write that it asks for.
	next := func() *msg.WriteLog {
		r.step.Out = nil
		r.Run()
		for _, e := range r.step.Out {
			if w, ok := e.(*msg.WriteLog); ok {
				return w
			}
		}
		return nil
	}
	committed := false
	log.Hold(func() { committed = true })
	w := next()
	if w == nil {
		t.Fatal("nothing is written")
	}
	r.Handle(&msg.LogWritten{Job: theJob, Write: w.Write + 1})
	if next() != nil || committed {
		t.Fatal("the log goes on after the news of another write")
	}
	log.End()
	for w != nil && w.Record != nil {
		r.Handle(&msg.LogWritten{Job: theJob, Write: w.Write})
		w = next()
	}
	if !committed || w == nil {
		t.Errorf("committed: %t; the ended log is removed from the disk: %t", committed, w != nil)
	}
}

func TestWhatAPeerKnowsOfAnotherThatIsGone(t *testing.T) {
	r := newRig(t)
	health := host{r.Start(detachedJob(), r).StartLog()}.Health
	r.peers.Dead(&msg.PeerDead{Peer: "a"}) // a rumour, while its link is up
	r.PeerDown("a")
	r.Receive("b", &msg.Goodbye{})
	r.PeerDown("b")
	r.peers.Dead(&msg.PeerDead{Peer: "silent"})
	r.peers.Dead(&msg.PeerDead{Peer: "exited", Exited: true})
	for peer, want := range map[string]replica.Health{
		"a": replica.Down, "b": replica.Exited, "c": replica.Up, "silent": replica.Suspect, "exited": replica.Exited,
	} {
		if got := health(peer); got != want {
			t.Errorf("%s: health %d, want %d", peer, got, want)
		}
	}
}

func TestAnExecutorIsGreetedOnEachNewLink(t *testing.T) {
	n := newNetwork(t)
	n.cut("a", "x")
	n.run(time.Second)
	n.link("a", "x")
	n.run(time.Second)
	if !n.peers["a"].log().roster.Joined("x") {
		t.Error("x has not joined again")
	}
}

func TestAPeerThatStopsSaysGoodbyeAndKeepsNoMoreLogs(t *testing.T) {
	n := newNetwork(t)
	var told []string
	n.drops = func(_, to string, m msg.Message) bool {
		if _, ok := m.(*msg.Goodbye); ok {
			told = append(told, to)
		}
		return false
	}
	c := n.peers["c"]
	c.Handle(&msg.Stopping{})
	n.run(time.Minute)
	slices.Sort(told)
	if !slices.Equal(told, []string{"a", "b"}) || c.log() != nil {
		t.Errorf("it has told %v, and keeps a log: %t", told, c.log() != nil)
	}
}

func TestOnlyTheOwnerOfAnOpenJobMakesAFollower(t *testing.T) {
	n := newNetwork(t)
	var invitation *msg.Replica
	n.drops = func(_, to string, m msg.Message) bool {
		if r, ok := m.(*msg.Replica); ok && to == "x" && r.Log.Invites {
			invitation = r
		}
		return to == "x"
	}
	a, x := n.peers["a"], n.peers["x"]
	a.PeerUp("x", true, false)
	a.PeerUp("c", true, true)
	n.run(time.Minute)
	if invitation == nil {
		t.Fatal("x is not invited in place of c")
	}
	x.Receive("b", invitation)
	if x.log() != nil {
		t.Fatal("x follows at the word of b")
	}
	x.Receive("a", invitation)
	if x.log() == nil {
		t.Error("x does not follow its owner")
	}
}
