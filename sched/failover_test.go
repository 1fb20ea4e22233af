package sched

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/testmode"
)

// behaviour 144: the owner dies at any moment, again and again, and every getter
// gets the value of everything that was submitted.
func TestOwnerDies(t *testing.T) {
	for seed := range testmode.Seeds(100) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { ownerDies(t, seed) })
	}
	ownerDies(t, 1311) // the successor had deleted bytes that the last record said it had
}

func ownerDies(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 1))
	tw := newCluster(t, 5, 2)
	a := tw.sites[0].startDetached()
	short := a.define("short", &kind{run: 5 * time.Millisecond}, opts())
	long := a.define("long", &kind{run: 300 * time.Millisecond}, opts())
	big := a.define("big", &kind{run: 50 * time.Millisecond, big: 1 << 20}, opts())
	leaf := &kind{run: 100 * time.Millisecond}
	parent := a.define("parent", &kind{do: func(s *site, e *msg.Execute) {
		id := s.child(e, "leaf", leaf)
		s.await(e, []model.ObjectID{id}, func() {
			s.step(&msg.Release{Proc: s.procs[e.Worker], Objects: []model.ObjectID{id}})
			s.finish(e, msg.Value{Kind: msg.Inline, Bytes: []byte("parent")})
		})
	}}, opts())
	var ids []model.ObjectID
	for i := range 40 {
		var deps []model.ObjectID
		if len(ids) > 0 && rng.IntN(2) == 0 {
			deps = []model.ObjectID{ids[rng.IntN(len(ids))]}
		}
		ids = append(ids, a.submit([]msg.ClassID{short, long, big, parent}[(i+int(seed))%4], deps...))
	}
	job := a.job
	tw.run(60*time.Millisecond + time.Duration(rng.IntN(800))*time.Millisecond)
	for range 1 + rng.IntN(2) {
		tw.crash(tw.ownerOf(job))
		tw.run(1600*time.Millisecond + time.Duration(rng.IntN(1500))*time.Millisecond)
	}
	var readers []*site
	for _, s := range tw.sites {
		if !s.dead {
			s.attach(job)
			s.take(ids...)
			readers = append(readers, s)
		}
	}
	tw.run(20 * time.Second)
	for _, s := range readers {
		s.all(ids)
		for _, id := range ids {
			if v, w := s.values[id], readers[0].values[id]; v.Kind == msg.Failed || v.Kind != w.Kind ||
				!slices.Equal(v.Bytes, w.Bytes) {
				t.Fatalf("%s of %s: %+v, for %s %+v", id, s.id, v, readers[0].id, w)
			}
		}
	}
	tw.nothingLeft(job, ids)
}

// behaviour 144: whoever takes the job over dies at once, before other followers
// have what it knows.
func TestSuccessorDiesAtOnce(t *testing.T) {
	for seed := range testmode.Seeds(100) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { successorDies(t, seed) })
	}
}

func successorDies(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 3))
	tw := newCluster(t, 5, 2)
	a := tw.sites[0].startDetached()
	retry := func(o *model.Options) { o.MaxRetries = -1 }
	short := a.define("short", &kind{run: 5 * time.Millisecond}, opts(retry))
	long := a.define("long", &kind{run: 8 * time.Second},
		opts(retry, strategy(model.Strategy{Kind: model.StrategySpread})))
	var ids []model.ObjectID
	for range 20 {
		ids = append(ids, a.submit(short), a.submit(long))
	}
	job := a.job
	tw.run(time.Second)
	tw.crash(a)
	for owned := false; !owned; tw.run(time.Millisecond) {
		owned = slices.ContainsFunc(tw.sites, func(s *site) bool { return !s.dead && s.owns(job) })
	}
	tw.run(time.Duration(rng.IntN(100)) * time.Millisecond)
	tw.crash(tw.ownerOf(job))
	tw.run(10 * time.Second)
	successor := tw.ownerOf(job)
	successor.attach(job)
	successor.take(ids...)
	tw.run(60 * time.Second)
	successor.all(ids)
	for _, id := range ids {
		if v := successor.values[id]; v.Kind == msg.Failed {
			t.Fatalf("%s: %+v", id, v)
		}
	}
	tw.nothingLeft(job, ids)
}

