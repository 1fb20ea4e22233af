package failover

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/internal/timers"
	"github.com/raygo/raygo/sched/job"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sched/replica"
)

const (
	rejoinWait  = 10 * time.Second // an owner waits so long for an executor
	ownerWait   = 30 * time.Second // an executor waits so long for an owner
	ackEvery    = 32               // messages of a session between two Committed
	maxOutbox   = 512 << 20        // bytes that a session keeps; with more the job closes here
	haltAt      = 16 << 20         // bytes of those at which processes make no more calls, while there is no owner
	maxCopies   = 1 << 13          // logs at one peer; with more it turns invitations down
	maxVerdicts = 1 << 12          // deaths that are remembered; a forgotten one is only noticed later
	partSize    = 4096             // objects in one message
)

// Core is the rest of the scheduler, as failover needs it.
type Core interface {
	// Open makes a job of this peer known to another, unless it is. That leads to Copy.Greet.
	Open(id raygo.JobID, peer string)
	// Own makes this peer the owner of a job, and calls Proclaim. It returns nil while the job is
	// still closing here.
	Own(c *Copy, state *job.State) Owner
	// Close ends a job at this peer alone. With force its tasks have no time to clean up.
	Close(id raygo.JobID, reason string, force bool)
	// End ends a job whose log has ended.
	End(id raygo.JobID)
	// Move gives another peer's job a new owner, or a new link to its owner.
	Move(id raygo.JobID, owner string)
	// Introduce tells a peer about a class, unless it knows it.
	Introduce(peer string, class msg.ClassID)
	// Attempts lists the tasks of a job that this peer's executor has.
	Attempts(id raygo.JobID) []msg.Mark
	// Holdings lists the bundles of a job that it has.
	Holdings(id raygo.JobID) []msg.Holding
	// HasActors reports whether this peer knows of actors or placement groups in a job.
	HasActors(id raygo.JobID) bool
	// Begin gives a job a session by OpenLate, if it is open here and the peer is its owner. Else it returns nil.
	Begin(id raygo.JobID, owner string) *Session
}

// Owner is a job that this peer owns. Peers may be this one.
type Owner interface {
	// Joined says whether a peer has the job open, with this peer as its owner.
	Joined(peer string, open bool)
	// Hear takes a message that a peer says again, or its Awaits, Inventory or Saved.
	Hear(peer string, m msg.Message)
	// Keepers names the other voters of the log, whenever they or their links have changed.
	Keepers(voters []string)
	// Absent says that a peer is out of reach and is waited for. What can start again elsewhere does.
	Absent(peer, reason string)
	// Lose gives up the tasks, bytes and processes at a peer.
	Lose(peer, reason string)
}

// Jobs is all that one peer has of jobs with a log or with sessions.
type Jobs struct {
	step *msg.Step
	core Core
	self string
	disk bool

	links    map[string]*link
	verdicts map[string]replica.Health
	refused  map[string]bool // of those with a verdict: see msg.PeerDead
	copies   map[raygo.JobID]*Copy
	rosters  map[raygo.JobID]*roster
	sessions map[raygo.JobID]*Session
	touched  []*Copy
	full     []*Session
	timers   timers.Heap[raygo.JobID]
	writes   uint64
	session  uint64 // the last one begun
	stopped  bool
}

// link is a peer in reach.
type link struct {
	leaving bool
	stops   bool          // it has said goodbye
	older   bool          // it can read only the logs of jobs without actors
	follows bool          // it can keep a log
	number  *msg.Numbered // of its next message
}

// New makes the failover of a peer. With disk it asks for logs to be stored, by WriteLog.
func New(step *msg.Step, core Core, self string, disk bool) *Jobs {
	return &Jobs{
		step: step, core: core, self: self, disk: disk,
		links: map[string]*link{}, verdicts: map[string]replica.Health{}, refused: map[string]bool{},
		copies: map[raygo.JobID]*Copy{}, rosters: map[raygo.JobID]*roster{}, sessions: map[raygo.JobID]*Session{},
	}
}

func (f *Jobs) send(peer string, m msg.Message) {
	if f.links[peer] != nil {
		f.step.Emit(&msg.Send{To: peer, Msg: m})
	}
}

// Stopped reports whether this peer has given up its part in all logs.
func (f *Jobs) Stopped() bool { return f.stopped }

