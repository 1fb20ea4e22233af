package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// ExpireAfter(10), with the unit forgotten, must not make a timer that is due again at once.
func TestAnExpiryOfNanoseconds(t *testing.T) {
	tw := newCluster(t, 3, 2)
	a := tw.sites[0]
	a.nextP++
	a.job, a.driver = model.JobID{byte(a.tag)}, model.ProcID(uint64(a.tag)<<32|uint64(a.nextP))
	a.step(&msg.JobStarted{Job: a.job, Driver: a.driver, Detached: true, Expire: 10})
	tw.run(time.Second)
	tw.ownerOf(a.job)
	a.step(&msg.ProcGone{Proc: a.driver})
	tw.run(2 * time.Second)
	if j := a.c.jobs[a.job]; j != nil && !j.ended {
		t.Error("the job is still there")
	}
}

// A detached job ends by itself when nobody has used it for as long as it said: at its
// first owner, and at a later one. What runs, and a program that is attached, keep it.
func TestDetachedJobsExpire(t *testing.T) {
	const kept = time.Hour
	for _, dies := range []bool{false, true} {
		tw := newCluster(t, 3, 2)
		a, b := tw.sites[0], tw.sites[1]
		a.nextP++
		a.job, a.driver = model.JobID{byte(a.tag)}, model.ProcID(uint64(a.tag)<<32|uint64(a.nextP))
		a.step(&msg.JobStarted{Job: a.job, Driver: a.driver, Detached: true, Expire: kept})
		job := a.job
		tw.run(3 * kept)
		if a.c.jobs[job] == nil {
			t.Fatal("it ended under its first program")
		}
		a.step(&msg.ProcGone{Proc: a.driver})
		if dies {
			tw.run(time.Second)
			tw.crash(a)
			tw.run(time.Minute)
		}
		tw.run(kept / 2)
		b.attach(job)
		tw.run(3 * kept)
		owner := tw.ownerOf(job)
		b.step(&msg.ProcGone{Proc: b.driver})
		tw.run(kept * 9 / 10)
		tw.ownerOf(job)
		tw.run(kept / 4)
		if j := owner.c.jobs[job]; j != nil && !j.ended {
			t.Errorf("the owner died %t: the job is still there", dies)
		}
	}
}

func TestAKeptObjectExpiresOnlyAtATimeThatTheUserHasSet(t *testing.T) {
	for _, expire := range []time.Duration{model.DefaultExpiry, time.Hour} {
		tw := newCluster(t, 1, 1)
		a := tw.sites[0]
		a.nextP++
		a.job, a.driver = model.JobID{byte(a.tag)}, model.ProcID(uint64(a.tag)<<32|uint64(a.nextP))
		a.step(&msg.JobStarted{Job: a.job, Driver: a.driver, Detached: true, Expire: expire})
		result := a.submit(a.define("f", &kind{}, opts()))
		a.step(&msg.Borrow{Proc: a.driver, Objects: []model.ObjectID{result}, ForJob: true})
		a.step(&msg.ProcGone{Proc: a.driver})
		tw.run(2 * expire)
		if j := a.c.jobs[a.job]; (j != nil && !j.ended) != (expire == model.DefaultExpiry) {
			t.Errorf("with an expiry of %s, the job is there: %t", expire, j != nil && !j.ended)
		}
	}
}
