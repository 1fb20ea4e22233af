package sched

import (
	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/job"
	"github.com/raygo/raygo/sched/msg"
)

// A job that hosts detached actors or placement groups outlives its program: see job.ProgramEnded. To outlive
// its owner too, it gets a log when the first class that makes one is defined.

func (c *Core) programEnded(e *msg.ProgramEnded) {
	if c.ownerOf(e.Job) == nil {
		return
	}
	j := c.jobs[e.Job]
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
	if j.log == nil {
		j.dropOlderPeers()
		j.askForLog()
	}
	return true
}

// askForLog asks this peer for what a job's log needs. A peer of an older release cannot go on with a job
// that gets one, so there is none while such a peer has the job open.
func (j *jobHere) askForLog() {
	if j.own != nil && j.log == nil && len(j.olderPeers()) == 0 {
		j.c.emit(&msg.JobNeedsLog{Job: j.id})
	}
}

func (j *jobHere) olderPeers() (older []*peer) {
	for _, p := range j.c.peerOrder {
		if p.opened[j.id] && !p.features.Has(msg.FeatureActors) {
			older = append(older, p)
		}
	}
	return older
}

// dropOlderPeers closes the job at peers that know no actors.
func (j *jobHere) dropOlderPeers() {
	const why = "its program has ended"
	for _, p := range j.olderPeers() {
		p.send(&msg.JobOver{Job: j.id, Reason: why})
		p.opened[j.id] = false
		p.forgetClasses(j)
		j.forgetProcsAt(p.id)
		j.own.Lose(p.id, why)
	}
}

// startLog gives a job of this peer a log, and has its executors begin their sessions.
func (j *jobHere) startLog(info []byte) {
	c := j.c
	if j.own == nil || j.log != nil || len(j.olderPeers()) > 0 || c.detached.Stopped() {
		return
	}
	start := j.own.State.Start
	start.Info = info
	j.own.Apply(&start)
	j.log = c.detached.Start(j.id, j.own.State, detachedOwner{j})
	var executors []string
	for _, p := range c.peerOrder {
		if p.opened[j.id] {
			executors = append(executors, p.id)
			p.opened[j.id] = false
			p.open(j)
		}
	}
	j.own.UseLog(j.log, executors)
	c.emit(&msg.JobLogged{Job: j.id})
}

func (h ownerHost) Vacate(id raygo.JobID) {
	const why = "its program has ended, and no detached actor or placement group is left"
	h.c.jobs[id].finish(&msg.JobEnded{Job: id, Reason: why})
}
