package presence

import (
	"strconv"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

func newTable() *Table { return New(&msg.Step{Now: time.Unix(1e9, 0)}, func(string) {}) }

func (t *Table) pass(d time.Duration) {
	t.step.Now = t.step.Now.Add(d)
	t.step.Fire()
}

func TestAPeerIsUnmetUntilARunOfItIsKnown(t *testing.T) {
	table := newTable()
	for _, peer := range []string{"linked", "reported", "unknown"} {
		table.Watch(peer)
	}
	table.Up("linked", 1)
	table.Down("linked", "it broke")
	table.Dead(&msg.PeerDead{Peer: "reported", Incarnation: 1})
	if got := table.Unmet(); len(got) != 1 || got[0].Peer != "unknown" {
		t.Errorf("unmet are %+v", got)
	}
	for i := range 2 * MaxRows {
		table.Watch(strconv.Itoa(i))
	}
	if got := len(table.Unmet()); got > MaxRows {
		t.Errorf("%d are unmet", got)
	}
}

func TestWhatEvidenceProves(t *testing.T) {
	type evidence = []msg.PeerDead
	for name, c := range map[string]struct {
		evidence evidence
		state    msg.PeerState
		proof    msg.Proof
	}{
		"a missed deadline": {evidence{{}}, msg.Unreachable, msg.NoProof},
		"a refusal":         {evidence{{Refused: true}}, msg.DeclaredDead, msg.ProofRefusal},
		"a goodbye":         {evidence{{Exited: true}, {Refused: true}}, msg.Left, msg.ProofGoodbye},
		"one passed on":     {evidence{{Notice: msg.ProofGoodbye, Incarnation: 5}}, msg.Left, msg.ProofGoodbye},
		"a person":          {evidence{{Notice: msg.ProofPerson}}, msg.DeclaredDead, msg.ProofPerson},
		"the provider":      {evidence{{Exited: true}, {Notice: msg.ProofProvider}}, msg.Left, msg.ProofProvider},
		"an earlier run":    {evidence{{Notice: msg.ProofProvider, Incarnation: 4}}, msg.Unreachable, msg.NoProof},
		"a later run":       {evidence{{Notice: msg.ProofPerson}, {Incarnation: 6}}, msg.Unreachable, msg.NoProof},
	} {
		table := newTable()
		give := func() msg.Presence {
			for _, e := range c.evidence {
				e.Peer = "p"
				table.Dead(&e)
			}
			return table.Get("p")
		}
		table.Up("p", 5)
		if p := give(); !p.Alive() {
			t.Errorf("%s outweighs a link: %+v", name, p)
		}
		table.Down("p", "cut")
		if state, proof := give().Describe(); state != c.state.String() || proof != c.proof.String() {
			t.Errorf("%s: %s by %q", name, state, proof)
		}
	}
}

func TestTheThreeQuestions(t *testing.T) {
	type answers struct{ waitedFor, mayRun, mayReturn bool }
	for evidence, want := range map[msg.PeerDead]answers{
		{}:                          {waitedFor: true, mayRun: true, mayReturn: true},
		{Refused: true}:             {mayRun: true, mayReturn: true},
		{Exited: true}:              {mayReturn: true},
		{Notice: msg.ProofPerson}:   {},
		{Notice: msg.ProofProvider}: {},
	} {
		table := newTable()
		table.Up("p", 5)
		table.Down("p", "cut")
		evidence.Peer = "p"
		table.Dead(&evidence)
		p := table.Get("p")
		if got := (answers{p.WaitedFor(), p.MayRun(), p.MayReturn()}); got != want {
			t.Errorf("after %+v: %+v, want %+v", evidence, got, want)
		}
	}
}

func TestARememberedGoodbyeExplainsButDoesNotProve(t *testing.T) {
	table := newTable()
	table.Dead(&msg.PeerDead{Peer: "p", Notice: msg.ProofGoodbye, Incarnation: 5})
	if p := table.Get("p"); p.Gone() || p.Missed() {
		t.Errorf("%+v", p)
	}
}

func TestEachSilenceHasAWholeGracePeriod(t *testing.T) {
	table := newTable()
	for range 3 {
		table.Up("p", 5)
		table.Down("p", "cut")
		table.pass(msg.DefaultGrace)
		if p := table.Get("p"); p.Gone() {
			t.Fatalf("within the grace period: %+v", p)
		}
	}
	table.pass(msg.DeadAfter(0) - msg.DefaultGrace)
	if p := table.Get("p"); !p.Gone() || !p.MayRun() || !p.Missed() {
		t.Errorf("after it: %+v", p)
	}
}

func TestTheTableForgetsOnlyPeersWithoutALink(t *testing.T) {
	table := newTable()
	table.Up("linked", 1)
	for i := range MaxRows + 10 {
		table.Watch(strconv.Itoa(i))
	}
	if n := len(table.All()); n > MaxRows || !table.Get("linked").Alive() {
		t.Errorf("%d rows, and the oldest is %+v", n, table.Get("linked"))
	}
}

// A forgotten row has no timer, so the jobs that wait for that peer would wait for ever.
func TestSilentPeersOfALargeClusterAreGivenUp(t *testing.T) {
	const peers = 10_000
	table := newTable()
	for i := range peers {
		table.Up(strconv.Itoa(i), 1)
	}
	for i := range peers {
		table.Down(strconv.Itoa(i), "cut")
	}
	table.pass(time.Second)
	for i := range 2 * MaxRows {
		id := "passing " + strconv.Itoa(i)
		table.Up(id, 1)
		table.Goodbye(id)
		table.Down(id, "closed")
	}
	table.pass(msg.DeadAfter(0))
	for i := range peers {
		if p := table.Get(strconv.Itoa(i)); !p.Gone() {
			t.Fatalf("peer %d is %+v", i, p)
		}
	}
}

func TestLinkedPeersDoNotCountTowardsTheBound(t *testing.T) {
	table := newTable()
	table.Watch("a")
	table.Watch("b")
	for i := range MaxRows + 10 {
		table.Up(strconv.Itoa(i), 1)
	}
	if n := len(table.All()); n != MaxRows+12 {
		t.Errorf("%d rows, want %d", n, MaxRows+12)
	}
}