// child submits a call from inside a task.
func (s *site) child(e *msg.Execute, name string, k *kind) model.ObjectID {
	s.tw.kinds[name] = k
	cl := msg.ClassID(0)
	for id, have := range s.names {
		if have == name && id < ownClass {
			cl = max(cl, id)
		}
	}
	if cl == 0 {
		s.nextC++
		cl = s.nextC
		s.names[cl] = name
		s.step(&msg.ClassDefined{Class: cl, Job: e.Task.Job(), Function: name, Options: opts(), Def: []byte(name)})
	}
	s.seq++
	task := model.NewTaskID(e.Task.Job(), s.procs[e.Worker], s.seq)
	s.step(&msg.Submit{Task: task, Class: cl, Proc: s.procs[e.Worker], Parent: e.Task, Args: []byte(name)})
	return task.Object(0)
}

// behaviours 108, 144, 236: an owner that is taken for dead and lives gives its job
// up when it hears that another has it; what others ran goes on.
func TestOwnerThatWasNotDead(t *testing.T) {
	tw := newCluster(t, 4, 2)
	a := tw.sites[0].startDetached()
	cl := a.define("f", &kind{run: 3 * time.Second}, opts(strategy(model.Strategy{Kind: model.StrategySpread})))
	var ids []model.ObjectID
	for range 8 {
		ids = append(ids, a.submit(cl))
	}
	job := a.job
	tw.run(500 * time.Millisecond)
	for _, s := range tw.sites[1:] { // a partition: each side takes the other for dead
		s.step(&msg.PeerDown{Peer: a.id, Reason: "cut"})
		a.step(&msg.PeerDown{Peer: s.id, Reason: "cut"})
		tw.after(time.Second, func() { s.step(&msg.PeerDead{Peer: a.id, Reason: "a firewall", Refused: true}) })
	}
	tw.run(1500 * time.Millisecond)
	if !a.owns(job) {
		t.Fatal("the owner gave its job up before it heard of another")
	}
	successors := 0
	for _, s := range tw.sites[1:] {
		if s.owns(job) {
			successors++
		}
		s.step(a.up(a.c.cfg))
		a.step(s.up(s.c.cfg))
	}
	if successors != 1 {
		t.Fatalf("%d peers took the job over", successors)
	}
	tw.run(time.Second)
	successor := tw.ownerOf(job)
	if successor == a {
		t.Fatal("the former owner did not give its job up")
	}
	b := tw.sites[3]
	b.attach(job)
	b.take(ids...)
	tw.run(20 * time.Second)
	b.all(ids)
	for _, id := range ids {
		if n := tw.runs[id.Task()]; n > 2 {
			t.Fatalf("task %s ran %d times", id.Task(), n)
		}
	}
	tw.nothingLeft(job, ids)
}

// What other peers run when its owner dies is not begun anew.
func TestWhatRunsGoesOn(t *testing.T) {
	tw := newCluster(t, 4, 2)
	a := tw.sites[0].startDetached()
	cl := a.define("f", &kind{run: 10 * time.Second, big: 1 << 20},
		opts(strategy(model.Strategy{Kind: model.StrategySpread})))
	var ids []model.ObjectID
	for range 8 {
		ids = append(ids, a.submit(cl))
	}
	tw.run(time.Second)
	here := a.ran
	tw.crash(a)
	tw.run(4 * time.Second)
	successor := tw.ownerOf(a.job)
	successor.attach(a.job)
	successor.take(ids...)
	tw.run(30 * time.Second)
	successor.all(ids)
	again := 0
	for _, id := range ids {
		again += tw.runs[id.Task()] - 1
	}
	if again != here || here == 0 || here > 3 {
		t.Fatalf("%d tasks ran again, %d were at the owner", again, here)
	}
	tw.nothingLeft(a.job, ids)
}

