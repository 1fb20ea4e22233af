package failover

import (
	"maps"
	"math"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/replica"
	"github.com/raygo/raygo/sched/internal/job"
)

// firstTerm is the term in which every job begins. A job without a log never has another.
const firstTerm = 1

// expiredSeq is the N of a session's mark once the owner has given that session up. No message can
// follow it.
const expiredSeq = math.MaxUint64

// DeclaredDead is the reason of the one JobOver that does not say that a job is over. It is part of the protocol.
const DeclaredDead = "its owner had declared this peer dead"

// Roster is the owner's side of a job's sessions. Every job has one, for as long as this peer owns it.
type Roster struct {
	f     *Jobs
	id    model.JobID
	owner Owner
	state *job.State

	// executors has the other peers that have the job open, or may have.
	executors map[string]*executor

	// announced is what the executors were last told about the term, the followers and whether the
	// owner can commit.
	announced msg.Owns

	// marks says how many messages of each session the owner has applied. replica is the job's log, or
	// nil if it has no followers. Once there is a log the marks are kept in it, so that the next
	// owner knows them.
	marks   marks
	replica *Replica

	self selfSession

	// isEnding says that the log was asked to end the job.
	isEnding bool

	// successor is the peer to which the job is handed over as soon as self has caught up, or "".
	successor string

	// scriptPeer is the last peer that has asked for the job because it runs its script, or "".
	scriptPeer string
}

// marks keeps, for each peer, its session and the number of its last message that the owner has applied.
type marks interface {
	Heard(peer string) replica.AppliedSeq
	SetHeard(peer string, mark replica.AppliedSeq)
}

// unlogged has the marks of a job without a log.
type unlogged map[string]replica.AppliedSeq

func (u unlogged) Heard(peer string) replica.AppliedSeq          { return u[peer] }
func (u unlogged) SetHeard(peer string, mark replica.AppliedSeq) { u[peer] = mark }

// Start begins a job that this peer owns. No other peer keeps its log until [Roster.StartLog].
func (f *Jobs) Start(state *job.State, owner Owner) *Roster {
	id := state.ID
	r := &Roster{
		f: f, id: id, owner: owner, state: state, executors: map[string]*executor{}, marks: unlogged{},
		announced: msg.Owns{Job: id, Term: firstTerm, NoLog: true},
	}
	if f.transient {
		r.self.session = f.newSession(id, f.self)
		r.self.apply(begunWithJob)
	}
	f.rosters[id] = r
	delete(f.farewells, id)
	return r
}

func (r *Roster) mode() job.Mode { return r.state.Mode() }

// Close forgets the sessions. Executors that are out of reach ask when they are back.
func (r *Roster) Close() {
	if r.f.rosters[r.id] == r {
		delete(r.f.rosters, r.id)
	}
	clear(r.executors)
}

// Greeted lists the peers that were told of this owner and have not answered yet. They may have the job open.
func (r *Roster) Greeted() []string {
	return slices.DeleteFunc(r.sortedPeers(), r.Joined)
}

// IsGreeted reports whether a peer is among Greeted.
func (r *Roster) IsGreeted(peer string) bool { return r.executors[peer] != nil && !r.Joined(peer) }

// Opened begins a session with a peer that has just been sent JobOpen.
func (r *Roster) Opened(peer string) {
	r.greet(peer)
	if x := r.executors[peer]; x.state == greeted {
		x.state = opening
	}
}

// greet sends a peer Owns, which says who owns the job and which of the peer's messages were applied.
func (r *Roster) greet(peer string) {
	if r.executors[peer] == nil {
		r.executors[peer] = &executor{}
	}
	m, mark := r.announced, r.marks.Heard(peer)
	if r.mode().HasLog() || mark.N != expiredSeq { // Without a log, Owns with no session invites to a new one.
		m.Session, m.Heard = mark.Session, mark.N
	}
	r.f.send(peer, &m)
	r.expectAnswer(peer)
}

// expectAnswer gives up a faulty peer that keeps its link and does not answer a greeting.
func (r *Roster) expectAnswer(peer string) {
	x, l := r.executors[peer], r.f.links[peer]
	if l == nil || x.hasJoined() || r.marks.Heard(peer).Session == 0 {
		return
	}
	unanswered := func() bool { return r.executors[peer] == x && r.f.links[peer] == l }
	r.f.step.AfterIf(msg.DeadAfter(r.f.step.Grace), unanswered, func() {
		if r.mayExpire() {
			r.expire(peer, "it does not answer about this job")
		}
	})
}

// linked greets a peer on a new link, if it may have the job open.
func (r *Roster) linked(peer string) {
	hasSession := r.mode().HasLog() && r.marks.Heard(peer).Session != 0
	isNews := r.mode().HasLog() && r.announced.Term > firstTerm &&
		(r.f.isWorthTelling(peer) || slices.Contains(r.announced.Followers, peer))
	if r.executors[peer] != nil || hasSession || isNews {
		r.greet(peer)
	}
}

