package failover

import (
	"maps"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/job"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sched/replica"
)

// Session is what this peer remembers of another's job, to go on with it after a change of owner or a
// broken link. It lasts until the job closes here.
type Session struct {
	f   *Jobs
	job raygo.JobID
	id  uint64

	owner  string
	last   msg.Owns             // the owner's last word
	joined bool                 // on the present link
	until  time.Time            // without an owner that can commit, the job closes here then
	offers map[string]*msg.Owns // of peers that are not believed yet

	// late says that the job was open here before the session began. What this peer said until then had no
	// numbers, so the session can go on only with an owner that knows of its beginning.
	late bool

	said    uint64
	outbox  replica.Outbox[msg.Message]
	objects Stored
	procs   map[raygo.ProcID]*waits
}

// Open begins a session. Its number is the time, which no earlier run of this peer has used.
func (f *Jobs) Open(id raygo.JobID, owner string) *Session {
	f.session = max(f.session+1, uint64(f.step.Now.UnixNano()))
	f.sessions[id] = &Session{
		f: f, job: id, id: f.session, owner: owner, offers: map[string]*msg.Owns{},
		objects: Stored{}, procs: map[raygo.ProcID]*waits{},
	}
	return f.sessions[id]
}

// OpenLate begins the session of a job that is open here, and has just got a log or actors.
func (f *Jobs) OpenLate(id raygo.JobID, owner string, objects Stored) *Session {
	s := f.Open(id, owner)
	s.late = true
	maps.Copy(s.objects, objects)
	return s
}

// HasNoLog reports whether there is a session, and its job ends with its owner.
func (s *Session) HasNoLog() bool { return s != nil && s.last.NoLog }

// Close ends the session.
func (s *Session) Close() {
	if s.f.sessions[s.job] != s {
		return
	}
	delete(s.f.sessions, s.job)
	s.joined = false
	for _, peer := range slices.Sorted(maps.Keys(s.offers)) {
		s.f.send(peer, &msg.Rejoin{Job: s.job, Term: s.offers[peer].Term})
	}
}

func (s *Session) giveUp(reason string) {
	if s.f.sessions[s.job] == s {
		s.f.send(s.owner, &msg.Rejoin{Job: s.job, Term: s.last.Term})
		s.f.core.Close(s.job, reason, false)
	}
}

func (s *Session) timedOut() {
	if s.HasNoLog() {
		s.giveUp("its owner, peer " + s.owner + ", has been unreachable for " + msg.MaxAbsence.String())
	} else {
		s.giveUp("its owner, peer " + s.owner + ", is gone or unreachable, and no reachable peer has taken it over")
	}
}

// Say tells the owner something, now or when there is one. The message is the session's from now on.
// It must be one that the wire does not split. For a Submit, options are those of its class.
func (s *Session) Say(m msg.Message, options *raygo.Options) {
	s.said++
	if s.outbox.Add(m, s.note(m)); s.outbox.Bytes() > maxOutbox {
		s.f.full = append(s.f.full, s)
	}
	if r, ok := m.(msg.Request); ok {
		if s.procs[r.Asker()] == nil {
			s.procs[r.Asker()] = newWaits()
		}
		s.procs[r.Asker()].asked(s.said, r, options)
	}
	if s.joined {
		s.send(s.said, m)
	}
}

// IsBacklogged reports whether there is a session, and much waits in it for an owner that is out of reach.
func (s *Session) IsBacklogged() bool { return s != nil && !s.joined && s.outbox.Bytes() > haltAt }

// send sends a message, after its number unless that is 0.
func (s *Session) send(n uint64, m msg.Message) {
	if call, ok := m.(*msg.Submit); ok {
		s.f.core.Introduce(s.owner, call.Class)
	}
	if n != 0 {
		s.f.send(s.owner, &msg.Numbered{Job: s.job, N: n})
	}
	s.f.send(s.owner, m)
}

// note keeps track of the bytes and processes that are here. It returns about the message's size.
func (s *Session) note(message msg.Message) int {
	s.objects.Note(message)
	size := 256
	switch m := message.(type) {
	case *msg.Submit:
		size += len(m.Args)
	case *msg.Put:
		size += len(m.Value.Bytes)
	case *msg.Yielded:
		size += len(m.Outcome.Value.Bytes)
	case *msg.Done:
		size *= len(m.Results)
		for k := range m.Results {
			for i := range m.Results[k].Outcomes {
				size += len(m.Results[k].Outcomes[i].Value.Bytes)
			}
		}
	case *msg.ProcLeft:
		delete(s.procs, m.Proc)
	}
	return size
}

// Freed says that the bytes of an object are no longer here.
func (s *Session) Freed(id raygo.ObjectID) { delete(s.objects, id) }

// Unaccounted counts the objects here while there is no owner to say whether they are needed.
func (s *Session) Unaccounted() int {
	if s.until.IsZero() || len(s.f.candidates(s.job)) == 0 {
		return 0
	}
	return len(s.objects)
}

