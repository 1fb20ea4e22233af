package sched

import (
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

// The program ends with its owner, so its own calls need not wait. Another peer would repeat its call to the next one.
func TestOnlyCallsFromOtherPeersWaitForTheLogOfATiedJob(t *testing.T) {
	tw := newCluster(t, 4, 2)
	owner := tw.sites[0].start()
	owner.step(&msg.StartLog{Job: owner.job})
	tw.run(time.Second)
	isFollower := func(s *site) bool { return slices.Contains(owner.c.Logs()[0].Voters, s.id) }
	other := tw.sites[slices.IndexFunc(tw.sites, func(s *site) bool { return s != owner && !isFollower(s) })]
	var parent msg.Execute
	owner.submit(owner.define("parent", &kind{do: func(_ *site, e *msg.Execute) { parent = *e }}, onPeer(other)))
	tw.run(time.Second)

	for _, s := range tw.sites[1:] {
		if isFollower(s) {
			tw.cut(owner, s, 1200*time.Millisecond)
		}
	}
	o := onPeer(owner)
	o.MaxRetries = 0
	own := owner.submit(owner.define("own", echoing, o)).Task()
	other.job, other.driver = owner.job, other.procs[parent.Worker]
	foreign := other.submit(other.define("foreign", echoing, o)).Task()
	tw.run(time.Second)
	if tw.runs[own] != 1 || tw.runs[foreign] != 0 {
		t.Errorf("without a quorum, the tasks have run %d and %d times", tw.runs[own], tw.runs[foreign])
	}
	tw.run(time.Minute)
	if n := tw.runs[foreign]; n != 1 {
		t.Errorf("with a quorum, the other peer's task has run %d times", n)
	}
}

func TestATaskWithoutRetriesWaitsForTheLogOfAnOwnerThatIsNotReplaceable(t *testing.T) {
	tw, _ := startScriptAmong(t, 3, 0)
	owner := tw.sites[0]
	if owner.isReplaceable() {
		t.Fatal("the owner is replaceable while the program runs there")
	}
	tw.isolate(owner, 1200*time.Millisecond)
	o := opts(once)
	o.CPU = 0
	id := owner.submit(owner.define("once", echoing, o)).Task()
	tw.run(time.Second)
	before := tw.runs[id]
	tw.run(time.Minute)
	if before != 0 || tw.runs[id] != 1 {
		t.Errorf("the task has run %d times without a quorum, and %d times in all", before, tw.runs[id])
	}
}