// Copies returns all of them, in order.
func (f *Jobs) Copies() []*Copy { return inOrder(f.copies) }

func inOrder[T any](m map[raygo.JobID]T) (all []T) {
	for _, id := range slices.SortedFunc(maps.Keys(m), func(a, b raygo.JobID) int {
		return bytes.Compare(a[:], b[:])
	}) {
		all = append(all, m[id])
	}
	return all
}

// PeerUp says that a peer is in reach, or that it has changed.
func (f *Jobs) PeerUp(peer string, follows, leaving bool) {
	l := f.links[peer]
	fresh := l == nil
	if fresh {
		l = &link{}
		f.links[peer] = l
		delete(f.verdicts, peer)
		delete(f.refused, peer)
		f.linkedAgain(peer)
	} else if l.follows == follows && l.leaving == leaving {
		return
	}
	l.follows, l.leaving = follows, leaving
	for _, c := range f.Copies() {
		c.peerChanged(peer)
		if fresh && c.owner != nil && (c.Term() > 1 || c.log.Heard(peer).Session != 0 || c.executors[peer] != nil) {
			c.Greet(peer)
		}
	}
}

// PeerDown says that the link to a peer is gone.
func (f *Jobs) PeerDown(peer string) {
	if l := f.links[peer]; l != nil && l.stops {
		f.judge(peer, replica.Exited)
	}
	delete(f.links, peer)
	for _, c := range f.Copies() {
		c.peerChanged(peer)
		if c.executors[peer] != nil {
			c.await(peer)
		}
	}
	for _, r := range inOrder(f.rosters) {
		r.peerDown(peer)
	}
	for _, s := range inOrder(f.sessions) {
		s.peerDown(peer)
	}
}

func (f *Jobs) peerDead(e *msg.PeerDead) {
	if f.links[e.Peer] != nil {
		return
	}
	if e.Exited {
		f.judge(e.Peer, replica.Exited)
	} else {
		f.judge(e.Peer, replica.Dead)
	}
	if e.Refused {
		f.refused[e.Peer] = true
	}
	if f.isGone(e.Peer) {
		f.stopWaitingFor(e.Peer, e.Reason)
	}
	for _, c := range f.Copies() {
		c.peerChanged(e.Peer)
	}
}

// isGone reports whether a peer is out of reach and is not waited for.
func (f *Jobs) isGone(peer string) bool { return f.refused[peer] || f.verdicts[peer] == replica.Exited }

func (f *Jobs) judge(peer string, verdict replica.Health) {
	if len(f.verdicts) >= maxVerdicts {
		clear(f.verdicts)
		clear(f.refused)
	}
	f.verdicts[peer] = max(f.verdicts[peer], verdict)
}

