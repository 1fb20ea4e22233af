package sched

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/replica"
	"github.com/raygo/raygo/sched/internal/failover"
	"github.com/raygo/raygo/sched/internal/job"
	"github.com/raygo/raygo/sched/internal/owner"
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

// Followers lists the followers of another peer's job that is open here, as its owner last named them.
func (c *Core) Followers(id model.JobID) []string {
	if j := c.liveJob(id); j != nil && j.session != nil {
		return j.session.Followers()
	}
	return nil
}

// Unsaved describes what a detached job could lose with a single peer.
type Unsaved = owner.Unsaved

// Rules is the version of what the entries of a job's log mean.
const Rules = job.Rules

// RulesOf returns the version of the rules that a snapshot needs, or 0 for bytes that are no snapshot.
func RulesOf(snapshot []byte) uint64 { return job.RulesOf(snapshot) }

// Unsaved reports on a detached job that this peer owns: on what one process brought into it, or with 0
// on all of it.
func (c *Core) Unsaved(id model.JobID, proc model.ProcID) (u Unsaved, ok bool) {
	if j := c.liveJob(id); j != nil && j.leadsLog() {
		return j.own.Unsaved(proc), true
	}
	return u, false
}

// outlivesPeer reports whether a job that this peer owns could go on at another.
func (j *jobHere) outlivesPeer() bool { return j.leadsLog() && j.log.View().CanMove }

// leadsLog reports whether this peer owns the job, and the job has a log.
func (j *jobHere) leadsLog() bool { return j.own != nil && j.own.Mode().HasLog() }

// finish ends a job because a person or a timer has asked for that. A job with a log ends once the
// log has committed its end.
func (j *jobHere) finish(e *msg.JobEnded) {
	switch {
	case j.ended || !j.leadsLog() && j.session == nil:
		j.end(e.Reason, e.Force)
	case j.leadsLog() && !j.c.detached.Stopped():
		j.ending = new(*e)
		j.log.End()
	default:
		j.leave(e.Reason, e.Force)
	}
}

// leave ends a job at this peer only. It may go on at other peers.
func (j *jobHere) leave(reason string, force bool) {
	if !j.ended && !j.session.HasNoLog() {
		j.c.emit(&msg.JobLeft{Job: j.id, Reason: reason})
	}
	j.end(reason, force)
}

// say sends the job's owner at another peer a message that the session keeps, to repeat it after a
// broken link.
func (j *jobHere) say(message msg.Message) {
	j.c.outgoing.flush()
	j.session.Say(j.retain(message))
}

// sayToSelf comes before the owner applies a message of its own peer. It notes what the next owner would have to be
// told.
func (j *jobHere) sayToSelf(message msg.Message) {
	switch r := j.roster; {
	case r.KeepsOwnMessages():
		r.Keep(j.retain(message))
	case r.Self() != nil:
		r.Self().Asked(message, j.optionsOf(message))
	}
}

// retain returns a message that a session may keep, and its optionsOf. It copies what belongs to the core's caller.
func (j *jobHere) retain(message msg.Message) (msg.Message, *model.Options) {
	switch m := message.(type) {
	case *msg.Submit:
		message = new(*m)
	case *msg.Release:
		message = &msg.Release{Proc: m.Proc, Objects: slices.Clone(m.Objects), ForJob: m.ForJob}
	}
	return message, j.optionsOf(message)
}

// optionsOf returns the options of a Submit's class, and nil for any other message.
func (j *jobHere) optionsOf(message msg.Message) *model.Options {
	if call, ok := message.(*msg.Submit); ok {
		return &j.c.classes[call.Class].spec.Options
	}
	return nil
}

// reportToSelf gives the owner here a report of this peer's executor.
func (j *jobHere) reportToSelf(r *msg.TaskResult) {
	if j.roster.KeepsOwnMessages() {
		kept := *r
		kept.Outcomes = slices.Clone(r.Outcomes) // they belong to the core's caller
		j.roster.Keep(&msg.Done{Results: []msg.TaskResult{kept}}, nil)
	}
	j.own.Report(j.c.cfg.Self, r)
}

