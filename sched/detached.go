package sched

import (
	"slices"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/failover"
	"github.com/raygo/raygo/sched/job"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sched/owner"
	"github.com/raygo/raygo/sched/replica"
)

// LogView describes this peer's copy of a detached job's log.
type LogView = failover.View

// Logs lists the logs that this peer keeps, as owner or follower.
func (c *Core) Logs() (all []LogView) {
	for _, log := range c.detached.Copies() {
		all = append(all, log.View())
	}
	return all
}

// Unsaved describes what a detached job could lose with a single peer.
type Unsaved = owner.Unsaved

// Unsaved reports on a detached job that this peer owns: on what one process brought into it, or with 0
// on all of it.
func (c *Core) Unsaved(id raygo.JobID, proc raygo.ProcID) (u Unsaved, ok bool) {
	if j := c.liveJob(id); j != nil && j.log != nil {
		return j.own.Unsaved(proc), true
	}
	return u, false
}

// outlivesPeer reports whether a job that this peer owns could go on at another.
func (j *jobHere) outlivesPeer() bool { return j.log != nil && j.log.View().CanMove }

// finish ends a job on the word of a person or a timer. A detached job ends through its log.
func (j *jobHere) finish(e *msg.JobEnded) {
	switch {
	case j.ended || j.log == nil && j.session == nil:
		j.end(e.Reason, e.Force)
	case j.log != nil && !j.c.detached.Stopped():
		j.ending = new(*e)
		j.log.End()
	default:
		j.leave(e.Reason, e.Force)
	}
}

// leave closes a job at this peer alone.
func (j *jobHere) leave(reason string, force bool) {
	if !j.ended && !j.session.HasNoLog() {
		j.c.emit(&msg.JobLeft{Job: j.id, Reason: reason})
	}
	j.end(reason, force)
}

// say tells the owner of a job with a session something that may have to be said again. It copies what
// belongs to the core's caller.
func (j *jobHere) say(message msg.Message) {
	var options *raygo.Options
	switch m := message.(type) {
	case *msg.Submit:
		message, options = new(*m), &j.c.classes[m.Class].spec.Options
	case *msg.Release:
		message = &msg.Release{Proc: m.Proc, Objects: slices.Clone(m.Objects), ForJob: m.ForJob}
	}
	j.c.unsaid.flush()
	j.session.Say(message, options)
}

// maxUnsaid keeps a batch of results far below one frame. The wire would split a longer one, and the
// second half would have no number.
const maxUnsaid = 256 << 10

// unsaid collects the reports of one Results event, so that they take one number of their session.
type unsaid struct {
	open    bool // more may follow
	session *failover.Session
	results []msg.TaskResult
	bytes   int
}

func (u *unsaid) add(s *failover.Session, r msg.TaskResult) {
	size := 128
	for i := range r.Outcomes {
		size += 128 + len(r.Outcomes[i].Value.Bytes) + 32*len(r.Outcomes[i].Nested)
	}
	if s != u.session || u.bytes+size > maxUnsaid {
		u.flush()
	}
	r.Outcomes = slices.Clone(r.Outcomes) // they belong to the core's caller
	u.session, u.results, u.bytes = s, append(u.results, r), u.bytes+size
	if !u.open {
		u.flush()
	}
}

func (u *unsaid) flush() {
	if len(u.results) > 0 {
		u.session.Say(&msg.Done{Results: u.results}, nil)
		*u = unsaid{open: u.open}
	}
}

// failoverHost is the core as package failover sees it.
type failoverHost struct{ c *Core }

func (h failoverHost) Open(id raygo.JobID, peer string) { ownerHost(h).Open(id, peer) }

func (h failoverHost) Introduce(peer string, class msg.ClassID) {
	h.c.peers[peer].introduce(h.c.classes[class])
}