// Answered notes an answer of the owner. It reports false for one that the process has had.
func (s *Session) Answered(a msg.Answer) bool {
	w := s.procs[a.Reader()]
	return w == nil || w.answered(a)
}

func (s *Session) peerDown(peer string) {
	delete(s.offers, peer)
	switch {
	case peer != s.owner:
	case s.last.Term == 0: // no follower is known, so no next owner could be believed; it will open the job anew
		s.f.core.Close(s.job, "its owner, peer "+peer+", was lost while it opened the job here", false)
	default:
		s.joined = false
		s.choose()
	}
}

// choose accepts the word of each peer that it can believe, and starts or stops waiting for an owner.
func (s *Session) choose() {
	for {
		peers := slices.Sorted(maps.Keys(s.offers))
		i := slices.IndexFunc(peers, s.believes)
		if i < 0 || s.f.sessions[s.job] != s {
			break
		}
		s.accept(peers[i])
	}
	if s.joined && !s.last.Stalled {
		s.until = time.Time{}
	} else if s.until.IsZero() {
		s.until = s.f.step.Now.Add(s.patience())
		s.f.timers.Push(s.until, s.job)
	}
}

// patience is how long the job stays open here without an owner.
func (s *Session) patience() time.Duration {
	c := s.f.copies[s.job]
	switch {
	case s.HasNoLog():
		return msg.MaxAbsence
	case s.f.core.HasActors(s.job), c != nil && c.state != nil && !c.state.Plain():
		return msg.MaxAbsence + ownerWait // the followers may wait too, before they elect another
	}
	return ownerWait
}

func (s *Session) believes(peer string) bool {
	term, c := s.offers[peer].Term, s.f.copies[s.job]
	switch {
	case peer == s.owner:
		return term >= s.last.Term
	case term <= s.last.Term:
		return false
	case c != nil && c.log.Leader() == peer:
		return true
	}
	return slices.Contains(s.last.Followers, peer) && (!s.joined || s.last.Stalled)
}

func (s *Session) accept(peer string) {
	m := s.offers[peer]
	delete(s.offers, peer)
	known := s.joined && m.Term == s.last.Term
	begins := s.late && s.last.Term == 0
	if s.HasNoLog() && !m.NoLog {
		s.f.step.Emit(&msg.JobLogged{Job: s.job})
	}
	if s.owner, s.last = peer, *m; known {
		return
	}
	if begins {
		s.begin()
		return
	}
	mark := replica.Mark{Session: m.Session, N: m.Heard}
	if !s.canResume(mark) {
		s.giveUp("its owner, peer " + peer + ", could not reach this peer and continued without it")
		return
	}
	s.joined = true
	s.f.core.Move(s.job, peer)
	s.f.send(peer, &msg.Rejoin{Job: s.job, Term: m.Term, Session: s.id, NoLog: m.NoLog})
	s.repeat(mark, s.send)
}

// begin accepts the first owner of a late session. The link has lost nothing, so there is nothing to mend.
// An Inventory would even do harm: it would lack the tasks that are on their way.
func (s *Session) begin() {
	s.joined = true
	s.f.send(s.owner, &msg.Rejoin{Job: s.job, Term: s.last.Term, Session: s.id, NoLog: s.last.NoLog})
	said, _ := s.outbox.After(0)
	for i, m := range said {
		s.send(1+uint64(i), m)
	}
}

// heard is how many of this session's messages a mark covers.
func (s *Session) heard(mark replica.Mark) uint64 {
	if mark.Session != s.id {
		return 0
	}
	return mark.N
}

func (s *Session) canResume(mark replica.Mark) bool {
	_, ok := s.outbox.After(s.heard(mark))
	return ok && (!s.late || mark.Session == s.id)
}

// repeat says all that an owner needs who has heard this peer up to mark.
func (s *Session) repeat(mark replica.Mark, say func(n uint64, m msg.Message)) {
	heard, tasks := s.heard(mark), s.f.core.Attempts(s.job)
	for _, proc := range slices.Sorted(maps.Keys(s.procs)) {
		for _, m := range s.procs[proc].again(s.job, proc, heard) {
			say(0, m)
		}
	}
	rest, _ := s.outbox.After(heard)
	for i, m := range rest {
		say(heard+1+uint64(i), m)
	}
	for part := range slices.Chunk(slices.SortedFunc(maps.Keys(s.objects), job.ByObjectID), partSize) {
		say(0, &msg.Inventory{Job: s.job, Objects: part})
	}
	say(0, &msg.Inventory{Job: s.job, Tasks: tasks, Bundles: s.f.core.Holdings(s.job), Last: true})
}

// OwnerlessSince says since when a job has had no owner in reach that can commit; zero if it has one.
func (f *Jobs) OwnerlessSince(id raygo.JobID) time.Time {
	if s := f.sessions[id]; s != nil && !s.until.IsZero() {
		return s.until.Add(-s.patience())
	}
	return time.Time{}
}