// unlinked notes that what was on its way to or from a peer is lost.
func (r *Roster) unlinked(peer string) {
	if x := r.executors[peer]; x != nil {
		r.executors[peer] = &executor{absence: min(x.absence, suspect)}
	}
	if r.self.session != nil {
		delete(r.self.session.offers, peer)
	}
}

func (r *Roster) sortedPeers() []string { return slices.Sorted(maps.Keys(r.executors)) }

// rejoin handles a Rejoin, which answers Owns, seeks an owner, or asks whether a session still counts.
func (f *Jobs) rejoin(from string, m *msg.Rejoin) {
	switch r := f.rosters[m.Job]; {
	case r != nil && m.Term == r.announced.Term:
		r.rejoin(from, m.Session)
	case m.Session == 0:
	case !m.NoLog:
		f.sought(from, m)
	case r == nil:
		f.send(from, &msg.JobOver{Job: m.Job, Session: m.Session, Reason: "it has ended at its owner"})
	case r.marks.Heard(from).Session != m.Session || r.marks.Heard(from).N == expiredSeq:
		f.send(from, &msg.JobOver{Job: m.Job, Session: m.Session, Reason: DeclaredDead, Force: true})
	}
}

// rejoin takes a peer's answer to the owner's call, which names the session that it has for the
// job, or 0. A known session goes on with its tasks. A new one means that the tasks of the old one
// are lost, and one that was declared dead is told to end.
func (r *Roster) rejoin(peer string, session uint64) {
	mark := r.marks.Heard(peer)
	switch {
	case session == 0:
		r.lacksJob(peer)
		return
	case session == mark.Session && mark.N == expiredSeq:
		r.f.send(peer, &msg.JobOver{Job: r.id, Reason: DeclaredDead, Force: true})
		r.owner.Joined(peer, false)
		return
	case !r.mode().HasLog() && r.executors[peer] == nil: // It was never told of the job.
		return
	case session != mark.Session:
		if mark.Session != 0 {
			r.owner.Lose(peer, "it has reopened the job")
		}
		r.marks.SetHeard(peer, replica.AppliedSeq{Session: session})
	}
	r.admit(peer)
	r.replica.expectList(peer)
	r.owner.Joined(peer, true)
}

// lacksJob handles a peer's answer that it does not have the job open.
func (r *Roster) lacksJob(peer string) {
	x := r.executors[peer]
	r.replica.closedAt(peer)
	r.expire(peer, "it no longer has the job")
	if x == nil || x.state != opening {
		r.owner.Joined(peer, false)
		return
	}
	// The peer sent this before it got the JobOpen, which it will answer separately.
	r.executors[peer] = &executor{state: opening}
	if !r.mode().HasLog() {
		r.greet(peer)
	}
}

// admit marks a peer as joined. Its bids count once the log has committed its session.
func (r *Roster) admit(peer string) {
	x := &executor{state: admitting}
	if r.mode().EndsWithOwner() {
		x.state = admitted
	}
	r.executors[peer] = x
	if r.mode().HasLog() {
		r.replica.Hold(func() { x.state = admitted })
	}
}

// Joined reports whether a peer has accepted this owner, on its present link.
func (r *Roster) Joined(peer string) bool {
	return r != nil && r.executors[peer] != nil && r.executors[peer].hasJoined()
}

// Admitting reports whether a peer's session is not committed yet. Its bids have to wait: see strays.go.
func (r *Roster) Admitting(peer string) bool {
	return r.Joined(peer) && r.executors[peer].state == admitting
}

// hear passes an Awaits or an Inventory of a joined peer to the owner, and drops that of any other.
func (r *Roster) hear(peer string, m msg.Message) {
	if !r.Joined(peer) {
		return
	}
	r.owner.Hear(peer, m)
	if list, ok := m.(*msg.Inventory); ok && list.Last && r.mode().HasLog() {
		r.replica.listed(peer)
	}
}

// accept reports whether a number is the next of a peer's session, and counts it if so.
func (r *Roster) accept(peer string, n *msg.Numbered) bool {
	if !r.Joined(peer) {
		return false
	}
	mark := r.marks.Heard(peer)
	if n.N != mark.N+1 {
		return false
	}
	mark.N++
	r.marks.SetHeard(peer, mark)
	if mark.N%ackEvery == 0 {
		r.confirm(peer, mark, n.Urgent)
	}
	return true
}

// confirm lets a peer forget its messages up to a mark, once no later owner can need them.
func (r *Roster) confirm(peer string, mark replica.AppliedSeq, urgent bool) {
	send := func() { r.f.send(peer, &msg.Committed{Job: r.id, Session: mark.Session, N: mark.N}) }
	switch {
	case !r.mode().HasLog(), urgent && r.announced.GoesOn:
		send()
	case urgent:
		r.replica.Hold(send)
	case !r.announced.GoesOn:
		r.replica.scheduleRun()
		r.replica.log.AfterCommit(send)
	}
}
