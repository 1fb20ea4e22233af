package sched

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// A job that hosts detached actors or placement groups outlives its program: see job.ProgramEnded. To outlive
// its owner too, it gets a log when the first class that makes one is defined.

// programEnded handles the end of a job's program. The owner keeps the job if it hosts something,
// and otherwise ends a detached one. Another peer only notes the end, to pass it on when the driver
// detaches.
func (c *Core) programEnded(e *msg.ProgramEnded) {
	j := c.liveJob(e.Job)
	if j == nil {
		return
	}
	if j.own == nil {
		j.programEnd = new(*e)
		return
	}
	stays := j.becomeHost(&job.ProgramEnded{State: e.State, Reason: e.Reason, Exit: e.Exit})
	if !stays && j.own.Mode().IsDetached() {
		j.finish(&msg.JobEnded{Job: j.id, Reason: "its program has ended"})
	}
}

// becomeHost keeps a job for its detached actors and groups after its program has ended, and
// reports whether it does. A job that is not detached but has a log always becomes a host, even of
// nothing, since only that log can end it.
func (j *jobHere) becomeHost(e *job.ProgramEnded) bool {
	mode := j.own.Mode()
	if j.own.State.KeptAlive() == 0 && (!mode.HasLog() || mode.IsDetached()) {
		return false
	}
	j.own.Apply(e)
	j.askForLog()
	return true
}

// askForLog asks the core's caller to give a log to a job that this peer owns, unless it has one.
// The answer is a msg.StartLog, which leads to startLog.
func (j *jobHere) askForLog() {
	if j.own != nil && !j.own.Mode().HasLog() {
		j.c.emit(&msg.JobNeedsLog{Job: j.id})
	}
}

// seekOwner gives the job of a transient peer followers, so that one of them can take it over.
func (j *jobHere) seekOwner() {
	if j.c.cfg.Transient && j.c.detached.CanHandOver() {
		j.askForLog()
	}
}

// startLog gives a log to a running job that this peer owns. info replaces what other peers are
// told of the job.
func (j *jobHere) startLog(info []byte) {
	c := j.c
	if j.own == nil || j.own.Mode().HasLog() || c.detached.Stopped() {
		return
	}
	start := j.own.State.Start
	start.Info = info
	j.own.Apply(&start)
	j.log = j.roster.StartLog()
	var executors []string
	for _, p := range c.peerOrder {
		if p.opened[j.id] {
			executors = append(executors, p.id)
		}
	}
	j.own.UseLog(j.log, executors)
	c.emit(&msg.JobLogged{Job: j.id})
}

func (h ownerHost) Vacate(id model.JobID) {
	const why = "its program has ended, and no detached actor or placement group is left"
	h.c.jobs[id].finish(&msg.JobEnded{Job: id, Reason: why})
}
