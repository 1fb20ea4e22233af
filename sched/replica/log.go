package replica

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

const (
	// copies is the number of members of a log, where there are so many peers.
	copies = 3
	// batchDelay is how long entries that nobody waits for are collected into one batch.
	batchDelay = 5 * time.Millisecond
	// batchBytes is the size at which a batch is proposed without waiting for the one before.
	batchBytes = 256 << 10
	// pieceBytes is about the most that one message carries. Larger batches and snapshots are
	// split.
	pieceBytes = 512 << 10
	// flightBytes bounds what is on its way to one follower.
	flightBytes = 4 << 20
	// compactBytes is the size below which a log is not worth replacing by a snapshot.
	compactBytes = 16 << 20
	// maxPending bounds the bytes that are not committed. An owner with more resigns.
	maxPending = 1 << 30
	// heldBytes is what a held answer or a mark counts toward maxPending.
	heldBytes = 256
	// maxSnapshot is the size of the largest snapshot that a follower accepts.
	maxSnapshot = 4 << 30
	// tickEvery is how often a leader sends heartbeats while some follower is behind.
	tickEvery = 500 * time.Millisecond
	// standStep is the time between the candidacies of two followers.
	standStep = 200 * time.Millisecond
	// formWait is the longest that a new job's answers wait for its first followers.
	formWait = 5 * time.Second
	// inviteAgain is how long a peer that turned an invitation down is left alone.
	inviteAgain = 10 * time.Second
)

// Why a log closes, other than by damage.
var (
	ErrEnded     = errors.New("the job is over")
	ErrDismissed = errors.New("this peer no longer keeps the job's log")
)

// Health is what this peer knows about another.
type Health uint8

// The states of health, from best to worst.
const (
	Up      Health = iota // there is a link
	Leaving               // there is a link, and the peer drains
	Down                  // there is no link
	Suspect               // there has been none for some seconds: a leader may do without it
	Dead                  // it is given up, but may be frozen or cut off
	Exited                // its process has certainly ended
)

// Host is the peer around a log. Its methods may read the log and add to the batch. They must not
// call Run or Receive.
type Host interface {
	// Health reports on a peer. Call PeerChanged when the answer changes.
	Health(peer string) Health
	// Candidates lists the peers that could follow, best first.
	Candidates() []string
	// Send sends a message. Messages stay in order, and are lost only with their link.
	Send(peer string, m *Message)
	// Write stores a record. It reports true if that is done; otherwise call Written when it is.
	Write(r *Record) (done bool)

	// Reset empties the job's state.
	Reset()
	// Apply applies committed entries to the state. The owner is not given its own.
	Apply(entries []byte) error
	// Snapshot returns entries that lead from an empty state to the present one.
	Snapshot() []byte

	// Lead says that this peer owns the job now. The state has every committed entry.
	Lead()
	// Resign says that it owns the job no longer. What was held is dropped.
	Resign()
	// MembersChanged tells the owner that Members has a new answer.
	MembersChanged()
}

// Log is one peer's copy of one job's log. Call Run after any other method that changes it, and at
// the time that Next names.
type Log struct {
	// Batch has the entries that the owner has applied and not yet proposed. Append to it.
	Batch []byte

	host Host

	// id is this member's number, which is its ID in raft.
	id uint64

	node  *raft.RawNode
	store storage

	// now is the time that the last Run was given.
	now time.Time

	// err says why the log is closed, and is nil while it is open. A closed log does nothing more.
	err error

	// applied is the index of the last committed entry that has been handled. A follower's state
	// stands there. The owner's state is ahead, because it applies entries before it proposes them.
	applied uint64

	// heard has each sender's mark, as of the host's state.
	heard map[string]Mark

	// partial collects the committed pieces of a large batch, which is applied with its last piece.
	partial []byte

	// hard is raft's current term, vote and commit index.
	hard *pb.HardState

	// writing is the output of raft that is being stored, or nil. Its messages are not sent, and
	// its entries are not applied, until written is true.
	writing *raft.Ready
	written bool

	// mayLackEntries says that the log may have lost entries that it had acknowledged. That
	// restricts its votes until it has caught up with a leader: see doubt.go.
	mayLackEntries bool

	// leaderCommit is the highest commit index that a leader has named meanwhile, in an append that
	// matched this log. The log has not caught up before it has committed that much.
	leaderCommit uint64

	membership
	owner
}

