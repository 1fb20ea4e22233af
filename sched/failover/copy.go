package failover

import (
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/job"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sched/replica"
)

// closed is how far a session has been heard once the owner has given it up.
const closed = math.MaxUint64

// GivenUp is the reason of the one JobOver that does not say that a detached job is over. It is part of
// the protocol.
const GivenUp = "its owner had declared this peer dead"

// ownMark is the mark of an owner. No session has its number, so what an owner had is lost with it.
var ownMark = replica.Mark{Session: math.MaxUint64, N: closed}

// Copy is a job's log at this peer, and the state that it leads to.
type Copy struct {
	f     *Jobs
	id    raygo.JobID
	log   *replica.Log
	state *job.State

	touched bool
	recheck bool // peers, members or deadlines have changed
	timer   time.Time
	write   uint64 // that the log waits for

	// While this peer owns the job:
	elected   bool // and has not begun yet
	owner     Owner
	executors map[string]*executor
	announced msg.Owns
	unlisted  []string  // peers that have not said which tasks they have from earlier owners
	closedBy  time.Time // those that have closed the job instead run none from then on
}

// executor is a peer that has the job open, or may have.
type executor struct {
	joined    bool
	committed bool      // the log has its session
	absent    bool      // it is late, and is waited for all the same: see Owner.Absent
	until     time.Time // it must have joined by then
}

func (f *Jobs) newCopy(id raygo.JobID) *Copy {
	c := &Copy{f: f, id: id, executors: map[string]*executor{}, recheck: true}
	f.copies[id] = c
	c.touch()
	return c
}

// Start begins the log of a new job that this peer owns, in term 1.
func (f *Jobs) Start(id raygo.JobID, state *job.State, owner Owner) *Copy {
	c := f.newCopy(id)
	c.state, c.owner = state, owner
	c.log = replica.Start(host{c}, f.self, f.step.Now)
	c.log.SetHeard(f.self, ownMark)
	c.adoptRoster()
	return c
}

// touch returns the log, and has it run at the end of the step.
func (c *Copy) touch() *replica.Log {
	if !c.touched {
		c.touched, c.f.touched = true, append(c.f.touched, c)
	}
	return c.log
}

// Append adds an entry that the owner applies.
func (c *Copy) Append(e job.Entry) { c.log.Batch = job.Append(c.touch().Batch, e) }

// Hold calls release once all entries so far are committed.
func (c *Copy) Hold(release func()) { c.touch().Hold(release) }

// End ends the job for good, if this peer still owns it. Core.End follows once that is committed. Until
// then the job goes on, since another owner may.
func (c *Copy) End() {
	if c.owner != nil {
		c.touch().End()
	}
}

// Term is the term in which this peer owns the job, or 0.
func (c *Copy) Term() uint32 { return uint32(c.log.Term()) }

// Stalled reports whether the owner cannot commit now.
func (c *Copy) Stalled() bool { return c.announced.Stalled }

// State returns the job as far as this copy knows it, which may be nil, and an owner in reach that is not
// known to be stalled.
func (c *Copy) State() (s *job.State, owner string) {
	if c.Term() != 0 && !c.log.CanCommit() {
		return c.state, ""
	}
	return c.state, c.log.Leader()
}

// View describes a copy of a log. Its lists leave this peer out.
type View struct {
	Job        raygo.JobID
	Owner      string   // empty if none is in reach
	Stalled    bool     // this peer owns the job and cannot commit
	CanMove    bool     // some peer in reach could own it, now or with a copy of the log
	Voters     []string // have the whole log
	Joining    []string // are getting it
	Successors []string // voters that are in reach and stay
	WaitsFor   []string // voters out of reach, if there can be no owner without them

	// The job as far as this copy knows it.
	Info                      []byte
	Pending, Finished, Failed int
}

// View describes the copy.
func (c *Copy) View() View {
	v := View{
		Job: c.id, Owner: c.log.Leader(), Stalled: c.Term() != 0 && !c.log.CanCommit(), WaitsFor: c.log.WaitsFor(),
	}
	if s := c.state; s != nil {
		v.Info, v.Pending, v.Finished, v.Failed = s.Info, s.Load.Calls, s.Finished, s.Failed
	}
	candidates := c.f.candidates(c.id)
	v.CanMove = len(candidates) > 0
	for _, m := range c.log.Members() {
		switch {
		case m.Peer == c.f.self:
		case !m.Voter:
			v.Joining = append(v.Joining, m.Peer)
		default:
			if v.Voters = append(v.Voters, m.Peer); slices.Contains(candidates, m.Peer) {
				v.Successors = append(v.Successors, m.Peer)
			}
		}
	}
	return v
}

// run runs the log, and reports whether that may have given the rest of the core work.
func (c *Copy) run() bool {
	f := c.f
	c.log.Run(f.step.Now)
	if err := c.log.Err(); err != nil {
		c.drop(err)
		return true
	}
	if c.elected {
		c.takeOver()
	}
	if s := f.sessions[c.id]; s != nil && len(s.offers) > 0 {
		s.choose()
	}
	changed := c.recheck
	if c.recheck = false; changed && c.owner != nil {
		c.announce()
		c.loseAbsent()
		c.owner.Keepers(c.View().Voters)
	}
	c.wake(c.log.Next())
	return changed
}

