package failover

import (
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/replica"
)

// Session is what this peer remembers of another's job, to go on with it after a change of owner or a
// broken link. It lasts until the job closes here.
type Session struct {
	f   *Jobs
	job model.JobID

	// id tells this session from all others of this peer, those of its earlier runs included.
	id uint64

	// owner is the peer that the session takes for the job's owner, and last is the latest Owns
	// that it has accepted. last.Term is 0 before the first.
	owner string
	last  msg.Owns

	// joined says that this peer has accepted the owner on the present link. While it is false,
	// numbered messages only go into the outbox.
	joined bool

	// until is when the wait for an owner that can commit is over: see ownerless.go. It is zero while
	// the job has one.
	until time.Time

	// offers has the Owns of peers that say that they own the job, and are not believed yet: see
	// believes.
	offers map[string]*msg.Owns

	// referral is the latest owner that a follower has named, and asksForReferrals says that a timer is set to ask
	// for one: see referral.go.
	referral         msg.Referral
	asksForReferrals bool

	// ownerless is when the wait for such an owner began. It is zero whenever until is.
	ownerless time.Time

	// noCommitSince is since when the job has had no owner in reach that can commit, or zero. vouched says when each
	// follower last said that it has lost the owner too: see lease.go.
	noCommitSince time.Time
	vouched       map[string]time.Time

	// sentUnnumbered says that this peer has sent messages without numbers: before the owner's first Owns, or
	// while it was the owner itself. Those cannot be repeated, so the session can go on only with an owner
	// that knows of its beginning.
	sentUnnumbered bool

	// lastNumber is the number of the session's latest message. outbox keeps the messages up to
	// that one until the owner confirms that no later owner can need them.
	lastNumber uint64
	outbox     replica.Outbox[msg.Message]

	// objects are the job's objects whose bytes are here, for the next Inventory.
	objects Stored

	// procs has the answers that each process here still waits for, to ask the next owner again.
	procs map[model.ProcID]*waits
}

// Open begins a session with the owner of a job.
func (f *Jobs) Open(id model.JobID, owner string, hasLog bool) *Session {
	s := f.newSession(id, owner)
	s.last.NoLog = !hasLog
	f.sessions[id] = s
	return s
}

// newSession numbers a session by the time, which no earlier run of this peer has used.
func (f *Jobs) newSession(id model.JobID, owner string) *Session {
	f.session = max(f.session+1, uint64(f.step.Now.UnixNano()))
	return &Session{
		f: f, job: id, id: f.session, owner: owner, offers: map[string]*msg.Owns{},
		objects: Stored{}, procs: map[model.ProcID]*waits{},
	}
}

// inherit takes what the processes here wait for from a session whose messages have all been heard.
func (s *Session) inherit(earlier *Session) {
	for _, proc := range slices.Sorted(maps.Keys(earlier.procs)) {
		s.procs[proc] = earlier.procs[proc].allHeard()
	}
}

// Followers lists the followers that the owner last named. The slice is the session's own.
func (s *Session) Followers() []string { return s.last.Followers }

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

// giveUp closes the job at this peer, and tells the owner that it is no longer open here.
func (s *Session) giveUp(reason string) {
	if s.f.sessions[s.job] == s {
		s.f.send(s.owner, &msg.Rejoin{Job: s.job, Term: s.last.Term})
		s.f.core.Close(s.job, reason, false)
	}
}

// Say sends the owner a numbered message, now or when there is an owner, and keeps it until that is
// confirmed. The caller must not change the message afterwards. It must be one that the wire does not
// split. For a Submit, options are those of its class.
func (s *Session) Say(m msg.Message, options *model.Options) { s.say(m, m, options) }

// Report is Say for results. A Done also says how many slots the owner has here. That part is true only for
// the present link, so it is sent but never repeated.
func (s *Session) Report(done *msg.Done) {
	switch {
	case len(done.Results) > 0:
		s.say(done, &msg.Done{Results: done.Results}, nil)
	case s.joined || s.uninvited():
		s.send(0, done)
	}
}