// owner is the part of a log that lasts for one term as its leader.
type owner struct {
	// term is the term in which this peer owns the job. It is 0 at a follower, and at a new leader
	// until its first entry is committed.
	term uint64

	// last is the index of the last entry that was proposed.
	last uint64

	// marks and held belong to Log.Batch. marks are those that have moved since the last proposal,
	// and are proposed with the batch. held are the functions to call once the batch is committed.
	marks map[string]Mark
	held  []func()

	// flights has one element for each piece of a batch that is proposed and not committed, oldest
	// first. pending is the sum of their bytes.
	flights []flight
	pending int

	// ending says that the end of the log is still to be proposed, and ended that it has been.
	ending bool
	ended  bool

	// changeAt is the index of the last change of members that was proposed. The next one waits
	// until that is applied.
	changeAt uint64

	// draft is a snapshot of the owner's state, which is ahead of the commit. It replaces the log's
	// entries once its index is committed.
	draft *Snapshot

	// formBy is set while a new job waits for its first followers, and says when that wait ends.
	// Nothing that is held is released meanwhile.
	formBy time.Time

	// batchAt is when the batch is due although nobody waits for it, and tickAt is when raft is
	// next ticked. Each is zero if nothing is due.
	batchAt time.Time
	tickAt  time.Time

	news news

	// awaited says that Hold was called for the batch, so it is proposed without waiting for
	// batchAt.
	awaited bool

	// lazy says that entries may be put off and left out: see lazy.go. skipping says that Batch
	// lacks some, so the whole state will be proposed in its place. stateBytes is the size of the
	// last such state.
	lazy       bool
	skipping   bool
	stateBytes int
}

// flight is a batch that is proposed and not yet committed.
type flight struct {
	bytes int
	held  []func()
}

func newLog(host Host, id uint64) *Log {
	return &Log{
		host: host, id: id, heard: map[string]Mark{}, store: storage{MemoryStorage: raft.NewMemoryStorage()},
		membership: membership{contacts: map[uint64]*contact{}, refused: map[string]bool{}, review: true},
	}
}

// Start begins the log of a new job, from the host's present state. This peer owns it at once, in
// term 1; Lead is not called.
func Start(host Host, self string, now time.Time) *Log {
	l := newLog(host, 1)
	first := []Member{{ID: l.id, Peer: self, Voter: true}}
	l.install(&Snapshot{Index: 1, Term: 1, Members: first, LastID: l.id, State: seal(host.Snapshot(), nil)})
	l.open(&pb.HardState{Commit: new(l.applied)})
	must(l.node.Campaign())
	for l.node.HasReady() { // nobody else takes part, so the first write can cover all of this
		rd := l.node.Ready()
		l.keep(&rd)
		l.node.Advance(rd)
	}
	l.applied = l.store.last()
	l.owner = owner{term: 1, last: l.applied, marks: map[string]Mark{}, formBy: now.Add(formWait)}
	l.Hold(func() {}) // causes that write
	return l
}

// Join makes an empty log for a peer that has been invited. Pass the invitation to Receive.
func Join(host Host, invitation *Message) *Log {
	l := newLog(host, invitation.To)
	l.guarded(func() { l.open(&pb.HardState{}) })
	return l
}

// Restore makes a log from its records on disk. Err says if they make no sense.
func Restore(host Host, records []Record) *Log {
	l := newLog(host, 0)
	if len(records) == 0 || records[0].Snapshot == nil {
		l.err = errors.New("the log does not begin with a snapshot")
		return l
	}
	l.guarded(func() {
		last := records[len(records)-1]
		l.id = last.ID
		l.install(records[0].Snapshot)
		for _, r := range records {
			inRaft(func() { must(l.store.Append(raftEntries(r.Entries))) })
		}
		l.open(&pb.HardState{Term: &last.Term, Vote: &last.Vote, Commit: &last.Commit})
		l.replay()
	})
	return l
}

func (l *Log) open(hard *pb.HardState) {
	l.hard = hard
	must(l.store.SetHardState(hard))
	cfg := &raft.Config{
		ID: l.id, Storage: &l.store, Applied: l.applied, Logger: quiet{},
		HeartbeatTick: 1, ElectionTick: 6, // ticks after which a hand-over is given up
		MaxSizePerMsg: pieceBytes, MaxInflightMsgs: 256, MaxInflightBytes: flightBytes,
		PreVote: true, DisableProposalForwarding: true,
	}
	var err error
	inRaft(func() { l.node, err = raft.NewRawNode(cfg) })
	must(err)
}

