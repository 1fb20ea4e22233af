package replica

import (
	"cmp"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A member that lost unsynced writes with its machine may lack entries that it has acknowledged. If
// it voted by what it has, a leader could be elected that lacks them too. So it sets
// Log.mayLackEntries until it has caught up with a leader. Meanwhile it helps to elect only the
// longest log of all voters, and needs to have heard from each of them for that.
//
// Terms, votes and changes of members are always synced, so only entries can be missing.

// position is where a log ends.
type position struct{ term, index uint64 }

func (p position) compare(q position) int {
	return cmp.Or(cmp.Compare(p.term, q.term), cmp.Compare(p.index, q.index))
}

// MayLackEntries says that a restored log may lack its last entries.
func (l *Log) MayLackEntries() { l.mayLackEntries = true }

// end returns the position of the log's last entry.
func (l *Log) end() position {
	term, err := l.store.Term(l.store.last())
	must(err)
	return position{term, l.store.last()}
}

// probe tells the members that this one does not lead, and where its log ends.
func (l *Log) probe() {
	end := l.end()
	for _, m := range l.members {
		l.send(m.ID, &Message{Kind: Probe, LogTerm: end.term, Index: end.index})
	}
}

// noteEnd remembers where the log of a message's sender ends, if the message says so.
func (l *Log) noteEnd(m *Message) {
	if (m.Kind == Probe || asksForVote(m)) && m.LogTerm != 0 {
		l.contacts[m.From].end = position{m.LogTerm, m.Index}
	}
}

func asksForVote(m *Message) bool {
	t := pb.MessageType(m.Type)
	return m.Kind == Raft && (t == pb.MsgPreVote || t == pb.MsgVote)
}

// mayElect reports whether this member may vote for a log that ends at a position, its own included.
func (l *Log) mayElect(end position) bool {
	return !l.mayLackEntries || l.count(func(m Member) bool {
		return l.unheard(m) || m.Voter && m.ID != l.id && l.contacts[m.ID].end.compare(end) > 0
	}) == 0
}

// unheard reports whether a member is a voter that may have entries of which this one knows nothing.
func (l *Log) unheard(m Member) bool {
	c := l.contacts[m.ID]
	return m.Voter && m.ID != l.id && !c.lost && c.end == position{}
}

// checkCaughtUp clears mayLackEntries when this member has committed an entry of its leader's term,
// and has all that the leader has committed.
func (l *Log) checkCaughtUp() {
	if !l.mayLackEntries || l.leader() == 0 || l.hard.GetCommit() < l.leaderCommit {
		return
	}
	term, err := l.store.Term(l.hard.GetCommit())
	if err == nil && term == l.hard.GetTerm() && (l.leader() == l.id || l.leaderCommit != 0) {
		l.mayLackEntries, l.review = false, true
		l.doubtfulTerm = term
	}
}

// LeadsWithDoubt reports whether this leader was elected with a log that may lack entries. No other voter had more.
func (l *Log) LeadsWithDoubt() bool { return l.mayLackEntries || l.doubtfulTerm == l.hard.GetTerm() }