// maxReportBatch keeps a batch of results far below one frame. The wire would split a longer one,
// and the second half would have no number.
const maxReportBatch = 256 << 10

// reportBatch collects the reports of one step for one session, so that they take one of its
// numbers. It must be flushed before any other numbered message, to keep their order.
type reportBatch struct {
	session *failover.Session
	done    msg.Done
	bytes   int
}

// add puts a report into the batch. The sizes are upper estimates of the encoding, in bytes.
func (b *reportBatch) add(s *failover.Session, r msg.TaskResult) {
	size := 128
	for i := range r.Outcomes {
		size += 128 + len(r.Outcomes[i].Value.Bytes) + 32*len(r.Outcomes[i].Nested)
	}
	b.makeRoom(s, size)
	r.Outcomes = slices.Clone(r.Outcomes) // they belong to the core's caller
	b.done.Results = append(b.done.Results, r)
}

func (b *reportBatch) addStand(s *failover.Session, stand msg.Stand) {
	b.makeRoom(s, 64)
	b.done.Stands = append(b.done.Stands, stand)
}

// makeRoom counts size more bytes for a session. It sends the batch first if that is for another
// session, or would get too large.
func (b *reportBatch) makeRoom(s *failover.Session, size int) {
	if s != b.session || b.bytes+size > maxReportBatch {
		b.flush()
	}
	b.session, b.bytes = s, b.bytes+size
}

func (b *reportBatch) flush() {
	if b.session != nil {
		b.session.Report(new(b.done))
		*b = reportBatch{}
	}
}

// failoverHost is the core as package failover sees it.
type failoverHost struct{ c *Core }

func (h failoverHost) Open(id model.JobID, peer string) { ownerHost(h).Open(id, peer) }

func (h failoverHost) Introduce(peer string, class msg.ClassID) {
	h.c.peers[peer].introduce(h.c.classes[class])
}

// Own makes this peer the owner of a job whose log it now leads. It reports false while an earlier
// run of the job is still ending here.
func (h failoverHost) Own(log *failover.Replica, state *job.State) bool {
	c, j := h.c, h.c.jobs[state.ID]
	if j != nil && (j.ended || j.session == nil) { // an earlier run here is in the way
		j.end("this peer takes it over", true)
		if c.jobs[state.ID] != nil {
			return false
		}
		j = nil
	}
	if j == nil {
		j = c.addJob(state.ID, c.cfg.Self)
		c.emit(&msg.JobOpened{Job: j.id, Owner: c.cfg.Self, Info: state.Info})
	}
	// The executor hands attempts back. What follows from that goes into the session, which the new owner reads.
	j.run.SetOwner(c.cfg.Self)
	j.private.RepeatBacklog()
	for _, p := range c.peerOrder {
		p.forget(j)
	}
	former := c.peers[state.Owner]
	handed := former != nil && (former.transient || c.cfg.Transient ||
		(log.WasHandedOver() && !c.presence.Get(former.id).Drains))
	c.emit(&msg.JobTook{Job: j.id, From: state.Owner, Term: log.Term(), Handed: handed, Short: log.LeadsWithDoubt()})
	if !handed {
		c.step.Warn(j.id, "this peer continues the job, which peer %s owned until now (term %d)",
			state.Owner, log.Term())
	}
	c.outgoing.flush()
	j.session, j.log, j.roster = nil, log, log.Proclaim(detachedOwner{j})
	j.becomeOwner(state, uint64(log.Term()), log)
	return true
}

// Yield turns this peer from a job's owner into one of its executors. The processes here note their
// refs, so that they can tell the next owner.
func (h failoverHost) Yield(id model.JobID, to string, session *failover.Session) {
	c, j := h.c, h.c.jobs[id]
	for _, p := range c.sortedProcs() {
		switch {
		case p.job != j:
		case p.peer != nil:
			p.forget()
		case j.own.State.Proc(p.id) != nil:
			p.refs = j.own.State.Proc(p.id).Holds()
		}
	}
	for _, p := range c.peerOrder {
		p.forget(j)
	}
	for object := range j.own.Freeing() { // Only the next owner can have them deleted now.
		session.StillHas(object)
	}
	j.own.Close()
	for _, cl := range j.classes {
		cl.own, cl.placed = nil, nil
	}
	j.own, j.roster, j.log, j.session = nil, nil, nil, session
	j.owner = &peer{c: c, id: to, down: true} // It is believed only once it has won the election: see Move.
	j.run.SetOwner(to)
	c.emit(&msg.JobMoved{Job: id, Owner: to})
}

