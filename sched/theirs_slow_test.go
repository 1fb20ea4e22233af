//go:build slow

package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// A peer that has as many jobs open as it may is told so of the next; its tasks run
// elsewhere, and its program hears why. Where a job ends there is room for another.
func TestJobsPastTheBound(t *testing.T) {
	tw := newCluster(t, 3, 1)
	tw.quick = true
	a, b, other := tw.sites[0], tw.sites[1], tw.sites[2]
	job := func(n int) model.JobID { return model.JobID{255, byte(n >> 8), byte(n)} }
	for n := range maxTheirJobs + 100 {
		b.step(&msg.Received{From: a.id, Msg: &msg.JobOpen{Job: job(n)}})
	}
	if n := len(b.c.jobs); n != maxTheirJobs {
		t.Fatalf("it keeps %d jobs of one peer", n)
	}
	if n := b.c.Counts().PastBound; n != 100 {
		t.Fatalf("%d were counted as past the bound", n)
	}
	a.start()
	cl := a.define("f", &kind{run: 10 * time.Millisecond}, opts(strategy(model.Strategy{Kind: model.StrategySpread})))
	var ids []model.ObjectID
	for range 20 {
		ids = append(ids, a.submit(cl))
		tw.run(300 * time.Millisecond)
	}
	a.all(ids)
	if b.ran > 0 || other.ran == 0 {
		t.Fatalf("%v tasks ran", tw.counts())
	}
	if n := b.c.Counts().PastBound; n < 102 || len(a.warns) != 1 {
		t.Fatalf("its program was told %q; %d were refused", a.warns, n)
	}
	other.start()
	other.submit(other.define("g", &kind{run: time.Millisecond}, onPeer(b)))
	tw.run(time.Second)
	if b.ran != 1 {
		t.Fatal("the jobs of one peer keep those of another out")
	}
	b.step(&msg.Received{From: a.id, Msg: &msg.JobOver{Job: job(0)}})
	ids = append(ids, a.submit(a.define("h", &kind{run: time.Millisecond}, onPeer(b))))
	tw.run(5 * time.Second)
	a.all(ids)
	if b.ran != 2 {
		t.Fatal("there is no room where a job ended")
	}
}
