package sched

import (
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/replica"
)

// Invariant 10: no peer can talk others into a new owner while the owner is there. After its death only
// its followers can. The same holds for the next owner.
func TestImpostor(t *testing.T) {
	tw := newCluster(t, 6, 2)
	a := tw.sites[0].startDetached()
	cl := a.define("f", &kind{run: 10 * time.Second}, opts(strategy(model.Strategy{Kind: model.StrategySpread})))
	var ids []model.ObjectID
	for range 12 {
		ids = append(ids, a.submit(cl))
	}
	lie := func(owner *site, honest []string) {
		t.Helper()
		for _, s := range tw.sites {
			for _, liar := range tw.sites {
				if s.dead || liar == s || liar == owner || slices.Contains(honest, liar.id) {
					continue
				}
				invitation := replica.Message{From: 98, To: 99, Type: 8, Term: 9, Invites: true}
				s.step(&msg.Received{From: liar.id, Msg: &msg.Replica{Job: a.job, Log: invitation}})
				s.step(&msg.Received{From: liar.id, Msg: &msg.Owns{Job: a.job, Term: 9}})
				if j := s.c.liveJob(a.job); j == nil || s != owner && j.owner.id != owner.id {
					t.Fatalf("%s believes %s", s.id, liar.id)
				}
				s.step(&msg.Received{From: liar.id, Msg: &msg.Owns{Job: a.job}}) // takes it back
			}
		}
	}
	tw.run(200 * time.Millisecond)
	lie(a, nil)
	followers := a.c.Logs()[0].Voters
	tw.crash(a)
	tw.run(1200 * time.Millisecond) // its links are down, and nobody is sure yet
	lie(a, followers)
	tw.run(2 * time.Second)
	next := tw.ownerOf(a.job)
	if !slices.Contains(followers, next.id) {
		t.Fatalf("%s owns the job, not one of %v", next.id, followers)
	}
	lie(next, nil)
	next.attach(a.job)
	next.take(ids...)
	tw.run(time.Minute)
	next.all(ids)
}

// Invariant 10: only the owner of a job has copies of its objects made.
func TestImpostorAsksForCopies(t *testing.T) {
	tw := newCluster(t, 5, 2)
	a := tw.sites[0].startDetached()
	id := a.keep(1)
	tw.run(time.Second)
	lies := func(at *site, but ...*site) {
		t.Helper()
		for _, s := range tw.sites {
			if s == at || slices.Contains(but, s) || s.dead {
				continue
			}
			had := at.c.Counts().Impostors
			at.step(&msg.Received{
				From: s.id,
				Msg:  &msg.CopyObject{Source: msg.Source{Object: id, Size: 1 << 20, Holders: []string{s.id}}},
			})
			if n := at.c.Counts().Impostors; n != had+1 {
				t.Errorf("%d such messages were counted, then %d", had, n)
			}
		}
		tw.run(time.Second)
		if at != a && at.store[id] {
			t.Fatalf("%s has made a copy for a liar", at.id)
		}
	}
	follower := tw.site(a.c.Logs()[0].Voters[0])
	lies(follower, a)
	lies(a)
	var stranger *site // it knows nothing of the job
	for _, s := range tw.sites {
		if s.c.jobs[a.job] == nil {
			stranger = s
		}
	}
	lies(stranger)

	a.step(&msg.Replicate{Proc: a.driver, Object: id, Copies: 2})
	tw.run(time.Second)
	tw.copies(id, 2)
	tw.crash(a)
	tw.run(10 * time.Second)
	successor := tw.ownerOf(a.job)
	successor.attach(a.job)
	successor.take(id)
	tw.run(time.Second)
	tw.copies(id, 2) // the successor's word counts now
	for _, s := range tw.sites {
		if !s.dead && !s.store[id] {
			lies(s, successor)
		}
	}
}
