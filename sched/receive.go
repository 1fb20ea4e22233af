package sched

import (
	"fmt"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/executor"
	"github.com/raygo/raygo/sched/internal/failover"
	"github.com/raygo/raygo/sched/internal/job"
)

// receive routes a message. A peer is believed only about itself, its own jobs, and what it was given.
func (p *peer) receive(message msg.Message) {
	switch m := message.(type) {
	case msg.Request:
		p.request(m)
	case msg.Answer:
		p.answer(m)
	case *msg.ClassOf:
		p.classOf(m)
	case *msg.ClassesReleased:
		p.classesReleased(m)
	case *msg.JobOver:
		p.jobOver(m)
	case *msg.Leaving:
		if changed := p.setDraining(!m.Undone); changed {
			p.c.drainChanged(p.id)
		}
	default:
		if !p.aboutRoutes(m) && !p.aboutBundles(m) {
			p.asOwner(m)
		}
	}
}

// itsJob finds a job that the other peer owns; nil if there is none.
func (p *peer) itsJob(id model.JobID) *jobHere {
	if j := p.c.jobs[id]; j != nil && j.owner == p {
		return j
	}
	return nil
}

// itsClass finds a class of such a job, by the peer's number.
func (p *peer) itsClass(id msg.ClassID) *executor.Class {
	if cl := p.theirs[id]; cl != nil && cl.job.owner == p {
		return cl.run
	}
	return nil
}

// asOwner takes a message that the other peer sends as the owner of a job, and passes any other on
// to asExecutor.
func (p *peer) asOwner(message msg.Message) {
	switch m := message.(type) {
	case *msg.JobOpen:
		p.jobOpen(m)
	case *msg.Call:
		if cl := p.itsClass(m.Class); cl != nil {
			cl.Called(m)
		}
	case *msg.Assign:
		p.assign(m)
	case *msg.Free:
		if cl := p.itsClass(m.Class); cl != nil {
			cl.Free()
			cl.Blame(m.Blame)
		}
	case *msg.RecallTasks:
		if cl := p.itsClass(m.Class); cl != nil {
			cl.Recall(m.N)
		}
	case *msg.Bring:
		p.bring(m)
	case *msg.StopTask:
		if j := p.itsJob(m.Task.Job()); j != nil {
			j.run.Stop(m)
		}
	case *msg.CreditTask:
		if j := p.itsJob(m.Task.Job()); j != nil {
			j.run.Credit(m)
		}
	case *msg.Proceed:
		if j := p.itsJob(m.Job); j != nil {
			j.run.Proceed(m)
		}
	case *msg.RollCall:
		p.rollCall = m.Number
		p.touch()
	case *msg.FreeObjects:
		p.freeObjects(m)
	case *msg.CopyObject:
		if j := p.itsJob(m.Source.Object.Job()); j != nil && !j.ended {
			p.c.emit(&msg.CopyHere{Source: m.Source})
		} else {
			p.c.impostors++
		}
	default:
		p.asExecutor(m)
	}
}

// assign gives an owner's tasks or calls to the executor here. If their class is not known here,
// they are handed back unstarted.
func (p *peer) assign(m *msg.Assign) {
	switch cl := p.itsClass(m.Class); {
	case cl != nil && len(m.Actor) > 0:
		cl.AssignCalls(m)
	case cl != nil:
		for i := range m.Tasks {
			if other := m.Tasks[i].SlotOf; other != 0 {
				cl.TakeSlotOf(p.itsClass(other))
			}
		}
		cl.Assign(m)
	case len(m.Actor) > 0:
		for i := range m.Tasks {
			p.report(executor.Undeliverable(p.c.cfg.Self, &m.Tasks[i]))
		}
	default:
		for i := range m.Tasks {
			p.report(msg.TaskResult{Task: m.Tasks[i].Task, Award: m.Tasks[i].Award, Status: model.StatusNotStarted})
		}
	}
}

// bring prefetches objects of a job that the other peer owns.
func (p *peer) bring(m *msg.Bring) {
	isForeign := func(s msg.Source) bool { return s.Object.Job() != m.Task.Job() }
	switch j := p.itsJob(m.Task.Job()); {
	case slices.ContainsFunc(m.Sources, isForeign):
		p.c.impostors++
	case j != nil && !j.ended:
		p.c.emit(&msg.Prefetch{Task: m.Task, Sources: m.Sources, Awaited: true})
	}
}

func (p *peer) freeObjects(m *msg.FreeObjects) {
	for _, id := range m.Objects {
		if j := p.itsJob(id.Job()); j != nil {
			if j.session != nil {
				j.session.Freed(id)
			}
			j.settle(id.Task().Proc(), id)
			p.c.emit(&msg.Delete{Object: id})
		}
	}
}

// asExecutor takes a message that the other peer sends as an executor, about a job that this peer
// owns.
func (p *peer) asExecutor(message msg.Message) {
	switch c := p.c; m := message.(type) {
	case *msg.Bid:
		switch cl := c.classes[m.Class]; {
		case cl == nil || cl.placed == nil || !p.defined[m.Class] || p.down:
		case cl.job.roster.Admitting(p.id):
			cl.job.log.Later(func() { p.asExecutor(m) })
		default:
			cl.placed.Bid(p.id, m)
		}
	case *msg.Present:
		c.owners.Present(p.id, m)
	case *msg.ProcJoined:
		p.procJoined(m)
	case *msg.ProcLeft:
		if pr := c.procs[m.Proc]; pr != nil && pr.peer == p {
			pr.forget()
			pr.job.procLeft(m)
		}
	default:
		c.hear(p.id, m)
	}
}