// Handle takes the events that are about failover alone, and reports whether ev is one.
func (f *Jobs) Handle(ev msg.Event) bool {
	switch e := ev.(type) {
	case *msg.PeerDead:
		f.peerDead(e)
	case *msg.LogFound:
		c := f.newCopy(e.Job)
		c.log = replica.Restore(host{c}, e.Records)
		if e.Short {
			c.log.Doubt()
		}
	case *msg.LogWritten:
		if c := f.copies[e.Job]; c != nil && c.write == e.Write {
			c.touch().Written()
		}
	case *msg.HandOver:
		if c := f.copies[e.Job]; c != nil {
			c.touch().HandOver(e.To)
			c.recheck = true
		}
	case *msg.Recover:
		if c := f.copies[e.Job]; c != nil {
			c.touch().Force()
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
}

// Receive sees each message first. It reports whether the rest of the core should see it too.
func (f *Jobs) Receive(from string, message msg.Message) (pass bool) {
	l := f.links[from]
	if n := l.number; n != nil {
		l.number = nil
		if r := f.rosters[n.Job]; r != nil {
			return r.accept(from, n.N)
		}
		return f.copies[n.Job].accept(from, n.N)
	}
	switch m := message.(type) {
	case *msg.Numbered:
		l.number = m
	case *msg.Replica:
		f.replica(from, m)
	case *msg.Owns:
		f.owns(from, m)
	case *msg.Rejoin:
		if c := f.copies[m.Job]; c != nil && c.owner != nil && c.Term() == m.Term {
			c.rejoin(from, m.Session)
		} else if c == nil {
			f.rejoinWithoutLog(from, m)
		}
	case *msg.Awaits:
		f.hear(m.Job, from, m)
	case *msg.Inventory:
		f.hear(m.Job, from, m)
	case *msg.JobOver:
		s := f.sessions[m.Job]
		if s.HasNoLog() && s.owner == from && s.id == m.Session {
			f.core.Close(m.Job, m.Reason, m.Force)
		}
		return m.Session == 0
	case *msg.Goodbye:
		l.stops = true
	case *msg.Save:
		f.save(from, m)
	case *msg.Saved:
		if c := f.copies[m.Job]; c != nil && c.owner != nil {
			c.owner.Hear(from, m)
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

func (f *Jobs) hear(id raygo.JobID, from string, m msg.Message) {
	if r := f.rosters[id]; r != nil {
		r.hear(from, m)
	} else {
		f.copies[id].hear(from, m)
	}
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
		c = f.newCopy(m.Job)
		c.log = replica.Join(host{c}, &m.Log)
	}
	if c != nil {
		c.touch().Receive(from, &m.Log)
	} else if answer := m.Log.Refusal(); answer != nil {
		f.send(from, &msg.Replica{Job: m.Job, Log: *answer})
	}
}

// save passes on what a job's owner asks of this peer's disk. Files are kept only beside a log.
func (f *Jobs) save(from string, m *msg.Save) {
	switch c := f.copies[m.Job]; {
	case !f.disk:
		f.send(from, &msg.Saved{Job: m.Job, NoDisk: true})
	case c == nil:
		f.send(from, &msg.Saved{Job: m.Job, Problem: "it does not keep the job's log"})
	case c.log.Leader() != from:
		f.send(from, &msg.Saved{Job: m.Job, Problem: "it does not know yet who owns the job"})
	default:
		f.step.Emit(m)
	}
}

// saved tells the owner what has changed on this peer's disk. The next owner asks for a list.
func (f *Jobs) saved(e *msg.Saved) {
	switch c := f.copies[e.Job]; {
	case c == nil:
	case c.owner != nil:
		c.owner.Hear(f.self, e)
	default:
		f.send(c.log.Leader(), e)
	}
}

// owns handles a peer's word that it owns a job.
func (f *Jobs) owns(from string, m *msg.Owns) {
	if m.NoLog && m.Session == 0 {
		f.invited(from, m)
		return
	}
	if c := f.copies[m.Job]; c != nil && !c.log.CanCommit() {
		c.touch().Depose(uint64(m.Term))
	}
	if s := f.sessions[m.Job]; s != nil {
		s.offers[from] = m
		s.choose()
	} else {
		f.send(from, &msg.Rejoin{Job: m.Job, Term: m.Term})
	}
}

// Done says that nothing of a job runs here any more.
func (f *Jobs) Done(id raygo.JobID) {
	if c := f.copies[id]; c != nil {
		c.touch()
	}
}

// Run does what is due, at the end of a step. It reports whether there was anything.
func (f *Jobs) Run() bool {
	ran := false
	for f.timers.Due(f.step.Now) {
		id := f.timers.Pop()
		if c := f.copies[id]; c != nil {
			c.timer, c.recheck = time.Time{}, true
			c.touch()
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
		if c.touched, f.touched[i] = false, nil; f.copies[c.id] == c {
			ran = c.run() || ran
		}
	}
	f.touched = f.touched[:0]
	return ran
}

// Next is when Run is due; zero means never.
func (f *Jobs) Next() time.Time { return f.timers.Next() }

// candidates ranks the peers that can follow a job by rendezvous hashing, which spreads jobs evenly.
func (f *Jobs) candidates(id raygo.JobID) []string {
	peers := slices.DeleteFunc(slices.Sorted(maps.Keys(f.links)), func(p string) bool {
		return !f.links[p].follows || f.links[p].leaving
	})
	slices.SortStableFunc(peers, func(a, b string) int { return cmp.Compare(weight(id, b), weight(id, a)) })
	return peers
}

// weight is FNV-1a, mixed as in MurmurHash3 since FNV leaves the high bits of short inputs alike.
func weight(id raygo.JobID, peer string) uint64 {
	h := uint64(0xcbf29ce484222325)
	for _, b := range append(id[:], peer...) {
		h = (h ^ uint64(b)) * 0x100000001b3
	}
	h = (h ^ h>>33) * 0xff51afd7ed558ccd
	h = (h ^ h>>33) * 0xc4ceb9fe1a85ec53
	return h ^ h>>33
}
