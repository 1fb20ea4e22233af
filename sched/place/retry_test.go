package place

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/internal/ready"
	"github.com/raygo/raygo/sched/msg"
)

// failAt returns a task of which so many attempts have just failed at a peer.
func (r *rig) failAt(p *peer, attempts int) *ready.Ticket {
	t := &ready.Ticket{Task: &task{}, Since: r.step.Now.UnixNano()}
	for range attempts {
		r.cl.noteFailure(t, p, 0)
	}
	return t
}

// returnAfter gives a peer a task that has failed there, after a wait.
func (r *rig) returnAfter(wait time.Duration, t *ready.Ticket, p *peer) {
	r.pass(wait)
	r.cl.noteRetry(t, p)
}

func TestHowLongALastAttemptShunsASuspectPeer(t *testing.T) {
	runsFunction := func(r *rig) { r.cl.Inherit(&ready.Ticket{}, "b") }
	for name, c := range map[string]struct {
		otherPeer func(*rig)
		want      time.Duration
	}{
		"is full of other jobs":    {func(*rig) {}, 0},
		"has an actor of the job":  {func(r *rig) { r.cl.plan.hosted.add("b", 1) }, hostedWait},
		"runs the function":        {runsFunction, functionWaitMost},
		"fails the function too":   {func(r *rig) { runsFunction(r); r.failAt(r.pl.peers["b"], 3) }, 0},
		"runs another function":    {func(r *rig) { r.cl.plan.running.add("b", 1) }, jobWaitMost},
		"has just finished a call": {func(r *rig) { r.cl.noteSuccess(&ready.Ticket{}, r.pl.peers["b"]) }, recently},
	} {
		r := newRig(t, 4, raygo.Strategy{})
		r.define(raygo.Options{MaxRetries: 3})
		a := r.pl.peers["a"]
		retry := r.failAt(a, 3)
		c.otherPeer(r)
		var waited time.Duration
		for ; waited < 2*time.Hour && r.cl.failuresBar(retry, a); waited += time.Second {
			r.pass(time.Second)
			if waited == 10*time.Second { // A new attempt does not begin the wait anew.
				r.cl.noteFailure(retry, a, 0)
				retry.Since = r.step.Now.UnixNano()
			}
		}
		if waited != c.want {
			t.Errorf("the other peer %s: it waits for %s, want %s", name, waited, c.want)
		}
	}
}

func TestALastAttemptWaitsForAnUnreachablePeer(t *testing.T) {
	r := newRig(t, 4, raygo.Strategy{})
	r.define(raygo.Options{MaxRetries: 1})
	a, mayReturn := r.pl.peers["a"], true
	r.pl.Awaited = func(string) bool { return mayReturn }
	r.pl.PeerDown("b")
	retry := r.failAt(a, 1)
	for _, mayReturn = range []bool{true, false} {
		if waits := r.cl.failuresBar(retry, a); waits != mayReturn {
			t.Errorf("the other peer may return: %t; the task waits: %t", mayReturn, waits)
		}
	}
}

func TestALastAttemptWaitsForAReturnedPeerOnlyUntilThatBids(t *testing.T) {
	r := newRig(t, 4, raygo.Strategy{})
	r.define(raygo.Options{MaxRetries: 1})
	r.push(1)
	r.endStep()
	a := r.pl.peers["a"]
	r.pl.peers["b"].backAt = r.step.Now
	retry := r.failAt(a, 1)
	if !r.cl.awaitsUntriedPeer(retry) {
		t.Error("it does not wait for the peer to rejoin")
	}
	r.pass(time.Millisecond)
	r.bid("b", 0, 1)
	if r.cl.awaitsUntriedPeer(retry) {
		t.Error("it still waits, although the peer has answered")
	}
}

func TestAPeersRateOfFailuresForgetsTheDistantPast(t *testing.T) {
	r := newRig(t, 4, raygo.Strategy{})
	a := r.pl.peers["a"]
	r.failAt(a, 1)
	for range 10_000 {
		r.cl.noteSuccess(&ready.Ticket{}, a)
	}
	for range 5 * recordLength {
		r.cl.noteSuccess(r.failAt(a, 1), a)
	}
	if rate := r.cl.timing.records[a].rate(); math.Abs(rate-0.5) > 0.05 {
		t.Errorf("every second attempt has failed of late, and the rate is %.2f", rate)
	}
}

func TestOneSuccessEndsThePauseOfASickPeer(t *testing.T) {
	r := newRig(t, 4, raygo.Strategy{})
	a := r.pl.peers["a"]
	r.cl.noteSuccess(r.failAt(a, 1), r.pl.peers["b"])
	r.failAt(a, shortestRun)
	if !r.cl.runsAt(a) {
		t.Fatal("one success elsewhere has made a few failures a reason to pause")
	}
	r.failAt(a, 20)
	if r.cl.runsAt(a) {
		t.Fatal("the peer is not paused")
	}
	r.cl.noteSuccess(&ready.Ticket{}, a)
	if !r.cl.runsAt(a) {
		t.Error("the peer is still paused")
	}
}

