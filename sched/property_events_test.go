package sched

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func (w *chaos) cancel(t *dice) {
	id, ok := pick(t, w.tasks[max(0, len(w.tasks)-12):], "task")
	if !ok {
		return
	}
	w.request++
	w.asked[w.request] = id
	w.do(&msg.Cancel{Request: w.request, Proc: w.procs[0].id, Task: id, Force: chance(t, 30), Recursive: chance(t, 50)})
}

// someProc is any process.
func (w *chaos) someProc(t *dice) *chaosProc {
	job, _ := pick(t, w.jobs, "job")
	return w.procOf(t, job)
}

func (w *chaos) releaseSome(t *dice) {
	p := w.someProc(t)
	ids := w.ids(t, p.job, 2)
	for _, id := range ids {
		if chance(t, 30) {
			ids = append(ids, id.Task().Object(model.StreamIndex))
		}
	}
	w.do(&msg.Release{Proc: p.id, Objects: ids})
}

func (w *chaos) borrowSome(t *dice) {
	p := w.someProc(t)
	w.do(&msg.Borrow{Proc: p.id, Objects: w.ids(t, p.job, 2)})
}

func (w *chaos) wantSome(t *dice) {
	p := w.someProc(t)
	w.do(&msg.Want{Proc: p.id, Objects: w.ids(t, p.job, 2), Mode: 1})
}

func (w *chaos) putOne(t *dice) {
	p := w.someProc(t)
	nested := w.ids(t, p.job, 2)
	id := w.newID(p.job, p.id)
	w.do(&msg.Put{Object: id.Object(0), Proc: p.id, Value: w.someValue(t, id.Object(0)), Nested: nested})
}

func (w *chaos) streamOp(t *dice) {
	p := w.someProc(t)
	id, ok := pick(t, w.tasks[max(0, len(w.tasks)-12):], "task")
	if !ok {
		return
	}
	switch t.n(0, 3) {
	case 0:
		w.do(&msg.StreamOpen{Proc: p.id, Task: id})
	case 1:
		w.do(&msg.StreamClose{Proc: p.id, Task: id})
	default:
		w.do(&msg.StreamTaken{Proc: p.id, Task: id, N: uint32(t.n(0, 4))})
	}
}

func (w *chaos) time(t *dice) {
	w.now = w.now.Add(one(t, []time.Duration{
		time.Millisecond, time.Millisecond, time.Millisecond, 6 * time.Millisecond, time.Second, 5 * time.Second,
		2 * time.Minute,
	}))
	w.do(&msg.Tick{})
}

// staleEvent is invariant 2: what is over changes nothing but dropping bytes.
func (w *chaos) staleEvent(t *dice) {
	if len(w.stale) == 0 {
		return
	}
	i := t.n(0, len(w.stale)-1)
	m, on := w.stale[i], w.staleOn[i]
	if k, ok := pick(t, w.workers, "on"); ok && chance(t, 50) {
		on = k.id
	}
	var ev msg.Event
	switch t.n(0, 6) {
	case 0:
		ev = &msg.Result{
			Worker: on, Task: m.Task, Award: m.Award,
			Outcomes: []msg.Outcome{{Value: msg.Value{Kind: msg.Stored, Store: m.Task.Object(0)}}},
		}
	case 1:
		ev = &msg.Blocked{Worker: on, Task: m.Task, Award: m.Award}
	case 2:
		ev = &msg.Unblocked{Worker: on, Task: m.Task, Award: m.Award}
	case 3:
		ev = &msg.Returned{Worker: on, Tasks: []msg.Mark{m}}
	case 4:
		ev = &msg.Yield{Worker: on, Task: m.Task, Award: m.Award, Outcome: msg.Outcome{Value: inline("old")}}
	case 5:
		ev = &msg.ArgsReady{Task: m.Task, Award: m.Award}
	default:
		ev = &msg.Started{Worker: on, Task: m.Task, Award: m.Award}
	}
	w.do(&msg.Tick{}) // timers that are due are not the stale event's doing
	before := w.c.Counts()
	for _, e := range w.do(ev) {
		if _, ok := e.(*msg.Delete); !ok {
			w.fatal("invariant 2: stale %T had the effect %T%+v", ev, e, e)
		}
	}
	if after := w.c.Counts(); before != after {
		w.fatal("invariant 2: stale %T changed %+v to %+v", ev, before, after)
	}
}