// Err says why the log is closed, or is nil. Delete a closed log, on disk too.
func (l *Log) Err() error { return l.err }

// Term is the term in which this peer owns the job, or 0 if it does not.
func (l *Log) Term() uint64 { return l.term }

// Hold calls release once all entries so far are committed. Calls keep their order. Even without
// new entries it takes a round trip, which proves that there was no newer owner.
func (l *Log) Hold(release func()) { l.held, l.awaited = append(l.held, release), true }

// End ends the job. Every member's log closes with ErrEnded once that is committed.
func (l *Log) End() { l.ending = true }

// Written says that the last record is stored.
func (l *Log) Written() { l.written = l.writing != nil }

// Next is when Run is due. It is zero for a log at rest.
func (l *Log) Next() (next time.Time) {
	if l.err != nil || l.writing != nil {
		return next
	}
	for _, t := range [...]time.Time{l.batchAt, l.formBy, l.tickAt, l.news.due, l.standAt, l.retryAt} {
		if t.After(l.now) && (next.IsZero() || t.Before(next)) {
			next = t
		}
	}
	return next
}

// Run does all that is due.
func (l *Log) Run(now time.Time) {
	l.now = now
	l.guarded(func() {
		if l.pending+l.batchSize() > maxPending {
			l.Depose(l.term + 1)
		}
		for l.drain() {
			if l.review || l.due(l.retryAt) || l.due(l.standAt) || l.due(l.tickAt) {
				l.reviewMembers()
			}
			for len(l.news.messages) > 0 && l.due(l.news.due) {
				l.sendRaft(l.news.messages[0]) // which drops it
			}
			l.propose()
			l.snapshot()
			if !l.review && !l.node.HasReady() {
				return
			}
		}
	})
}

func (l *Log) due(t time.Time) bool { return !t.IsZero() && !l.now.Before(t) }

func (l *Log) batchSize() int { return len(l.Batch) + heldBytes*(len(l.held)+len(l.marks)) }

// propose hands the batch to raft. One batch is in flight at a time, so batches grow with the load.
func (l *Log) propose() {
	if l.due(l.formBy) || l.ending {
		l.formBy = time.Time{}
	}
	size := l.batchSize()
	if l.term == 0 || size == 0 && !l.skipping && !l.ending || !l.formBy.IsZero() {
		return
	}
	if l.batchAt.IsZero() {
		l.batchAt = l.now.Add(l.delay())
	}
	wanted := l.awaited || l.due(l.batchAt)
	if wanted && len(l.flights) == 0 || size >= batchBytes && !l.lazy || l.ending {
		l.flush()
	}
}

// flush proposes the batch now. Raft refuses during a hand-over; then the batch stays.
func (l *Log) flush() bool {
	if l.node.BasicStatus().LeadTransferee != raft.None {
		return false
	}
	if l.skipping {
		l.Batch, l.skipping = l.host.Snapshot(), false
		l.stateBytes = len(l.Batch)
	}
	size, data := l.batchSize(), seal(l.Batch, l.marks)
	for ; len(data) > pieceBytes+lengthSize; data = data[pieceBytes:] {
		must(l.node.Propose(append(data[:pieceBytes:pieceBytes], continued...)))
		l.last, l.flights = l.last+1, append(l.flights, flight{})
	}
	must(l.node.Propose(data))
	l.last++
	l.pending += size
	f := flight{bytes: size}
	if l.formBy.IsZero() {
		f.held, l.held, l.awaited = l.held, nil, false
	}
	l.flights = append(l.flights, f)
	l.Batch, l.batchAt = l.Batch[:0], time.Time{} // raft has made a copy
	clear(l.marks)
	if l.ending {
		must(l.node.Propose([]byte(endOfLog)))
		l.last, l.ending, l.ended = l.last+1, false, true
	}
	return true
}

// drain carries out what raft has ready: store, then send, then apply. It reports false if the log
// is closed or waits for the disk.
func (l *Log) drain() bool {
	for l.err == nil {
		if l.writing == nil {
			if !l.node.HasReady() {
				return true
			}
			l.writing = new(l.node.Ready())
			l.written = l.write(l.writing)
		}
		if !l.written {
			break
		}
		rd := l.writing
		l.writing = nil
		for _, m := range rd.Messages {
			// A change of members is told at once, and so is all that a new member needs.
			steady := l.term != 0 && l.applied >= l.changeAt && m.GetCommit() > l.changeAt && l.isVoter(m.GetTo())
			if !steady || !l.news.keep(m, l.now) {
				l.sendRaft(m)
			}
		}
		for _, e := range rd.CommittedEntries {
			l.commit(e)
		}
		l.node.Advance(*rd)
		l.review = l.review || rd.SoftState != nil
	}
	return false
}

