package place

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// many adds peers of four CPUs, so that only a sample is asked.
func (r *rig) many() {
	for i := range 100 {
		r.pl.PeerUp(&msg.PeerUp{Peer: fmt.Sprint("p", i), Totals: map[string]model.Quantity{model.CPU: 4 * model.Unit}})
	}
}

// sent ends a step, and returns the peers that got a message of a type.
func sent[M msg.Message](r *rig) (peers []string) {
	r.step.Fire()
	r.pl.ranking.Run()
	r.pl.Flush()
	for _, e := range r.step.Out {
		if s, ok := e.(*msg.Send); ok {
			if _, ok := s.Msg.(M); ok {
				peers = append(peers, s.To)
			}
		}
	}
	r.step.Out = nil
	return peers
}

func TestWhoIsInASample(t *testing.T) {
	room := map[string]model.Quantity{model.CPU: model.Unit}
	for name, c := range map[string]struct {
		set   func(r *rig)
		asked int
	}{
		"the holder": {func(r *rig) {
			r.tasks[0].Reads = true
			r.tasks[0].inputs = []msg.Source{{Size: 1, Holders: []string{"b"}}}
		}, 2},
		"where it ran lately": {func(r *rig) { r.cl.targetAt(r.pl.peers["b"]).used = r.step.Now }, 2},
		"the parent's peer":   {func(r *rig) { r.parentAt = "b" }, 3},
		"who has room by gossip": {func(r *rig) {
			r.pl.PeerLoads(&msg.PeerLoads{List: []msg.PeerLoad{{Peer: "b", Free: room}, {Peer: "a"}, {Peer: "gone"}}})
		}, 3},
	} {
		r := newRig(t, 4, model.Strategy{})
		r.many()
		r.push(1)
		c.set(r)
		if asked := sent[*msg.Call](r); len(asked) != c.asked || !slices.Contains(asked, "b") {
			t.Errorf("%s: %v were asked, want %d with b", name, asked, c.asked)
		}
	}
}

func TestGossipAddsNobodyWhereManyHaveRoom(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.many()
	for _, p := range r.pl.peerOrder {
		p.free = p.totals
	}
	r.push(1)
	if asked := sent[*msg.Call](r); len(asked) != 2 {
		t.Errorf("%v were asked", asked)
	}
}

func TestRoundsPauseAndStandingCallsAreCalledOff(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.many()
	r.push(1)
	sent[*msg.Call](r) // briefly
	r.pass(2 * answerFirst)
	r.expect("-", "")
	r.pass(backoffFirst)
	standing := sent[*msg.Call](r)
	r.cl.Remove(&r.tasks[0].Ticket)
	r.expect("-", "") // its round is open
	r.pass(2 * answerFirst)
	slices.Sort(standing)
	if freed := sent[*msg.Free](r); len(standing) != 2 || !slices.Equal(freed, standing) {
		t.Errorf("calls stood at %v, and were called off at %v", standing, freed)
	}
}

func TestARoundDoesNotWaitForAPeerThatIsGone(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.push(1)
	r.expect("-", "Call:a Call:b")
	r.bid("a", 1, 0)
	r.pl.PeerDown("b")
	r.pl.PeerDown("unknown")
	r.distance("unknown", ms, 1)
	r.cl.Stand("unknown", msg.Stand{Slots: 1})
	r.expect("a", "Assign:a")
}

func TestARoundWaitsLongerForWhoHoldsTheArguments(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.define(model.Options{CPU: model.Unit, Actor: &model.ActorOptions{}})
	r.push(1, msg.Source{Size: 1 << 30, Holders: []string{"b"}})
	r.expect("-", "Call:a Call:b")
	r.bid("a", 1, 0)
	r.pass(answerMost - ms)
	r.expect("-", "")
	r.pass(ms)
	r.expect("a", "Assign:a")
}

func TestAnOverdueClassClaimsUntilItHasAPlace(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.push(2)
	r.expect("- -", "Call:a Call:b")
	r.bid("a", 0, 1)
	r.bid("b", 0, 1)
	r.pass(overdueAfter - ms)
	r.expect("- -", "")
	if due := r.step.Next(); !due.Equal(r.step.Now.Add(ms)) || r.claimed {
		t.Fatalf("the next step is due at %s; claimed: %v", due, r.claimed)
	}
	r.pass(ms)
	if asked := sent[*msg.Call](r); len(asked) != 2 || !r.claimed {
		t.Fatalf("claims at %v, and here: %v", asked, r.claimed)
	}
	r.bid("a", 2, 0)
	r.expect("a a", "Assign:a Free:b")
	if r.claimed {
		t.Error("its claim here still stands")
	}
}

// running has one task of 10 ms run at peer a, while its call stands there.
func running(t *testing.T, set func(r *rig)) *rig {
	r := newRig(t, 4, model.Strategy{})
	r.cl.mean = 10 * ms
	set(r)
	r.push(9)
	r.expect("- - - - - - - - -", "Call:a Call:b")
	r.bid("a", 1, 0)
	r.bid("b", 0, 1)
	return r
}