// rubbish is events about what is not there, or in the wrong order.
func (w *chaos) rubbish(t *dice) {
	p := w.someProc(t)
	task, _ := pick(t, append(w.tasks, model.TaskID{9}, model.TaskID{}), "task")
	index := one(t, []uint32{0, 7, model.MaxYields, model.StreamIndex, model.CompletedIndex})
	id := task.Object(index)
	k := msg.WorkerID(t.n(0, 9))
	evs := []msg.Event{
		&msg.Submit{Task: task, Class: 1, Proc: p.id}, &msg.Submit{Task: task, Class: 99, Proc: 98},
		&msg.Put{Object: id, Proc: p.id, Value: msg.Value{Kind: 77, Parts: 1 << 31}},
		&msg.Want{Proc: p.id, Objects: []model.ObjectID{id}},
		&msg.Borrow{Proc: p.id, Objects: []model.ObjectID{id, id}},
		&msg.Release{Proc: p.id, Objects: []model.ObjectID{id, id}},
		&msg.Result{Worker: 99, Task: task, Award: 3, Status: 99}, &msg.Yield{Worker: 99, Task: task},
		&msg.Started{Worker: k, Task: task, Award: 77},
		&msg.Returned{Worker: k, Tasks: []msg.Mark{{Task: task, Award: 77}}},
		&msg.StreamOpen{Proc: p.id, Task: task}, &msg.StreamTaken{Proc: p.id, Task: task, N: 1 << 31},
		&msg.WorkerStarted{Worker: 99, Proc: 5}, &msg.WorkerStarted{Worker: k, Proc: p.id},
		&msg.WorkerFailed{Worker: 99}, &msg.WorkerGone{Worker: 99}, &msg.ArgsReady{Task: task, Award: 77},
		&msg.ArgsWait{Task: task, Award: 77}, &msg.ArgsFailed{Task: task, Award: 77},
		&msg.MemoAnswer{Task: task, Award: 77}, &msg.ObjectLost{Object: model.ObjectID{9}},
		&msg.JobStarted{Job: p.job, Driver: 55},
		&msg.JobStarted{Job: model.JobID{7}, Driver: p.id},
		&msg.JobAttached{Job: model.JobID{9}, Driver: 3}, &msg.JobEnded{Job: model.JobID{9}},
		&msg.ProcGone{Proc: 4444}, &msg.ClassDefined{Class: 1, Job: model.JobID{9}},
		&msg.StreamClose{Proc: 4444, Task: task},
		&msg.Cancel{Proc: 4444, Task: model.TaskID{9}},
	}
	ev, _ := pick(t, evs, "event")
	_, submits := ev.(*msg.Submit)
	_, puts := ev.(*msg.Put)
	if _, unfinished := w.c.Task(task); (submits || puts) && !unfinished && slices.Contains(w.tasks, task) {
		return // an ID used again when all of the old one is gone is a new one
	}
	if e, ok := ev.(*msg.Cancel); ok {
		w.request++
		e.Request = w.request
		w.asked[w.request] = e.Task
	}
	if e, ok := ev.(*msg.WorkerStarted); ok && w.c.procs[e.Proc] == nil {
		e.Proc = 0 // a worker that would be believed
	}
	w.do(ev)
}

func (w *chaos) lose(t *dice) {
	job, _ := pick(t, w.jobs, "job")
	for _, id := range w.ids(t, job, 1) {
		w.lost[id] = true
		w.do(&msg.ObjectLost{Object: id, Failure: model.Fail(model.CodeObjectLost, "gone")})
	}
}