// commit applies a committed entry.
func (l *Log) commit(e *pb.Entry) {
	if l.err != nil {
		return
	}
	l.applied = e.GetIndex()
	l.store.grown += len(e.GetData()) + entryOverhead
	switch {
	case isChange(e):
		l.changeMembers(e)
	case string(e.GetData()) == endOfLog:
		l.close(ErrEnded)
	case len(e.GetData()) == 0: // a leader's first entry
		l.partial = nil
		if s := l.node.BasicStatus(); s.RaftState == raft.StateLeader && s.GetTerm() == e.GetTerm() {
			l.owner, l.review = owner{term: e.GetTerm(), last: l.applied, marks: map[string]Mark{}}, true
			l.host.Lead()
		}
	case l.term == 0:
		l.applyPiece(e.GetData())
	default:
		f := l.flights[0]
		l.flights[0], l.flights = flight{}, l.flights[1:]
		l.pending -= f.bytes
		for _, release := range f.held {
			release()
		}
	}
	if l.draft != nil && l.draft.Index == l.applied {
		l.compact(l.draft.State)
	}
}

// applyPiece applies a batch when its last piece is committed. An empty piece begins a new term, so
// the rest of an unfinished batch will never come.
func (l *Log) applyPiece(data []byte) {
	piece, more := bytes.CutSuffix(data, []byte(continued))
	if more || l.partial != nil {
		piece = append(l.partial, piece...)
	}
	if l.partial = nil; more {
		l.partial = piece
	} else if len(data) > 0 {
		l.apply(piece)
	}
}

func (l *Log) apply(batch []byte) {
	entries, err := unseal(batch, l.heard)
	must(err)
	must(l.host.Apply(entries))
}

// step gives raft a message, and resigns if that cost this peer the lead.
func (l *Log) step(m *pb.Message) {
	led := l.leader() == l.id
	inRaft(func() { _ = l.node.Step(m) }) // raft refuses answers of former members, which is right
	l.noteOtherLeader()
	if !led || l.leader() == l.id {
		return
	}
	l.probe()
	if l.term != 0 {
		l.resign()
		l.replay()
	}
}

func (l *Log) resign() {
	l.owner, l.Batch = owner{}, nil
	l.host.Resign()
}

// close ends this peer's part in the log, and tells the other members.
func (l *Log) close(why error) {
	l.err = why
	kind := Unknown
	if errors.Is(why, ErrEnded) {
		kind = Ended
	}
	l.broadcast(kind)
	if l.term != 0 {
		l.resign()
	}
}

// damage is a panic about the contents of a log. Raft panics when a log contradicts itself, which a
// lost write or a faulty member can cause. That must cost one copy of one log, not the peer.
type damage struct{ error }

func must(err error) {
	if err != nil {
		panic(damage{err})
	}
}

// guarded runs f unless the log is closed, and closes it on damage. Other panics are bugs.
func (l *Log) guarded(f func()) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case damage:
			l.close(fmt.Errorf("the log is damaged: %w", r.error))
		default:
			panic(r)
		}
	}()
	if l.err == nil {
		f()
	}
}

// inRaft runs a call of raft with data from outside. Any panic in there is damage.
func inRaft(f func()) {
	defer func() {
		if r := recover(); r != nil {
			must(fmt.Errorf("%v", r))
		}
	}()
	f()
}

// quiet is raft's logger. The core does not log.
type quiet struct{}

func (quiet) Debug(...any)                {}
func (quiet) Debugf(string, ...any)       {}
func (quiet) Info(...any)                 {}
func (quiet) Infof(string, ...any)        {}
func (quiet) Warning(...any)              {}
func (quiet) Warningf(string, ...any)     {}
func (quiet) Error(...any)                {}
func (quiet) Errorf(string, ...any)       {}
func (q quiet) Fatal(v ...any)            { q.Panic(v...) }
func (q quiet) Fatalf(f string, v ...any) { q.Panicf(f, v...) }
func (quiet) Panic(v ...any)              { must(errors.New(fmt.Sprint(v...))) }
func (quiet) Panicf(f string, v ...any)   { must(fmt.Errorf(f, v...)) }
