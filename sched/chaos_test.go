package sched

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// chaos is a machine for the property test: workers that keep the protocol but
// do what they like within it, and a record of what the outside was told.
type chaos struct {
	c       *Core
	cfg     Config
	now     time.Time
	history []timed // for the replay
	fatal   func(format string, args ...any)

	jobs    []model.JobID
	procs   []*chaosProc // drivers
	classes []msg.ClassID
	gens    map[msg.ClassID]bool
	tasks   []model.TaskID
	seq     uint32
	proc    model.ProcID
	request uint32

	backlog  []msg.Event
	starting []msg.WorkerID
	workers  []*chaosWorker
	fetches  []*msg.Fetch
	memos    []*msg.Memo
	stale    []msg.Mark // awards that are over
	staleOn  []msg.WorkerID

	values  map[model.ObjectID]msg.Value
	lost    map[model.ObjectID]bool
	dead    map[model.TaskID]bool // a cancel said that it runs nowhere
	asked   map[uint32]model.TaskID
	answers map[uint32]int
	final   map[model.TaskID]int
	done    map[model.JobID]bool
}

type timed struct {
	at  time.Time
	ev  msg.Event
	out []msg.Effect
}

type chaosProc struct {
	id   model.ProcID
	job  model.JobID
	held map[model.ObjectID]int
}

type chaosWorker struct {
	id      msg.WorkerID
	p       chaosProc
	queue   []*msg.Execute
	blocked bool
	recall  bool
}

func newChaos(cfg Config, fatal func(string, ...any)) *chaos {
	return &chaos{
		c: New(cfg), cfg: cfg, now: time.Unix(1000, 0), fatal: fatal, gens: map[msg.ClassID]bool{}, proc: 1000,
		values: map[model.ObjectID]msg.Value{}, lost: map[model.ObjectID]bool{}, dead: map[model.TaskID]bool{},
		asked: map[uint32]model.TaskID{}, answers: map[uint32]int{}, final: map[model.TaskID]int{},
		done: map[model.JobID]bool{},
	}
}

// step lets ev happen and checks the invariants.
func (w *chaos) step(ev msg.Event) []msg.Effect {
	out := append([]msg.Effect(nil), w.c.Step(w.now, ev)...)
	w.history = append(w.history, timed{w.now, ev, out})
	if err := w.c.Check(); err != nil {
		w.fatal("after %T %+v: %v", ev, ev, err)
	}
	if err := checkBusy(w.c); err != nil {
		w.fatal("invariant 4 after %T %+v: %v", ev, ev, err)
	}
	for _, e := range out {
		w.see(e)
	}
	return out
}

func (w *chaos) see(e msg.Effect) {
	switch e := e.(type) {
	case *msg.StartWorker:
		w.starting = append(w.starting, e.Worker)
	case *msg.StopWorker:
		if k := w.worker(e.Worker); k != nil && e.Kill {
			w.gone(k)
		} else if k != nil && len(k.queue) > 0 {
			w.fatal("worker %d with %d tasks was asked to end", k.id, len(k.queue))
		} else if k != nil {
			w.gone(k)
		}
	case *msg.Execute:
		w.execute(e)
	case *msg.Fetch:
		w.fetches = append(w.fetches, e)
	case *msg.Memo:
		w.memos = append(w.memos, e)
	case *msg.Recall:
		if k := w.worker(e.Worker); k != nil {
			k.recall = true
		}
	case *msg.Resume:
		if k := w.worker(e.Worker); k != nil {
			k.blocked = false
		}
	case *msg.Stop:
		w.stopped(e)
	case *msg.Notify:
		w.told(e)
	case *msg.Cancelled:
		w.cancelled(e)
	case *msg.Ended:
		if e.Final {
			w.final[e.Task]++
			if w.final[e.Task] > 1 {
				w.fatal("task %d was settled twice", e.Task.Seq())
			}
		}
	case *msg.JobDone:
		w.done[e.Job] = true
	}
}

func (w *chaos) execute(e *msg.Execute) {
	k := w.worker(e.Worker)
	switch {
	case k == nil:
		w.fatal("Execute on worker %d, which is not there", e.Worker)
	case w.dead[e.Task]:
		w.fatal("invariant 8: task %d was cancelled for certain and is executed", e.Task.Seq())
	case k.blocked:
		w.fatal("Execute on blocked worker %d", k.id)
	case w.final[e.Task] > 0:
		w.fatal("task %d is settled and is executed", e.Task.Seq())
	case e.Task.Job() != k.p.job:
		w.fatal("a task of another job on worker %d", k.id)
	}
	x := *e // its From is counted on here
	k.queue = append(k.queue, &x)
}

