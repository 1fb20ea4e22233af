package sched

import (
	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/job"
	"github.com/raygo/raygo/sched/msg"
)

// A job that hosts detached actors or placement groups outlives its program: see job.ProgramEnded. To outlive
// its owner too, it gets a log when the first class that makes one is defined.

func (c *Core) programEnded(e *msg.ProgramEnded) {
	j := c.liveJob(e.Job)
	if j == nil {
		return
	}
	if j.own == nil {
		j.programEnd = new(*e)
		return
	}
	if !j.becomeHost(&job.ProgramEnded{State: e.State, Reason: e.Reason, Exit: e.Exit}) && j.own.State.Detached {
		j.finish(&msg.JobEnded{Job: j.id, Reason: "its program has ended"})
	}
}

// becomeHost leaves a job to its detached actors, and reports whether it has. One that got its log late
// always becomes a host, since only that log can end it.
func (j *jobHere) becomeHost(e *job.ProgramEnded) bool {
	s := j.own.State
	if s.KeptAlive() == 0 && (j.log == nil || s.Detached) {
		return false
	}
	j.own.Apply(e)
	j.askForLog()
	return true
}

// askForLog asks this peer for what a job's log needs.
func (j *jobHere) askForLog() {
	if j.own != nil && j.log == nil {
		j.c.emit(&msg.JobNeedsLog{Job: j.id})
	}
}

// seekOwner gives the job of a transient peer followers, so that one of them can take it over.
func (j *jobHere) seekOwner() {
	if j.c.cfg.Transient && j.c.detached.CanHandOver(j.id) {
		j.askForLog()
	}
}

// startLog gives a job of this peer a log.
func (j *jobHere) startLog(info []byte) {
	c := j.c
	if j.own == nil || j.log != nil || c.detached.Stopped() {
		return
	}
	start := j.own.State.Start
	start.Info = info
	j.own.Apply(&start)
	j.log = j.roster.StartLog(j.own.State)
	var executors []string
	for _, p := range c.peerOrder {
		if p.opened[j.id] {
			executors = append(executors, p.id)
		}
	}
	j.own.UseLog(j.log, executors)
	c.emit(&msg.JobLogged{Job: j.id})
}

func (h ownerHost) Vacate(id raygo.JobID) {
	const why = "its program has ended, and no detached actor or placement group is left"
	h.c.jobs[id].finish(&msg.JobEnded{Job: id, Reason: why})
}
