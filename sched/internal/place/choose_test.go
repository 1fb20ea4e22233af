package place

import (
	"math/rand/v2"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

var spread = model.Strategy{Kind: model.StrategySpread}

func TestTiesAreBrokenAtRandom(t *testing.T) {
	for _, s := range []model.Strategy{{}, spread} {
		won := map[string]int{}
		for seed := range uint64(20) {
			r := newRig(t, 4, s)
			r.step.Rand = rand.New(rand.NewPCG(seed, 1))
			r.push(1)
			r.expect("-", "Call:a Call:b")
			r.bid("a", 1, 0)
			r.bid("b", 1, 0)
			sent[*msg.Assign](r)
			won[r.tasks[0].fate]++
		}
		if won["a"] == 0 || won["b"] == 0 {
			t.Errorf("strategy %v: equal bids won %v", s.Kind, won)
		}
	}
}

// Each of these would start here without a call if it were not spread.
func TestWhatIsSpread(t *testing.T) {
	for name, o := range map[string]model.Options{
		"SPREAD":               oneCPU(spread),
		"labels that spread":   oneCPU(model.Strategy{Kind: model.StrategyLabels, Selector: "zone=z", Spread: true}),
		"an actor without CPU": {Actor: &model.ActorOptions{}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 0, model.Strategy{})
			r.label("a", "z")
			r.label("b", "z")
			r.define(o)
			r.push(3)
			r.expect("- - -", "Call:a Call:b")
			r.bid("a", 3, 0)
			r.bid("b", 3, 0)
			sent[*msg.Assign](r)
			places := map[string]bool{}
			for _, k := range r.tasks {
				places[k.fate] = true
			}
			if !places["self"] || !places["a"] || !places["b"] {
				t.Errorf("three tasks went to %v", places)
			}
		})
	}
}

func TestALateComerIsNotOwedWhatOthersHad(t *testing.T) {
	r := newRig(t, 0, spread)
	r.cl.count("a", 7)
	r.cl.count("self", 2)
	if got := r.cl.loadAt(r.pl.peers["b"])[ofFunction]; got != 7 {
		t.Errorf("it begins with %d tasks, want 7", got)
	}
}

func TestSpreadComesBackWhenItsWaitEnds(t *testing.T) {
	r := newRig(t, 4, spread)
	r.push(1)
	r.expect("-", "Call:a Call:b")
	r.pass(2 * answerFirst) // what remains are the timers of the call
	r.cl.count("b", 0)
	r.cl.count("a", 2)
	r.bid("a", 1, 0)
	r.bid("b", 0, 1)
	r.cl.mean = 100 * ms
	r.expect("-", "")
	if due := r.step.Next().Sub(r.step.Now); due != 200*ms {
		t.Errorf("the next step is due in %s", due)
	}
}

func TestPackAsksForAllRoomAndCountsWhatItHasSent(t *testing.T) {
	r := newRig(t, 4, model.Strategy{Kind: model.StrategyPack})
	r.push(1)
	r.expect("-", "Call:a Call:b")
	if r.cl.asking.want != msg.MaxWant {
		t.Errorf("it asks for %d slots", r.cl.asking.want)
	}
	for range 3 {
		r.cl.Adopt("a")
	}
	r.bid("a", 1, 0)
	r.bid("b", 1, 0.5)
	r.expect("a", "Assign:a Free:b")
}

func TestThisPeerMayBeAmongThePreferred(t *testing.T) {
	r := newRig(t, 0, model.Strategy{Prefer: "zone=z"})
	r.pl.self.labels = map[string]string{"zone": "z"}
	r.push(1)
	if got := r.cl.choosePreferred(&r.tasks[0].Ticket, true); got != &r.cl.here {
		t.Errorf("it chose %v", got)
	}
}

func TestWhatNeedsNoCPUStartsOnABusyOwner(t *testing.T) {
	r := newRig(t, 3, model.Strategy{})
	r.define(model.Options{})
	r.push(1)
	r.expect("self", "")
}

func TestATaskWaitsWhileNoWorkerMayBeStarted(t *testing.T) {
	r := newRig(t, 0, model.Strategy{})
	r.noWorker = true
	r.push(1)
	r.expect("-", "")
	r.noWorker = false
	r.expect("self", "")
}

func TestDecisionsCanBeLeftOut(t *testing.T) {
	r := running(t, func(r *rig) { r.pl.cfg.NoDecisions = true })
	r.expect("a a - - - - - - -", "Assign:a")
	if _, kept := r.pl.Explain(r.tasks[0].id); kept {
		t.Error("a decision was kept")
	}
	r = running(t, func(*rig) {})
	r.expect("a a - - - - - - -", "Assign:a")
	if _, kept := r.pl.Explain(r.tasks[1].id); !kept {
		t.Error("a task of 10 ms was sent ahead without a decision")
	}
}

func TestAClaimEndsWhenItsPeerDrains(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.define(model.Options{CPU: 4 * model.Unit})
	r.push(2)
	sent[*msg.Call](r)
	r.pass(overdueAfter)
	sent[*msg.Call](r)
	if !r.claimed {
		t.Fatal("an overdue class has made no claim")
	}
	r.cordon("self")
	if r.claimed {
		t.Error("its claim stands on a peer that drains")
	}
}
