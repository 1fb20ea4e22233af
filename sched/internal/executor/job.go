package executor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/rank"
)

// Job is what an executor has of one job. The caller checks that messages come from its owner.
type Job struct {
	x  *Executor
	id model.JobID

	// owner is the latest peer that was known to own the job.
	owner string

	// user is whose job this is. Its tasks may run in the bundles of other jobs of that user, or of
	// formerUser: see msg.JobBelongs.
	user       string
	formerUser string

	// devices are those that the environment of its driver names, if that is at this peer. advisedDevices says that
	// the program has had the hint about them.
	devices        msg.DeviceChoice
	advisedDevices bool

	classes []*Class

	// private may be nil.
	private Private

	// attempts has the latest attempt of each task, until that is reported to the owner.
	attempts map[model.TaskID]*attempt

	// startFailures has the kinds of worker that do not start at present: see setup.go.
	startFailures map[workerKind]*startFailure

	// share counts the job's slots, by which the ranking keeps jobs fair to each other.
	share rank.Share

	// pileFactor multiplies the allowance of blocked calls: see parents.go.
	pileFactor int

	// footprints has the job's functions that were killed for their memory, by Class.family.
	footprints map[string]*footprint

	// workers counts the job's workers in any state, actors included.
	workers int

	// running counts the attempts that have a slot or were sent ahead to a worker. serving counts
	// the actors whose constructor has returned, which lists do not show as running.
	running int
	serving int

	// finished and failed count the attempts that have ended here for an owner at another peer.
	finished, failed int

	// unloggedTimed is true while the timer of watchUnlogged is set. proceedWait is the length of its last one, or 0.
	unloggedTimed bool
	proceedWait   time.Duration

	// local says that this peer owns the job.
	local bool

	// program says that the job's program is on this machine, so its workers need no download.
	program bool

	// warmed is true once workers have been started ahead of need, which happens only once.
	warmed bool

	// ended is set by End. The record stays until the job's last worker is gone.
	ended bool

	// handsOver says that the peer drains, and the job outlasts it: see HandOverActors.
	handsOver bool

	// endedByForce says that the job was ended by force, so its tasks have no time to clean up.
	endedByForce bool

	// These record that the program has had the hint about short tasks, and the one about blocked
	// workers.
	advisedSize, advisedBlocked bool
}

// Open makes a job known. The ID must not be in use: see [Host.Vacated].
func (x *Executor) Open(id model.JobID, owner string) *Job {
	local := owner == x.cfg.Self
	j := &Job{
		x: x, id: id, owner: owner, local: local, program: local, pileFactor: 1,
		attempts: map[model.TaskID]*attempt{}, startFailures: map[workerKind]*startFailure{},
	}
	x.jobs[id] = j
	x.ranking.SetUser(&j.share, "")
	return j
}

// SetOwner gives the job to another owner, or to none that can be reached. What runs goes on.
// Calls, offers and leases end, and attempts that wait for the last owner's Proceed go back.
func (j *Job) SetOwner(owner string) {
	j.owner, j.local = cmp.Or(owner, j.owner), owner == j.x.cfg.Self
	j.withdrawRequests(everyHolding)
	for _, cl := range j.classes {
		cl.dismissOwner()
		cl.number, cl.seen = 0, 0
		if j.local {
			cl.handBack(cl.queue.Len())
		}
	}
	j.handBackUnlogged(j.x.step.Now)
	for _, a := range j.sorted() {
		setCounted(&a.guest, &a.class.x.guests, a.class.hasGuests())
	}
}

