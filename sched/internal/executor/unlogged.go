package executor

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// An attempt whose Assigned.Unlogged is set gets its slot, its worker and its arguments like any other. Then it is
// *held* in the worker's queue until its owner says Proceed. Those behind it are held too, to keep their order.
// An attempt that is sent ahead is held in the same way until its stored arguments are pinned.
//
// Invariant: the held attempts are the last of a worker's queue, and the worker's process knows nothing of them.

// An attempt that has waited too long for Proceed goes back, so that a job whose log cannot commit does not keep CPUs
// from other jobs. The wait doubles until an attempt proceeds, so that a log which is only slow gets its tasks started.
const (
	leastProceedWait = 5 * time.Second
	mostProceedWait  = 80 * time.Second
)

// mustHold reports whether an attempt that has its arguments may not be sent to the worker yet. It is the first or
// the last of the queue.
func (w *worker) mustHold(a *attempt) bool {
	return a.Unlogged || (a != w.queue[0] && w.queue[len(w.queue)-2].held)
}

// hold keeps an attempt from its worker.
func (a *attempt) hold() {
	a.held, a.state = true, model.PendingArgsFetch
	if a.Unlogged {
		a.class.job.watchUnlogged()
	}
}

// sendHeld sends the worker its held attempts, up to the first that still waits for something.
func (w *worker) sendHeld() {
	for _, a := range w.queue {
		if !a.held {
			continue
		}
		if a.Unlogged || a.awaitsArgs || w.state == stopping {
			return
		}
		a.held = false
		w.dispatch(a)
	}
}

// takeBackHeld returns the held attempts that wait behind the first one.
func (w *worker) takeBackHeld() {
	for len(w.queue) > 1 && w.queue[len(w.queue)-1].held {
		w.takeBack(w.queue[len(w.queue)-1])
	}
}

// Proceed lets attempts start whose awards the job's log has committed.
func (j *Job) Proceed(m *msg.Proceed) {
	var workers []*worker
	for _, mark := range m.Tasks {
		a := j.attempts[mark.Task]
		if a == nil || a.Award != mark.Award {
			continue
		}
		a.Unlogged, j.proceedWait = false, 0
		if a.held && !slices.Contains(workers, a.worker) {
			workers = append(workers, a.worker)
		}
	}
	for _, w := range workers {
		w.sendHeld()
	}
}

// watchUnlogged sets the timer that hands back what has waited too long.
func (j *Job) watchUnlogged() {
	if j.unloggedTimed {
		return
	}
	j.unloggedTimed = true
	wait := backoff.Next(j.proceedWait, leastProceedWait, mostProceedWait)
	j.proceedWait = wait
	j.x.step.After(wait, func() {
		j.unloggedTimed = false
		j.handBackUnlogged(j.x.step.Now.Add(-wait))
	})
}

// handBackUnlogged reports the attempts as not started that have waited for Proceed since a time or longer.
func (j *Job) handBackUnlogged(since time.Time) {
	for _, a := range j.sorted() {
		switch {
		case !a.Unlogged:
		case a.ticket.Since <= since.UnixNano():
			a.withdraw()
		case a.held:
			j.watchUnlogged()
		}
	}
}

// withdraw hands back an attempt of which no worker knows.
func (a *attempt) withdraw() {
	w := a.worker
	if w == nil {
		a.unbind()
	} else {
		w.detach(a)
		w.calls--
		a.worker = nil
	}
	a.end(msg.TaskResult{Status: model.StatusNotStarted})
	if w != nil {
		w.next()
	}
}