// say numbers a message to the owner, and sends it if an owner is there. now is the message. again
// is what the outbox keeps, and sends in its place after a broken link or to the next owner.
func (s *Session) say(now, again msg.Message, options *model.Options) {
	s.objects.Note(now)
	if s.uninvited() {
		s.sentUnnumbered = true
		s.Asked(now, options)
		s.send(0, now)
		return
	}
	s.keep(now, again, options)
	if s.outbox.Bytes() > maxOutbox {
		s.f.full = append(s.f.full, s)
	}
	if s.joined {
		s.send(s.lastNumber, now)
	}
}

// keep gives a message the next number, and puts it into the outbox.
func (s *Session) keep(now, again msg.Message, options *model.Options) {
	s.lastNumber++
	s.Asked(now, options)
	s.outbox.Add(again, sizeOf(again))
}

// uninvited reports whether the job has no log and its owner has not yet sent Owns, which invites this peer
// to number its messages.
func (s *Session) uninvited() bool { return s.last.Term == 0 && s.last.NoLog }

// Asked notes which answers a process here waits for after a message. Say does so by itself.
func (s *Session) Asked(message msg.Message, options *model.Options) {
	if s == nil {
		return
	}
	switch m := message.(type) {
	case *msg.ProcLeft:
		delete(s.procs, m.Proc)
	case msg.Request:
		if s.procs[m.Asker()] == nil {
			s.procs[m.Asker()] = newWaits()
		}
		s.procs[m.Asker()].asked(s.lastNumber, m, options)
	}
}

// Unconfirmed are the messages that the session, if there is one, may have to say again.
func (s *Session) Unconfirmed() []msg.Message {
	if s == nil {
		return nil
	}
	return s.outbox.Kept()
}

// IsBacklogged reports whether there is a session, and much waits in it for an owner that is out of reach.
func (s *Session) IsBacklogged() bool { return s != nil && !s.joined && s.outbox.Bytes() > haltAt }

// send sends a message, after its number unless that is 0.
func (s *Session) send(n uint64, m msg.Message) {
	if call, ok := m.(*msg.Submit); ok {
		s.f.core.Introduce(s.owner, call.Class)
	}
	if n != 0 {
		s.f.send(s.owner, &msg.Numbered{Job: s.job, N: n, Urgent: s.outbox.Bytes() > urgentAt})
	}
	s.f.send(s.owner, m)
}

// sizeOf is about what a message takes in memory.
func sizeOf(message msg.Message) int {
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
	}
	return size
}

// StillHas says that the bytes of an object are here, although its former owner was about to delete them.
func (s *Session) StillHas(id model.ObjectID) { s.objects[id] = struct{}{} }

// Freed says that the bytes of an object are no longer here.
func (s *Session) Freed(id model.ObjectID) { delete(s.objects, id) }

// HasObjects reports whether there is a session, and bytes of its job's objects are here.
func (s *Session) HasObjects() bool { return s != nil && len(s.objects) > 0 }

// Unaccounted counts the objects here while there is no owner to say whether they are needed.
func (s *Session) Unaccounted() int {
	isStable := func(peer string) bool { return s.f.links[peer].isStable() }
	if s.HasNoLog() || s.until.IsZero() || s.f.countLinks(1, isStable) == 0 {
		return 0
	}
	return len(s.objects)
}

// Answered notes an answer of the owner. It reports false for one that the process has had.
func (s *Session) Answered(a msg.Answer) bool {
	w := s.procs[a.Reader()]
	return w == nil || w.answered(a)
}

// linked handles a new link to a peer. If that was the job's owner, the session asks it whether it still counts. The
// peer may also be the job's next owner: see seek.
func (s *Session) linked(peer string) {
	if s.owner == peer {
		s.f.send(peer, &msg.Rejoin{Job: s.job, Session: s.id, NoLog: s.HasNoLog()})
	}
	if s.owner == peer && !s.until.IsZero() && !s.last.Stalled { // Each link begins the wait anew, as at the owner.
		s.waitAnew()
	}
	s.allowElection(peer)
	s.followerChanged(peer)
	s.seek(peer)
}

