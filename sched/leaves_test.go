package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// A peer that leaves is told that its bytes are needed at every moment in which the job
// changes its owner: it would be gone with them otherwise, before the new one can know.
func TestWhoLeavesWaitsForTheNextOwner(t *testing.T) {
	tw := newCluster(t, 4, 2)
	a, b := tw.sites[0].startDetached(), tw.sites[1]
	cl := a.define("make", &kind{run: time.Millisecond, big: 1 << 20},
		opts(strategy(model.Strategy{Kind: model.StrategyAffinity, Peer: b.id})))
	x := a.submit(cl)
	tw.run(time.Second)
	a.all([]model.ObjectID{x})
	tw.crash(a)
	b.step(&msg.Drain{})
	for range 3000 {
		tw.run(10 * time.Millisecond)
		kept := false // by one that stays
		for _, s := range tw.sites[2:] {
			kept = kept || s.store[x]
		}
		if kept {
			return
		}
		asked := b.c.SoleHere()
		for _, s := range tw.sites[2:] {
			asked += s.c.SoleAt(b.id)
		}
		if asked == 0 && b.c.peers[a.id] == nil { // until its link breaks, a dead owner is one that does not answer
			t.Fatalf("%s after its owner died nobody needs what only %s has", tw.now.Sub(time.Unix(1001, 0)), b.id)
		}
	}
	t.Fatal("nobody has made a copy")
}
