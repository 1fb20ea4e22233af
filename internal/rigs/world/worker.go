package world

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// worker is a simulated worker process.
type worker struct {
	p    *Peer
	id   msg.WorkerID
	job  *Job
	proc model.ProcID

	// alive is true from the end of the worker's start-up until it ends or is detached.
	alive bool

	// leaving is set once the core has asked it to stop. It ends when it is idle.
	leaving bool

	// over is set when a living worker is detached. After its job's end the process lingers in that
	// state.
	over bool

	// waiting is true while its task is blocked on children. It drops the tasks that it is sent
	// meanwhile.
	waiting bool

	// queue has the running task first, and then those that the core has sent ahead.
	queue []*run

	// seq is the sequence number of its latest call or put.
	seq uint32

	// actor is set once the worker has been given an actor's constructor.
	actor *incarnation
}

// run is one execution of a task.
type run struct {
	k *worker
	x *msg.Execute

	// i is the index of task in the program's Tasks.
	i int

	task  *Task
	began time.Duration
	over  bool

	// isLastAttempt is true if the task has no retry left for an error.
	isLastAttempt bool

	// children are the calls that the run has made, and values their results. A value is 0 until it
	// has come.
	children []model.TaskID
	values   []uint64

	// left counts the children whose result has not come.
	left int

	// unlucky is set if a child has failed, which fails this task too.
	unlucky bool

	// items counts the items that a generator has produced, and taken those that its consumer has
	// taken.
	items uint32
	taken uint32

	// stalled is true while a generator waits for its consumer.
	stalled bool

	// drafts are the large results that it is writing, for which the store has reserved room.
	drafts []draft
}

// end marks an execution as over, whatever its outcome.
func (r *run) end() {
	r.k.p.w.invariants.ran(r)
	r.over = true
	r.forget()
}

// die ends a run whose worker or peer is killed. That uses up no retry for errors, so a last attempt waits anew.
func (r *run) die() {
	if r.isLastAttempt && !r.over {
		r.k.job.lastAttempts[r.i] = r.k.p.w.now
	}
	r.end()
}

// usualStart is a worker's start-up time, unless its Machine says otherwise.
const usualStart = 50 * time.Millisecond

// startWorker starts a worker once its job's program is here, and tells the core after the start-up
// time.
func (p *Peer) startWorker(e *msg.StartWorker) {
	k := &worker{p: p, id: e.Worker, job: p.w.byJob[e.Job]}
	p.workers[e.Worker] = k
	begin := func() {
		start := p.m.Start
		if start == 0 {
			start = usualStart
		}
		p.at(start, func() {
			if p.workers[e.Worker] != k {
				return
			}
			if k.leaving {
				k.end("stopped")
				return
			}
			if k.failsToStart() {
				return
			}
			k.alive, k.proc = true, p.proc()
			p.attached[k.proc] = k
			p.step(&msg.WorkerStarted{Worker: k.id, Proc: k.proc, PID: int(k.proc & 0xffffff)})
		})
	}
	if pr := p.programs[e.Job]; pr != nil && !pr.here {
		pr.waiting = append(pr.waiting, begin)
		return
	}
	begin()
}

// stopWorker ends a worker at once if it is idle or is to be killed, and otherwise after its tasks.
// A worker whose job is over is detached at once, and ends a little later.
func (p *Peer) stopWorker(e *msg.StopWorker) {
	k := p.workers[e.Worker]
	if k == nil {
		return
	}
	k.leaving = true
	switch {
	case k.alive && e.Over != "" && len(k.queue) > 0: // its task cleans up, and nobody hears of it
		k.hush()
		p.at(p.w.between(0, 1500*time.Millisecond), func() { k.end("its job is over") })
	case k.alive && (e.Kill || len(k.queue) == 0), k.over:
		k.end("stopped")
	}
}

// hush detaches the worker and ends its runs without reporting them.
func (k *worker) hush() {
	delete(k.p.attached, k.proc)
	k.over, k.alive = k.alive, false
	for _, r := range k.queue {
		r.die()
	}
	k.queue = nil
}

// end ends the process. Its peer notices a little later.
func (k *worker) end(reason string) {
	if k.p.workers[k.id] != k {
		return
	}
	delete(k.p.workers, k.id)
	k.hush()
	k.p.at(k.p.w.between(0, 2*time.Millisecond), func() { k.p.step(&msg.WorkerGone{Worker: k.id, Reason: reason}) })
}

// execute queues a task that the core has sent, and begins it if the worker is idle.
func (k *worker) execute(e *msg.Execute) {
	if k.waiting || k.p.w.service.execute(k, e) {
		return
	}
	i := number(e.Args)
	r := &run{k: k, x: e, i: i, task: &k.job.Program.Tasks[i], items: e.From, taken: e.Taken}
	k.queue = append(k.queue, r)
	if len(k.queue) == 1 {
		k.begin(false)
	}
}

// begin starts the first task of the queue. ahead says that the task had to wait there, so the core
// must be told that it has started.
func (k *worker) begin(ahead bool) {
	r := k.queue[0]
	r.began = k.p.w.now
	k.p.starts++
	if r.failsToLoad() {
		return
	}
	k.p.w.invariants.begins(r)
	if ahead {
		k.p.step(&msg.Started{Worker: k.id, Task: r.x.Task, Award: r.x.Award})
	}
	if waits := r.meet(); !waits {
		r.work()
	}
}