// hear gives the owners here a report about tasks or bytes, from any peer or from this one.
func (c *Core) hear(from string, message msg.Message) {
	switch m := message.(type) {
	case *msg.Done:
		c.done(from, m)
	case *msg.Yielded:
		if o := c.ownerOf(m.Task.Job()); o != nil {
			o.Yielded(from, m)
		}
	case *msg.Fetched:
		if o := c.ownerOf(m.Task.Job()); o != nil {
			o.Fetched(from, m)
		}
	case *msg.RouteRequest:
		if o := c.ownerOf(m.Route.Actor.Job()); o != nil {
			o.RouteRequest(from, m)
		}
	case *msg.Tally:
		if o := c.ownerOf(m.Job); o != nil && (from == c.cfg.Self || c.jobs[m.Job].roster.Joined(from)) {
			o.Tally(from, m)
		}
	case *msg.Reserved:
		if o := c.ownerOf(m.Holding.Group.Job()); o != nil {
			o.Gangs.Reserved(from, m)
		}
	case *msg.Holds:
		for _, id := range m.Objects {
			if o := c.ownerOf(id.Job()); o != nil {
				o.Copied(from, id)
			}
			c.placer.Copied(from, id)
		}
	case *msg.Drops:
		for _, id := range m.Objects {
			if o := c.ownerOf(id.Job()); o != nil {
				o.Dropped(from, id)
			}
			c.placer.Dropped(from, id)
		}
	case *msg.NamedAs:
		if o := c.ownerOf(m.Object.Job()); o != nil {
			o.Apply(&job.Name{Object: m.Object, Peer: from, CID: m.CID})
		}
	}
}

// done gives the results in a Done to their owners, and its counts of leases and tasks to placement.
func (c *Core) done(from string, m *msg.Done) {
	for i := range m.Results {
		if o := c.ownerOf(m.Results[i].Task.Job()); o != nil {
			o.Report(from, &m.Results[i])
		}
	}
	for _, s := range m.Stands {
		if cl := c.classes[s.Class]; cl != nil && cl.placed != nil {
			cl.placed.Stand(from, s)
		}
	}
}

// jobOpen opens a job of another peer here, so that its tasks can come. It refuses if that peer has
// too many jobs here, or if the job is still ending or has another owner.
func (p *peer) jobOpen(m *msg.JobOpen) {
	switch j := p.c.jobs[m.Job]; {
	case j == nil && p.jobs() >= maxTheirJobs:
		p.c.pastBound++
		reason := fmt.Sprintf("%d jobs of its owner are open here, the limit", maxTheirJobs)
		p.send(&msg.JobOver{Job: m.Job, Reason: reason, Full: true})
	case j == nil:
		j = p.c.addJob(m.Job, p.id)
		j.session = p.c.detached.Open(m.Job, p.id, m.Detached)
		p.c.emit(&msg.JobOpened{Job: m.Job, Owner: p.id, Info: m.Info})
	case j.ended || j.owner != p:
		if j.ended { // its last run here is in the way
			j.end("", true)
		}
		p.send(&msg.JobOver{Job: m.Job, Reason: notYet})
	}
}

// notYet is the reason of a JobOver that refuses a JobOpen for now. Other peers know it by this text.
const notYet = "it cannot be opened yet"

// jobs counts the peer's jobs that are kept here, those from earlier links too.
func (p *peer) jobs() (n int) {
	for _, j := range p.c.jobs {
		if j.owner != nil && j.owner.id == p.id {
			n++
		}
	}
	return n
}

// jobOver ends the other peer's job here. About a job that this peer owns, the message means that the
// other cannot open it yet.
func (p *peer) jobOver(m *msg.JobOver) {
	switch j := p.c.jobs[m.Job]; {
	case j == nil:
	case j.owner == p && (m.Full || m.Reason == notYet): // It answers a JobOpen from when the job was this peer's.
	case j.owner == p && j.session != nil && m.Reason == failover.DeclaredDead:
		j.leave(m.Reason, m.Force)
	case j.owner == p:
		j.end(m.Reason, m.Force)
	case j.own != nil && p.opened[j.id]:
		if m.Full && !j.full[p.id] {
			j.full[p.id] = true
			j.c.step.Warn(j.id, "peer %s has reached its limit of jobs from this peer: nothing of this job runs "+
				"there until one of those jobs ends", p.id)
		}
		p.opened[j.id] = false // it is still told of the end, since it may have the job after all
		p.undefine(j)
		j.own.Refused(p.id)
	}
}

// classOf learns the peer's number for a class. An owner keeps one record of equal classes. An
// executor needs one for each number, and uses those again that an earlier link has left.
func (p *peer) classOf(m *msg.ClassOf) {
	switch j := p.c.liveJob(m.Job); {
	case j == nil || j.owner != p && !p.opened[m.Job] || p.theirs[m.Class] != nil || len(p.theirs) >= maxTheirs:
	case !m.Options.InRange():
		p.c.impostors++
	case j.own != nil && j.byDef[string(m.Def)] != nil:
		p.theirs[m.Class] = j.byDef[string(m.Def)]
	case len(j.unbound[string(m.Def)]) > 0:
		equal := j.unbound[string(m.Def)]
		p.theirs[m.Class], j.unbound[string(m.Def)] = equal[0], equal[1:]
	default:
		p.theirs[m.Class] = j.learn(*m)
	}
}
