package replica

import (
	"math"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// entryOverhead is about what raft's entry takes in memory beside its data.
const entryOverhead = 160

// storage is the log in memory: a snapshot and the entries after it.
type storage struct {
	*raft.MemoryStorage

	// base is the snapshot with which the log begins. It is nil until a new member has received
	// one.
	base *Snapshot

	// incoming collects the pieces of a snapshot that is arriving. received is one that is whole
	// and was given to raft. It becomes base when raft accepts it.
	incoming *Snapshot
	received *Snapshot

	// grown is about how many bytes were committed since base. It decides when to take the next
	// snapshot.
	grown int

	// outdated says that a member was added after base was taken. That member would refuse base, so
	// raft does not get it. wanted says that raft has asked for it since, so a new one is due.
	outdated bool
	wanted   bool

	// unsaved says that base is not on disk yet, so the next record must have it.
	unsaved bool
}

// Snapshot implements raft.Storage.
func (s *storage) Snapshot() (*pb.Snapshot, error) {
	if s.outdated {
		s.wanted = true
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	return s.base.raft(), nil
}

func (s *storage) last() uint64 {
	last, err := s.LastIndex()
	must(err)
	return last
}

// between returns the entries after one index, up to and including another.
func (s *storage) between(after, last uint64) []*pb.Entry {
	if after >= last {
		return nil
	}
	entries, err := s.Entries(after+1, last+1, math.MaxUint64)
	must(err)
	return entries
}

// keep stores in memory what raft has ready.
func (l *Log) keep(rd *raft.Ready) {
	if !raft.IsEmptySnap(rd.Snapshot) {
		l.install(l.store.received)
		l.replay()
	}
	if !raft.IsEmptyHardState(rd.HardState) {
		l.hard = rd.HardState
	}
	must(l.store.Append(rd.Entries))
	l.checkCaughtUp()
	if c := l.contacts[l.leader()]; c != nil && !c.agreed {
		term, err := l.store.Term(l.store.last())
		c.agreed = err == nil && term == l.hard.GetTerm()
	}
}

// write stores what raft has ready, and reports whether that is done.
func (l *Log) write(rd *raft.Ready) bool {
	before, mayHaveLacked := l.hard, l.mayLackEntries
	l.keep(rd)
	s := &l.store
	vote := l.hard.GetTerm() != before.GetTerm() || l.hard.GetVote() != before.GetVote()
	// Raft lets a restart forget a commit. But standIn relies on who the members are, so a change of
	// them is on disk before anybody hears of it.
	change := slices.ContainsFunc(rd.Entries, isChange) || slices.ContainsFunc(rd.CommittedEntries, isChange)
	if s.base == nil || !rd.MustSync && !s.unsaved && !change && mayHaveLacked == l.mayLackEntries {
		return true
	}
	if l.term != 0 && !change { // a leader may write while its followers do: Ongaro's thesis, 10.2.1
		for _, m := range rd.Messages {
			l.sendRaft(m)
		}
		rd.Messages = nil
	}
	r := &Record{ID: l.id, Term: l.hard.GetTerm(), Vote: l.hard.GetVote(), Commit: l.hard.GetCommit()}
	r.Sync, r.Doubt = vote || change, l.mayLackEntries
	entries := rd.Entries
	if s.unsaved {
		r.Snapshot, entries, s.unsaved = s.base, s.between(s.base.Index, s.last()), false
	}
	r.Entries = plainEntries(entries)
	return l.host.Write(r)
}

// install replaces the whole log with a snapshot.
func (l *Log) install(s *Snapshot) {
	must(l.store.ApplySnapshot(s.raft()))
	l.store.rebase(s)
	l.applied, l.lastID, l.members, l.review = s.Index, s.LastID, slices.Clone(s.Members), true
	for _, m := range l.members {
		l.meet(m.ID, m.Peer)
	}
}

// rebase makes a snapshot the beginning of the log, which is yet to be written to disk.
func (s *storage) rebase(base *Snapshot) {
	s.base, s.grown, s.outdated, s.wanted, s.unsaved = base, 0, false, false, true
}

// replay makes the host's state again from what is committed.
func (l *Log) replay() {
	l.host.Reset()
	clear(l.heard)
	l.partial = nil
	l.apply(l.store.base.State)
	for _, e := range l.store.between(l.store.base.Index, l.applied) {
		if !isChange(e) {
			l.applyPiece(e.GetData())
		}
	}
}

// snapshot shortens the log when it has grown to twice its snapshot, or a new member needs one. The
// owner's state is ahead of the commit, so its snapshot is a draft until the commit catches up.
func (l *Log) snapshot() {
	s := &l.store
	busy := l.draft != nil || l.partial != nil
	if s.base == nil || busy || !s.wanted && s.grown < max(compactBytes, 2*len(s.base.State)) {
		return
	}
	if l.term == 0 {
		l.compact(seal(l.host.Snapshot(), l.heard))
	} else if l.flush() {
		l.draft = &Snapshot{Index: l.last, State: seal(l.host.Snapshot(), l.heard)}
	}
}

// compact makes state the snapshot at the applied index. It keeps entries that a follower is about
// to need, but none from before the previous snapshot.
func (l *Log) compact(state []byte) {
	term, err := l.store.Term(l.applied)
	must(err)
	upTo := l.applied
	l.node.WithProgress(func(_ uint64, _ raft.ProgressType, p tracker.Progress) {
		if has := max(p.Match, p.PendingSnapshot); has >= l.store.base.Index {
			upTo = min(upTo, has)
		}
	})
	_ = l.store.Compact(upTo) // fails if there is nothing to drop
	if l.store.wanted {
		l.tickAt = l.now
	}
	l.draft = nil
	members := slices.Clone(l.members)
	l.store.rebase(&Snapshot{Index: l.applied, Term: term, Members: members, LastID: l.lastID, State: state})
}

// sendPiece sends a piece of the snapshot that is on its way to a member. The member asks for each
// next piece, so a large snapshot does not crowd the link.
func (l *Log) sendPiece(to uint64, offset uint64) {
	c := l.contacts[to]
	if c.sending == nil || offset >= uint64(len(c.sending.State)) {
		return
	}
	piece, size := *c.sending, uint64(len(c.sending.State))
	piece.State = piece.State[offset:min(size, offset+pieceBytes)]
	l.send(to, &Message{Kind: Piece, Term: c.sendingTerm, Snapshot: &piece, Offset: offset, Size: size})
	if offset+pieceBytes >= size {
		c.sending = nil
		l.node.ReportSnapshot(to, raft.SnapshotFinish)
	}
}

// receivePiece collects a snapshot, and gives it to raft when it is whole.
func (l *Log) receivePiece(m *Message) {
	s := &l.store
	if m.Snapshot == nil || m.Size > maxSnapshot || m.Term < max(1, l.node.BasicStatus().GetTerm()) {
		return
	}
	if m.Offset == 0 {
		s.incoming = new(*m.Snapshot)
		s.incoming.State = nil
	}
	in := s.incoming
	if in == nil || in.Index != m.Snapshot.Index || uint64(len(in.State)) != m.Offset {
		return
	}
	in.State = append(in.State, m.Snapshot.State...)
	if have := uint64(len(in.State)); have < m.Size {
		l.send(m.From, &Message{Kind: NextPiece, Offset: have})
		return
	}
	s.incoming = nil
	before := l.node.BasicStatus().GetCommit()
	l.step(&pb.Message{Type: new(pb.MsgSnap), From: &m.From, Term: &m.Term, Snapshot: in.raft()})
	if l.node.BasicStatus().GetCommit() > before {
		s.received = in
	}
}
