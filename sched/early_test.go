package sched

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/testmode"
)

// newestOwner is the site that owns a job in the highest term. A deposed one may not know it yet.
func (tw *cluster) newestOwner(job model.JobID) (newest *site) {
	for _, s := range tw.sites {
		if !s.dead && s.owns(job) && (newest == nil || s.c.jobs[job].log.Term() > newest.c.jobs[job].log.Term()) {
			newest = s
		}
	}
	return newest
}

func (tw *cluster) termOf(job model.JobID) uint32 { return tw.newestOwner(job).c.jobs[job].log.Term() }

func TestCallsGoOnWithinSecondsOfTheOwnersPowerCut(t *testing.T) {
	c := newCounters(t, (*site).startDetached)
	c.sites[2].attach(c.actor.Job())
	call := c.caller(c.sites[2], rand.New(rand.NewPCG(1, 1)))
	c.run(time.Second)
	c.isolate(c.sites[0], time.Hour)
	c.sites[0].dead = true
	call()
	c.run(3 * time.Second)
	if len(c.history) != 1 {
		t.Fatal("the call has no answer")
	}
}

func TestAJobThatEndsWithItsOwnerWaitsForIt(t *testing.T) {
	tw := newCluster(t, 3, 2)
	owner := tw.sites[0].start()
	owner.step(&msg.StartLog{Job: owner.job})
	tw.run(time.Second)
	tw.isolate(owner, 50*time.Second)
	tw.run(time.Minute)
	if tw.newestOwner(owner.job) != owner || tw.termOf(owner.job) != 1 {
		t.Fatal("the job has had another owner")
	}
}

func TestTasksWithoutRetriesRunOnceThroughAnElection(t *testing.T) {
	for seed := range testmode.Seeds(100) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 10))
			tw := newCluster(t, 4, 2)
			owner := tw.sites[0].startDetached()
			tw.run(time.Second)
			run := []time.Duration{50 * time.Microsecond, 2 * time.Millisecond, time.Second}[rng.IntN(3)]
			cl := owner.define("f", &kind{run: run}, opts(func(o *model.Options) { o.MaxRetries = 0 }))
			var ids []model.ObjectID
			for range 200 {
				ids = append(ids, owner.submit(cl))
			}
			tw.run(time.Duration(rng.Int64N(int64(20*run + 5*time.Millisecond))))
			tw.isolate(owner, 20*time.Second)
			for range 20 {
				ids = append(ids, owner.submit(cl))
			}
			owner.want(ids...)
			tw.run(2 * time.Minute)
			owner.all(ids)
			for _, id := range ids {
				if n := tw.runs[id.Task()]; n != 1 {
					t.Fatalf("task %s ran %d times", id.Task(), n)
				}
			}
			if tw.termOf(owner.job) == 1 {
				t.Error("there was no election")
			}
		})
	}
}

func TestAJobThatCannotCommitLeavesTheCPUsToOthers(t *testing.T) {
	tw := newCluster(t, 3, 1)
	s := tw.sites[0].startDetached()
	tw.run(time.Second)
	tw.isolate(s, time.Hour)
	held := s.submit(s.define("once", &kind{run: time.Second}, opts(func(o *model.Options) { o.MaxRetries = 0 })))
	tw.run(time.Second)

	s.nextP++
	s.job, s.driver = model.JobID{0xff}, model.ProcID(uint64(s.tag)<<32|uint64(s.nextP))
	s.step(&msg.JobStarted{Job: s.job, Driver: s.driver})
	other := s.submit(s.define("other", &kind{run: time.Second}, opts()))
	tw.run(15 * time.Second)
	if tw.runs[held.Task()] != 0 || tw.runs[other.Task()] != 1 {
		t.Errorf("the task without a commit ran %d times, and the other job's %d times",
			tw.runs[held.Task()], tw.runs[other.Task()])
	}
}

func TestOutagesCauseNoStormOfElections(t *testing.T) {
	for name, test := range map[string]struct {
		victim func(first, owner *site) *site
		most   uint32
	}{
		"one machine flaps":       {func(first, _ *site) *site { return first }, 1},
		"every owner soon stalls": {func(_, owner *site) *site { return owner }, 3},
	} {
		t.Run(name, func(t *testing.T) {
			tw := newCluster(t, 3, 2)
			first := tw.sites[0].startDetached()
			tw.run(time.Second)
			for range 25 {
				tw.isolate(test.victim(first, tw.newestOwner(first.job)), 5*time.Second)
				tw.run(10 * time.Second)
			}
			if elections := tw.termOf(first.job) - 1; elections != test.most {
				t.Errorf("%d elections, want %d", elections, test.most)
			}
		})
	}
}