func (c *Copy) wake(at time.Time) {
	if !at.IsZero() && (c.timer.IsZero() || at.Before(c.timer)) {
		c.timer = at
		c.f.timers.Push(at, c.id)
	}
}

func (c *Copy) drop(why error) {
	f := c.f
	delete(f.copies, c.id)
	if f.disk {
		f.step.Emit(&msg.WriteLog{Job: c.id})
	}
	switch {
	case errors.Is(why, replica.ErrEnded):
		f.core.End(c.id)
	case !errors.Is(why, replica.ErrDismissed):
		f.step.Emit(&msg.Warn{Job: c.id, Text: "this peer drops its copy of the job: " + why.Error()})
	}
}

func (c *Copy) peerChanged(peer string) {
	c.touch().PeerChanged(peer)
	c.recheck = true
}

// takeOver makes this peer the owner. It rejoins itself as any executor would.
func (c *Copy) takeOver() {
	f := c.f
	s, mark := f.sessions[c.id], c.log.Heard(f.self)
	if s != nil && !s.canResume(mark) {
		f.core.Close(c.id, "its last owner had declared this peer dead", false)
		s = nil
	}
	if c.owner = f.core.Own(c, c.state); c.owner == nil {
		return
	}
	c.elected, c.recheck, c.unlisted = false, true, c.log.Senders()
	delete(f.sessions, c.id)
	if s == nil || s.id != mark.Session && mark.Session != 0 {
		c.owner.Lose(f.self, "it has reopened the job")
	}
	if s != nil {
		s.repeat(mark, func(_ uint64, m msg.Message) { c.owner.Hear(f.self, m) })
	}
	c.listed(f.self)
	c.touch().SetHeard(f.self, ownMark)
}

// Proclaim tells every peer about a new owner. It must come before all else that the owner says.
func (c *Copy) Proclaim() {
	f := c.f
	for _, peer := range slices.Concat(c.state.Peers(), slices.Sorted(maps.Keys(f.links))) {
		if peer != f.self {
			c.await(peer)
		}
	}
	c.announce()
}

// await gives a peer time to rejoin.
func (c *Copy) await(peer string) {
	if x := c.executors[peer]; x == nil || x.joined {
		c.executors[peer] = &executor{until: c.f.step.Now.Add(rejoinWait)}
		c.wake(c.executors[peer].until)
	}
}

// Greet tells a peer who owns the job.
func (c *Copy) Greet(peer string) {
	if c.executors[peer] == nil {
		c.await(peer)
	}
	m, mark := c.announced, c.log.Heard(peer)
	m.Job, m.Term, m.Session, m.Heard = c.id, c.Term(), mark.Session, mark.N
	c.f.send(peer, &m)
}

// announce tells the executors when the term, the followers or the owner's standing have changed.
func (c *Copy) announce() {
	v, was := c.View(), c.announced
	now := msg.Owns{Job: c.id, Term: c.Term(), Followers: slices.Concat(v.Voters, v.Joining), Stalled: v.Stalled}
	if now.Term != was.Term || !slices.Equal(now.Followers, was.Followers) {
		c.f.step.Emit(&msg.JobFollowed{Job: c.id, Term: now.Term, Followers: now.Followers})
	} else if now.Stalled == was.Stalled {
		return
	}
	c.announced = now
	for _, peer := range slices.Sorted(maps.Keys(c.executors)) {
		if x := c.executors[peer]; was.Stalled && !x.joined {
			x.absent, x.until = false, c.f.step.Now.Add(rejoinWait)
		}
		c.Greet(peer)
	}
}

// loseAbsent gives up executors that are dead or late. An owner that is cut off judges nobody.
func (c *Copy) loseAbsent() {
	for _, peer := range slices.Sorted(maps.Keys(c.executors)) {
		x := c.executors[peer]
		dead, late := c.f.verdicts[peer] >= replica.Dead, !c.f.step.Now.Before(x.until)
		switch waits := c.waitsFor(peer); {
		case x.joined || c.Stalled():
		case dead && !waits:
			c.lose(peer, "it is dead")
		case late && x.absent:
			c.lose(peer, "it has been unreachable for "+msg.MaxAbsence.String())
		case late && !waits:
			c.lose(peer, "it has not answered for "+rejoinWait.String())
		case (dead || late) && !x.absent:
			x.absent, x.until = true, x.until.Add(msg.MaxAbsence-rejoinWait)
			c.wake(x.until)
			c.owner.Absent(peer, "it does not answer")
		default:
			c.wake(x.until)
		}
	}
}

// waitsFor reports whether a silent peer is given MaxAbsence to come back. That is for the sake of actors,
// and of no use without a session that can go on.
func (c *Copy) waitsFor(peer string) bool {
	mark := c.log.Heard(peer)
	return !c.state.Plain() && !c.f.isGone(peer) && mark.Session != 0 && mark.N != closed
}

