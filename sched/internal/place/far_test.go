package place

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// afar has peer b far away, and no room near by.
func afar(t *testing.T, rtt, mean time.Duration) *rig {
	r := newRig(t, 4, model.Strategy{})
	r.distance("b", rtt, 0)
	r.cl.mean, r.cl.nearAt = mean, r.step.Now
	return r
}

func TestSlotsAreThoseOfTheScarcestResource(t *testing.T) {
	p := peer{totals: map[string]model.Quantity{
		model.CPU: 8 * model.Unit, model.GPU: 2 * model.Unit, model.Memory: 300,
	}}
	for want, o := range map[float64]model.Options{
		8: {CPU: model.Unit}, 2: {CPU: model.Unit, GPU: model.Unit}, 3: {CPU: model.Unit, Memory: 100},
	} {
		if got := p.slots(&o); got != want {
			t.Errorf("%g slots, want %g", got, want)
		}
	}
}

func TestAPeerBecomesFarAndNearAgain(t *testing.T) {
	r := afar(t, 100*ms, 0)
	b := r.pl.peers["b"]
	if b.rtt <= r.cl.near().limit {
		t.Fatal("b is near")
	}
	r.distance("b", ms, 0)
	if slots := r.cl.near().slots; slots != 12 {
		t.Errorf("%g slots are near, want those of all three peers", slots)
	}
	r.distance("b", 100*ms, 0)
	if b.rtt > r.define(oneCPU(spread)).near().limit {
		t.Error("SPREAD leaves a far peer out")
	}
}

func TestAVeryFarPeerGetsTheNextTaskAfterASecond(t *testing.T) {
	r := afar(t, 2*time.Second, 0)
	r.push(2)
	r.expect("- -", "Call:a")
	r.bid("a", 0, 1)
	r.pass(farWaitMost)
	sent[*msg.Call](r)
	r.bid("b", 1, 0)
	r.expect("b -", "Assign:b")
}

func TestAFarPeerIsLookedAtAgainWhenItIsWorthTheWay(t *testing.T) {
	r := afar(t, 100*ms, 0)
	r.push(1)
	r.expect("-", "Call:a")
	r.bid("a", 0, 1)
	r.pass(2 * answerFirst)
	r.expect("-", "")
	timers := r.step.Timers()
	r.expect("-", "")
	if r.step.Timers() != timers {
		t.Error("each turn sets another timer")
	}
}

func TestWhatWaitsAtAFarPeer(t *testing.T) {
	for mean, want := range map[time.Duration]int{100 * ms: 2, 200 * ms: 1} { // the slower would be sent back
		r := afar(t, 50*ms, mean)
		r.push(200)
		sent[*msg.Call](r)
		r.bid("a", 0, 1)
		r.bid("b", 1, 0)
		sent[*msg.Assign](r)
		if got := r.cl.targets[r.pl.peers["b"]].inflight; got != want {
			t.Errorf("tasks of %s: it has %d, want %d", mean, got, want)
		}
		if first := r.tasks[len(r.tasks)-1]; first.fate != "b" || !first.Explained {
			t.Errorf("tasks of %s: the last went to %s; explained: %v", mean, first.fate, first.Explained)
		}
	}
}

func TestAFarPeerThatWasNotAskedGetsNothing(t *testing.T) {
	r := afar(t, 100*ms, 0)
	r.push(1)
	if r.cl.placeFar() {
		t.Error("a task was placed at a peer that was never asked")
	}
}
