package executor

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// A machine whose workers do not start must not hold tasks that others could run. So the first failed
// start hands the tasks back, and from then on workers are started without a task, as probes:
//
//	probing   a probe starts. No slot is offered or given.
//	refusing  startTries starts in a row have failed. A task that comes is reported at once with
//	          CodeSetup, which tells its owner to avoid this peer: see place.Class.Refuse.
//	idle      no probe runs. The next demand starts one.
//
// The first worker that starts ends all this.
const (
	// startTries is the number of failed starts in a row after which tasks are refused.
	startTries = 3
	// refuseFor is how long tasks are refused after the first refusal, before the next probe.
	refuseFor = time.Second
	// failureTTL is how long a failure stands if no task meets it.
	failureTTL = time.Minute
	// programWait is how long a task waits for the job's program before it goes back to its owner.
	programWait = 3 * time.Second
)

// workerKind is the workers of a job that start in the same way: a poolKey without the choice of devices.
type workerKind struct {
	env        string
	memory     int64
	hasDevices bool
}

func (k poolKey) kind() workerKind {
	return workerKind{env: k.env, memory: k.memory, hasDevices: k.devices != ""}
}

func (cl *Class) workerKind() workerKind {
	kind := cl.pool(nil).kind()
	kind.hasDevices = len(cl.demand.devices) > 0
	return kind
}

// startFailure is the state of a kind of worker whose last start has failed, or is held up.
type startFailure struct {
	// reason says why the last start failed or is held up.
	reason string

	// tries counts the failed starts in a row. Workers that were started together count as one.
	tries int

	// class and devices are what probes are started with.
	class   *Class
	devices workerDevices

	// refuseUntil is zero until tries reaches startTries. No probe starts before it.
	refuseUntil time.Time

	// refusedInPass is the run of the ranking in which a task was last refused: see refusesTasks.
	refusedInPass uint64
}

// startFailure returns why workers for the class do not start. It is nil if they do, or if one is idle
// and so none has to.
func (cl *Class) startFailure() *startFailure {
	if len(cl.job.startFailures) == 0 {
		return nil
	}
	kind := cl.workerKind()
	if !kind.hasDevices && cl.job.hasWorker(kind, idle) {
		return nil
	}
	return cl.job.startFailures[kind]
}

func (j *Job) hasWorker(kind workerKind, state workerState) bool {
	return slices.ContainsFunc(j.x.order, func(w *worker) bool {
		return w.job == j && w.state == state && w.key.kind() == kind
	})
}

// refusesTasks reports whether tasks of the class are refused now. They are not while a worker is
// busy that could run them next. An owner here must hear of one refusal before it is given the next,
// or its whole queue would pass through.
func (cl *Class) refusesTasks() bool {
	f := cl.startFailure()
	if f == nil || cl.job.local && f.refusedInPass == cl.x.ranking.Runs() {
		return false
	}
	return cl.x.step.Now.Before(f.refuseUntil) && !cl.job.hasWorker(cl.workerKind(), busy)
}

// awaitsWorker reports whether the class gets no slot until a worker has started or fallen idle.
func (cl *Class) awaitsWorker() bool { return cl.startFailure() != nil && !cl.refusesTasks() }

// probe starts a worker without a task, if that is due. It returns what the class lacks.
func (cl *Class) probe(next msg.NextTask) (lacks string) {
	x, f := cl.x, cl.startFailure()
	due := !x.step.Now.Before(f.refuseUntil) && !cl.job.hasWorker(cl.workerKind(), starting)
	if due && x.canStartWorker(next.Depth) {
		f.class.startWorker(f.devices)
	}
	return "a worker process (none starts on this peer)"
}

// refuse reports an attempt that has no slot as one for which no worker can be started.
func (a *attempt) refuse() {
	x, f := a.class.x, a.class.startFailure()
	if until := x.step.Now.Add(refuseFor); until.Before(f.refuseUntil) {
		f.refuseUntil = until
	}
	f.refusedInPass = x.ranking.Runs()
	a.release()
	a.end(msg.TaskResult{
		Status:  model.StatusDied,
		Failure: model.Fail(model.CodeSetup, "its worker could not be set up: %s", f.reason),
	})
}

// startFailed handles a worker that has ended before it registered, and was not asked to.
func (w *worker) startFailed(reason string) {
	x, j := w.x, w.job
	w.state = stopping
	f := w.noteStartFailure(reason)
	if j.hasWorker(w.key.kind(), starting) {
		return
	}
	f.tries++
	if f.tries == 1 {
		x.step.Warn(j.id, "a worker did not start, trying again: %s", reason)
	}
	switch {
	case f.tries < startTries:
		f.class.startWorker(f.devices)
	case j.hasWorker(w.key.kind(), busy):
		f.refuseUntil = x.step.Now.Add(refuseFor)
		x.step.After(refuseFor, func() {}) // for the next probe
	default:
		f.refuseUntil = x.step.Now.Add(failureTTL)
	}
}

// watchProgram hands the tasks back that wait for a starting worker, if the job's program is slow to
// come. The worker goes on as a probe.
func (w *worker) watchProgram() {
	waits := func() bool { return w.state == starting && !w.job.program && w.x.workers[w.id] == w }
	if waits() {
		w.x.step.AfterIf(programWait, waits, func() { w.noteStartFailure("the job's program has not arrived") })
	}
}

// noteStartFailure notes why workers like this one do not start, and hands back the tasks that wait for one.
func (w *worker) noteStartFailure(reason string) *startFailure {
	x, j, kind := w.x, w.job, w.key.kind()
	f := j.startFailures[kind]
	if f == nil {
		f = &startFailure{}
		j.startFailures[kind] = f
	}
	f.reason, f.class, f.devices = reason, w.startedFor, w.devices
	x.noteFault(faultKey{job: j, workers: kind}, "workers do not start", reason)

	for _, other := range x.order {
		if a := other.bound; a != nil && other.job == j && other.key.kind() == kind {
			a.unbind()
			a.giveBack()
		}
	}
	for _, cl := range j.classes {
		if cl.workerKind() == kind {
			cl.offers.releaseAll()
			cl.endLeases()
			cl.handBack(cl.queue.Len())
		}
	}
	return f
}

// startSucceeded forgets that workers like this one did not start.
func (w *worker) startSucceeded() {
	kind := w.key.kind()
	delete(w.job.startFailures, kind)
	w.x.faults = slices.DeleteFunc(w.x.faults, func(f fault) bool {
		return f.key == faultKey{job: w.job, workers: kind} || f.key.job.ended
	})
}
