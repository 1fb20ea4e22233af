package failover

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// ownerOf returns the other peer that this one takes for a job's owner, or "".
func (f *Jobs) ownerOf(id model.JobID) string {
	if c := f.copies[id]; c != nil {
		return c.log.Leader()
	}
	if s := f.sessions[id]; s != nil {
		return s.owner
	}
	return ""
}

// save passes on what a job's owner asks of this peer's disk.
func (f *Jobs) save(from string, m *msg.Save) {
	switch {
	case !f.disk:
		f.send(from, &msg.Saved{Job: m.Job, NoDisk: true})
	case f.ownerOf(m.Job) != from:
		f.send(from, &msg.Saved{Job: m.Job, Problem: "it does not know yet who owns the job"})
	default:
		f.step.Emit(m)
	}
}

// saved tells the owner what has changed on this peer's disk. The next owner asks for a list.
func (f *Jobs) saved(e *msg.Saved) {
	if c := f.copies[e.Job]; c != nil && c.roster != nil {
		c.roster.owner.Hear(f.self, e)
	} else {
		f.send(f.ownerOf(e.Job), e)
	}
}