func (h failoverHost) Close(id model.JobID, reason string, force bool) {
	if j := h.c.liveJob(id); j != nil {
		for _, p := range h.c.peerOrder {
			delete(p.opened, id) // it is not over for them
		}
		j.leave(reason, force)
	}
}

func (h failoverHost) End(id model.JobID) {
	j := h.c.liveJob(id)
	if j != nil && j.own != nil {
		j.own.ClearDisks()
	}
	switch {
	case j == nil:
	case j.ending != nil:
		j.end(j.ending.Reason, j.ending.Force)
	default:
		j.end(replica.ErrEnded.Error(), false)
	}
}

// Move gives a job that runs here another owner. The numbers of classes were the old owner's, so
// the classes are matched anew by their definitions.
func (h failoverHost) Move(id model.JobID, owner string) {
	j := h.c.jobs[id]
	j.owner.forgetClasses(j)
	j.owner, j.unbound = h.c.peers[owner], map[string][]*classHere{}
	j.owner.undefine(j)
	for _, cl := range j.classes {
		if def := string(cl.spec.Def); def != "" && cl.spec.Class&ownClass != 0 {
			j.unbound[def] = append(j.unbound[def], cl)
		}
	}
	j.run.SetOwner(owner)
	h.c.outgoing.flush()
	j.private.OwnerChanged()
	h.c.emit(&msg.JobMoved{Job: id, Owner: owner})
}

func (h failoverHost) Attempts(id model.JobID) []msg.Mark { return h.c.jobs[id].attempts() }

func (h failoverHost) HasActors(id model.JobID) bool { return h.c.jobs[id].run.HasActors() }

func (h failoverHost) HasDriver(id model.JobID) bool { return h.c.procs[h.c.jobs[id].driver] != nil }

// detachedOwner is a job that this peer owns, as package failover sees it.
type detachedOwner struct{ *jobHere }

// Joined notes whether a peer has the job open. If it has, the job's processes there get records
// here.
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
	for _, known := range j.own.State.ProcsAt(peer) {
		if j.c.procs[known.ID] == nil && p.procs < maxTheirProcs {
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

// Lose gives up what the job has at a peer, and warns the driver if tasks or objects are affected.
func (j detachedOwner) Lose(peer, reason string) {
	j.forgetProcsAt(peer)
	s, p := j.own.State, j.c.presence.Get(peer)
	leaves := p.TookLeave || (p.Alive() && p.Drains)
	if !leaves && (len(s.GivenTo(peer)) > 0 || p.Gone() && len(s.CopiesAt(peer)) > 0) {
		j.c.step.Warn(j.id, peerGone, peer, reason)
	}
	if p.Drains {
		reason = job.Drained
	}
	j.own.Lose(peer, reason)
}

// Absent has the job stop waiting for what can run elsewhere, and warns the driver if the peer had
// tasks.
func (j detachedOwner) Absent(peer, reason string) {
	had := len(j.own.State.GivenTo(peer))
	j.own.Absent(peer, reason)
	if had > 0 {
		j.c.step.Warn(j.id, "peer %s is unreachable (%s): tasks with retries run again elsewhere, and its other "+
			"tasks and actors are waited for up to %s; what they print meanwhile is only in raygo logs %s",
			peer, reason, j.c.step.Grace, j.id)
	}
}

func (j detachedOwner) Questions(peer string) []msg.Request { return j.own.Questions(peer) }

func (j detachedOwner) Keepers(voters []string) { j.own.Keepers(voters) }

// Hear applies a message that package failover passes on. Awaits, Inventory and Saved come from any
// peer. All else is what this peer had sent to the last owner, before it became the owner itself.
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
		j.procLeft(m)
	case *msg.Submit:
		j.c.classes[m.Class].own.Submit(m)
	case msg.Request:
		j.own.Request(m)
	default:
		j.c.hear(peer, m)
	}
}
