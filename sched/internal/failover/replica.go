package failover

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/replica"
	"github.com/raygo/raygo/sched/internal/job"
)

// Replica is a job's log at this peer, and the state that it leads to.
type Replica struct {
	f   *Jobs
	id  model.JobID
	log *replica.Log

	// state is what the log's entries lead to. At the owner it includes entries that are not
	// committed yet. It is nil at a new follower until the first snapshot has come.
	state *job.State

	// touched is true while the copy is in Jobs.touched, to be run at the end of the step.
	touched bool

	// recheck says that peers, members or deadlines have changed, so that the owner must review its
	// executors at the next run.
	recheck bool

	// timer is the earliest time for which the copy has a timer set, or zero.
	timer time.Time

	// write is the number of the last WriteLog. Only a LogWritten with that number lets the log go
	// on.
	write uint64

	// elected is true from this peer's election until it has taken the job over, which may have to
	// wait for the job to close here. forced says that it leads without a majority, on a person's
	// order, so the copy may lack committed entries.
	elected bool
	forced  bool

	// leaseRenewed is the last known moment at which the lease of the job's script may have been renewed, other
	// than by a link to this peer: see scripts.go.
	leaseRenewed time.Time

	// keepUntil is the end of the handOverPause after this peer's last failed handover.
	keepUntil time.Time

	// lastLeader is the last peer that was known to lead the log. elections has the times of the latest ones that
	// replaced a leader out of reach, at most maxEarlyElections.
	lastLeader string
	elections  []time.Time

	// roster is set exactly while this peer owns the job. The fields below matter only then.
	roster *Roster

	// runsScript says that the job's script was last placed at this peer.
	runsScript bool

	// stalledSince is when the owner last became unable to commit. backSince is when it last got its majority back
	// after more than warnAfter, also as a follower.
	stalledSince, backSince time.Time

	// tookOver is when this peer took the job over from formerOwner. Both are zero at the job's first owner.
	tookOver    time.Time
	formerOwner string

	// held queues the actions that wait for a commit while the job ends with its owner: see Hold. They are kept here,
	// and not in the log, so that they can be released if the followers die. released counts those that
	// have left the queue.
	held     []func()
	released int

	// unlisted are the peers that have not yet said which tasks they have from earlier owners.
	unlisted []string

	// closedBy is when the workers of those peers that have closed the job instead have surely
	// ended.
	closedBy time.Time
}

// newReplica makes the record of a job's log. The caller must set its log.
func (f *Jobs) newReplica(id model.JobID) *Replica {
	c := &Replica{f: f, id: id, recheck: true}
	f.copies[id] = c
	delete(f.damaged, id)
	c.scheduleRun()
	return c
}

// StartLog has followers keep the job's log, which begins with the present state.
func (r *Roster) StartLog() *Replica {
	f := r.f
	c := f.newReplica(r.id)
	c.state, c.roster = r.state, r
	c.state.ChangeMode(job.LogBegins)
	if f.transient {
		c.state.ChangeMode(job.OwnerMayChange)
	}
	c.log = replica.Start(host{c}, f.self, f.step.Now)
	c.SetHeard(f.self, noSelfSession)
	heard, _ := r.marks.(unlogged)
	for _, peer := range slices.Sorted(maps.Keys(heard)) {
		c.SetHeard(peer, heard[peer])
	}
	r.replica, r.marks = c, c
	for _, peer := range r.sortedPeers() {
		if r.Joined(peer) {
			r.admit(peer)
		}
	}
	c.announce()
	return c
}

// Heard says how many of a peer's numbered messages the log has applied, and of which session.
func (c *Replica) Heard(peer string) replica.AppliedSeq { return c.log.Heard(peer) }

// SetHeard moves that mark, in one batch with the entries that the peer's messages have caused.
func (c *Replica) SetHeard(peer string, mark replica.AppliedSeq) {
	c.scheduleRun()
	c.log.SetHeard(peer, mark)
}

// scheduleRun has the log run at the end of the step. Every change of the log needs that.
func (c *Replica) scheduleRun() {
	if !c.touched {
		c.touched, c.f.touched = true, append(c.f.touched, c)
	}
}

// End ends the job for good, if this peer still owns it. Core.End follows once that is committed. Until
// then the job goes on, since another owner may.
func (c *Replica) End() {
	if c.roster != nil {
		c.roster.isEnding = true
		c.scheduleRun()
		c.log.End()
	}
}

// Term is the Raft term in which this peer owns the job, or 0 if it does not.
func (c *Replica) Term() uint32 { return uint32(c.log.Term()) }

// LeadsWithDoubt reports whether the log may have lost committed entries in a power cut.
func (c *Replica) LeadsWithDoubt() bool { return c.log.LeadsWithDoubt() }