// behaviours 129, 144: what was put has been copied, with or without Replicate, and what only the owner
// had is made again.
func TestBytesOfADeadOwner(t *testing.T) {
	tw := newCluster(t, 4, 2)
	a := tw.sites[0].startDetached()
	put := func(n uint32) model.ObjectID {
		id := model.NewTaskID(a.job, a.driver, 1000+n).Object(0)
		a.store[id] = true
		a.step(&msg.Put{Object: id, Proc: a.driver, Value: msg.Value{Kind: msg.Stored, Size: 1 << 20, Store: id}})
		return id
	}
	alone, twice := put(1), put(2)
	a.step(&msg.Replicate{Proc: a.driver, Object: twice, Copies: 2})
	made := a.submit(a.define("f", &kind{run: time.Millisecond, big: 1 << 20},
		opts(strategy(model.Strategy{Kind: model.StrategyAffinity, Peer: a.id, Soft: true}))))
	tw.run(time.Second)
	tw.crash(a)
	tw.run(3 * time.Second)
	b := tw.sites[3]
	b.attach(a.job)
	b.take(alone, twice, made, model.NewTaskID(a.job, a.driver, 5000).Object(0))
	tw.run(3 * time.Second)
	b.all([]model.ObjectID{alone, twice, made})
	if v := b.values[model.NewTaskID(a.job, a.driver, 5000).Object(0)]; v.Kind != msg.Failed {
		t.Fatalf("of an object that never was: %+v", v)
	}
}

// behaviours 144, 190: a generator's items come once each, whoever owns it.
func TestStreamOfADeadOwner(t *testing.T) {
	for _, where := range []int{0, 2} { // where the generator runs
		tw := newCluster(t, 4, 2)
		a := tw.sites[0].startDetached()
		at := tw.sites[where]
		soft := opts(strategy(model.Strategy{Kind: model.StrategyAffinity, Peer: at.id, Soft: true}))
		id := a.submit(a.define("gen", &kind{do: generate(30, 100*time.Millisecond)}, generator(soft))).Task()
		b := tw.sites[3]
		b.attach(a.job)
		b.take(id.Object(model.StreamIndex))
		b.step(&msg.StreamOpen{Proc: b.driver, Task: id})
		taken := uint32(0)
		for range 100 {
			if st := b.streams[id]; st != nil && st.Produced > taken {
				taken = st.Produced
				b.step(&msg.StreamTaken{Proc: b.driver, Task: id, N: taken})
			}
			if taken > 8 && !a.dead {
				tw.crash(a)
			}
			tw.run(200 * time.Millisecond)
		}
		if st := b.streams[id]; st == nil || !st.Ended || st.Produced != 30 ||
			st.Failure.Kind != msg.None || taken != 30 {
			t.Fatalf("generator at %s: %+v, %d taken", at.id, st, taken)
		}
	}
}

// SIGTERM of the owner: nothing is lost and nothing waits for a death.
func TestHandOver(t *testing.T) {
	tw := newCluster(t, 4, 2)
	a := tw.sites[0].startDetached()
	cl := a.define("f", &kind{run: 2 * time.Second}, opts())
	big := a.define("big", &kind{run: time.Millisecond, big: 1 << 20}, opts(strategy(model.Strategy{
		Kind: model.StrategyAffinity, Peer: a.id,
	}), func(o *model.Options) { o.MaxRetries = 0 }))
	var ids []model.ObjectID
	for range 20 {
		ids = append(ids, a.submit(cl))
	}
	ids = append(ids, a.submit(big))
	tw.run(time.Second)
	a.step(&msg.Drain{})
	tw.run(3 * time.Second)
	if n := a.c.SoleHere(); n != 0 {
		t.Fatalf("%d objects are only at the peer that leaves", n)
	}
	a.step(&msg.HandOver{Job: a.job, To: a.c.Logs()[0].Successors[0]})
	tw.run(100 * time.Millisecond)
	if a.owns(a.job) {
		t.Fatal("it still owns the job")
	}
	tw.kill(a)
	b := tw.sites[3]
	b.attach(a.job)
	b.take(ids...)
	tw.run(30 * time.Second)
	b.all(ids)
	for _, id := range ids {
		if n := tw.runs[id.Task()]; n != 1 {
			t.Fatalf("task %s ran %d times", id.Task(), n)
		}
	}
	tw.nothingLeft(a.job, ids)
}

