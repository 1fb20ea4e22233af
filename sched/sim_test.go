package sched

import (
	"fmt"
	"maps"
	"reflect"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/testmode"
	"github.com/raygo/raygo/sched/internal/job"
)

func TestMain(m *testing.M) {
	testmode.MostlyComputes()
	m.Run()
}

// sim drives a core by hand: it answers starts and ends of workers at once
// unless told otherwise, and keeps what it was told. Every step is checked.
type sim struct {
	t      testing.TB
	c      *Core
	now    time.Time
	job    model.JobID
	driver model.ProcID

	seq, proc uint32
	class     msg.ClassID
	held      bool // workers are started by hand
	nocheck   bool

	all     []msg.Effect
	last    []msg.Effect
	procs   map[msg.WorkerID]model.ProcID
	running map[model.TaskID]*msg.Execute
	order   []model.TaskID // of Execute
	values  map[model.ObjectID]msg.Value
	told    map[model.ObjectID]int
	outcome map[uint32]model.CancelOutcome
	deleted map[model.ObjectID]int
	ended   []*msg.Ended
	warns   []string
	streams map[model.TaskID]*msg.StreamState
	peak    int // workers at once
}

func newSim(t testing.TB, cpus float64, more ...func(*Config)) *sim {
	t.Helper()
	cfg := Config{Self: "self", Seed: 1, Resources: msg.Resources{CPU: q(cpus), Memory: 1 << 30}}
	for _, f := range more {
		f(&cfg)
	}
	s := &sim{
		t: t, c: New(cfg), now: time.Unix(1000, 0), job: model.JobID{1}, driver: 1, proc: 100,
		procs: map[msg.WorkerID]model.ProcID{}, running: map[model.TaskID]*msg.Execute{},
		values: map[model.ObjectID]msg.Value{}, told: map[model.ObjectID]int{},
		outcome: map[uint32]model.CancelOutcome{},
		deleted: map[model.ObjectID]int{},
		streams: map[model.TaskID]*msg.StreamState{},
	}
	s.step(&msg.JobStarted{Job: s.job, Driver: s.driver})
	return s
}

func q(v float64) model.Quantity { return model.Quantity(v * float64(model.Unit)) }

func opts(set ...func(*model.Options)) model.Options {
	o := model.DefaultOptions()
	for _, f := range set {
		f(&o)
	}
	return o
}

// step lets ev happen, and then what the fake workers answer.
func (s *sim) step(ev msg.Event) []msg.Effect {
	s.t.Helper()
	out := s.one(ev)
	return out
}

func (s *sim) one(ev msg.Event) []msg.Effect {
	s.t.Helper()
	effects := append([]msg.Effect(nil), s.c.Step(s.now, ev)...)
	if !s.nocheck {
		if err := s.c.Check(); err != nil {
			s.t.Fatalf("after %T: %v", ev, err)
		}
		if err := checkBusy(s.c); err != nil {
			s.t.Fatalf("after %T: %v", ev, err)
		}
	}
	s.all = append(s.all, effects...)
	s.last = effects
	for _, e := range effects {
		s.see(e)
	}
	for _, e := range effects {
		s.react(e)
	}
	return effects
}

func (s *sim) see(e msg.Effect) {
	switch e := e.(type) {
	case *msg.Execute:
		if s.procs[e.Worker] == 0 {
			s.t.Fatalf("Execute to worker %d, which is not there", e.Worker)
		}
		s.running[e.Task] = e
		s.order = append(s.order, e.Task)
	case *msg.Notify:
		if old, ok := s.values[e.Object]; ok && !reflect.DeepEqual(old, e.Value) &&
			e.Value.Code != model.CodeObjectFreed && e.Value.Code != model.CodeObjectLost {
			s.t.Fatalf("object %s resolved twice: %v, %v", e.Object, old, e.Value)
		}
		s.values[e.Object] = e.Value
		s.told[e.Object]++
	case *msg.Cancelled:
		s.outcome[e.Request] = e.Outcome
	case *msg.Delete:
		s.deleted[e.Object]++
	case *msg.Ended:
		s.ended = append(s.ended, e)
	case *msg.Warn:
		s.warns = append(s.warns, e.Text)
	case *msg.StreamState:
		s.streams[e.Task] = e
	}
}

func (s *sim) react(e msg.Effect) {
	switch e := e.(type) {
	case *msg.StartWorker:
		if !s.held {
			s.started(e.Worker)
		}
	case *msg.StopWorker:
		if s.procs[e.Worker] != 0 {
			s.crash(e.Worker, "stopped")
		}
	}
}

func (s *sim) started(w msg.WorkerID) {
	s.proc++
	s.procs[w] = model.ProcID(s.proc)
	s.peak = max(s.peak, len(s.procs))
	s.one(&msg.WorkerStarted{Worker: w, Proc: model.ProcID(s.proc), PID: int(s.proc)})
}

func (s *sim) crash(w msg.WorkerID, reason string) {
	delete(s.procs, w)
	for id, e := range s.running {
		if e.Worker == w {
			delete(s.running, id)
		}
	}
	s.one(&msg.WorkerGone{Worker: w, Reason: reason})
}

func (s *sim) tick(d time.Duration) {
	s.t.Helper()
	s.now = s.now.Add(d)
	s.one(&msg.Tick{})
}

func (s *sim) define(o model.Options) msg.ClassID {
	s.class++
	s.one(&msg.ClassDefined{Class: s.class, Job: s.job, Function: fmt.Sprint("f", s.class), Options: o})
	return s.class
}