// stopped is a worker's answer to Stop: what it has not begun it never begins.
func (w *chaos) stopped(e *msg.Stop) {
	k := w.worker(e.Worker)
	if k == nil {
		return
	}
	for i, x := range k.queue {
		if i > 0 && x.Task == e.Task && x.Award == e.Award {
			w.drop(k, i)
			w.later(&msg.Result{Worker: k.id, Task: x.Task, Award: x.Award, Status: model.StatusNotStarted})
			return
		}
	}
}

// told is invariant 1.
func (w *chaos) told(e *msg.Notify) {
	if e.Value.Code == model.CodeObjectFreed {
		return
	}
	old, ok := w.values[e.Object]
	if ok && !reflect.DeepEqual(old, e.Value) && !w.lost[e.Object] {
		w.fatal("invariant 1: object %d/%d was %+v and is %+v", e.Object.Task().Seq(), e.Object.Index(), old, e.Value)
	}
	w.values[e.Object] = e.Value
}

// cancelled is invariant 8.
func (w *chaos) cancelled(e *msg.Cancelled) {
	task, ok := w.asked[e.Request]
	w.answers[e.Request]++
	if !ok || w.answers[e.Request] > 1 {
		w.fatal("cancel %d was answered %d times", e.Request, w.answers[e.Request])
	}
	if e.Outcome != model.CancelNeverStarted && e.Outcome != model.CancelStopped {
		return
	}
	w.dead[task] = true
	for _, k := range w.workers {
		for _, x := range k.queue {
			if x.Task == task {
				w.fatal("invariant 8: cancel said %d and task %d is on worker %d", e.Outcome, task.Seq(), k.id)
			}
		}
	}
}

// later queues an event: what an effect causes comes after the whole step.
func (w *chaos) later(ev msg.Event) { w.backlog = append(w.backlog, ev) }

// do lets ev happen and all that follows at once.
func (w *chaos) do(ev msg.Event) []msg.Effect {
	out := w.step(ev)
	for len(w.backlog) > 0 {
		next := w.backlog[0]
		w.backlog = w.backlog[1:]
		w.step(next)
	}
	return out
}

func (w *chaos) worker(id msg.WorkerID) *chaosWorker {
	for _, k := range w.workers {
		if k.id == id {
			return k
		}
	}
	return nil
}

// drop takes an execution off a worker and keeps its award for stale events.
func (w *chaos) drop(k *chaosWorker, i int) {
	x := k.queue[i]
	w.stale, w.staleOn = append(w.stale, msg.Mark{Task: x.Task, Award: x.Award}), append(w.staleOn, k.id)
	k.queue = slices.Delete(k.queue, i, i+1)
}

func (w *chaos) gone(k *chaosWorker) {
	for len(k.queue) > 0 {
		w.drop(k, 0)
	}
	w.workers = slices.DeleteFunc(w.workers, func(o *chaosWorker) bool { return o == k })
	w.later(&msg.WorkerGone{Worker: k.id, Reason: "signal 9"})
}

func (w *chaos) start(id msg.WorkerID, ok bool) {
	w.starting = slices.DeleteFunc(w.starting, func(o msg.WorkerID) bool { return o == id })
	if !ok {
		w.do(&msg.WorkerFailed{Worker: id, Reason: "it did not start"})
		return
	}
	all := w.c.Workers()
	i := slices.IndexFunc(all, func(v WorkerView) bool { return v.ID == id })
	if i < 0 {
		return
	}
	if all[i].State == "STOPPING" {
		w.do(&msg.WorkerGone{Worker: id, Reason: "stopped"})
		return
	}
	w.proc++
	k := &chaosWorker{id: id, p: chaosProc{id: w.proc, job: all[i].Job, held: map[model.ObjectID]int{}}}
	w.workers = append(w.workers, k)
	w.do(&msg.WorkerStarted{Worker: id, Proc: w.proc, PID: int(w.proc)})
}

func (w *chaos) result(k *chaosWorker, status model.Status, outs []msg.Outcome, run time.Duration) {
	x := k.queue[0]
	w.drop(k, 0)
	k.blocked = false
	w.do(&msg.Result{Worker: k.id, Task: x.Task, Award: x.Award, Status: status, Outcomes: outs, Run: run})
}

// replay is determinism: the same events give the same effects.
func (w *chaos) replay() {
	c := New(w.cfg)
	for i, h := range w.history {
		out := c.Step(h.at, h.ev)
		if len(out) != len(h.out) {
			w.fatal("replay of event %d, %T: %d effects, were %d", i, h.ev, len(out), len(h.out))
		}
		for k := range out {
			if !reflect.DeepEqual(out[k], h.out[k]) {
				w.fatal("replay of event %d, %T: %s, was %s",
					i, h.ev, fmt.Sprintf("%T%+v", out[k], out[k]), fmt.Sprintf("%T%+v", h.out[k], h.out[k]))
			}
		}
	}
}
