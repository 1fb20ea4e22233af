package replica

import (
	"errors"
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
	// campaignStep is the time between the moments at which two followers start an election.
	campaignStep = 200 * time.Millisecond
	// leaderProbes is how many of its turns, about 20 s, a follower only probes a leader that is back in reach.
	// A machine that has just woken has its links long before it has worked off its backlog.
	leaderProbes = 5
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

// IsDamage reports whether a log that has closed for a reason may still be needed.
func IsDamage(why error) bool { return !errors.Is(why, ErrEnded) && !errors.Is(why, ErrDismissed) }

// Health is what this peer knows about another.
type Health uint8

// The states of health, from best to worst.
const (
	Up      Health = iota // there is a link
	Leaving               // there is a link, and the peer drains
	Down                  // there is no link
	Suspect               // there has been none for some seconds: a leader may do without it
	Dead                  // it is declared dead, but may be frozen or cut off
	Exited                // its process has certainly ended
	Lost                  // and its copy of the log will not come back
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

// Impatient is a Host that may not want to wait until an unreachable leader is declared dead.
type Impatient interface {
	// MayReplace reports whether to elect another leader in the place of one that is Suspect.
	MayReplace(leader string) bool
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

	// heard has, for each sender, how many of its messages have gone into the host's state: see AppliedSeq.
	heard map[string]AppliedSeq

	// partial collects the committed pieces of a large batch, which is applied with its last piece.
	partial []byte

	// hard is raft's current term, vote and commit index.
	hard *pb.HardState

	// writing is the output of raft that is being stored, or nil. Its messages are not sent, and
	// its entries are not applied, until written is true.
	writing *raft.Ready
	written bool
	// writeFails says that storing it has failed for some time.
	writeFails bool
	// hang times a write that neither ends nor fails.
	hang hang

	// mayLackEntries says that the log may have lost entries that it had acknowledged. That
	// restricts its votes until it has caught up with a leader: see lostwrites.go.
	mayLackEntries bool
	// doubtfulTerm is the term in which that doubt has ended, or 0.
	doubtfulTerm uint64

	// leaderCommit is the highest commit index that a leader has named meanwhile, in an append that
	// matched this log. The log has not caught up before it has committed that much.
	leaderCommit uint64

	membership
	owner
}

func newLog(host Host, id uint64) *Log {
	return &Log{
		host: host, id: id, heard: map[string]AppliedSeq{}, store: storage{MemoryStorage: raft.NewMemoryStorage()},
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
	l.owner = owner{term: 1, last: l.applied, marks: map[string]AppliedSeq{}, formBy: now.Add(formWait)}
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

// open starts raft on what the storage has, from a term, a vote and a commit index.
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

// Err says why the log is closed, or is nil. Delete a closed log, on disk too, unless IsDamage holds.
func (l *Log) Err() error { return l.err }

// Term is the term in which this peer owns the job, or 0 if it does not.
func (l *Log) Term() uint64 { return l.term }

// Next is when Run is due. It is zero for a log at rest.
func (l *Log) Next() (next time.Time) {
	if l.err != nil {
		return next
	}
	if l.writing != nil {
		return l.hang.checkAt
	}
	for _, t := range [...]time.Time{l.batchAt, l.formBy, l.tickAt, l.news.due, l.campaignAt, l.retryAt} {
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
			if l.review || l.due(l.retryAt) || l.due(l.campaignAt) || l.due(l.tickAt) {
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
		l.watchWrite()
	})
}

func (l *Log) due(t time.Time) bool { return !t.IsZero() && !l.now.Before(t) }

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

// close ends this peer's part in the log, and tells the other members.
func (l *Log) close(why error) {
	l.err = why
	kind := Unknown
	if errors.Is(why, ErrEnded) {
		kind = Ended
	}
	for _, m := range l.members {
		l.send(m.ID, &Message{Kind: kind, Damaged: IsDamage(why)})
	}
	if l.term != 0 {
		l.resign()
	}
}
