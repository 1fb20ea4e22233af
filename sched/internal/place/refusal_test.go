package place

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// refuse has peers refuse the first task, and returns the answer to the last.
func (r *rig) refuse(why Refusal, peers ...string) (elsewhere bool) {
	for _, why.Peer = range peers {
		elsewhere = r.cl.Refuse(&r.tasks[0].Ticket, why)
	}
	return elsewhere
}

// avoided waits, and compares the peers that the class then keeps off.
func (r *rig) avoided(after time.Duration, want string) {
	r.t.Helper()
	r.pass(after)
	r.step.Fire()
	var got []string
	for _, p := range r.cl.refusers() {
		if r.cl.avoids(p) {
			got = append(got, p.id)
		}
	}
	if strings.Join(got, " ") != want {
		r.t.Fatalf("after %s it avoids %v, want [%s]", after, got, want)
	}
}

func waiting(t *testing.T) *rig {
	r := newRig(t, 4, model.Strategy{})
	r.push(1)
	return r
}

var (
	noModule = Refusal{Reason: "no module"}
	noPython = Refusal{Reason: "no python", NoWorker: true}
)

func TestThePauseOfARefuserDoublesUntilItSucceeds(t *testing.T) {
	r := waiting(t)
	r.refuse(noModule, "a", "a", "a") // tasks that it was given together count once
	r.avoided(pauseFirst-ms, "a")
	r.avoided(ms, "")
	r.refuse(noModule, "a")
	r.avoided(2*pauseFirst-ms, "a")
	r.avoided(ms, "")
	r.cl.Left(&r.tasks[0].Ticket, r.tasks[0].id, "a", &msg.TaskResult{})
	if why := r.cl.Why(); strings.Contains(why, WhoRefused) {
		t.Errorf("after a success it says %q", why)
	}
	r.refuse(noModule, "a")
	r.avoided(pauseFirst, "")
}

func TestARefusersOffersAreGivenBack(t *testing.T) {
	r := waiting(t)
	r.expect("-", "Call:a Call:b")
	r.refuse(noModule, "a")
	r.expect("-", "Free:a")
	if !r.refuse(noModule, "gone") {
		t.Error("the refusal of a peer that has gone fails the task")
	}
}

func TestTheOwnerMayRefuseToo(t *testing.T) {
	r := newRig(t, 0, model.Strategy{})
	r.push(1)
	r.refuse(noPython, "self")
	r.expect("-", "Call:a Call:b")
	if r.cl.MayGoAhead() {
		t.Error("a task may be sent ahead to a worker here")
	}
}

func TestWhenAllRefuseThoseWithAWorkerAreTried(t *testing.T) {
	r := waiting(t)
	r.refuse(noPython, "a")
	if !r.refuse(noModule, "self") || r.refuse(noModule, "b") {
		t.Fatal("the task is to fail with the last refusal, and no sooner")
	}
	r.avoided(0, "a")
	r.avoided(pauseFirst, "")

	// The fault was probably the program's, so it does not lengthen the last peer's next pause.
	r.pass(time.Minute)
	r.tasks[0].Since = r.step.Now.UnixNano()
	r.refuse(noModule, "self", "b")
	r.avoided(pauseFirst, "self")
}

func TestTheLastHealthyPeerIsWaitedFor(t *testing.T) {
	r := waiting(t)
	r.refuse(noPython, "self", "a")
	r.pl.Awaited = func(string) bool { return true }
	r.pl.PeerDown("b")
	r.avoided(0, "a self")
	r.pass(time.Minute)
	if !r.refuse(noPython, "self", "a") {
		t.Fatal("the task fails while b may still come back")
	}
	r.pl.Awaited = nil
	r.pl.PeerGone("b")
	r.avoided(0, "")
}

func TestAMessageHasOnlySomeReasons(t *testing.T) {
	r := waiting(t)
	r.many()
	for i := range reasonsMost + 2 {
		r.refuse(Refusal{Reason: fmt.Sprint("reason ", i)}, fmt.Sprint("p", i))
	}
	if text, peers := r.cl.Refusals(); peers != reasonsMost+2 || !strings.HasSuffix(text, "; and 2 other reasons") {
		t.Errorf("%d peers: %s", peers, text)
	}
}

func TestARetryCallsOtherPeersAtOnce(t *testing.T) {
	r := newRig(t, 0, model.Strategy{})
	r.push(1)
	r.expect("self", "")
	k := r.tasks[0]
	r.cl.Left(&k.Ticket, k.id, "self", &msg.TaskResult{Status: model.StatusRetry})
	k.fate = "-"
	r.cl.Push(&k.Ticket, false)
	r.expect("-", "Call:a Call:b")
}