// end ends a job, rarely; what is asked of it later changes nothing.
func (w *chaos) end(t *dice) {
	if chance(t, 2) {
		w.do(&msg.ProcGone{Proc: w.procs[0].id})
	} else if chance(t, 2) {
		w.do(&msg.JobEnded{Job: w.jobs[1], Reason: "cancelled"})
	} else if chance(t, 10) {
		w.proc++
		w.procs = append(w.procs, &chaosProc{w.proc, w.jobs[1], map[model.ObjectID]int{}})
		w.do(&msg.JobAttached{Job: w.jobs[1], Driver: w.proc})
	}
}

func (w *chaos) memory(t *dice) {
	if chance(t, 30) {
		w.do(&msg.KillForMemory{Reason: "95 %"})
	}
}

// settleAll is invariants 3, 5 and 6 when faults stop: workers answer everything,
// every task ends, all comes back, and nothing that nobody holds is kept.
func (w *chaos) settleAll() {
	for range 2000 {
		if w.c.Counts().Unfinished == 0 && w.c.Counts().Running == 0 && len(w.starting) == 0 {
			break
		}
		w.calm()
	}
	w.c.Tasks(func(v *TaskView) bool {
		full, _ := w.c.Task(v.ID)
		w.fatal("invariant 5: task %d does not end: %+v", v.ID.Seq(), full)
		return false
	})
	w.calm()
	w.now = w.now.Add(time.Minute)
	w.do(&msg.Tick{})
	total, free := w.c.Capacity()
	for name := range total {
		if total[name] != free[name] {
			w.fatal("invariant 3: %s: %v of %v is free at rest", name, free[name], total[name])
		}
	}
	for r := range w.asked {
		if w.answers[r] != 1 {
			w.fatal("cancel %d has %d answers", r, w.answers[r])
		}
	}
	for len(w.workers) > 0 {
		w.gone(w.workers[0])
		w.do(&msg.Tick{})
	}
	for _, p := range w.procs {
		if w.c.procs[p.id] == nil {
			continue // its job is over
		}
		var ids []model.ObjectID
		for o := range w.c.procs[p.id].job.own.State.Objects { // releasing too often does no harm
			ids = append(ids, slices.Repeat([]model.ObjectID{o.ID}, int(o.Refs))...)
		}
		slices.SortFunc(ids, func(a, b model.ObjectID) int { return slices.Compare(a[:], b[:]) })
		w.do(&msg.Release{Proc: p.id, Objects: ids})
	}
	for _, j := range w.c.jobs {
		if j.records().Objects > 0 || j.records().Streams > 0 {
			w.fatal("invariant 6: %d objects and %d streams are left", j.records().Objects, j.records().Streams)
		}
	}
	for _, id := range w.jobs {
		w.do(&msg.JobEnded{Job: id, Reason: "over"})
		for len(w.starting) > 0 {
			w.start(w.starting[0], true)
		}
		if !w.done[id] {
			w.fatal("job %s is not done", id)
		}
	}
	if len(w.c.classes)+len(w.c.Workers())+len(w.c.Demands()) > 0 {
		w.fatal("something is left of the jobs")
	}
}

// calm answers everything that is asked, as it should be, once.
func (w *chaos) calm() {
	for len(w.starting) > 0 {
		w.start(w.starting[0], true)
	}
	for len(w.fetches) > 0 {
		f := w.fetches[0]
		w.fetches = w.fetches[1:]
		w.do(&msg.ArgsReady{Task: f.Task, Award: f.Award})
	}
	for len(w.memos) > 0 {
		m := w.memos[0]
		w.memos = w.memos[1:]
		w.do(&msg.MemoAnswer{Task: m.Task, Award: m.Award})
	}
	for _, k := range slices.Clone(w.workers) {
		k.recall = false
		switch {
		case w.worker(k.id) == nil || len(k.queue) == 0:
		case k.blocked:
			w.do(&msg.Unblocked{Worker: k.id, Task: k.queue[0].Task, Award: k.queue[0].Award})
		default:
			w.complete(k, inline("v"), nil)
		}
	}
	w.now = w.now.Add(10 * time.Millisecond)
	if next := w.c.Next(); next.After(w.now) && w.c.Counts().Running == 0 {
		w.now = next
	}
	w.do(&msg.Tick{})
}