// peerChanged acts on a change in the presence of a peer without a link.
func (s *Session) peerChanged(p msg.Presence) {
	delete(s.offers, p.Peer)
	if !p.MayReturn() {
		s.allowElection(p.Peer)
	}
	switch {
	case p.Peer != s.owner:
	case s.last.Term == 0, s.HasNoLog() && p.Gone(): // No follower is known, so no next owner could be believed.
		s.f.core.Close(s.job, "its owner, peer "+p.Peer+", is gone: "+p.Reason, false)
	default:
		s.joined = false
		s.choose()
	}
}

// choose accepts each Owns in offers that it can believe, and starts or stops waiting for an owner.
func (s *Session) choose() {
	for {
		peers := slices.Sorted(maps.Keys(s.offers))
		i := slices.IndexFunc(peers, s.believes)
		if i < 0 || s.f.sessions[s.job] != s {
			break
		}
		s.accept(peers[i])
	}
	s.noteConfirmation()
	if s.joined && (!s.last.Stalled || s.last.GoesOn) {
		s.ownerless, s.until = time.Time{}, time.Time{}
	} else if s.until.IsZero() {
		s.awaitOwner()
	}
	s.askForReferrals()
}

// believes reports whether a peer's Owns is to be accepted. See "Whom an executor believes" in the package
// comment. A peer that leads this peer's own copy of the log is believed too, under a later term.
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
	isReferred := peer == s.referral.Owner && term == s.referral.Term
	return (isReferred || slices.Contains(s.last.Followers, peer)) && (!s.joined || s.last.Stalled)
}

// accept takes a peer's offer to be the job's owner, and repeats to it what its log has not heard.
// If the outbox cannot supply that, the session is given up.
func (s *Session) accept(peer string) {
	m := s.offers[peer]
	delete(s.offers, peer)
	known := s.joined && m.Term == s.last.Term
	begins := s.uninvited()
	if s.HasNoLog() && !m.NoLog {
		s.f.step.Emit(&msg.JobLogged{Job: s.job})
	}
	s.owner = peer
	s.last = *m
	if known {
		return
	}
	if begins {
		s.begin()
		return
	}
	mark := replica.AppliedSeq{Session: m.Session, N: m.Heard}
	if !s.canResume(mark) {
		s.giveUp("its owner, peer " + peer + ", could not reach this peer and continued without it")
		return
	}
	s.joined = false // This queues the messages that Move causes, so that repeat sends them in order.
	s.f.core.Move(s.job, peer)
	s.joined = true
	s.f.send(peer, &msg.Rejoin{Job: s.job, Term: m.Term, Session: s.id, NoLog: m.NoLog})
	s.repeat(mark, s.send)
}

// begin accepts the invitation of the owner that has opened the job. The link has lost nothing, so there is
// nothing to mend. An Inventory would even do harm: it would lack the tasks that are on their way.
func (s *Session) begin() {
	s.joined = true
	s.f.send(s.owner, &msg.Rejoin{Job: s.job, Term: s.last.Term, Session: s.id, NoLog: s.last.NoLog})
}

// heard returns how many of this session's messages an owner with that mark has applied.
func (s *Session) heard(mark replica.AppliedSeq) uint64 {
	if mark.Session != s.id {
		return 0
	}
	return mark.N
}

// canResume reports whether this peer can repeat all that an owner lacks who has applied its messages up to
// mark.
func (s *Session) canResume(mark replica.AppliedSeq) bool {
	_, ok := s.outbox.After(s.heard(mark))
	return ok && (!s.sentUnnumbered || mark.Session == s.id)
}

// repeat sends all that an owner needs who has applied this peer's messages up to mark: the open
// questions of its processes, the later messages, and the Inventory.
func (s *Session) repeat(mark replica.AppliedSeq, say func(n uint64, m msg.Message)) {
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
	for part := range slices.Chunk(slices.SortedFunc(maps.Keys(s.objects), model.ByObjectID), partSize) {
		say(0, &msg.Inventory{Job: s.job, Objects: part})
	}
	say(0, &msg.Inventory{Job: s.job, Tasks: tasks, Bundles: s.f.core.Holdings(s.job), Last: true})
}
