package sched

import (
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// What the tests of detached jobs share.

// startDetached makes a job that outlives its driver.
func (s *site) startDetached() *site {
	s.nextP++
	s.job, s.driver = model.JobID{byte(s.tag)}, model.ProcID(uint64(s.tag)<<32|uint64(s.nextP))
	s.step(&msg.JobStarted{Job: s.job, Driver: s.driver, Detached: true})
	return s
}

// crash kills a site and has the others be sure of it.
func (tw *cluster) crash(s *site) { tw.endWith(s, msg.NoProof) }

// lose is crash, and the others are also told that the machine is gone with its disk. The follower of two needs that.
func (tw *cluster) lose(s *site) { tw.endWith(s, msg.ProofProvider) }

func (tw *cluster) endWith(s *site, word msg.Proof) {
	tw.powerOff(s)
	for _, o := range tw.sites {
		if o != s && !o.dead {
			tw.after(1500*time.Millisecond, func() {
				o.step(&msg.PeerDead{Peer: s.id, Reason: "killed", Exited: true, Notice: word})
			})
		}
	}
}

// ownerOf is the one site that owns a job.
func (tw *cluster) ownerOf(id model.JobID) *site {
	tw.t.Helper()
	var owner *site
	for _, s := range tw.sites {
		if j := s.c.jobs[id]; !s.dead && j != nil && !j.ended && j.owner == nil {
			if owner != nil {
				tw.t.Fatalf("%s and %s own the job", owner.id, s.id)
			}
			owner = s
		}
	}
	if owner == nil {
		tw.t.Fatal("nobody owns the job")
	}
	return owner
}

// attach has a program at s go on with a job.
func (s *site) attach(id model.JobID) {
	if owner := s.tw.ownerOf(id); owner != s {
		owner.step(&msg.JobShown{Job: id, Peer: s.id})
		s.tw.run(10 * time.Millisecond)
	}
	s.nextP++
	s.job, s.driver, s.seq = id, model.ProcID(uint64(s.tag)<<32|uint64(s.nextP)), 0
	s.step(&msg.JobAttached{Job: id, Driver: s.driver})
	s.tw.run(10 * time.Millisecond)
}

// take has the program at s hold objects and ask for them.
func (s *site) take(ids ...model.ObjectID) {
	s.step(&msg.Borrow{Proc: s.driver, Objects: ids})
	s.want(ids...)
}

// nothingLeft drops what programs hold and checks that the objects are gone, but
// for what the job itself keeps: the refs of its first driver.
func (tw *cluster) nothingLeft(id model.JobID, objects []model.ObjectID) {
	tw.t.Helper()
	owner := tw.ownerOf(id)
	for _, s := range tw.sites {
		if !s.dead && s.job == id {
			s.step(&msg.Release{Proc: s.driver, Objects: objects})
		}
	}
	owner.c.jobs[id].own.Request(&msg.Release{Proc: owner.c.jobs[id].own.State.Driver, Objects: objects})
	owner.step(&msg.Tick{})
	tw.run(time.Second)
	for _, o := range objects {
		if owner.c.jobs[id].own.State.Object(o) != nil {
			tw.t.Fatalf("object %s is left", o)
		}
		for _, s := range tw.sites {
			if !s.dead && s.store[o] {
				tw.t.Fatalf("the bytes of %s are left at %s", o, s.id)
			}
		}
	}
}

func (s *site) owns(id model.JobID) bool {
	j := s.c.jobs[id]
	return j != nil && !j.ended && j.owner == nil
}

// isFollowed reports whether all followers have what the owner of a job knows, but
// for the last moments: then this owner and the next one may die.
func (s *site) isFollowed(id model.JobID) bool {
	j := s.c.jobs[id]
	return len(j.view().Followers) > 0
}

func (s *site) attachedTo(id model.JobID) bool {
	j := s.c.jobs[id]
	return j != nil && !j.ended && s.c.procs[s.driver] != nil
}
