package rank

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// rivals are two users of a cluster of two equal machines. Ann holds the other machine, and wants this one too.
type rivals struct {
	*machine
	t        *testing.T
	ann, bob Share
}

var slot = Portion{cpus: whole / 10}

func newRivals(t *testing.T) *rivals {
	r := &rivals{machine: newMachine(), t: t}
	r.q.SetMachine("here", &msg.Resources{CPU: 10 * model.Unit})
	r.q.SetPeer("there", map[string]model.Quantity{model.CPU: 10 * model.Unit})
	r.annHolds(wholeOnWire)
	r.q.SetUser(&r.ann, "ann")
	r.q.SetUser(&r.bob, "bob")
	r.add("ann", &r.ann, 0, Need{Tasks: 100})
	return r
}

func (r *rivals) annHolds(packed uint64) {
	r.q.SetHoldings(&msg.PeerHoldings{ByPeer: map[string]msg.Holdings{"there": {keyOfUser("ann"): packed}}})
}

func (r *rivals) pass(d time.Duration) {
	r.step.Now = r.step.Now.Add(d)
	r.q.Account()
	r.step.Fire()
}

// wantSlots has Bob take slots until one is kept from him, and checks how many he has then.
func (r *rivals) wantSlots(want int64) {
	r.t.Helper()
	for r.bob.held[cpus] < whole && !r.q.Defers(&r.bob, &slot, 1) {
		r.bob.Hold(&slot, 1)
	}
	if got := r.bob.held[cpus] / slot[cpus]; got != want {
		r.t.Fatalf("Bob has %d slots, want %d", got, want)
	}
}

func TestANewUserIsRankedByTheWholeClusterAtOnce(t *testing.T) {
	r := newRivals(t)
	r.bob.Hold(&slot, 9)
	if !r.bob.GoesBefore(&r.ann) {
		t.Error("Ann goes first with 10 CPUs against 9")
	}
}

func TestSharesThatDifferOnlyByRoundingAreEqual(t *testing.T) {
	r := newRivals(t)
	r.bob.Hold(&Portion{cpus: whole - 100}, 1)
	if r.bob.GoesBefore(&r.ann) {
		t.Error("Bob goes first by a difference that gossip cannot carry")
	}
	r.q.SetHoldings(&msg.PeerHoldings{ByPeer: map[string]msg.Holdings{"there": nil}})
	r.ann.Hold(&Portion{cpus: whole}, 1)
	if !r.bob.GoesBefore(&r.ann) {
		t.Error("the shares of one machine are exact, and Bob's is smaller")
	}
}

func TestAMachineCountsOnlyForTheResourcesThatItHas(t *testing.T) {
	r := newRivals(t)
	r.annHolds(wholeOnWire<<(custom*wireBits) | wholeOnWire<<(gpus*wireBits))
	if got := r.ann.user.elsewhere; got != (Portion{}) {
		t.Errorf("Ann holds %v", got)
	}
}

func TestOnlyUsersWhoHoldSomethingAreGossiped(t *testing.T) {
	r := newRivals(t)
	r.bob.Hold(&slot, 1)
	if got := r.q.Holdings(); len(got) != 1 || got[keyOfUser("bob")] != wholeOnWire/10 {
		t.Errorf("the holdings are %v", got)
	}
}

func TestBesideLongTasksAHandoverPausesOnce(t *testing.T) {
	r := newRivals(t)
	r.q.SetPeer("a client", nil)
	r.q.SetPeer("zero CPUs", map[string]model.Quantity{model.CPU: 0})
	r.q.SetPeer("z has left", nil)
	r.pass(0)
	r.wantSlots(3)
	if wait := r.step.Next().Sub(r.step.Now); wait != pause {
		t.Errorf("the next step is due in %s", wait)
	}
	r.pass(pause)
	r.wantSlots(10)
}

func TestBesideShortTasksAHandoverGoesInSteps(t *testing.T) {
	r := newRivals(t)
	for _, want := range []int64{3, 3, 5, 6} {
		r.q.NoteRun(&r.ann, time.Second)
		r.wantSlots(want)
		r.pass(newsEvery)
	}
}

func TestAPauseEndsAlthoughAnEarlierStepWasDue(t *testing.T) {
	r := newRivals(t)
	r.q.NoteRun(&r.ann, time.Second)
	r.wantSlots(3)
	r.q.NoteRun(&r.ann, time.Hour)
	r.wantSlots(3)
	r.pass(moment)
	if wait := r.step.Next().Sub(r.step.Now); wait != pause-moment {
		t.Errorf("the next step is due in %s", wait)
	}
}

func TestAUserGetsBackTheSlotsThatItHasJustLeft(t *testing.T) {
	r := newRivals(t)
	r.q.NoteRun(&r.ann, time.Second)
	r.wantSlots(3)
	r.bob.Hold(&slot, 4) // Brief tasks start without asking.
	r.pass(time.Millisecond)
	r.bob.Hold(&slot, -2)
	r.wantSlots(7)
}

func TestOneMachineNeedsNoHandover(t *testing.T) {
	r := newRivals(t)
	r.q.SetHoldings(&msg.PeerHoldings{ByPeer: map[string]msg.Holdings{"there": nil}})
	r.ann.Hold(&Portion{memory: whole}, 1)
	r.wantSlots(10)
}

func TestSharesAreSummedUpOnlyAfterNews(t *testing.T) {
	r := newRivals(t)
	r.q.sorted = true
	r.q.sumUp()
	if !r.q.sorted {
		t.Error("the queue has to be sorted again, although no machine has changed")
	}
}

func TestAJobThatHasGoneIsRankedWithoutItsUser(t *testing.T) {
	r := newRivals(t)
	r.q.Forget(&r.bob)
	r.q.NoteRun(&r.bob, time.Millisecond)
	if r.bob.GoesBefore(&r.ann) || r.ann.GoesBefore(&r.bob) {
		t.Error("of two jobs that hold nothing here, one goes first")
	}
}
