package sched

import (
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func (s *sim) put(v msg.Value, nested ...model.ObjectID) model.ObjectID {
	id := s.taskID().Object(0)
	if v.Kind == msg.Stored {
		v.Store = id
	}
	s.one(&msg.Put{Object: id, Proc: s.driver, Value: v, Nested: nested})
	return id
}

var stored = msg.Value{Kind: msg.Stored, Size: 1 << 20}

// behaviours 134, 135: counts add up, the last release frees
func TestRelease(t *testing.T) {
	s := newSim(t, 1)
	id := s.put(stored)
	s.borrow(id)
	s.release(id)
	s.expect("deleted", s.deleted[id], 0)
	s.release(id)
	s.expect("deleted", s.deleted[id], 1)
	s.release(id, id)
	s.expect("objects", s.objects(), 0)
	s.want(id) // behaviour 147
	s.failed(id, model.CodeObjectFreed)
}

// behaviours 136, 143: an argument lives until its task ends or fails
func TestArgumentOfPendingTask(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts(func(o *model.Options) { o.MaxRetries = 0 }))
	busy := s.submit(cl)
	id, nested := s.put(stored), s.put(stored)
	user := s.submit(cl, func(e *msg.Submit) { e.Deps = []model.ObjectID{id}; e.Nested = []model.ObjectID{nested} })
	s.release(id, nested)
	s.ok(busy, "v")
	f := find[*msg.Fetch](s.last)
	if len(f) != 1 || f[0].Task != user || f[0].Objects[0] != id {
		t.Fatalf("fetch: %+v", f)
	}
	s.expect("state", s.state(user), model.PendingArgsFetch)
	s.one(&msg.ArgsReady{Task: user, Award: f[0].Award + 1})
	s.expect("another award", s.running[user] == nil, true)
	s.one(&msg.ArgsReady{Task: user, Award: f[0].Award})
	s.one(&msg.ArgsReady{Task: user, Award: f[0].Award})
	s.expect("deleted", len(s.deleted), 0)
	s.crash(s.exec(user).Worker, "signal 9")
	s.failed(user.Object(0), model.CodeWorkerCrashed)
	s.expect("unpinned", len(find[*msg.Unpin](s.all)), 1)
	s.expect("deleted", s.deleted[id]+s.deleted[nested], 2)
	s.free()
}

// behaviour 37: bytes that cannot be brought fail the task; the worker goes on.
func TestFetchFails(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts())
	id := s.put(stored)
	a := s.submit(cl, func(e *msg.Submit) { e.Deps = []model.ObjectID{id, id} })
	b := s.submit(cl)
	s.one(&msg.ArgsFailed{Task: a, Award: 1, Failure: model.Fail(model.CodeStoreFull, "no room")})
	s.failed(a.Object(0), model.CodeStoreFull)
	s.ok(b, "v")
	s.one(&msg.ObjectLost{Object: id})
	s.want(id)
	s.failed(id, model.CodeObjectLost)
	s.free()
}

// behaviour 138: the inner lives while the outer does
func TestContainment(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts())
	in := s.put(stored)
	mid := s.put(inline("m"), in)
	a := s.submit(cl)
	e := s.exec(a)
	s.one(&msg.Result{
		Worker: e.Worker, Task: a, Award: e.Award,
		Outcomes: []msg.Outcome{{Value: inline("out"), Nested: []model.ObjectID{mid, mid}}},
	})
	s.release(in, mid)
	s.expect("objects", s.objects(), 3)
	s.borrow(in)
	s.release(a.Object(0))
	s.expect("objects", s.objects(), 1)
	s.release(in)
	s.expect("deleted", s.deleted[in], 1)
}

// behaviour 140: a borrower that crashes, 141: a retry leaves the counts right
func TestBorrowerCrashes(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts())
	id := s.put(stored)
	a := s.submit(cl, func(e *msg.Submit) { e.Nested = []model.ObjectID{id} })
	for range 2 {
		e := s.exec(a)
		p := s.procs[e.Worker]
		s.one(&msg.Borrow{Proc: p, Objects: []model.ObjectID{id, id}})
		own := model.NewTaskID(s.job, p, 1).Object(0)
		s.one(&msg.Put{Object: own, Proc: p, Value: stored})
		s.crash(e.Worker, "signal 9")
		s.expect("its own put is gone", s.objects(), 2)
	}
	s.release(id)
	s.expect("the task still needs it", s.deleted[id], 0)
	s.ok(a, "v")
	s.expect("deleted", s.deleted[id], 1)
}