func TestACallThatWasKilledForMemoryPrefersAnotherPeerAndGoesFirst(t *testing.T) {
	r := newRig(t, 4, raygo.Strategy{})
	r.define(raygo.Options{MaxRetries: 3})
	r.push(3)
	r.expect("- - -", "Call:a Call:b")
	r.bid("a", 1, 0)
	r.bid("b", 0, 1)
	r.endStep()
	killed := r.tasks[0]
	why := raygo.Fail(raygo.CodeOutOfMemory, "it used too much")
	r.cl.Left(&killed.Ticket, killed.id, "a", &msg.TaskResult{Status: raygo.StatusDied, Failure: why})
	r.cl.Push(&killed.Ticket, false)
	r.bid("a", 1, 0)
	r.bid("b", 1, 0)
	r.endStep()
	if killed.fate != "b" {
		t.Errorf("it is at %q", killed.fate)
	}
}

func TestATaskRemembersOnlySomeOfThePeersAtWhichItHasFailed(t *testing.T) {
	r := newRig(t, 4, raygo.Strategy{})
	var retry ready.Ticket
	for i := range maxFailedAt + 1 {
		r.cl.rememberFailure(&retry, &peer{id: fmt.Sprint(i)})
	}
	if n, reached := len(retry.Failures.Peers), r.step.Reached[msg.BoundRetryPeers]; n != maxFailedAt || reached != 1 {
		t.Errorf("it remembers %d, and the bound was reached %d times", n, reached)
	}
}

func TestALastAttemptDoesNotWaitForTheCallsAtItsOwnPeer(t *testing.T) {
	r := newRig(t, 4, raygo.Strategy{})
	r.define(raygo.Options{MaxRetries: 3})
	r.push(1)
	r.endStep()
	r.bid("a", 1, 0)
	r.bid("b", 0, 1)
	r.expect("a", "Assign:a")
	a := r.pl.peers["a"]
	retry := r.failAt(a, 3)
	if r.cl.failuresBar(retry, a) {
		t.Error("it waits")
	}
}

func TestASuccessAtAPeerThatHasLeftIsNotRecorded(t *testing.T) {
	r := newRig(t, 4, raygo.Strategy{})
	r.cl.noteSuccess(r.failAt(r.pl.peers["a"], 1), nil)
	if n := len(r.cl.timing.records); n != 1 {
		t.Errorf("%d peers have records", n)
	}
}

func TestALastAttemptAwaitsTheCallsAtAPeerThatBadInputsHaveMadeSuspect(t *testing.T) {
	r := newRig(t, 4, raygo.Strategy{})
	r.define(raygo.Options{MaxRetries: 3})
	broken, healthy := r.pl.peers["a"], r.pl.peers["b"]
	r.failAt(healthy, hopelessRun)
	r.cl.Inherit(&ready.Ticket{}, "b")
	r.pass(time.Millisecond)
	retry := r.failAt(broken, 100)
	if !r.cl.failuresBar(retry, broken) {
		t.Error("it does not wait for the call that runs")
	}
	r.cl.noteFailure(&ready.Ticket{Task: &task{}}, healthy, hopelessAfter)
	if !r.cl.failuresBar(retry, broken) {
		t.Error("it does not wait, although only one peer fails at once")
	}
	r.cl.noteFailure(&ready.Ticket{Task: &task{}}, broken, 3*hopelessAfter)
	if r.cl.failuresBar(retry, broken) {
		t.Error("it still waits, although the function has long failed alike at both")
	}
}

func TestAShortWaitInVainDoesNotCancelALongOne(t *testing.T) {
	r := newRig(t, 4, raygo.Strategy{})
	r.define(raygo.Options{MaxRetries: 1})
	broken := r.pl.peers["a"]
	r.cl.plan.running.add("b", 1)
	r.returnAfter(hostedWait, r.failAt(broken, 1), broken)
	if !r.cl.failuresBar(r.failAt(broken, 2), broken) {
		t.Error("a last attempt goes to the suspect, although the job runs at another peer")
	}
}

func TestSomePeerAlwaysTakesALastAttempt(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		r := newRig(t, 4, raygo.Strategy{})
		r.define(raygo.Options{MaxRetries: 1})
		peers := []*peer{r.pl.peers["a"], r.pl.peers["b"]}
		for _, p := range peers {
			r.cl.Inherit(&ready.Ticket{}, p.id)
		}
		for step := range 8 {
			r.pass(time.Millisecond)
			at := random.IntN(2)
			retry := r.failAt(peers[at], 1+random.IntN(4))
			if r.cl.failuresBar(retry, peers[0]) && r.cl.failuresBar(retry, peers[1]) {
				t.Fatalf("seed %d, step %d: each peer leaves the retry to the other", seed, step)
			}
			if step == 0 {
				r.cl.noteSuccess(retry, peers[1-at])
			}
		}
	}
}