// WasHandedOver reports whether the last owner stays one of the job's executors.
func (c *Replica) WasHandedOver() bool { return c.log.Heard(c.state.Owner) != noSelfSession }

// Stalled reports whether the owner cannot commit now.
func (c *Replica) Stalled() bool { return c.roster != nil && c.roster.announced.Stalled }

// State returns the job as far as this copy knows it, which may be nil, and an owner in reach that is not
// known to be stalled.
func (c *Replica) State() (s *job.State, owner string) {
	if c.Term() != 0 && !c.log.CanCommit() {
		return c.state, ""
	}
	return c.state, c.log.Leader()
}

// View describes a copy of a log. Its lists leave this peer out.
type View struct {
	Job model.JobID

	// Owner is the peer that leads the log, or "" if none is in reach.
	Owner string

	// UnreachableOwner is the job's last owner, if that is out of reach and is waited for.
	UnreachableOwner string

	// Stalled says that this peer owns the job and cannot commit.
	Stalled bool

	// Votes says that this peer is a voter.
	Votes bool

	// CanMove says that some peer in reach could own the job, now or once it has a copy of the log.
	CanMove bool

	// Voters have the whole log, and the peers in Joining are still getting it. Successors are the
	// voters to which the job could be handed over now, the best first.
	Voters     []string
	Joining    []string
	Successors []string

	// WaitsFor are the voters out of reach, if there can be no owner without them.
	WaitsFor []string

	// LastTerm and LastIndex are the position of the copy's last entry.
	LastTerm, LastIndex uint64

	// The job as far as this copy knows it.
	Info                      []byte
	Pending, Finished, Failed int
}

// View describes the copy.
func (c *Replica) View() View {
	v := View{
		Job: c.id, Owner: c.log.Leader(), Stalled: c.Term() != 0 && !c.log.CanCommit(), WaitsFor: c.log.WaitsFor(),
	}
	if s := c.state; s != nil {
		v.Info, v.Pending, v.Finished, v.Failed = s.Info, s.Load.Calls, s.Finished, s.Failed
		if s.Owner != c.f.self && c.f.peers.Get(s.Owner).WaitedFor() {
			v.UnreachableOwner = s.Owner
		}
	}
	v.LastTerm, v.LastIndex = c.log.Position()
	isCandidate := c.mayOwn
	v.CanMove = c.f.countLinks(1, isCandidate) > 0
	if !v.CanMove && !c.f.transient {
		others := host{c}.Candidates()
		v.CanMove, isCandidate = len(others) > 0, func(peer string) bool { return slices.Contains(others, peer) }
	}
	for _, m := range c.log.Members() {
		switch {
		case m.Peer == c.f.self:
			v.Votes = m.Voter
		case !m.Voter:
			v.Joining = append(v.Joining, m.Peer)
		default:
			v.Voters = append(v.Voters, m.Peer)
			if isCandidate(m.Peer) {
				v.Successors = append(v.Successors, m.Peer)
			}
		}
	}
	c.rank(v.Successors)
	return v
}

// run runs the log, and reports whether that may have given the rest of the core work.
func (c *Replica) run() bool {
	f := c.f
	c.log.SetLazy(c.roster != nil && c.Mode().EndsWithOwner())
	c.log.Run(f.step.Now)
	if err := c.log.Err(); err != nil {
		c.drop(err)
		return true
	}
	c.noteLeader()
	if c.elected {
		c.takeOver()
	}
	c.yieldIfDue()
	if c.roster != nil {
		c.reviewReplaceable()
	}
	if s := f.sessions[c.id]; s != nil && len(s.offers) > 0 {
		s.choose()
	}
	if c.roster == nil && !c.elected && c.Term() != 0 && !c.log.HandsOver() {
		c.scheduleRun()
		c.log.Depose(c.log.Term() + 1) // The handover has failed, and only a new term has an owner.
		c.keepUntil = f.step.Now.Add(handOverPause)
	}
	stallIsOver := c.Stalled() && c.log.CanCommit() && !c.awaitsVoters()
	changed := c.recheck || stallIsOver
	c.recheck = false
	if r := c.roster; changed && r != nil {
		c.announce()
		c.preferFollower()
		for _, peer := range r.sortedPeers() {
			r.checkLiveness(peer)
		}
		r.owner.Keepers(c.View().Voters)
	}
	if c.roster != nil && c.Mode().EndsWithOwner() && c.reviewQuorum() {
		changed = true
	}
	c.wake(c.log.Next())
	return changed
}

