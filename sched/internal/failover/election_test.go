package failover

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// network is peers a, b and c, which keep the log of a job that a owns, and x, which only has it open.
type network struct {
	now   time.Time
	peers map[string]*member
	drops func(from, to string, m msg.Message) bool
}

// member is a rig whose messages reach the others.
type member struct {
	*rig
	net  *network
	name string

	closing bool // an earlier run of the job is in the way of a takeover
}

func newNetwork(t *testing.T) *network {
	n := &network{now: time.Unix(1, 0), peers: map[string]*member{}}
	names := []string{"a", "b", "c", "x"}
	for _, name := range names {
		m := &member{rig: &rig{t: t}, net: n, name: name}
		m.begin(n.now, m, name, false)
		n.peers[name] = m
	}
	for i, name := range names {
		for _, other := range names[:i] {
			n.link(name, other)
		}
	}
	a := n.peers["a"]
	a.Start(detachedJob(), a).StartLog()
	n.run(time.Second)
	a.Open(theJob, "x")
	n.run(time.Second)
	if voters := a.log().View().Voters; len(voters) != 2 || !a.log().roster.Joined("x") {
		t.Fatalf("the voters are %v, and x has joined: %t", voters, a.log().roster.Joined("x"))
	}
	return n
}

func (m *member) log() *Replica { return m.copies[theJob] }

func (m *member) Open(id model.JobID, peer string) {
	if other := m.net.peers[peer]; other.sessions[id] == nil {
		other.Jobs.Open(id, m.name, true)
		m.log().roster.Opened(peer)
	}
}

func (m *member) Own(c *Replica, _ *job.State) bool {
	if m.closing {
		return false
	}
	c.Proclaim(m)
	return true
}

func (n *network) link(p, q string) {
	n.peers[p].PeerUp(q, q != "x", false)
	n.peers[q].PeerUp(p, p != "x", false)
}

func (n *network) cut(p string, others ...string) {
	for _, q := range others {
		n.peers[p].PeerDown(q)
		n.peers[q].PeerDown(p)
	}
}

// run lets time pass in ticks. Messages take one.
func (n *network) run(d time.Duration) {
	const tick = 10 * time.Millisecond
	for end := n.now.Add(d); n.now.Before(end); n.now = n.now.Add(tick) {
		for _, name := range slices.Sorted(maps.Keys(n.peers)) {
			m := n.peers[name]
			m.step.Now = n.now
			m.step.Fire()
			m.Run()
			n.deliver(m)
		}
	}
}

func (n *network) deliver(from *member) {
	effects := from.step.Out
	from.step.Out = nil
	for _, e := range effects {
		send, ok := e.(*msg.Send)
		if !ok || n.drops != nil && n.drops(from.name, send.To, send.Msg) {
			continue
		}
		if to := n.peers[send.To]; to.links[from.name] != nil {
			to.Receive(from.name, send.Msg)
		}
	}
}

// The next owner may be a peer that joined the log after this one was cut off. Raft would not hear it.
func TestOnlyAnOwnerThatCannotCommitBelievesItIsReplaced(t *testing.T) {
	n := newNetwork(t)
	a := n.peers["a"]
	a.Receive("x", &msg.Owns{Job: theJob, Term: 9})
	n.run(time.Second)
	a.wait(0, "")

	n.cut("a", "b", "c")
	n.run(time.Second)
	a.Receive("x", &msg.Owns{Job: theJob, Term: 9})
	n.run(time.Second)
	a.wait(0, "ownership")
}

func TestAnOwnerGivesNobodyUpWhileItIsCutOff(t *testing.T) {
	n := newNetwork(t)
	a := n.peers["a"]
	n.drops = func(from, to string, _ msg.Message) bool { return from != "a" && to != "a" } // no election
	n.cut("a", "b", "c", "x")
	n.run(giveUpAfter + time.Second)
	a.wait(0, "")
	n.link("a", "b")
	n.link("a", "c")
	n.run(msg.RelayedReturnWait - time.Second) // The link to x may be only a little later.
	a.wait(0, "")
	n.run(2 * time.Second)
	a.wait(0, "x")
}

