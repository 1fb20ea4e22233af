package failover

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/replica"
	"github.com/raygo/raygo/internal/timers"
	"github.com/raygo/raygo/sched/internal/job"
	"github.com/raygo/raygo/sched/internal/presence"
)

const (
	// electionWait is how long an executor allows for an election, once the owner is declared dead.
	electionWait = 30 * time.Second
	// warnAfter is how long a job waits for its owner or its majority before its programs are told
	// why.
	warnAfter = 3 * time.Second
	// ackEvery is the number of a session's messages between two Committed.
	ackEvery = 32
	// maxOutbox bounds the bytes that a session keeps to send again. Above it the job closes at
	// this peer.
	maxOutbox = 512 << 20
	// urgentAt is the size of those at which the session asks the owner for a commit.
	urgentAt = 64 << 20
	// haltAt is their size at which processes must make no more calls, while no owner is in reach.
	haltAt = 16 << 20
	// maxCopies bounds the logs at one peer. At the bound it turns invitations down.
	maxCopies = 1 << 13
	// partSize bounds the objects that one Inventory or Awaits names.
	partSize = 4096
)

// Core is the rest of the scheduler, as failover needs it.
type Core interface {
	// Open makes a job of this peer known to another, unless it is. That leads to Roster.Opened.
	Open(id model.JobID, peer string)
	// Own makes this peer the owner of a job, and calls Proclaim. It reports false while the job is
	// still closing here.
	Own(c *Replica, state *job.State) bool
	// Close ends a job at this peer alone. With force its tasks have no time to clean up.
	Close(id model.JobID, reason string, force bool)
	// End ends a job whose log has ended.
	End(id model.JobID)
	// Move gives another peer's job a new owner, or a new link to its owner.
	Move(id model.JobID, owner string)
	// Introduce tells a peer about a class, unless it knows it.
	Introduce(peer string, class msg.ClassID)
	// Attempts lists the tasks of a job that this peer's executor has.
	Attempts(id model.JobID) []msg.Mark
	// HasActors reports whether it has an actor of the job that is no proxy.
	HasActors(id model.JobID) bool
	// HasDriver reports whether the program that started the job is connected to it.
	HasDriver(id model.JobID) bool
	// Holdings lists the bundles of a job that it has.
	Holdings(id model.JobID) []msg.Holding
	// Yield makes this peer an executor of a job that it has owned until now. Its processes go on.
	Yield(id model.JobID, to string, s *Session)
}

// Owner is a job that this peer owns. Peers may be this one.
type Owner interface {
	// Joined says whether a peer has the job open, with this peer as its owner.
	Joined(peer string, open bool)
	// Hear takes a message that a peer says again, or its Awaits, Inventory or Saved.
	Hear(peer string, m msg.Message)
	// Keepers names the other voters of the log, whenever they or their links have changed.
	Keepers(voters []string)
	// Questions returns requests for the answers that the processes at a peer still wait for.
	Questions(peer string) []msg.Request
	// Absent says that a peer is out of reach and is waited for. What can start again elsewhere does.
	Absent(peer, reason string)
	// Lose gives up the tasks, bytes and processes at a peer.
	Lose(peer, reason string)
}

// Jobs is all that one peer has of the sessions and logs of jobs.
type Jobs struct {
	step  *msg.Step
	peers *presence.Table
	core  Core
	self  string

	// disk says that this peer stores its logs, by the effect WriteLog. Otherwise they are only in
	// memory.
	disk bool

	// transient says that this peer's machine may go at any time.
	transient bool

	// links has the peers that can be reached now. A new link gets a new record.
	links map[string]*link
	// transients has those of them that are transient, so that no job has to read all links.
	transients map[string]bool

	// copies has the jobs whose log this peer keeps, rosters those that it owns, and sessions those
	// of other owners that it has open.
	copies   map[model.JobID]*Replica
	rosters  map[model.JobID]*Roster
	sessions map[model.JobID]*Session

	// damaged has the jobs whose logs were set aside here, up to maxCopies of them.
	damaged map[model.JobID]bool

	// farewells has the jobs that this peer has stopped owning within the last ownerWait.
	farewells map[model.JobID]*farewell

	// ended has the latest jobs whose log this peer has seen end, at most maxEnded.
	ended []model.JobID
	// closed has the latest jobs whose copy here was closed without damage, at most maxEnded.
	closed []model.JobID

	// touched has the copies that must run, and full the sessions whose outbox has passed
	// maxOutbox. Run empties both at the end of the step.
	touched []*Replica
	full    []*Session

	// timers says when the copy or the session of a job is due. Entries are never removed early, so
	// some are stale.
	timers timers.Heap[model.JobID]

	// writes and session are the last numbers that were given to a WriteLog and to a session.
	writes  uint64
	session uint64

	// stopped is true once this peer has given up its part in all logs, because it is shutting
	// down.
	stopped bool
}