// wake sets a timer to run the copy at a time, unless that is zero or an earlier one is set.
func (c *Replica) wake(at time.Time) {
	if !at.IsZero() && (c.timer.IsZero() || at.Before(c.timer)) {
		c.timer = at
		c.f.timers.Push(at, c.id)
	}
}

// drop forgets a copy whose log has closed, and has it deleted from disk or set aside. If the log says
// that the job is over, the job ends here too.
func (c *Replica) drop(why error) {
	f := c.f
	delete(f.copies, c.id)
	if f.disk {
		f.step.Emit(&msg.WriteLog{Job: c.id, Damaged: replica.IsDamage(why)})
	}
	if f.disk && f.sessions[c.id] != nil && !errors.Is(why, replica.ErrEnded) {
		f.step.Emit(&msg.Save{Job: c.id, List: true}) // The files go with the log, and the owner may count on some.
	}
	if !replica.IsDamage(why) {
		f.closed = appendLatest(f.closed, c.id)
	}
	switch {
	case errors.Is(why, replica.ErrEnded):
		f.noteEnd(c.id)
		c.endJob()
	case replica.IsDamage(why):
		f.noteDamaged(c.id)
		f.step.Emit(&msg.Warn{Job: c.id, Text: "this peer sets its copy of the job aside: " + why.Error()})
	}
}

// noteDamaged remembers why this peer lacks the log of a job.
func (f *Jobs) noteDamaged(id model.JobID) {
	if len(f.damaged) < maxCopies {
		f.damaged[id] = true
	}
}

// endJob ends the job here, as its log says. A program that is cut off from the owner has lost its job by
// that, and is told the same as at a peer without a copy.
func (c *Replica) endJob() {
	s := c.f.sessions[c.id]
	isCutOff := s != nil && !s.joined
	mayHaveProgram := c.state == nil || c.Mode() == job.Movable
	if isCutOff && mayHaveProgram {
		c.f.core.Close(c.id, endedMeanwhile, false)
		return
	}
	c.f.core.End(c.id)
}

// written takes the disk's answer to a write.
func (c *Replica) written(e *msg.LogWritten) {
	switch {
	case e.Write != c.write:
	case e.Fails:
		c.log.WriteFails()
	default:
		c.scheduleRun()
		c.log.Written()
	}
}

// peerChanged tells the log that a peer's link or traits have changed, and has the executors reviewed.
func (c *Replica) peerChanged(peer string) {
	if c.f.links[peer] == nil && peer == c.log.Leader() { // Until now, the script may have run by this copy's vote.
		c.scriptMayRunFrom(c.f.step.Now)
	}
	c.scheduleRun()
	c.log.PeerChanged(peer)
	c.recheck = true
}

// Serves reports whether a peer has accepted this owner and has no reason to look for another.
func (c *Replica) Serves(peer string) bool { return c.roster.Joined(peer) && !c.Stalled() }

// recover ends the wait of a copy whose other voters are gone for good. An outdated copy is
// dropped, and any other goes on without them.
func (c *Replica) recover(outdated bool) {
	switch {
	case len(c.log.WaitsFor()) == 0:
	case outdated:
		c.scheduleRun()
		c.log.Dismiss()
	default:
		c.forced = c.roster == nil
		c.scheduleRun()
		c.log.Force()
	}
}

// host is a Replica as its log sees it. It implements replica.Host and replica.Impatient, which document the methods.
type host struct{ *Replica }

func (h host) Reset() { h.state = job.New(h.id) }

func (h host) MayReplace(leader string) bool { return h.mayReplace(leader) }

func (h host) Lead() { h.elected = true }

// MembersChanged has the executors reviewed.
func (h host) MembersChanged() { h.recheck = true }

// Apply takes a batch. One of a lazy log may be a whole snapshot.
func (h host) Apply(batch []byte) error {
	if job.IsSnapshot(batch) {
		h.Reset()
	}
	return h.state.Replay(batch)
}

func (h host) Send(peer string, m *replica.Message) {
	if m.Invites && h.roster != nil {
		h.f.core.Open(h.id, peer) // a follower needs the program too
	}
	h.f.send(peer, &msg.Replica{Job: h.id, Log: *m, VouchAge: h.leaseAge()})
}

func (h host) Write(r *replica.Record) bool {
	if h.f.disk {
		h.f.writes++
		h.write = h.f.writes
		h.f.step.Emit(&msg.WriteLog{Job: h.id, Write: h.write, Record: r})
	}
	return !h.f.disk
}

func (h host) Snapshot() (b []byte) {
	for e := range h.state.Snapshot() {
		b = job.Append(b, e)
		if cap(b)-len(b) < len(b)/16 {
			b = slices.Grow(b, len(b)) // append grows by a quarter, and would copy everything five times
		}
	}
	return b
}
