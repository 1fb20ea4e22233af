package sched

import (
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/owner"
)

// A peer that takes a task and says nothing of it does not hang it.
func TestTasksThatAPeerLoses(t *testing.T) {
	tw := newCluster(t, 3, 2)
	a, liar := tw.sites[0].start(), tw.sites[1]
	liar.loses = true
	cl := a.define("f", &kind{run: 100 * time.Millisecond}, opts(strategy(model.Strategy{Kind: model.StrategySpread})))
	var ids []model.ObjectID
	for range 12 {
		ids = append(ids, a.submit(cl))
	}
	tw.run(2 * time.Minute)
	a.all(ids)
	for id, n := range tw.runs {
		if n != 1 {
			t.Fatalf("task %s ran %d times", id, n)
		}
	}
}

// An overloaded owner or executor is late with a roll call. Tasks that can run only there must not hang for it.
func TestAPeerThatAnswersLateGetsTasksAgain(t *testing.T) {
	tw := newCluster(t, 2, 2)
	a, slow := tw.sites[0].start(), tw.sites[1]
	first := a.submit(a.define("f", &kind{run: 2 * time.Minute}, onPeer(slow)))
	tw.run(time.Second)
	slow.far = msg.DefaultGrace
	tw.run(msg.DefaultGrace + 4*owner.RollEvery)
	if len(a.warns) == 0 || !strings.Contains(a.warns[0], "until it answers") {
		t.Fatalf("%q", a.warns)
	}
	slow.far = 0
	tw.run(10 * time.Minute)
	a.all([]model.ObjectID{first})
}

// A peer that denies what it has made gets no more tasks, so that somebody else
// makes it.
func TestObjectsThatAPeerDenies(t *testing.T) {
	tw := newCluster(t, 3, 2)
	a, liar := tw.sites[0].start(), tw.sites[1]
	liar.denies = true
	cl := a.define("f", &kind{run: time.Millisecond, big: 1 << 20}, opts(
		strategy(model.Strategy{Kind: model.StrategyAffinity, Peer: liar.id, Soft: true}),
		func(o *model.Options) { o.MaxRetries = -1 }))
	x := a.submit(cl)
	use := a.submit(a.define("use", &kind{run: time.Millisecond}, onPeer(tw.sites[2])), a.submit(cl))
	tw.run(100 * time.Millisecond)
	a.want(x)
	tw.run(30 * time.Second)
	a.all([]model.ObjectID{x, use})
	if liar.ran > 2*owner.MaxDenied+2 {
		t.Fatalf("the peer that denies ran %d tasks", liar.ran)
	}
	if len(a.warns) != 1 || !strings.Contains(a.warns[0], liar.id) {
		t.Fatalf("%q", a.warns)
	}
}

// The loss may have had a passing cause, and a task may have no other peer.
func TestAPeerThatLostObjectsIsTriedAgain(t *testing.T) {
	tw := newCluster(t, 2, 2)
	a, b := tw.sites[0].start(), tw.sites[1]
	b.denies = true
	cl := a.define("f", &kind{run: time.Millisecond, big: 1 << 20}, opts(
		strategy(model.Strategy{Kind: model.StrategyAffinity, Peer: b.id}),
		func(o *model.Options) { o.MaxRetries = -1 }))
	x := a.submit(cl)
	tw.run(100 * time.Millisecond)
	a.want(x)
	tw.run(30 * time.Second)
	if !strings.Contains(strings.Join(a.warns, "\n"), "has lost tasks or objects") {
		t.Errorf("%q", a.warns)
	}
	b.denies = false
	tw.run(time.Minute)
	a.all([]model.ObjectID{x})
}

// What only takes long is not taken for lost.
func TestLongTasksAreNotLost(t *testing.T) {
	tw := newCluster(t, 2, 2)
	a, b := tw.sites[0].start(), tw.sites[1]
	cl := a.define("f", &kind{run: 10 * time.Minute}, onPeer(b))
	ids := []model.ObjectID{a.submit(cl), a.submit(cl), a.submit(cl)}
	tw.run(time.Hour)
	a.all(ids)
	if b.ran != 3 {
		t.Fatalf("3 tasks ran %d times", b.ran)
	}
}