func TestWhatIsSentAhead(t *testing.T) {
	const one, two = "a - - - - - - - -", "a a - - - - - - -"
	running(t, func(*rig) {}).expect(two, "Assign:a")
	running(t, func(r *rig) { r.cl.mean = 3 * ms }).expect("a a a a - - - - -", "Assign:a")
	running(t, func(r *rig) { r.cl.mean = time.Second }).expect(one, "Assign:a")
	running(t, func(r *rig) { r.cl.opts.MaxCalls = 1 }).expect(one, "Assign:a")

	r := running(t, func(*rig) {})
	r.expect(two, "Assign:a")
	back := r.tasks[1]
	r.cl.Left(&back.Ticket, back.id, "a", &msg.TaskResult{Status: model.StatusNotStarted})
	back.fate = "-"
	r.cl.Push(&back.Ticket, true)
	r.expect(one, "") // it would only come back again
}

func TestAFarPeerGetsTheEndOfALongQueue(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.distance("b", 100*ms, 0)
	r.cl.mean = 2 * time.Second // eight run at a time near by, so the next task waits 250 ms, and the last 750
	r.push(3)
	r.expect("- - -", "Call:a Call:b")
	r.bid("a", 0, 1)
	r.cl.Bid("b", &msg.Bid{Slots: 1, Program: true, Used: 0.5})
	r.expect("- - b", "Assign:b")
}

func TestASampleHasThePreferredPeers(t *testing.T) {
	r := newRig(t, 4, model.Strategy{Prefer: "zone=z"})
	r.many()
	r.label("b", "z")
	r.push(1)
	if asked := sent[*msg.Call](r); !slices.Contains(asked, "b") {
		t.Errorf("%v were asked", asked)
	}
}

func TestASmallClusterIsAskedWhole(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.label("c", "z")
	r.push(1)
	r.expect("-", "Call:a Call:b Call:c")
}

func TestEnoughOffersEndARoundUnlessAHolderIsSilent(t *testing.T) {
	for want, inputs := range map[string][]msg.Source{"a": nil, "-": {{Size: 1 << 30, Holders: []string{"d"}}}} {
		r := newRig(t, 4, model.Strategy{})
		r.label("c", "z")
		r.label("d", "z")
		r.define(model.Options{CPU: model.Unit, Actor: &model.ActorOptions{}})
		r.push(1, inputs...)
		r.expect("-", "Call:a Call:b Call:c Call:d")
		r.bid("a", 1, 0)
		r.bid("b", 0, 1)
		r.bid("c", 0, 1)
		sent[*msg.Assign](r)
		if got := r.tasks[0].fate; got != want {
			t.Errorf("the task is at %s, want %s", got, want)
		}
	}
}

func TestRoundsTeachHowLongAndHowManyToAsk(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.many()
	r.push(1)
	for _, p := range sent[*msg.Call](r) {
		r.bid(p, 9, 0)
	}
	if r.pl.answerTime >= answerFirst || r.pl.offers != 2 {
		t.Errorf("answers usually take %s and offer %g slots", r.pl.answerTime, r.pl.offers)
	}
	if r.cl.backoff != 0 {
		t.Errorf("a round that brought enough is followed by a pause of %s", r.cl.backoff)
	}
}

func TestShortTasksPauseBrieflyBetweenRounds(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.many()
	r.cl.mean = ms
	r.push(1)
	rounds := 0
	for end := r.step.Now.Add(overdueAfter / 2); r.step.Now.Before(end); r.step.Now = r.step.Next() {
		if asked := sent[*msg.Call](r); len(asked) > 0 {
			rounds++
			for _, p := range asked {
				r.bid(p, 0, 1)
			}
			sent[*msg.Call](r)
		}
	}
	if r.cl.backoff != backoffFirst || rounds < 2 {
		t.Errorf("%d rounds, and then a pause of %s", rounds, r.cl.backoff)
	}
}

func TestABriefCallSoonRunsOut(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.many()
	r.push(1)
	to := r.cl.targets[r.pl.peers[sent[*msg.Call](r)[0]]]
	r.pass(2 * msg.BriefFor)
	if to.callStands() {
		t.Error("the call stands")
	}
}

func TestAPauseEndsWithAStep(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.push(1)
	r.cl.nextCall = r.step.Now.Add(7 * ms)
	r.expect("-", "")
	if due := r.step.Next().Sub(r.step.Now); due != 7*ms {
		t.Errorf("the next step is due in %s", due)
	}
}

func TestAClaimJoinsTheOpenRound(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.push(1)
	r.expect("-", "Call:a Call:b")
	r.cl.claim()
	if call := r.step.Out[0].(*msg.Send).Msg.(*msg.Call); call.Round != r.cl.asking.id {
		t.Errorf("its bid would answer round %d", call.Round)
	}
}