func (h failoverHost) Own(log *failover.Copy, state *job.State) failover.Owner {
	c, j := h.c, h.c.jobs[state.ID]
	if j != nil && (j.ended || j.session == nil) { // an earlier run here is in the way
		if j.end("this peer takes it over", true); c.jobs[state.ID] != nil {
			return nil
		}
		j = nil
	}
	if j == nil {
		j = c.addJob(state.ID, c.cfg.Self)
		c.emit(&msg.JobOpened{Job: j.id, Owner: c.cfg.Self, Info: state.Info})
	}
	for _, p := range c.peerOrder {
		p.forget(j)
	}
	c.emit(&msg.JobTook{Job: j.id, From: state.Owner, Term: log.Term()})
	c.step.Warn(j.id, "this peer continues the job, which peer %s owned until now (term %d)",
		state.Owner, log.Term())
	j.session, j.log = nil, log
	log.Proclaim()
	j.becomeOwner(state, uint64(log.Term()), log)
	return detachedOwner{j}
}

func (h failoverHost) Close(id raygo.JobID, reason string, force bool) {
	if j := h.c.liveJob(id); j != nil {
		for _, p := range h.c.peerOrder {
			delete(p.opened, id) // it is not over for them
		}
		j.leave(reason, force)
	}
}

func (h failoverHost) End(id raygo.JobID) {
	j := h.c.liveJob(id)
	switch {
	case j == nil:
	case j.ending != nil:
		j.end(j.ending.Reason, j.ending.Force)
	default:
		j.end(replica.ErrEnded.Error(), false)
	}
}

func (h failoverHost) Move(id raygo.JobID, owner string) {
	j := h.c.jobs[id]
	j.owner.forgetClasses(j)
	j.owner, j.unbound = h.c.peers[owner], map[string][]*class{}
	j.owner.undefine(j)
	for _, cl := range j.classes {
		if def := string(cl.spec.Def); def != "" && cl.spec.Class&ownClass != 0 {
			j.unbound[def] = append(j.unbound[def], cl)
		}
	}
	j.run.SetOwner(owner)
	h.c.emit(&msg.JobMoved{Job: id, Owner: owner})
}

func (h failoverHost) Attempts(id raygo.JobID) []msg.Mark { return h.c.jobs[id].run.Attempts() }

// detachedOwner is a job that this peer owns, as package failover sees it.
type detachedOwner struct{ *jobHere }

func (j detachedOwner) Joined(peer string, open bool) {
	p := j.c.peers[peer]
	if !open {
		if p.opened[j.id] {
			p.opened[j.id] = false
		}
		p.forgetClasses(j.jobHere)
		return
	}
	p.opened[j.id] = true
	for _, known := range j.own.State.Procs() {
		if known.Peer == peer && j.c.procs[known.ID] == nil && p.procs < maxTheirProcs {
			j.c.procs[known.ID] = &proc{id: known.ID, job: j.jobHere, peer: p}
			p.procs++
		}
	}
}

func (j *jobHere) forgetProcsAt(peer string) {
	for _, p := range j.c.sortedProcs() {
		if p.job == j && p.peer != nil && p.peer.id == peer {
			p.forget()
		}
	}
}

func (j detachedOwner) Lose(peer, reason string) {
	j.forgetProcsAt(peer)
	if len(j.own.State.GivenTo(peer)) > 0 {
		j.c.step.Warn(j.id, peerGone, peer, reason)
	}
	j.own.Lose(peer, reason)
}

func (j detachedOwner) Keepers(voters []string) { j.own.Keepers(voters) }

// Hear takes Awaits, Inventory and Saved from any peer. All else is what this peer told the last owner.
func (j detachedOwner) Hear(peer string, message msg.Message) {
	switch m := message.(type) {
	case *msg.Awaits:
		j.own.Awaits(peer, m)
	case *msg.Inventory:
		j.own.Inventory(peer, m)
	case *msg.Saved:
		j.own.Saved(peer, m)
	case *msg.ProcJoined:
		j.own.Join(m.Proc, peer)
	case *msg.ProcLeft:
		j.own.Apply(&job.Leave{Proc: m.Proc})
	case *msg.Submit:
		j.c.classes[m.Class].own.Submit(m)
	case msg.Request:
		j.own.Request(m)
	default:
		j.c.hear(peer, m)
	}
}