// link is a peer in reach.
type link struct {
	Traits

	// number is the Numbered that has just come. It applies to the next message on this link, and
	// is nil otherwise.
	number *msg.Numbered

	// seeksUntil is how long the peer may be waiting for the next owner of some job: see seek.go.
	seeksUntil time.Time
}

// New makes the failover of a peer. Call PeerChanged whenever the table reports a change.
func New(cfg msg.Config, step *msg.Step, peers *presence.Table, core Core) *Jobs {
	return &Jobs{
		step: step, peers: peers, core: core, self: cfg.Self, disk: cfg.Disk, transient: cfg.Transient,
		links: map[string]*link{}, transients: map[string]bool{},
		copies: map[model.JobID]*Replica{}, rosters: map[model.JobID]*Roster{}, sessions: map[model.JobID]*Session{},
		farewells: map[model.JobID]*farewell{}, damaged: map[model.JobID]bool{},
	}
}

// send sends a message to a peer, or drops it if there is no link.
func (f *Jobs) send(peer string, m msg.Message) {
	if f.links[peer] != nil {
		f.step.Emit(&msg.Send{To: peer, Msg: m})
	}
}

// Stopped reports whether this peer has given up its part in all logs.
func (f *Jobs) Stopped() bool { return f.stopped }

// Copies returns the logs that this peer keeps, by job ID.
func (f *Jobs) Copies() []*Replica { return inOrder(f.copies) }

// inOrder returns the values of a map by job ID.
func inOrder[T any](m map[model.JobID]T) (all []T) {
	for _, id := range slices.SortedFunc(maps.Keys(m), func(a, b model.JobID) int {
		return bytes.Compare(a[:], b[:])
	}) {
		all = append(all, m[id])
	}
	return all
}

// PeerUp says that a peer is in reach, or that it has changed. The presence table must know it already.
func (f *Jobs) PeerUp(peer string, traits Traits) {
	if traits.Transient {
		f.transients[peer] = true
	}
	l := f.links[peer]
	if l != nil {
		l.IdleLink = traits.IdleLink // No log depends on that.
	}
	switch {
	case l == nil:
		f.links[peer] = &link{Traits: traits}
		for _, r := range inOrder(f.rosters) {
			r.linked(peer)
		}
		for _, s := range inOrder(f.sessions) {
			s.linked(peer)
		}
		for _, last := range inOrder(f.farewells) {
			if m := last.to[peer]; m != nil {
				f.send(peer, new(*m))
			}
		}
	case l.Traits == traits:
		return
	default:
		l.Traits = traits
	}
	for _, c := range f.Copies() {
		c.peerChanged(peer)
	}
}

// Leaving says that the drain of a peer in reach, or of this one, has begun or was undone.
func (f *Jobs) Leaving(peer string) {
	if l := f.links[peer]; l != nil {
		l.Leaving = f.step.Drains.Has(peer)
	}
	for _, c := range f.Copies() {
		c.scheduleRun()
		c.log.Review()
		c.recheck = true
	}
}

// PeerChanged acts on a change in the presence table for a peer without a link: the link has just ended,
// or the peer has become suspect or is gone.
func (f *Jobs) PeerChanged(peer string) {
	hadLink := f.links[peer] != nil
	delete(f.links, peer)
	delete(f.transients, peer)
	for _, c := range f.Copies() {
		c.peerChanged(peer)
	}
	for _, r := range inOrder(f.rosters) {
		if hadLink {
			r.unlinked(peer)
		}
		r.checkLiveness(peer)
	}
	for _, s := range inOrder(f.sessions) {
		if hadLink {
			s.followerChanged(peer)
		}
		s.peerChanged(f.peers.Get(peer))
	}
}

// Handle takes the events that are about failover alone, and reports whether ev is one.
func (f *Jobs) Handle(ev msg.Event) bool {
	switch e := ev.(type) {
	case *msg.LogFound:
		if len(e.Records) == 0 {
			f.noteDamaged(e.Job)
			break
		}
		c := f.newReplica(e.Job)
		c.scriptMayRunFrom(f.step.Now) // Renewals are not stored.
		c.log = replica.Restore(host{c}, e.Records)
		if e.Short {
			c.log.MayLackEntries()
		}
	case *msg.LogWritten:
		if c := f.copies[e.Job]; c != nil {
			c.written(e)
		}
	case *msg.HandOver:
		if c := f.copies[e.Job]; c != nil {
			c.handOver(e.To)
		}
	case *msg.ScriptRuns:
		f.sessions[e.Job].askForJob()
	case *msg.Recover:
		if c := f.copies[e.Job]; c != nil {
			c.recover(e.Outdated)
		}
	case *msg.Saved:
		f.saved(e)
	case *msg.Stopping:
		f.stop()
	default:
		return false
	}
	return true
}

// stop gives up this peer's part in all logs. Its goodbye lets the last other voter of each go on.
func (f *Jobs) stop() {
	told := map[string]bool{}
	for _, c := range f.Copies() {
		for _, m := range c.log.Members() {
			if !told[m.Peer] {
				told[m.Peer] = true
				f.send(m.Peer, &msg.Goodbye{})
			}
		}
	}
	f.stopped = true
	clear(f.copies)
	clear(f.rosters)
}

