package replica

import (
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// standIn lets the survivor of two voters go on. It votes and acknowledges in the name of the other
// until that one is removed.
//
// The leader does so when its follower is suspect, and the follower only when the leader's copy
// is lost for good, so never both at once. This is safe because two
// voters decide nothing without each other: the survivor has every
// committed entry. That holds only up to the next change of members, so standIn commits that change
// first and then looks again. If the change removes this peer, the other may have gone on alone, or
// may come back and need this vote. Then this peer keeps its log and waits.
//
// It reports whether this peer's copy must be kept even if the other has none. That is so for such a
// survivor, and for a leader of two that has inherited a change.
func (l *Log) standIn() bool {
	var gone []uint64
	pair := l.voters() == 2 && l.isVoter(l.id) && l.removal(l.id) == 0 && !l.mayLackEntries
	for _, m := range l.members {
		isForcedOut := l.forced && l.contacts[m.ID].givenUp
		if m.Voter && (isForcedOut || (pair && l.outlivesOther(m.ID))) {
			gone = append(gone, m.ID)
		}
	}
	if len(gone) == 0 {
		l.forced = false
		return pair && l.hasInheritedChange()
	}
	s, open := l.node.BasicStatus(), l.store.between(l.applied, l.store.last())
	upTo, change := l.store.last(), slices.IndexFunc(open, isChange)
	if change >= 0 {
		upTo = open[change].GetIndex()
	}
	// Raft commits a change of an earlier term only together with the leader's first entry, which comes after it. The
	// other may have applied that change already, so only a person can say that it has not gone on with a third.
	ackUpTo := upTo
	if l.hasInheritedChange() {
		if !l.forced {
			return true
		}
		first := slices.IndexFunc(open, func(e *pb.Entry) bool { return e.GetTerm() == s.GetTerm() })
		if first >= 0 { // Otherwise it is not stored yet, and a later review finds it.
			ackUpTo = open[first].GetIndex()
		}
	}
	// A change that the other proposed as this term's leader is on both disks. Committing it says nothing
	// false in its name, and the members that follow from it may need the other's vote.
	theirs := change >= 0 && open[change].GetTerm() == s.GetTerm() && s.GetVote() != l.id
	for _, id := range gone {
		l.contacts[id].givenUp = l.contacts[id].givenUp || !theirs
		switch {
		case l.removal(l.id) != 0: // forced: the change gives way to an empty entry of a later term
			before, err := l.store.Term(upTo - 1)
			must(err)
			m := Message{Type: int32(pb.MsgApp), Term: s.GetTerm() + 1, Index: upTo - 1, LogTerm: before}
			m.Entries = append([]Entry{{Index: upTo}}, plainEntries(open[change+1:])...)
			for i := range m.Entries {
				m.Entries[i].Term = m.Term
			}
			l.stepAs(id, m)
		case s.RaftState == raft.StateLeader:
			l.stepAs(id, Message{Type: int32(pb.MsgAppResp), Term: s.GetTerm(), Index: ackUpTo})
		case change >= 0:
			l.stepAs(id, Message{Type: int32(pb.MsgHeartbeat), Term: s.GetTerm(), Commit: upTo})
		case s.RaftState == raft.StateCandidate:
			l.stepAs(id, Message{Type: int32(pb.MsgVoteResp), Term: s.GetTerm()})
		case s.RaftState == raft.StatePreCandidate:
			l.stepAs(id, Message{Type: int32(pb.MsgPreVoteResp), Term: s.GetTerm() + 1})
		default:
			must(l.node.Campaign())
		}
	}
	return true
}

// hasInheritedChange reports whether this peer leads, and the next change of members is of an earlier term.
func (l *Log) hasInheritedChange() bool {
	s, open := l.node.BasicStatus(), l.store.between(l.applied, l.store.last())
	change := slices.IndexFunc(open, isChange)
	return s.RaftState == raft.StateLeader && change >= 0 && open[change].GetTerm() < s.GetTerm()
}

// outlivesOther reports whether this one of two voters may go on without the other.
//
// Invariant: it never holds at both. Either the other's copy is lost for good, or the other follows this peer.
// That the other's process has ended is not enough: it may have gone on alone unnoticed, and return with its disk.
// Two members cannot follow each other: see noteOtherLeader.
func (l *Log) outlivesOther(other uint64) bool {
	c, health := l.contacts[other], l.health(other)
	isLost := c.agreed && health == Lost
	cannotLead := c.follows && (!c.unaware || c.lost)
	return isLost || (cannotLead && health >= Suspect)
}

// removal is the index of the next change of members, if that removes a given one; else 0.
func (l *Log) removal(id uint64) uint64 {
	open := l.store.between(l.applied, l.store.last())
	if i := slices.IndexFunc(open, isChange); i >= 0 {
		var cc pb.ConfChange
		must(proto.Unmarshal(open[i].GetData(), &cc))
		if cc.GetType() == pb.ConfChangeRemoveNode && cc.GetNodeId() == id {
			return open[i].GetIndex()
		}
	}
	return 0
}

// stepAs gives raft a message in the name of a member.
func (l *Log) stepAs(id uint64, m Message) {
	m.From, m.To = id, l.id
	l.step(m.raft())
}

// becomePair suspends this peer's right to go on alone. Until the other voter knows that the third is removed,
// those two can elect a leader. It does know when it acknowledges a later entry, since that came with the commit.
func (l *Log) becomePair() {
	for _, m := range l.members {
		l.contacts[m.ID].unaware = true
	}
	l.pairedAt = l.store.last()
}

// noteOtherLeader ends this peer's right to go on alone once it has voted for another or follows one. A member
// that is declared dead does not count: it leads only in what standIn has said in its name.
func (l *Log) noteOtherLeader() {
	s := l.node.BasicStatus()
	isOther := func(id uint64) bool {
		if id == raft.None || id == l.id {
			return false
		}
		c := l.contacts[id]
		return c == nil || !c.givenUp
	}
	if isOther(s.Lead) || isOther(s.GetVote()) {
		for _, m := range l.members {
			l.contacts[m.ID].follows = false
		}
	}
}