// A peer that has closed the job may run tasks of the last owner while its workers clean up.
func TestStraysOfAPeerThatHasClosedTheJob(t *testing.T) {
	n := newNetwork(t)
	n.peers["x"].sessions[theJob].Close()
	n.peers["a"].Handle(&msg.HandOver{Job: theJob, To: "b"})
	n.run(closeWait / 2)
	log := n.peers["b"].log()
	if log.Term() != 2 || !log.MayHaveStrays() {
		t.Fatalf("b owns in term %d, and may have strays: %t", log.Term(), log.MayHaveStrays())
	}
	n.run(closeWait)
	if log.MayHaveStrays() {
		t.Errorf("b still waits for %v", log.unlisted)
	}
}

// The old owner seems well to c, so c does not take b's word. It does once its own log names b.
func TestAFollowerBelievesItsLog(t *testing.T) {
	n := newNetwork(t)
	n.drops = func(from, to string, m msg.Message) bool {
		_, isRaft := m.(*msg.Replica)
		return to == "c" && (from == "a" || isRaft)
	}
	n.peers["a"].Handle(&msg.HandOver{Job: theJob, To: "b"})
	n.run(time.Second)
	c, b := n.peers["c"], n.peers["b"]
	if owner := c.sessions[theJob].owner; owner != "a" || b.log().Term() != 2 {
		t.Fatalf("c takes %s for the owner, and b's term is %d", owner, b.log().Term())
	}
	n.drops = func(from, to string, m msg.Message) bool {
		_, isRaft := m.(*msg.Replica)
		return to == "c" && (from == "a" || !isRaft)
	}
	b.PeerUp("c", true, true) // any news of c has raft speak to it again
	n.run(time.Second)
	if owner := c.sessions[theJob].owner; owner != "b" {
		t.Errorf("c takes %s for the owner", owner)
	}
}

func TestATakeoverWaitsForTheJobToCloseHere(t *testing.T) {
	n := newNetwork(t)
	b := n.peers["b"]
	b.closing = true
	n.peers["a"].Handle(&msg.HandOver{Job: theJob, To: "b"})
	n.run(time.Second)
	if b.log().roster != nil {
		t.Fatal("b has taken over a job that is still closing there")
	}
	b.closing = false
	b.Done(theJob)
	b.Run()
	if b.log().roster == nil {
		t.Error("b does not take over when the job has closed")
	}
}

func TestAnOwnerIsSilentWhileNothingChanges(t *testing.T) {
	n := newNetwork(t)
	n.drops = func(_, to string, m msg.Message) bool {
		if _, ok := m.(*msg.Owns); ok {
			t.Errorf("%s is told %+v", to, m)
		}
		return false
	}
	n.peers["a"].PeerUp("another", false, false)
	n.run(time.Minute)
}

func TestAPeerThatNeverAnswersItsGreetingIsGivenUp(t *testing.T) {
	r := newRig(t)
	r.Start(job.New(theJob), r).Opened("a")
	r.answers("a", &msg.Rejoin{Job: theJob, Term: 1, Session: 7}, "")
	r.PeerDown("a")
	r.PeerUp("a", false, false)
	r.wait(giveUpAfter/2, "")
	r.wait(giveUpAfter, "a")
}

func TestAnOwnerIsReplaceableOnceItsScriptHasEnded(t *testing.T) {
	c := newNetwork(t).peers["a"].log()
	c.runsScript = true
	whileItRuns := c.shouldBeReplaceable()
	c.state.Apply(&job.ProgramEnded{}, nil)
	if afterwards := c.shouldBeReplaceable(); whileItRuns || !afterwards {
		t.Errorf("replaceable while the script runs: %t, and afterwards: %t", whileItRuns, afterwards)
	}
}

// Its answers skip the log until the end of its program is known.
func TestTheOwnerOfATiedJobIsNotReplaceableEvenWithoutItsDriver(t *testing.T) {
	c := newNetwork(t).peers["a"].log()
	c.state = job.New(theJob)
	c.state.ChangeMode(job.LogBegins)
	if c.shouldBeReplaceable() {
		t.Error("it is replaceable")
	}
}