// Receive sees each message first. It reports whether the rest of the core should see it too.
func (f *Jobs) Receive(from string, message msg.Message) (pass bool) {
	l := f.links[from]
	if n := l.number; n != nil {
		l.number = nil
		return f.rosters[n.Job].accept(from, n)
	}
	switch m := message.(type) {
	case *msg.Numbered:
		l.number = m
	case *msg.Replica:
		f.replica(from, m)
	case *msg.Owns:
		f.owns(from, m)
	case *msg.Rejoin:
		f.rejoin(from, m)
	case *msg.ScriptRuns:
		f.copies[m.Job].followScript(from)
	case *msg.Awaits:
		f.rosters[m.Job].hear(from, m)
	case *msg.Inventory:
		f.rosters[m.Job].hear(from, m)
	case *msg.JobOver:
		f.sessions[m.Job].over(from, m)
		return m.Session == 0
	case *msg.Ownerless:
		f.sessions[m.Job].vouch(from)
	case *msg.Referral:
		f.sessions[m.Job].takeReferral(from, m)
	case *msg.Goodbye:
		f.peers.Goodbye(from)
	case *msg.Save:
		f.save(from, m)
	case *msg.Saved:
		if c := f.copies[m.Job]; c != nil && c.roster != nil {
			c.roster.owner.Hear(from, m)
		}
	case *msg.Committed:
		if s := f.sessions[m.Job]; s != nil && s.owner == from && s.id == m.Session {
			s.outbox.Commit(m.N)
		}
	default:
		return true
	}
	return false
}

// replica passes a message to its log. Only the job's owner can make this peer a follower.
func (f *Jobs) replica(from string, m *msg.Replica) {
	c := f.copies[m.Job]
	if f.stopped {
		return
	}
	if m.Log.Invites && (c == nil && len(f.copies) < maxCopies || c != nil && c.log.Replaces(&m.Log)) {
		if s := f.sessions[m.Job]; s == nil || s.owner != from {
			return // the invitation comes again
		}
		c = f.newReplica(m.Job)
		c.log = replica.Join(host{c}, &m.Log)
	}
	if c != nil {
		c.hearLeaseAge(m.VouchAge)
		c.scheduleRun()
		c.log.Receive(from, &m.Log)
	} else if answer := m.Log.Refusal(); answer != nil {
		answer.Damaged, answer.Closed = f.damaged[m.Job], slices.Contains(f.closed, m.Job)
		f.send(from, &msg.Replica{Job: m.Job, Log: *answer})
	}
}

// owns handles a peer's announcement that it owns a job.
func (f *Jobs) owns(from string, m *msg.Owns) {
	s := f.sessions[m.Job]
	if m.NoLog && m.Session == 0 && (s == nil || s.owner != from || s.last.Term != 0) {
		return // This invitation follows a JobOpen that was refused, or repeats one that was accepted.
	}
	if c := f.copies[m.Job]; c != nil && !c.log.CanCommit() {
		c.scheduleRun()
		c.log.Depose(uint64(m.Term))
	}
	s = f.sessions[m.Job] // A deposed owner has one now.
	switch r := f.rosters[m.Job]; {
	case s != nil:
		s.offers[from] = m
		s.choose()
	case r != nil && m.Term < r.announced.Term:
		// The sender will learn that it is deposed, and must give nothing up until then.
	case r != nil && r.KeepsOwnMessages(): // If the sender does own the job, the log will depose this peer.
		r.self.session.offers[from] = m
	default:
		f.send(from, &msg.Rejoin{Job: m.Job, Term: m.Term})
	}
}

// Done says that nothing of a job runs here any more.
func (f *Jobs) Done(id model.JobID) {
	if c := f.copies[id]; c != nil {
		c.scheduleRun()
	}
}

// Run does what is due, at the end of a step. It reports whether there was anything.
func (f *Jobs) Run() bool {
	ran := false
	for f.timers.Due(f.step.Now) {
		id := f.timers.Pop()
		if c := f.copies[id]; c != nil {
			c.timer, c.recheck = time.Time{}, true
			c.scheduleRun()
		}
		if s := f.sessions[id]; s != nil && !s.until.IsZero() && !f.step.Now.Before(s.until) {
			s.timedOut()
			ran = true
		}
	}
	for ; len(f.full) > 0; f.full = f.full[1:] {
		f.full[0].giveUp("its owner has not confirmed the last 512 MiB that this peer told it")
		ran = true
	}
	for i := 0; i < len(f.touched); i++ { // it may grow
		c := f.touched[i]
		c.touched, f.touched[i] = false, nil
		if f.copies[c.id] == c {
			ran = c.run() || ran
		}
	}
	f.touched = f.touched[:0]
	return ran
}

// Next is when Run is due; zero means never.
func (f *Jobs) Next() time.Time { return f.timers.Next() }