func (c *Copy) lose(peer, reason string) {
	delete(c.executors, peer)
	if mark := c.log.Heard(peer); mark.Session != 0 {
		c.touch().SetHeard(peer, replica.Mark{Session: mark.Session, N: closed})
	}
	c.owner.Lose(peer, reason)
}

// rejoin handles a peer's answer to Owns.
func (c *Copy) rejoin(peer string, session uint64) {
	mark := c.log.Heard(peer)
	switch {
	case session == 0:
		if c.Repeats(peer) {
			c.listed(peer)
			c.closedBy = c.f.step.Now.Add(closeWait)
		}
		c.lose(peer, "it no longer has the job")
		c.owner.Joined(peer, false)
		return
	case session == mark.Session && mark.N == closed:
		c.f.send(peer, &msg.JobOver{Job: c.id, Reason: GivenUp, Force: true})
		c.owner.Joined(peer, false)
		return
	case session != mark.Session:
		if mark.Session != 0 {
			c.owner.Lose(peer, "it has reopened the job")
		}
		c.touch().SetHeard(peer, replica.Mark{Session: session})
	}
	c.admit(peer)
	c.expectList(peer)
	c.owner.Joined(peer, true)
}

func (c *Copy) admit(peer string) {
	x := &executor{joined: true}
	c.executors[peer] = x
	c.Hold(func() { x.committed = true })
}

// Joined reports whether a peer has accepted this owner, on its present link.
func (c *Copy) Joined(peer string) bool {
	return c != nil && c.executors[peer] != nil && c.executors[peer].joined
}

// Serves reports whether a peer has accepted this owner and has no reason to look for another.
func (c *Copy) Serves(peer string) bool { return c.Joined(peer) && !c.Stalled() }

func (c *Copy) hear(peer string, m msg.Message) {
	if c.Joined(peer) {
		c.owner.Hear(peer, m)
		if list, ok := m.(*msg.Inventory); ok && list.Last {
			c.listed(peer)
		}
	}
}

// accept reports whether number n is the next of a peer's session, and counts it if so.
func (c *Copy) accept(peer string, n uint64) bool {
	if !c.Joined(peer) || n != c.log.Heard(peer).N+1 {
		return false
	}
	session := c.log.Heard(peer).Session
	c.touch().SetHeard(peer, replica.Mark{Session: session, N: n})
	if n%ackEvery == 0 {
		c.Hold(func() { c.f.send(peer, &msg.Committed{Job: c.id, Session: session, N: n}) })
	}
	return true
}

// host is a Copy as its log sees it.
type host struct{ *Copy }

func (h host) Reset()               { h.state = job.New(h.id) }
func (h host) Apply(b []byte) error { return h.state.Replay(b) }
func (h host) Lead()                { h.elected = true }
func (h host) MembersChanged()      { h.recheck = true }

// Candidates leaves out the peers that could not read the log.
func (h host) Candidates() []string {
	peers := h.f.candidates(h.id)
	if h.state == nil || h.state.Plain() {
		return peers
	}
	return slices.DeleteFunc(peers, func(peer string) bool { return h.f.links[peer].older })
}

// Older says that a peer in reach lacks msg.FeatureActors.
func (f *Jobs) Older(peer string) { f.links[peer].older = true }

func (h host) Health(peer string) replica.Health {
	switch l := h.f.links[peer]; {
	case l == nil && h.Patience(peer) > 0:
		return replica.Down
	case l == nil:
		return max(replica.Down, h.f.verdicts[peer])
	case l.leaving:
		return replica.Leaving
	}
	return replica.Up
}

// Patience delays the election while a silent owner has actors of its own, which would end with its term.
func (h host) Patience(peer string) time.Duration {
	if h.state != nil && h.state.Owner == peer && !h.f.isGone(peer) && h.state.HasActorsAt(peer) {
		return msg.MaxAbsence
	}
	return 0
}

func (h host) Send(peer string, m *replica.Message) {
	if m.Invites && h.owner != nil {
		h.f.core.Open(h.id, peer) // a follower needs the program too
	}
	h.f.send(peer, &msg.Replica{Job: h.id, Log: *m})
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
		if b = job.Append(b, e); cap(b)-len(b) < len(b)/16 {
			b = slices.Grow(b, len(b)) // append grows by a quarter, and would copy everything five times
		}
	}
	return b
}

// Resign closes the job here. The owner's own processes go with it: their requests had no numbers.
func (h host) Resign() {
	if errors.Is(h.log.Err(), replica.ErrEnded) { // drop ends the job
		h.owner = nil
		return
	}
	if last := h.announced; h.owner != nil {
		for _, peer := range slices.Sorted(maps.Keys(h.f.links)) { // any may be about to rejoin
			mark := h.log.Heard(peer)
			last.Stalled, last.Session, last.Heard = true, mark.Session, mark.N
			h.f.send(peer, new(last))
		}
	}
	clear(h.executors)
	owned := h.owner != nil
	h.owner, h.elected, h.announced, h.recheck = nil, false, msg.Owns{}, true
	if owned {
		h.f.core.Close(h.id, "another peer has taken it over", false)
	}
}
