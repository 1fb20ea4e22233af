package sched

import (
	"fmt"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// behaviour 142: what a detached job was asked to keep outlives whoever asked, and the
// owner that was asked, whenever that dies.
func TestAJobKeepsWhatWasNamed(t *testing.T) {
	for late := range 12 {
		t.Run(fmt.Sprint(late), func(t *testing.T) {
			tw := newCluster(t, 4, 2)
			a := tw.sites[0].startDetached()
			job := a.job
			tw.run(time.Second)
			b := tw.sites[3]
			b.attach(job)
			cl := b.define("f", &kind{run: 2 * time.Millisecond}, opts())
			var ids []model.ObjectID
			for range 10 {
				ids = append(ids, b.submit(cl))
			}
			b.step(&msg.Borrow{Proc: b.driver, Objects: ids, ForJob: true})
			b.step(&msg.Borrow{Proc: b.driver, Objects: ids[:5], ForJob: true}) // counts once
			b.step(&msg.Release{Proc: b.driver, Objects: ids})
			tw.run(time.Duration(5*late) * time.Millisecond)
			tw.crash(a)
			tw.run(3 * time.Second)
			b.step(&msg.ProcGone{Proc: b.driver})
			tw.run(time.Second)
			successor := tw.ownerOf(job)
			successor.attach(job)
			successor.take(ids...)
			tw.run(time.Second)
			successor.all(ids)
			for _, id := range ids {
				if v := successor.values[id]; v.Kind == msg.Failed {
					t.Fatalf("%s: %+v", id, v)
				}
			}
			successor.step(&msg.Release{Proc: successor.driver, Objects: ids})
			successor.step(&msg.Release{Proc: successor.driver, Objects: ids, ForJob: true})
			tw.run(time.Second)
			if n := successor.c.jobs[job].records().Objects; n != 0 {
				t.Fatalf("%d objects are left that the job was asked to let go", n)
			}
		})
	}
}

// A job lets go what it keeps, not what its first driver still holds.
func TestAJobLetsGo(t *testing.T) {
	s := newSim(t, 1)
	s.job, s.driver = model.JobID{2}, 2
	s.one(&msg.JobStarted{Job: s.job, Driver: 2, Detached: true})
	cl := s.define(opts())
	a := s.submit(cl)
	s.ok(a, "v")
	ids := []model.ObjectID{a.Object(0)}
	s.one(&msg.Borrow{Proc: 2, Objects: ids, ForJob: true})
	s.one(&msg.JobAttached{Job: s.job, Driver: 3})
	s.one(&msg.Release{Proc: 3, Objects: ids, ForJob: true})
	s.expect("its driver has it", s.objects(), 1)
	s.one(&msg.Borrow{Proc: 3, Objects: ids, ForJob: true})
	s.release(ids...)
	s.expect("the job has it", s.objects(), 1)
	s.one(&msg.ProcGone{Proc: 2})
	s.one(&msg.ProcGone{Proc: 3})
	s.expect("still", s.objects(), 1)
	s.one(&msg.JobAttached{Job: s.job, Driver: 4})
	s.one(&msg.Release{Proc: 4, Objects: ids, ForJob: true})
	s.expect("nobody", s.objects(), 0)
	s.one(&msg.JobEnded{Job: s.job, Reason: "cancelled"})
	s.free()
}
