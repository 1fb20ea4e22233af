package place

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

const ms = time.Millisecond

func (r *rig) pass(d time.Duration) { r.step.Now = r.step.Now.Add(d) }

func (r *rig) distance(peer string, rtt time.Duration, rate float64) {
	r.pl.PeerStats(&msg.PeerStats{Peer: peer, RTT: rtt, Rate: rate})
}

func TestTheTermsOfAnEstimate(t *testing.T) {
	atB := []msg.Source{{Size: 1e6, Holders: []string{"b"}}}
	for name, c := range map[string]struct {
		set    func(r *rig, to *target)
		inputs []msg.Source
		want   time.Duration
	}{
		"nothing to do":    {func(*rig, *target) {}, nil, 0},
		"no program":       {func(_ *rig, to *target) { to.bid.Program = false }, nil, guessProgram},
		"no worker":        {func(_ *rig, to *target) { to.bid.Warm = 0 }, nil, guessStart},
		"half used":        {func(_ *rig, to *target) { to.bid.Used = 0.5 }, nil, loadWeight / 2},
		"unwanted GPUs":    {func(_ *rig, to *target) { to.peer.hasGPUs = true }, nil, shunWeight},
		"a full store":     {func(r *rig, _ *target) { r.cl.StoreFull("a") }, nil, shunWeight},
		"a measured rate":  {func(r *rig, _ *target) { r.distance("a", 0, 1e6) }, atB, time.Second},
		"far, with inputs": {func(r *rig, _ *target) { r.distance("a", 50*ms, 1e6) }, atB, time.Second + 100*ms},
		"a failure there": {func(r *rig, to *target) {
			r.cl.rememberFailure(&r.tasks[0].Ticket, to.peer)
		}, nil, shunWeight},
		"far, with a result": {func(r *rig, _ *target) {
			r.distance("a", 50*ms, 1e6)
			r.cl.resultSize = 1e6
		}, nil, time.Second + 100*ms},
		"a far holder": {func(r *rig, _ *target) {
			r.distance("a", 0, 1e6)
			r.distance("b", 50*ms, 5e5)
		}, atB, 2*time.Second + 50*ms},
		"a far holder of what the owner has too": {func(r *rig, _ *target) {
			r.distance("a", 0, 1e6)
			r.distance("b", 50*ms, 5e5)
		}, []msg.Source{{Size: 1e6, Holders: []string{"b", "self"}}}, time.Second},
	} {
		r := newRig(t, 4, model.Strategy{})
		r.push(1, c.inputs...)
		to := r.cl.targetAt(r.pl.peers["a"])
		to.bid = msg.Bid{Program: true, Warm: 1}
		c.set(r, to)
		if got := r.cl.estimate(&r.tasks[0].Ticket, to); got.Total.Truncate(ms) != c.want || got.Peer != "a" {
			t.Errorf("%s: %+v, want a total of %s", name, got, c.want)
		}
	}
}

func TestOnlySuccessesAreLearntFrom(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.push(2)
	r.expect("- -", "Call:a Call:b")
	r.bid("a", 2, 0.5)
	r.bid("b", 0, 1)
	r.expect("a a", "Assign:a")
	r.pass(time.Second)
	first, second := r.tasks[0], r.tasks[1]
	r.cl.Left(&first.Ticket, first.id, "a", &msg.TaskResult{Status: model.StatusFailed, Run: time.Hour})
	second.Sent = second.Since
	stored := []msg.Outcome{{Value: msg.Value{Kind: msg.Stored, Size: 800}}}
	r.cl.Left(&second.Ticket, second.id, "a", &msg.TaskResult{Run: time.Second, Outcomes: stored})
	d, _ := r.pl.Explain(second.id)
	if r.cl.mean != time.Second || r.cl.resultSize != 800 || d.Took != time.Second {
		t.Errorf("mean %s, size %v, decision %+v, peer %+v", r.cl.mean, r.cl.resultSize, d, r.pl.peers["a"])
	}
}

func TestTheOwnerCompetesWithTheBids(t *testing.T) {
	for _, kind := range []model.StrategyKind{model.StrategyDefault, model.StrategyPack} {
		r, used := newRig(t, 2, model.Strategy{Kind: kind}), 0.75
		if kind == model.StrategyPack {
			used = 0.25
		}
		r.push(1)
		r.expect("-", "Call:a Call:b")
		r.bid("a", 1, used)
		r.bid("b", 0, 1)
		r.expect("self", "Free:a")
	}
}

func TestSpreadWaitsAMomentForThePeerWithFewest(t *testing.T) {
	r := newRig(t, 4, model.Strategy{Kind: model.StrategySpread})
	r.push(3)
	r.expect("- - -", "Call:a Call:b")
	r.bid("a", 3, 0)
	r.bid("b", 0, 1)
	r.expect("a a -", "Assign:a")
	r.pass(spreadLeast)
	r.expect("a a a", "Assign:a")
}

func TestAPreferredPeerWinsIfItHasRoom(t *testing.T) {
	r := newRig(t, 0, model.Strategy{Prefer: "zone=b"})
	r.pl.peers["b"].labels = map[string]string{"zone": "b"}
	r.push(1)
	r.expect("-", "Call:a Call:b")
	r.bid("a", 1, 0)
	r.bid("b", 1, 0.9)
	r.expect("b", "Assign:b Free:a")
}

func TestDecisionsAreBounded(t *testing.T) {
	r := newRig(t, 0, model.Strategy{})
	r.push(maxDecisions + 1)
	for _, k := range r.tasks {
		r.cl.decide(&k.Ticket, &r.cl.here, "")
	}
	if _, kept := r.pl.Explain(r.tasks[0].id); kept || len(r.pl.decisions) != maxDecisions {
		t.Errorf("%d decisions are kept; the first one: %v", len(r.pl.decisions), kept)
	}
}
