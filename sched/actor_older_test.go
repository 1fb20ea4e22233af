package sched

import (
	"strings"
	"testing"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

// addOlder adds a peer that the others take for one that knows no actors.
func (tw *cluster) addOlder(id string) *site {
	others := tw.sites
	tw.sites = nil
	old := tw.add(id, 2, nil)
	tw.sites = append(others, old)
	up := old.up(old.c.cfg)
	up.Features &^= msg.FeatureActors
	for _, s := range others {
		s.step(up)
		old.step(s.up(s.c.cfg))
	}
	return old
}

func TestAnOlderPeerGetsNothingOfAJobWithActors(t *testing.T) {
	tw := newCluster(t, 2, 2)
	owner := tw.sites[0].startDetached()
	idle := actorOpts(0, raygo.ActorOptions{})
	idle.CPU = 0
	actors := owner.define("new", &kind{do: func(*site, *msg.Execute) {}}, idle)
	tasks := owner.define("f", &kind{run: time.Second}, opts())
	old := tw.addOlder("old")
	for range 10 {
		owner.submit(actors)
		owner.submit(tasks)
	}
	tw.run(time.Minute)
	if n := tw.counts(); n[0] == 0 || n[1] == 0 || n[0]+n[1] != 20 || len(old.c.Logs()) > 0 {
		t.Fatalf("the peers ran %v, and the older one has %d logs", n, len(old.c.Logs()))
	}
}

func TestAJobWithAnOlderFollowerRefusesActors(t *testing.T) {
	tw := newCluster(t, 1, 2)
	tw.addOlder("old")
	owner := tw.sites[0].startDetached()
	tw.run(time.Second)
	answer := owner.submit(owner.define("new", &kind{}, actorOpts(0, raygo.ActorOptions{})))
	tw.run(time.Second)
	if f := owner.values[answer].Failure; f == nil || !strings.Contains(f.Message, "upgrade it") {
		t.Fatalf("the answer is %+v", owner.values[answer])
	}
	if !owner.c.ownerOf(owner.job).State.Plain() {
		t.Fatal("the log has an entry that the follower cannot read")
	}
}