// End drops the job's attempts without a report and stops its workers. Those that have had a task get
// a moment to clean up, unless force is set. A second End with force cuts that moment short.
func (j *Job) End(reason string, force bool) {
	if j.ended && (j.endedByForce || !force) {
		return
	}
	j.ended, j.endedByForce = true, force
	j.closeBundles()
	for _, cl := range j.classes {
		cl.dismissOwner()
	}
	why := msg.Fail(model.Fail(model.CodeJobEnded, "job finished: %s", reason))
	for _, a := range j.sorted() {
		if a.guest {
			a.record(model.Failed, why, nil)
		}
		a.forget()
	}
	j.x.resume = slices.DeleteFunc(j.x.resume, func(a *attempt) bool { return a.class.job == j })
	for w := range j.x.allWorkers {
		switch {
		case w.job != j:
		case force:
			w.stop(true)
		case w.state == stopping: // One that retires keeps its time.
		case w.calls == 0:
			w.stop(true)
		default:
			w.leaveClass()
			w.state = stopping
			j.x.step.Emit(&msg.StopWorker{Worker: w.id, Kill: true, Over: reason})
		}
	}
	j.mayBeVacated()
}

// mayBeVacated drops the record of a job that has ended and has no worker left, and tells the host.
func (j *Job) mayBeVacated() {
	if j.ended && j.workers == 0 && j.x.jobs[j.id] == j {
		delete(j.x.jobs, j.id)
		j.x.ranking.Forget(&j.share)
		j.x.host.Vacated(j.id)
	}
}

// Stop cancels an attempt. Its end is reported when it is certain.
func (j *Job) Stop(m *msg.StopTask) {
	a := j.attempts[m.Task]
	if a == nil || m.Award == msg.UnclaimedAward || (a.Award != m.Award && a.Award != msg.FirstAward) {
		return
	}
	if j.private != nil {
		j.private.Stopping(m.Task)
	}
	if j.attempts[m.Task] == a { // An owner here may have acted on what was published.
		a.stop(m.Force)
	}
}

// stop cancels an attempt. One that has not reached its worker is given back. Otherwise the worker
// is told, and with force it is killed.
func (a *attempt) stop(force bool) {
	a.cancelled = true
	switch w := a.worker; {
	case w == nil:
		a.unbind()
		a.giveBack()
	case w.actor != nil:
		w.actor.stop(a, force)
	case a.state == model.PendingArgsFetch:
		w.detach(a)
		a.giveBack()
		w.next()
	case force && len(w.queue) == 1:
		w.killToCancel()
	default:
		if force && w.queue[0] == a { // No task should begin in a process that may be killed next.
			w.recall()
		}
		w.x.step.Emit(&msg.Stop{Worker: w.id, Task: a.Task, Award: a.mark})
		a.forced = a.forced || force
		a.killSoon()
	}
}

// killSoon forces the cancel of an attempt that shares its worker with others. Their results come in
// batches, so only one that stays first for a while surely is the one that runs.
func (a *attempt) killSoon() {
	if w := a.worker; a.forced && w.queue[0] == a {
		w.x.step.AfterIf(recallAfter, func() bool { return w.executes() && w.queue[0] == a }, w.killToCancel)
	}
}

func (w *worker) killToCancel() {
	w.spared = true
	w.stop(true)
}

// Credit tells a generator how many of its items were taken. For an actor's creation task, it asks
// for the last checkpoint.
func (j *Job) Credit(m *msg.CreditTask) {
	if a := j.attempts[m.Task]; a != nil && a.serves {
		a.worker.actor.retire()
	} else if a != nil {
		a.Taken, a.NoReader = max(a.Taken, m.N), m.NoReader
		if a.worker != nil {
			j.x.step.Emit(&msg.Credit{Worker: a.worker.id, Task: a.Task, N: m.N})
		}
		if a.NoReader && a.worker != nil {
			a.goAhead()
		}
	}
}

// sorted returns the job's attempts by the ID of their task.
func (j *Job) sorted() []*attempt {
	byID := func(a, b *attempt) int { return slices.Compare(a.Task[:], b.Task[:]) }
	return slices.SortedFunc(maps.Values(j.attempts), byID)
}

func (j *Job) hint(format string, args ...any) {
	j.x.step.Emit(&msg.Warn{Job: j.id, Hint: true, Text: fmt.Sprintf(format, args...)})
}

// SetPriority ranks the job's program, tasks and actors against those of its user's other jobs.
func (j *Job) SetPriority(priority int) { j.x.ranking.SetPriority(&j.share, priority) }