func (s *sim) taskID() model.TaskID {
	s.seq++
	return model.NewTaskID(s.job, s.driver, s.seq)
}

// submit is a call by the driver; set changes the event.
func (s *sim) submit(cl msg.ClassID, set ...func(*msg.Submit)) model.TaskID {
	s.t.Helper()
	e := &msg.Submit{Task: s.taskID(), Class: cl, Proc: s.driver}
	for _, f := range set {
		f(e)
	}
	s.one(e)
	return e.Task
}

func deps(ts ...model.TaskID) func(*msg.Submit) {
	return func(e *msg.Submit) {
		for _, t := range ts {
			e.Deps = append(e.Deps, t.Object(0))
		}
	}
}

// child is a call by a running task.
func (s *sim) child(parent model.TaskID) func(*msg.Submit) {
	return func(e *msg.Submit) {
		e.Parent = parent
		if x := s.running[parent]; x != nil {
			e.Proc = s.procs[x.Worker]
		}
	}
}

func inline(text string) msg.Value { return msg.Value{Kind: msg.Inline, Bytes: []byte(text)} }

func failure(text string) msg.Value {
	return msg.Value{Kind: msg.Failed, Code: model.CodeApp, Bytes: []byte(text)}
}

func (s *sim) exec(t model.TaskID) *msg.Execute {
	s.t.Helper()
	e := s.running[t]
	if e == nil {
		s.t.Fatalf("task %d does not run", t.Seq())
	}
	return e
}

func (s *sim) result(t model.TaskID, status model.Status, vs ...msg.Value) {
	s.t.Helper()
	e := s.exec(t)
	delete(s.running, t)
	r := &msg.Result{Worker: e.Worker, Task: t, Award: e.Award, Status: status, Run: 10 * time.Millisecond}
	for i, v := range vs {
		r.Outcomes = append(r.Outcomes, msg.Outcome{Index: uint32(i), Value: v})
	}
	s.one(r)
}

func (s *sim) ok(t model.TaskID, text string) {
	s.t.Helper()
	s.result(t, model.StatusOK, inline(text))
}
func (s *sim) fail(t model.TaskID, text string) {
	s.t.Helper()
	s.result(t, model.StatusFailed, failure(text))
}

func (s *sim) block(t model.TaskID) {
	e := s.exec(t)
	s.one(&msg.Blocked{Worker: e.Worker, Task: t, Award: e.Award})
}

func (s *sim) unblock(t model.TaskID) {
	e := s.exec(t)
	s.one(&msg.Unblocked{Worker: e.Worker, Task: t, Award: e.Award})
}

func (s *sim) release(ids ...model.ObjectID) { s.one(&msg.Release{Proc: s.driver, Objects: ids}) }
func (s *sim) borrow(ids ...model.ObjectID)  { s.one(&msg.Borrow{Proc: s.driver, Objects: ids}) }
func (s *sim) want(ids ...model.ObjectID)    { s.one(&msg.Want{Proc: s.driver, Objects: ids}) }

func (s *sim) cancel(req uint32, t model.TaskID, force, recursive bool) {
	s.one(&msg.Cancel{Request: req, Proc: s.driver, Task: t, Force: force, Recursive: recursive})
}

func (s *sim) value(id model.ObjectID, want string) {
	s.t.Helper()
	if v := s.values[id]; v.Kind != msg.Inline || string(v.Bytes) != want {
		s.t.Fatalf("object %d/%d is %+v, want %q", id.Task().Seq(), id.Index(), v, want)
	}
}

func (s *sim) failed(id model.ObjectID, code model.Code) msg.Value {
	s.t.Helper()
	v := s.values[id]
	if v.Kind != msg.Failed || v.Code != code {
		s.t.Fatalf("object %d/%d is %+v (%v), want failure %s", id.Task().Seq(), id.Index(), v, v.Failure, code)
	}
	return v
}

func (s *sim) state(t model.TaskID) model.TaskState {
	v, ok := s.c.Task(t)
	if !ok {
		return model.Finished
	}
	return v.State
}

// free checks invariant 3 at rest: everything is back and nothing is left.
func (s *sim) free() {
	s.t.Helper()
	total, free := s.c.Capacity()
	if !reflect.DeepEqual(total, free) {
		s.t.Fatalf("free %v of %v", free, total)
	}
	if n := s.c.Counts(); n.Unfinished != 0 || n.Ready != 0 || n.Running != 0 {
		s.t.Fatalf("at rest: %+v", n)
	}
}

// checkBusy is invariant 4 on a peer that is alone.
func checkBusy(c *Core) error {
	for _, cl := range c.classes {
		if err := cl.run.CheckBusy(cl.backlog()); err != nil {
			return err
		}
	}
	return nil
}

func allFree(c *Core) bool { return maps.Equal(c.Capacity()) }

func freeCPU(c *Core) float64 {
	_, free := c.Capacity()
	return free[model.CPU]
}

func (j *jobHere) records() job.Records {
	if j.own == nil {
		return job.Records{}
	}

	return j.own.State.Records()
}

func (s *sim) objects() int {
	n := 0
	for _, j := range s.c.jobs {
		n += j.records().Objects
	}
	return n
}

func (s *sim) expect(what string, got, want any) {
	s.t.Helper()
	if !reflect.DeepEqual(got, want) {
		s.t.Fatalf("%s: have %v, want %v", what, got, want)
	}
}

func find[E msg.Effect](effects []msg.Effect) []E {
	var found []E
	for _, e := range effects {
		if e, ok := e.(E); ok {
			found = append(found, e)
		}
	}
	return found
}