func TestALastAttemptPrefersThePeerAtWhichBadInputsFailSlowly(t *testing.T) {
	r := newRig(t, 4, raygo.Strategy{})
	r.define(raygo.Options{MaxRetries: 3})
	broken, healthy := r.pl.peers["a"], r.pl.peers["b"]
	r.cl.Inherit(&ready.Ticket{}, "b")
	retry := r.failAt(broken, 45)
	for range 10 {
		r.pass(3 * time.Second)
		r.cl.noteFailure(&ready.Ticket{Task: &task{}}, healthy, 3*time.Second)
	}
	if !r.cl.failuresBar(retry, broken) || r.cl.failuresBar(retry, healthy) {
		t.Error("it goes to the peer that fails at once")
	}
}

func TestSlowFailuresDoNotExcuseALongRun(t *testing.T) {
	healthy := &record{run: failureRun{length: 3}}
	broken := &record{run: failureRun{length: 20, took: time.Minute}}
	if !healthy.isBetterThan(broken) || broken.isBetterThan(healthy) {
		t.Error("the peer that times out counts as no worse")
	}
}

func TestALastAttemptAwaitsAnUntriedPeerThatIsBetweenTwoCalls(t *testing.T) {
	r := newRig(t, 4, raygo.Strategy{})
	r.define(raygo.Options{MaxRetries: 3})
	broken, healthy := r.pl.peers["a"], r.pl.peers["b"]
	r.returnAfter(hostedWait, r.failAt(broken, 3), broken)
	r.failAt(healthy, 8)
	if r.cl.mayRetryAt(r.failAt(broken, 3), broken) {
		t.Error("it returns at once, because an earlier one has waited in vain")
	}
}

func TestAnEarlyRetryWaitsForAPeerWithAFewFailures(t *testing.T) {
	r := newRig(t, 4, raygo.Strategy{})
	r.define(raygo.Options{MaxRetries: 3})
	broken := r.pl.peers["a"]
	r.failAt(broken, 28)
	r.failAt(r.pl.peers["b"], 4)
	r.cl.Inherit(&ready.Ticket{}, "b")
	r.cl.noteRetry(r.failAt(broken, 1), broken)
	if r.cl.mayRetryAt(r.failAt(broken, 1), broken) {
		t.Error("the broken peer may use up the retries that the task needs at the other")
	}
}

func TestOnlyManyRetriesLengthenTheWaitForOtherTasksOfTheJob(t *testing.T) {
	for _, c := range []struct {
		retries    int
		oftenFails bool
		want       time.Duration
	}{{6, false, jobWaitMost}, {12, false, 3 * jobWaitMost}, {12, true, jobWaitMost}} {
		r := newRig(t, 4, raygo.Strategy{})
		r.define(raygo.Options{MaxRetries: c.retries})
		a := r.pl.peers["a"]
		if c.oftenFails {
			r.cl.noteSuccess(r.failAt(a, 20), a)
		}
		r.cl.plan.running.add("b", 1)
		retry := r.failAt(a, c.retries)
		var waited time.Duration
		for ; waited < time.Hour && r.cl.failuresBar(retry, a); waited += time.Second {
			r.pass(time.Second)
		}
		if waited != c.want {
			t.Errorf("%+v: it waits for %s", c, waited)
		}
	}
}

func TestRunsAndBackoffsDoNotUseUpTheWait(t *testing.T) {
	r := newRig(t, 4, raygo.Strategy{})
	r.define(raygo.Options{MaxRetries: 3})
	broken := r.pl.peers["a"]
	r.cl.plan.running.add("b", 1)
	retry := &ready.Ticket{Task: &task{}, Since: r.step.Now.UnixNano()}
	for range 3 {
		r.pass(jobWaitMost)
		r.cl.noteFailure(retry, broken, jobWaitMost)
		r.pass(jobWaitMost)
		retry.Since = r.step.Now.UnixNano()
	}
	if !r.cl.failuresBar(retry, broken) {
		t.Error("the last attempt does not wait")
	}
}

func TestWhenALastAttemptSkipsItsWaitForAnUntriedPeer(t *testing.T) {
	inVain := func(r *rig, a *peer) { r.returnAfter(hostedWait, r.failAt(a, 1), a) }
	atOnce := func(r *rig, a *peer) { r.returnAfter(0, r.failAt(a, 1), a) }
	for name, c := range map[string]struct {
		before func(*rig, *peer)
		skips  bool
	}{
		"another has waited in vain": {inVain, true},
		"another has not waited":     {atOnce, false},
		"the job has a process there": {func(r *rig, a *peer) {
			inVain(r, a)
			r.cl.plan.hosted.add("b", 1)
		}, false},
		"only skipped waits are recent": {func(r *rig, a *peer) {
			inVain(r, a)
			r.pass(recently / 2)
			atOnce(r, a)
			r.pass(recently / 2)
		}, false},
	} {
		r := newRig(t, 4, raygo.Strategy{})
		r.define(raygo.Options{MaxRetries: 1})
		a := r.pl.peers["a"]
		c.before(r, a)
		if skips := r.cl.mayReturnTo(r.failAt(a, 1), a); skips != c.skips {
			t.Errorf("%s: it skips the wait: %t", name, skips)
		}
	}
}