func TestAnOfferInHandNeedsNoCall(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.cl.targetAt(r.pl.peers["a"])
	r.cl.Stand("a", msg.Stand{Slots: 1})
	r.push(1)
	r.expect("a", "Assign:a")
}

func TestTheLastAssignEndsTheCall(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.push(2)
	r.expect("- -", "Call:a Call:b")
	r.cl.Remove(&r.tasks[1].Ticket)
	r.bid("a", 1, 0)
	r.bid("b", 0, 1)
	r.expect("a -", "Assign:a")
	r.push(1)
	r.expect("a - -", "Call:a") // the one at b still stands
}

func TestOffersGoBackWhenTheTasksHaveGone(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.many()
	r.push(1)
	r.cl.backoff = backoffFirst // so that its calls are not brief
	asked := sent[*msg.Call](r)
	for _, p := range asked {
		r.bid(p, 0, 1)
	}
	r.expect("-", "")
	r.cl.Remove(&r.tasks[0].Ticket)
	if freed := sent[*msg.Free](r); len(freed) != len(asked) {
		t.Errorf("calls stood at %v, and were called off at %v", asked, freed)
	}
}

func TestTheNextTaskIsDescribed(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.push(1)
	r.tasks[0].Reads = true
	if next := r.cl.Next(); !next.Reads {
		t.Errorf("the next task is %+v", next)
	}
}

func TestNothingIsRecalledThatHasStarted(t *testing.T) {
	r := running(t, func(*rig) {})
	for _, k := range r.tasks[2:] {
		r.cl.Remove(&k.Ticket)
	}
	r.expect("a a - - - - - - -", "Assign:a")
	r.cl.Stand("a", msg.Stand{Running: 2, Seen: 2})
	r.used = 0
	r.expect("a a - - - - - - -", "")
}

// starved has a class in a large cluster whose first round has brought nothing. It returns the peers of
// the second round, which is open.
func starved(t *testing.T, s model.Strategy) (*rig, []string) {
	r := newRig(t, 4, s)
	r.many()
	r.push(8)
	sent[*msg.Call](r)
	for end := r.step.Now.Add(overdueAfter / 2); r.step.Next().Before(end); {
		r.step.Now = r.step.Next()
		if asked := sent[*msg.Call](r); len(asked) > 0 {
			return r, asked
		}
	}
	t.Fatal("no second round follows unless something else happens")
	return nil, nil
}

func TestASampleWithoutRoomIsFollowedByAnother(t *testing.T) { starved(t, model.Strategy{}) }

func TestAnOfferIsTakenDuringARoundWhileRoomIsShort(t *testing.T) {
	for kind, want := range map[model.StrategyKind]int{model.StrategyDefault: 1, model.StrategyPack: 0} {
		r, asked := starved(t, model.Strategy{Kind: kind})
		r.bid(asked[0], 1, 0.75)
		if got := sent[*msg.Assign](r); len(got) != want {
			t.Errorf("strategy %v: %v got tasks, want %d", kind, got, want)
		}
	}
}

func TestASlotThatFallsFreeSaysNothingOfTheAnswerTime(t *testing.T) {
	r, asked := starved(t, model.Strategy{})
	r.step.Now = r.step.Now.Add(answerFirst * 3 / 2)
	r.bid(asked[0], 1, 0.75)
	if r.pl.answerTime != answerFirst {
		t.Errorf("answers are taken to need %s", r.pl.answerTime)
	}
}

func TestWhoIsAskedAgainAfterAllCallsStood(t *testing.T) {
	for name, c := range map[string]struct {
		change func(r *rig)
		want   int
	}{
		"nothing happens": {func(*rig) {}, 0},
		"a call is used up": {func(r *rig) {
			r.bid("a", 2, 0)
			r.cl.targets[r.pl.peers["a"]].offered = 0
		}, 1},
		"the calls run out": {func(r *rig) { r.step.Now = r.step.Now.Add(msg.StandFor) }, 2},
		"a peer comes":      {func(r *rig) { r.label("c", "z") }, 1},
	} {
		r := newRig(t, 4, model.Strategy{})
		r.push(2)
		r.expect("- -", "Call:a Call:b")
		r.cl.unasked()
		c.change(r)
		if got := len(r.cl.unasked()); got != c.want {
			t.Errorf("%s: %d peers would be asked, want %d", name, got, c.want)
		}
	}
}

func TestALeaseThatHasRunOutIsNotWalkedAgain(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	for _, id := range []string{"a", "b"} {
		r.step.Now = r.step.Now.Add(leaseTrust)
		r.cl.targetAt(r.pl.peers[id])
		r.cl.Stand(id, msg.Stand{Slots: 1})
		r.expect("", "")
	}
	if len(r.cl.open) != 1 || r.cl.open[0].peer.id != "b" {
		t.Errorf("%d targets are open, want only b", len(r.cl.open))
	}
}
