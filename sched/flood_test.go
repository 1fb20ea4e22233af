package sched

import (
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/owner"
)

// limits are what a process was told last.
func (s *sim) limits(id model.ProcID) msg.Limits {
	var last msg.Limits
	for _, l := range find[*msg.Limits](s.all) {
		if l.Proc == id {
			last = *l
		}
	}
	return last
}

// second adds a job, and gives what makes it the one that the sim acts for.
func (s *sim) second() (turn func()) {
	s.one(&msg.JobStarted{Job: model.JobID{2}, Driver: 2})
	job, driver := model.JobID{2}, model.ProcID(2)
	return func() { s.job, job, s.driver, driver = job, s.job, driver, s.driver }
}

// A job that floods the peer with calls is told to stop, is refused when it does not,
// and leaves room to others.
func TestAFloodIsItsOwnJobsProblem(t *testing.T) {
	s := newSim(t, 1, func(c *Config) { c.MaxTasks = 160 })
	s.nocheck = true // many steps
	turn := s.second()
	cl := s.define(opts())
	var made []model.TaskID
	for !s.limits(1).Halt {
		made = append(made, s.submit(cl))
	}
	if n := len(made); n != 121 || len(s.warns) != 1 {
		t.Fatalf("halted after %d calls of 160, warnings %q", n, s.warns)
	}
	for range owner.UnderWay - 10 { // it does not heed
		made = append(made, s.submit(cl))
	}
	s.expect("what was under way", len(s.values), 0)
	for range 160 {
		made = append(made, s.submit(cl))
	}
	s.failed(made[len(made)-1].Object(0), model.CodeQueueFull)
	turn()
	other := s.define(opts())
	mine := s.submit(other)
	for range 20 {
		s.submit(other)
	}
	s.expect("another job's driver", s.limits(2), msg.Limits{})
	s.expect("another job's call", s.state(mine), model.PendingNodeAssignment)
	turn()
	s.ok(made[0], "v")
	s.expect("has its turn", s.state(mine), model.Running)
	s.ok(mine, "v")
	s.one(&msg.JobEnded{Job: s.job})
	if err := s.c.Check(); err != nil {
		t.Error(err)
	}
}

// A task is halted only while calls of its own are unfinished: whatever waits, these
// end, and so nobody waits for ever.
func TestTasksThatCallAreNotHaltedForEver(t *testing.T) {
	s := newSim(t, 40, func(c *Config) { c.MaxTasks = 40 })
	cl := s.define(opts())
	var parents []model.TaskID
	for range 33 {
		parents = append(parents, s.submit(cl))
	}
	s.expect("driver", s.limits(1).Halt, true)
	for _, p := range parents {
		proc := s.procs[s.exec(p).Worker]
		for range 3 {
			k := s.submit(cl, s.child(p))
			halted := s.limits(proc).Halt
			e := s.exec(p)
			s.one(&msg.Blocked{Worker: e.Worker, Task: p, Award: e.Award, InWait: true})
			if v, _ := s.c.Task(p); halted && !strings.Contains(v.Reason, "blocked on making a call") {
				t.Fatalf("the reason is %q", v.Reason)
			}
			s.ok(k, "v")
			s.expect("parent goes on", s.limits(proc).Halt, false)
			s.unblock(p)
		}
		s.ok(p, "v")
	}
	s.expect("driver", s.limits(1).Halt, false)
	s.free()
}

// Bytes are bounded as calls are: first the processes are to use the object store.
func TestArgumentsAndValuesAreBoundedInBytes(t *testing.T) {
	s := newSim(t, 1, func(c *Config) { c.MaxArgs, c.MaxValues = 16<<20, 16<<20 })
	turn := s.second()
	cl := s.define(opts())
	args := make([]byte, 1<<20)
	mib := func(e *msg.Submit) { e.Args = args }
	var made []model.TaskID
	for s.limits(1).Inline == 0 {
		made = append(made, s.submit(cl, mib))
	}
	s.expect("calls until small values are to go to the store", len(made), 6)
	for !s.limits(1).Halt {
		made = append(made, s.submit(cl, mib))
	}
	s.expect("calls until it is halted", len(made), 13)
	for range owner.UnderWayBytes>>20 - 10 {
		made = append(made, s.submit(cl, mib))
	}
	s.expect("what was under way", len(s.values), 0)
	for range 16 {
		s.submit(cl, mib)
	}
	s.failed(s.submit(cl, mib).Object(0), model.CodeQueueFull)
	turn()
	other := s.submit(s.define(opts()), mib)
	turn()
	for len(s.running) > 0 {
		for id := range s.running {
			s.ok(id, "v")
		}
	}
	s.value(made[0].Object(0), "v")
	s.value(other.Object(0), "v")
	s.expect("free again", s.limits(1), msg.Limits{Proc: 1})

	var last model.ObjectID
	for range 16 + owner.UnderWayBytes>>20 {
		last = s.put(msg.Value{Kind: msg.Inline, Bytes: args})
	}
	s.want(last)
	s.failed(last, model.CodeStoreFull)
}

// invariant 9: the items of a fixed stream count while they wait for its end.
func TestHeldItemsAreBoundedInBytes(t *testing.T) {
	const items = 600
	s := newSim(t, 4, func(c *Config) { c.MaxValues = 1 << 20 })
	task := s.submit(s.define(opts(func(o *model.Options) {
		o.Generator, o.FixedYields, o.NumReturns = true, true, items
	})))
	e, item := s.exec(task), msg.Value{Kind: msg.Inline, Bytes: make([]byte, 100<<10)}
	for i := range uint32(items) {
		s.one(&msg.Yield{Worker: e.Worker, Task: task, Award: e.Award, Outcome: msg.Outcome{Index: i, Value: item}})
	}
	s.result(task, model.StatusOK)
	s.failed(task.Object(items-1), model.CodeStoreFull)
}

func TestAnotherPeersOptionsAreChecked(t *testing.T) {
	s, job := newSim(t, 1), model.JobID{9}
	s.one(&msg.PeerUp{Peer: "other", Tag: 9})
	s.one(&msg.Received{From: "other", Msg: &msg.JobOpen{Job: job}})
	for i, o := range []model.Options{opts(), {CPU: q(-50)}, {NumReturns: 1 << 30}, {Memory: -1}} {
		class := &msg.ClassOf{Class: msg.ClassID(i + 1), Job: job, Options: o}
		effects := s.one(&msg.Received{From: "other", Msg: class})
		s.expect("the class is taken", len(find[*msg.ClassKnown](effects)) == 1, i == 0)
	}
}
