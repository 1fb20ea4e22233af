package executor

import (
	"cmp"
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/rank"
)

// rig drives an executor by hand, and is its host. The invariants are checked after every step.
type rig struct {
	t    *testing.T
	x    *Executor
	step msg.Step
	seq  uint32
	slow bool // workers start only by hand

	execs     []*msg.Execute
	results   []msg.TaskResult
	offered   map[msg.ClassID]int
	stand     msg.Stand
	discarded int
	vacated   int
	holdsRefs bool
}

func newRig(t *testing.T, cpus model.Quantity, more ...func(*msg.Config)) *rig {
	cfg := msg.Config{Self: "self", MaxWorkers: 64, MaxTasks: 1000, WorkerIdle: time.Minute}
	cfg.Resources.CPU = cpus * model.Unit
	for _, f := range more {
		f(&cfg)
	}
	r := &rig{t: t, step: msg.Step{Now: time.Unix(1000, 0)}, offered: map[msg.ClassID]int{}}
	r.x = New(cfg, &r.step, rank.New(&r.step), r)
	return r
}

func (r *rig) Report(res msg.TaskResult)             { r.results = append(r.results, res) }
func (r *rig) Stand(_ model.JobID, s msg.Stand)      { r.stand = s }
func (r *rig) Discard(model.TaskID, []msg.Outcome)   { r.discarded++ }
func (r *rig) Attach(model.JobID, model.ProcID) bool { return true }
func (r *rig) Detach(model.ProcID)                   {}
func (r *rig) HoldsRefs(model.ProcID) bool           { return r.holdsRefs }
func (r *rig) ChildrenRun(model.JobID, int32) bool   { return false }
func (r *rig) Runs(msg.ClassID) bool                 { return false }
func (r *rig) Peers() int                            { return 0 }
func (r *rig) Vacated(model.JobID)                   { r.vacated++ }

func (r *rig) Send(_ model.JobID, m msg.Message) {
	if b, ok := m.(*msg.Bid); ok {
		r.offered[b.Class] += b.Slots
	}
}

// do is one step, and the starts of workers that follow from it.
func (r *rig) do(f func()) {
	r.t.Helper()
	from := len(r.step.Out)
	r.step.Fire()
	f()
	r.x.Resume()
	r.x.ranking.Run()
	r.x.Flush()
	err := r.x.Check()
	for _, j := range r.x.jobs {
		for _, cl := range j.classes {
			err = cmp.Or(err, cl.CheckBusy(nil))
		}
	}
	if err != nil {
		r.t.Fatal(err)
	}
	for _, e := range r.step.Out[from:] {
		switch e := e.(type) {
		case *msg.Execute:
			r.execs = append(r.execs, e)
		case *msg.StartWorker:
			if !r.slow {
				r.event(&msg.WorkerStarted{Worker: e.Worker, Proc: model.ProcID(e.Worker), PID: int(e.Worker)})
			}
		}
	}
}

func (r *rig) event(e msg.Event) { r.do(func() { r.x.Handle(e) }) }

func (r *rig) wait(d time.Duration) {
	r.step.Now = r.step.Now.Add(d)
	r.do(func() {})
}

// class opens a job of another peer, with one class.
func (r *rig) class(more ...func(*model.Options)) *Class {
	r.seq++
	spec := &msg.ClassOf{Class: msg.ClassID(r.seq), Function: fmt.Sprint("f", r.seq), Options: model.DefaultOptions()}
	for _, f := range more {
		f(&spec.Options)
	}
	return r.x.Open(model.JobID{byte(r.seq)}, "owner").Define(spec)
}

// award is that of every task here.
const award = 7

func (r *rig) assign(cl *Class, depth int32) model.TaskID {
	r.seq++
	a := msg.Assigned{Task: model.NewTaskID(cl.job.id, 1, r.seq), Award: award, Depth: depth}
	r.do(func() { cl.Assign(&msg.Assign{Class: cl.id, Tasks: []msg.Assigned{a}}) })
	return a.Task
}

func (r *rig) call(cl *Class, want int) {
	r.do(func() { cl.Called(&msg.Call{Class: cl.id, Want: want}) })
}

func (r *rig) last() *msg.Execute { return r.execs[len(r.execs)-1] }

func (r *rig) finish(e *msg.Execute, run time.Duration) {
	r.event(&msg.Result{Worker: e.Worker, Task: e.Task, Award: e.Award, Run: run})
}

func (r *rig) block(e *msg.Execute) {
	r.event(&msg.Blocked{Worker: e.Worker, Task: e.Task, Award: e.Award})
}

func (r *rig) freeCPUs() int { return int(r.x.led.free[cpu] / model.Unit) }

func (r *rig) expect(what string, got, want any) {
	r.t.Helper()
	if !reflect.DeepEqual(got, want) {
		r.t.Fatalf("%s: have %+v, want %+v", what, got, want)
	}
}

func effects[E msg.Effect](r *rig) (all []E) {
	for _, e := range r.step.Out {
		if e, ok := e.(E); ok {
			all = append(all, e)
		}
	}
	return all
}
