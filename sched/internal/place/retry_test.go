package place

import (
	"fmt"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

// failAt returns a task of which so many attempts have just failed at a peer.
func (r *rig) failAt(p *peer, attempts int) *ready.Ticket {
	t := &ready.Ticket{Task: &task{}, Since: r.step.Now.UnixNano()}
	for range attempts {
		r.cl.noteFailure(t, p)
	}
	return t
}

func TestALastAttemptWaitsForAnUnreachablePeer(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.define(model.Options{MaxRetries: 1})
	a, mayReturn := r.pl.peers["a"], true
	r.pl.Awaited = func(string) bool { return mayReturn }
	r.pl.PeerDown("b")
	retry := r.failAt(a, 1)
	for _, mayReturn = range []bool{true, false} {
		r.pass(lastAttemptWait)
		if waits := r.cl.withholdsRetry(retry, a); waits != mayReturn {
			t.Errorf("the other peer may return: %t; the task waits: %t", mayReturn, waits)
		}
	}
}

func TestACallThatWasKilledForMemoryPrefersAnotherPeerAndGoesFirst(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.define(model.Options{MaxRetries: 3})
	r.push(3)
	r.expect("- - -", "Call:a Call:b")
	r.bid("a", 1, 0)
	r.bid("b", 0, 1)
	r.endStep()
	killed := r.tasks[0]
	why := model.Fail(model.CodeOutOfMemory, "it used too much")
	r.cl.Left(&killed.Ticket, killed.id, "a", &msg.TaskResult{Status: model.StatusDied, Failure: why})
	r.cl.Push(&killed.Ticket, false)
	r.bid("a", 1, 0)
	r.bid("b", 1, 0)
	r.endStep()
	if killed.fate != "b" {
		t.Errorf("it is at %q", killed.fate)
	}
}

func TestATaskRemembersOnlySomeOfThePeersAtWhichItHasFailed(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	var retry ready.Ticket
	for i := range maxFailedAt + 1 {
		r.cl.rememberFailure(&retry, &peer{id: fmt.Sprint(i)})
	}
	if n, reached := len(retry.Failures.At), r.step.Reached[msg.BoundRetryPeers]; n != maxFailedAt || reached != 1 {
		t.Errorf("it remembers %d, and the bound was reached %d times", n, reached)
	}
}

func TestASuccessAtAPeerThatHasLeftIsNotRecorded(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.cl.noteSuccess(r.failAt(r.pl.peers["a"], 1), nil)
	if n := len(r.cl.timing.records); n != 1 {
		t.Errorf("%d peers have records", n)
	}
}

func TestOneSuccessEndsThePauseOfASickPeer(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	a := r.pl.peers["a"]
	r.cl.noteSuccess(r.failAt(a, 10), r.pl.peers["b"])
	r.failAt(a, 10)
	if !r.cl.runsAt(a) {
		t.Fatal("the failures of only two calls have paused the peer")
	}
	r.failAt(a, 1)
	if r.cl.runsAt(a) {
		t.Fatal("the peer is not paused")
	}
	r.cl.noteSuccess(&ready.Ticket{}, a)
	if !r.cl.runsAt(a) {
		t.Error("the peer is still paused")
	}
}

// The running call may be waiting for the task, and hold the only other slot.
func TestALastAttemptDoesNotWaitForEverForARunningCall(t *testing.T) {
	for depth, want := range []time.Duration{0, runningCallWait} {
		r := newRig(t, 0, model.Strategy{})
		r.define(model.Options{MaxRetries: 1})
		a := r.pl.peers["a"]
		r.cl.Inherit(&ready.Ticket{Depth: int32(depth)}, "b")
		r.failAt(a, 1)
		r.failAt(a, 1)
		retry := r.failAt(a, 1)
		retry.Depth = 1
		var waited time.Duration
		for ; waited < 2*time.Hour && r.cl.runsAtHealthierPeer(retry, a); waited += time.Minute {
			r.pass(time.Minute)
		}
		if waited != want {
			t.Errorf("beside a call of depth %d, a task of depth 1 waits for %s", depth, waited)
		}
	}
}