// An executor does not wait for ever for a new owner, and a job without followers
// ends with its owner.
func TestNobodyTakesOver(t *testing.T) {
	tw := newCluster(t, 2, 2)
	a, b := tw.sites[0].startDetached(), tw.sites[1]
	a.submit(a.define("f", &kind{run: time.Hour}, onPeer(b)))
	tw.run(time.Second)
	if b.c.Counts().Running != 1 {
		t.Fatal("the task does not run")
	}
	tw.kill(a) // and nobody is sure of it
	tw.run(2 * time.Minute)
	if len(b.c.jobs) != 0 || b.c.Counts().Running != 0 {
		t.Fatal("it still waits for its owner")
	}
}

// Invariants 1, 5 and 6 while links break, peers are cut off and owners die, with a
// program that is attached to another peer than the owner.
func TestOwnersAmongFaults(t *testing.T) {
	for seed := range testmode.Seeds(100) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { ownersAmongFaults(t, seed) })
	}
}

func ownersAmongFaults(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 2))
	tw := newCluster(t, 6, 2)
	a := tw.sites[0].startDetached()
	job := a.job
	d := tw.sites[5] // the program's
	d.attach(job)
	var kinds []msg.ClassID
	leaf := &kind{run: 80 * time.Millisecond}
	retry := func(o *model.Options) { o.MaxRetries = -1 }
	kinds = append(kinds,
		d.define("short", &kind{run: 5 * time.Millisecond}, opts(retry)),
		d.define("long", &kind{run: 400 * time.Millisecond},
			opts(retry, strategy(model.Strategy{Kind: model.StrategySpread}))),
		d.define("big", &kind{run: 30 * time.Millisecond, big: 1 << 20}, opts(retry)),
		d.define("parent", &kind{do: func(s *site, e *msg.Execute) {
			id := s.child(e, "leaf", leaf)
			s.await(e, []model.ObjectID{id}, func() {
				s.step(&msg.Release{Proc: s.procs[e.Worker], Objects: []model.ObjectID{id}})
				s.finish(e, msg.Value{Kind: msg.Inline, Bytes: []byte("parent")})
			})
		}}, opts(retry)))
	var ids []model.ObjectID
	for i := range 60 {
		tw.after(time.Duration(i)*50*time.Millisecond, func() {
			var deps []model.ObjectID
			if len(ids) > 0 && rng.IntN(2) == 0 {
				deps = []model.ObjectID{ids[rng.IntN(len(ids))]}
			}
			ids = append(ids, d.submit(kinds[rng.IntN(len(kinds))], deps...))
		})
	}
	killed := 0
	for range 3 {
		tw.run(time.Duration(rng.IntN(1500)) * time.Millisecond)
		switch x, y := tw.sites[rng.IntN(5)], tw.sites[rng.IntN(5)]; {
		case rng.IntN(2) == 0 && killed < 2:
			for _, s := range tw.sites[:5] {
				if s.owns(job) && !s.dead && (killed > 0 || s.isFollowed(job)) {
					killed++
					tw.crash(s)
					break
				}
			}
		case x != y && !x.dead && !y.dead && !x.owns(job) && !y.owns(job):
			tw.cut(x, y, time.Duration(100+rng.IntN(3000))*time.Millisecond)
		}
	}
	tw.run(20 * time.Second)
	if !d.attachedTo(job) {
		t.Fatal("the program's peer has lost the job")
	}
	d.want(ids...)
	tw.run(20 * time.Second)
	d.all(ids)
	for _, id := range ids {
		if v := d.values[id]; v.Kind == msg.Failed {
			t.Fatalf("%s: %+v", id, v)
		}
	}
	tw.nothingLeft(job, ids)
}

func TestADrainingOwnerTakesTheCallsOfAJobThatCanMove(t *testing.T) {
	tw := newCluster(t, 3, 2)
	s := tw.sites[0].startDetached()
	f := s.define("f", &kind{run: time.Millisecond}, opts())
	tw.run(time.Second)
	s.step(&msg.Drain{})
	result := s.submit(f)
	tw.run(time.Minute)
	if v := s.values[result]; v.Kind != msg.Inline {
		t.Fatalf("the call has the value %+v", v)
	}
}
