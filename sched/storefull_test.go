package sched

import (
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// noRoom says that a task waits for room for what it makes.
func (s *sim) noRoom(t model.TaskID) {
	e := s.exec(t)
	s.one(&msg.Blocked{Worker: e.Worker, Task: t, Award: e.Award, InRoom: true})
}

// A job that fills the store gives its CPUs to others, starts as many more tasks as
// there are CPUs, and after them only such as may give room back.
func TestWaitingForRoomGivesTheCPUBack(t *testing.T) {
	s := newSim(t, 2)
	big, eats := s.define(opts()), s.define(opts())
	id := s.put(stored)
	var made []model.TaskID
	for range 5 {
		made = append(made, s.submit(big))
	}
	s.noRoom(made[0])
	s.expect("state", s.state(made[0]), model.RunningInWait)
	s.expect("the next has its CPU", s.state(made[2]), model.Running)
	s.noRoom(made[1])
	s.expect("no more than CPUs", s.state(made[3]), model.PendingNodeAssignment)
	s.noRoom(made[2])
	s.expect("CPU", s.freeOf(model.CPU), 2.0)
	for _, task := range []model.TaskID{made[2], made[3]} {
		if v, _ := s.c.Task(task); !strings.Contains(v.Reason, "free space in the object store") {
			t.Errorf("the reason is %q", v.Reason)
		}
	}
	reader := s.submit(eats, func(e *msg.Submit) { e.Deps = []model.ObjectID{id} })
	f := find[*msg.Fetch](s.last)
	s.expect("a reader starts", len(f), 1)
	s.one(&msg.ArgsReady{Task: reader, Award: f[0].Award})

	mine, driver := s.job, s.driver // and another job has all that is left
	s.job, s.driver = model.JobID{2}, 2
	s.one(&msg.JobStarted{Job: s.job, Driver: s.driver})
	small := s.define(opts())
	for range 50 {
		s.ok(s.submit(small), "v")
	}
	s.job, s.driver = mine, driver

	s.ok(reader, "v")
	for _, task := range made[:3] {
		s.unblock(task)
	}
	for _, task := range made { // two at a time, and those that began before go first
		s.expect("goes on", s.state(task), model.Running)
		s.ok(task, "v")
	}
	s.free()
}

// A task whose arguments find no room has no CPU, and begins when it has both.
func TestArgumentsWaitForRoomWithoutACPU(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts())
	id := s.put(stored)
	reads := func(e *msg.Submit) { e.Deps = []model.ObjectID{id} }
	a := s.submit(cl, reads)
	s.one(&msg.ArgsWait{Task: a, Award: 1})
	s.one(&msg.ArgsWait{Task: a, Award: 1})
	if v, _ := s.c.Task(a); v.State != model.PendingArgsFetch ||
		!strings.Contains(v.Reason, "free space in the object store for its arguments") {
		t.Errorf("%s: %q", v.State, v.Reason)
	}
	s.expect("CPU", s.freeOf(model.CPU), 1.0)
	b := s.submit(cl, reads)
	s.one(&msg.ArgsReady{Task: b, Award: 1})
	s.one(&msg.ArgsReady{Task: a, Award: 1})
	s.expect("waits for the CPU", s.running[a] == nil, true)
	s.ok(b, "v")
	s.expect("runs", s.state(a), model.Running)
	s.ok(a, "v")

	c := s.submit(cl, reads)
	s.one(&msg.ArgsWait{Task: c, Award: 1})
	s.one(&msg.ArgsReady{Task: c, Award: 1}) // at once: the CPU is free
	s.ok(c, "v")

	d := s.submit(cl, reads)
	s.one(&msg.ArgsWait{Task: d, Award: 1})
	s.cancel(1, d, false, false)
	s.failed(d.Object(0), model.CodeCancelled)

	e := s.submit(cl, reads)
	s.one(&msg.ArgsWait{Task: e, Award: 1})
	s.one(&msg.ArgsFailed{Task: e, Award: 1, Failure: model.Fail(model.CodeStoreFull, "no room")})
	s.failed(e.Object(0), model.CodeStoreFull)
	s.free()
}

func TestAPausedGeneratorLendsItsCPUToNoGenerator(t *testing.T) {
	s := newSim(t, 1)
	o := opts()
	o.Generator = true
	generator := s.define(o)
	first, second := s.submit(generator), s.submit(generator)
	e := s.exec(first)
	s.one(&msg.Blocked{Worker: e.Worker, Task: first, Award: e.Award, Paused: true})
	s.ok(s.submit(s.define(opts())), "what the consumer needs")
	s.expect("the second", s.state(second), model.PendingNodeAssignment)
	if v, _ := s.c.Task(second); !strings.Contains(v.Reason, "paused generators") {
		t.Errorf("the reason is %q", v.Reason)
	}
	s.unblock(first)
	s.one(&msg.Result{Worker: e.Worker, Task: first, Award: e.Award})
	s.expect("after the first", s.state(second), model.Running)
}