// A ref released while another goroutine of the process waits for it.
func TestReleaseWhileWaiting(t *testing.T) {
	s := newSim(t, 1)
	a := s.submit(s.define(opts()))
	s.want(a.Object(0))
	s.release(a.Object(0))
	s.failed(a.Object(0), model.CodeObjectFreed)
	s.result(a, model.StatusOK, msg.Value{Kind: msg.Stored, Store: a.Object(0), Size: 9})
	s.expect("its bytes go", s.deleted[a.Object(0)], 1)
	s.expect("objects", s.objects(), 0)
}

// behaviour 32: everybody who asked is told, once and the same
func TestManyGetters(t *testing.T) {
	s := newSim(t, 2)
	cl := s.define(opts())
	a := s.submit(cl)
	for i := range 100 {
		s.one(&msg.JobAttached{Job: s.job, Driver: model.ProcID(1000 + i)})
		s.one(&msg.Borrow{Proc: model.ProcID(1000 + i), Objects: []model.ObjectID{a.Object(0)}})
		s.one(&msg.Want{Proc: model.ProcID(1000 + i), Objects: []model.ObjectID{a.Object(0)}})
	}
	s.ok(a, "v")
	s.expect("told", s.told[a.Object(0)], 101)
	for i := range 100 {
		s.one(&msg.ProcGone{Proc: model.ProcID(1000 + i)})
	}
	s.release(a.Object(0))
	s.expect("objects", s.objects(), 0)
}

// A ref of a released object as an argument is an error, not a hang. A task
// that is given its own result likewise.
func TestReleasedArgument(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts())
	id, kept := s.put(inline("v")), s.put(inline("v"))
	s.release(id)
	a := s.submit(cl, func(e *msg.Submit) {
		e.Deps = []model.ObjectID{kept, id, kept}
		e.Nested = []model.ObjectID{id}
	})
	s.failed(a.Object(0), model.CodeObjectFreed)
	b := s.submit(cl, func(e *msg.Submit) { e.Deps = []model.ObjectID{e.Task.Object(0)} })
	s.failed(b.Object(0), model.CodeRefused)
	s.release(kept, a.Object(0), b.Object(0))
	s.expect("objects", s.objects(), 0)
	s.free()
}

// behaviour 148, invariant 6: many tiny tasks with their refs dropped leave nothing
func TestFlat(t *testing.T) {
	s := newSim(t, 2)
	s.nocheck = true
	cl := s.define(opts(func(o *model.Options) { o.Timeout = 3600e9 }))
	for range 20_000 {
		a := s.submit(cl)
		s.ok(a, "v")
		s.release(a.Object(0))
		s.all, s.ended, s.order = nil, nil, nil
	}
	s.expect("objects", s.objects(), 0)
}

// Memoize: a known result settles without a run, an unknown one is offered.
func TestMemoize(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts(func(o *model.Options) { o.Memoize = true }))
	a := s.submit(cl)
	s.one(&msg.MemoAnswer{Task: a})
	s.one(&msg.MemoAnswer{Task: a, Value: inline("forged")})
	s.ok(a, "v")
	s.expect("offered", len(find[*msg.MemoKeep](s.all)), 1)
	b := s.submit(cl)
	s.one(&msg.MemoAnswer{Task: b, Value: inline("v")})
	s.value(b.Object(0), "v")
	gone := s.put(stored)
	s.release(gone)
	c := s.submit(cl) // what was known has been freed since: run it
	s.one(&msg.MemoAnswer{Task: c, Value: msg.Value{Kind: msg.Stored, Store: gone, Size: 1}})
	s.ok(c, "v")
	keep := s.put(stored)
	d := s.submit(cl)
	s.one(&msg.MemoAnswer{Task: d, Value: msg.Value{Kind: msg.Stored, Store: keep, Size: 1}})
	s.release(keep)
	s.expect("the value needs it", s.deleted[keep], 0)
	s.release(d.Object(0))
	s.expect("freed", s.deleted[keep], 1)
	s.expect("runs", len(s.order), 2)
	s.free()
}