// work has a run spend its time, and meet with its planned end.
func (r *run) work() {
	k, long := r.k, r.length()
	crashes := k.p.w.invariants.crashes
	if max(int(r.x.Attempt), crashes[r.x.Task]) < r.task.CrashFirst || k.p.w.chance(r.task.Crash) {
		r.later(time.Duration(float64(long)*k.p.w.rng.Float64()), func() {
			crashes[r.x.Task]++
			k.end("signal 9")
		})
	}
	switch {
	case int(r.x.Attempt) < r.task.BloatFirst:
		r.later(long/4, r.bloat)
	case len(r.task.Children) > 0:
		r.later(long/2, r.call)
	case r.x.Stream:
		r.produce()
	default:
		r.later(long, r.finish)
	}
}

// bloat has the run use all memory of its machine, so that the memory guard acts.
func (r *run) bloat() {
	const usual = 32 << 20
	p := r.k.p
	used := map[msg.WorkerID]int64{}
	for id := range p.workers {
		used[id] = usual
	}
	used[r.k.id] = p.m.Resources.Memory
	p.step(&msg.KillForMemory{Reason: "all is in use", Over: int64(len(used)) * usual, Used: used})
}

// length returns the task's run time on this machine.
func (r *run) length() time.Duration {
	if s := r.k.p.m.Slow; s > 0 {
		return time.Duration(float64(r.task.Run) * s)
	}
	return r.task.Run
}

// later goes on with a run unless it is over by then.
func (r *run) later(d time.Duration, f func()) {
	r.k.p.at(d, func() {
		if !r.over && r.k.alive {
			f()
		}
	})
}

// call submits the task's children and waits for them.
func (r *run) call() {
	k := r.k
	var want []model.ObjectID
	for _, c := range r.task.Children {
		k.seq++
		id := model.NewTaskID(k.job.ID, k.proc, k.seq)
		r.children = append(r.children, id)
		want = append(want, id.Object(0))
		class := k.p.classID(k.job, k.job.Program.Tasks[c].Class)
		k.p.step(&msg.Submit{Task: id, Class: class, Proc: k.proc, Parent: r.x.Task, Args: args(k.job.Program.base(c))})
	}
	r.values, r.left = make([]uint64, len(want)), len(want)
	k.p.step(&msg.Want{Proc: k.proc, Objects: want})
	k.waiting = true
	k.dropAhead()
	k.p.step(&msg.Blocked{Worker: k.id, Task: r.x.Task, Award: r.x.Award})
}

// dropAhead forgets the tasks that were sent ahead, as a worker does when its task blocks.
func (k *worker) dropAhead() {
	if len(k.queue) > 1 {
		k.queue = k.queue[:1]
	}
}

// notify takes the value of a child of the running task. After the last one it tells the core that
// the task can go on.
func (k *worker) notify(n *msg.Notify) {
	if len(k.queue) == 0 || !n.Wanted {
		return
	}
	r := k.queue[0]
	c := slices.IndexFunc(r.children, func(t model.TaskID) bool { return t.Object(0) == n.Object })
	if c < 0 {
		return
	}
	k.p.value(n, k.proc, func(v content, failed bool) {
		if r.over || r.values[c] != 0 {
			return
		}
		r.values[c], r.unlucky = v.sum|1, r.unlucky || failed
		if !failed {
			r.values[c] = v.sum
		}
		r.left--
		if r.left == 0 {
			k.p.step(&msg.Unblocked{Worker: k.id, Task: r.x.Task, Award: r.x.Award})
		}
	})
}

// resume lets a task go on that has waited at a meeting, or for its children after half of its time.
func (k *worker) resume(e *msg.Resume) {
	if len(k.queue) == 0 || !k.waiting || k.queue[0].x.Task != e.Task || k.queue[0].x.Award != e.Award {
		return
	}
	k.waiting = false
	r := k.queue[0]
	if r.task.Meets != nil {
		r.work()
		return
	}
	r.later(r.length()/2, r.finish)
}

// recall gives back what has not begun.
func (k *worker) recall() {
	e := &msg.Returned{Worker: k.id}
	for len(k.queue) > 1 {
		last := k.queue[len(k.queue)-1]
		e.Tasks = append(e.Tasks, msg.Mark{Task: last.x.Task, Award: last.x.Award})
		k.queue = k.queue[:len(k.queue)-1]
	}
	slices.Reverse(e.Tasks)
	k.p.step(e)
}

// stop cancels what runs, or keeps it from starting.
func (k *worker) stop(e *msg.Stop) {
	i := slices.IndexFunc(k.queue, func(r *run) bool { return r.x.Task == e.Task && r.x.Award == e.Award })
	switch {
	case k.actor != nil:
		k.actor.stop(e)
	case i < 0:
	case i > 0:
		k.queue = slices.Delete(k.queue, i, i+1)
		k.p.step(&msg.Result{Worker: k.id, Task: e.Task, Award: e.Award, Status: model.StatusNotStarted})
	case !k.queue[0].task.Deaf:
		r := k.queue[0]
		r.later(time.Millisecond, func() {
			f := model.Fail(model.CodeCancelled, "its context was cancelled")
			r.report(model.StatusCancelled, []msg.Outcome{{Value: msg.Fail(f)}})
		})
	}
}

func (k *worker) stream(*msg.StreamState)  {}
func (k *worker) cancelled(*msg.Cancelled) {}

// next goes on with what was sent ahead, or ends.
func (k *worker) next() {
	switch {
	case !k.alive:
	case len(k.queue) > 0:
		k.begin(true)
	case k.leaving:
		k.end("stopped")
	}
}
