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
	copies       = 3                      // members of a log, where there are so many peers
	batchDelay   = 5 * time.Millisecond   // entries that nobody waits for are collected so long
	batchBytes   = 256 << 10              // a batch of this size does not wait for the one before
	pieceBytes   = 512 << 10              // in one message, about
	flightBytes  = 4 << 20                // on the way to one follower
	compactBytes = 16 << 20               // a shorter log is not worth a snapshot
	maxPending   = 1 << 30                // bytes not committed; an owner with more resigns
	heldBytes    = 256                    // what a held answer counts toward that
	maxSnapshot  = 4 << 30                // a follower refuses a larger one
	tickEvery    = 500 * time.Millisecond // a leader prods followers that are behind
	standStep    = 200 * time.Millisecond // between the candidacies of two followers
	formWait     = 5 * time.Second        // a new job's answers wait so long for its first followers
	inviteAgain  = 10 * time.Second       // a peer that turned an invitation down is left alone so long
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

	host  Host
	id    uint64
	node  *raft.RawNode
	store storage
	now   time.Time
	err   error // why it is closed

	applied uint64
	heard   map[string]Mark
	partial []byte // the committed pieces of a large batch
	hard    *pb.HardState
	writing *raft.Ready // waits for the disk
	written bool

	doubt        bool   // the log may lack entries that it has acknowledged: see doubt.go
	leaderCommit uint64 // the highest commit that a leader has named in an append that fitted

	group
	owner
}

// owner is the part of a log that lasts for one term as its leader.
type owner struct {
	term     uint64          // 0 at a follower
	last     uint64          // index of the last proposal
	marks    map[string]Mark // that moved during Batch
	held     []func()        // until Batch is committed
	flights  []flight
	pending  int       // bytes in flights
	ending   bool      // the end of the log is to be proposed
	ended    bool      // it has been
	changeAt uint64    // index of the last change of members
	draft    *Snapshot // taken ahead of the commit
	formBy   time.Time // set while a new job waits for its first followers
	batchAt  time.Time
	tickAt   time.Time
	news     news

	awaited    bool // somebody waits for Batch to be committed
	lazy       bool // see lazy.go
	skipping   bool // Batch lacks entries, so the whole state takes its place
	stateBytes int  // the size of the last such state
}

// flight is a batch that is proposed and not yet committed.
type flight struct {
	bytes int
	held  []func()
}

func newLog(host Host, id uint64) *Log {
	return &Log{
		host: host, id: id, heard: map[string]Mark{}, store: storage{MemoryStorage: raft.NewMemoryStorage()},
		group: group{contacts: map[uint64]*contact{}, refused: map[string]bool{}, review: true},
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
				l.reviewGroup()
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
