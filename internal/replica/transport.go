package replica

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// maxContacts bounds the members that a log has heard from before its own entries name them.
const maxContacts = 64

// contact is what this peer knows about another member. None of it is in the log.
type contact struct {
	peer string

	// was is the peer's health at the last PeerChanged.
	was Health

	// follows says that the member has accepted this peer as its leader, and that this peer has
	// neither followed nor voted for another since. Of two voters, the leader may then go on alone
	// if the other is unreachable: see standIn.
	follows bool

	// called says that the member has yet to answer this leader's roll call: see callRoll.
	called bool

	// unaware says that the member may not know yet that only two voters are left. It could still
	// elect a leader with the third: see becomePair.
	unaware bool

	// agreed says that the member has led this peer or been led by it, and cannot have gone on
	// alone since. Of two voters, this peer may then go on alone if the other is Lost.
	agreed bool

	// lost says that the member has answered that it does not have the log.
	lost bool
	// damaged says that it has lost the log by damage, and not because the job has ended or moved on.
	damaged bool
	// closed says that it remembers closing the log, because the job has ended or moved on.
	closed bool

	// unwritable says that the member cannot store records.
	unwritable bool

	// givenUp says that this peer answers raft in the member's name. So it never exchanges a
	// message with the real one again.
	givenUp bool

	// end is where the member's log ends, as it last said. It is zero if it has not said.
	end position

	// sending is the snapshot that the member is being sent in pieces, or nil. sendingTerm is the
	// term in which that began.
	sending     *Snapshot
	sendingTerm uint64
}

// meet makes a contact for a member, unless it has one with the same peer.
func (l *Log) meet(id uint64, peer string) {
	if c := l.contacts[id]; c == nil || c.peer != peer {
		l.contacts[id] = &contact{peer: peer}
	}
}

// send sends a message to another member. It is dropped if that member has no link.
func (l *Log) send(to uint64, m *Message) {
	if to != l.id && l.health(to) < Down {
		m.From, m.To = l.id, to
		l.host.Send(l.contacts[to].peer, m)
	}
}

// news holds back a leader's messages without entries, which mostly tell a follower of a commit.
// Nobody waits for that, and the next batch says it too. This halves the messages of a single call.
// Raft allows any message to be late or lost.
type news struct {
	// messages has the latest such message for each follower, and due is when they are sent after all.
	messages []*pb.Message
	due      time.Time
}

// keep reports whether m is such a message, and keeps it if so.
func (n *news) keep(m *pb.Message, now time.Time) bool {
	if m.GetType() != pb.MsgApp || len(m.GetEntries()) > 0 {
		return false
	}
	n.drop(m.GetTo())
	if len(n.messages) == 0 {
		n.due = now.Add(batchDelay)
	}
	n.messages = append(n.messages, m)
	return true
}

func (n *news) drop(to uint64) {
	n.messages = slices.DeleteFunc(n.messages, func(m *pb.Message) bool { return m.GetTo() == to })
}

// sendRaft sends one of raft's messages to a member. A snapshot goes in pieces, and a message to a
// new learner invites it to join.
func (l *Log) sendRaft(m *pb.Message) {
	to := m.GetTo()
	if m.GetType() == pb.MsgApp {
		l.news.drop(to)
	}
	switch c := l.contacts[to]; {
	case c == nil:
	case c.givenUp:
		l.review = true
	case m.GetType() == pb.MsgSnap:
		c.sending, c.sendingTerm = l.store.base, m.GetTerm()
		l.sendPiece(to, 0)
	default:
		out := fromRaft(m)
		out.Invites = l.term != 0 && !l.isVoter(to) && !c.agreed
		l.send(to, out)
	}
}

// Replaces reports whether a message invites this peer under a newer number. Then it was removed
// without hearing of it: delete this log, and Join.
func (l *Log) Replaces(m *Message) bool { return m.Invites && m.To > l.id && l.term == 0 }

// Receive takes a message from a peer.
func (l *Log) Receive(from string, m *Message) {
	l.guarded(func() {
		if !l.admit(from, m) {
			return
		}
		l.noteEnd(m)
		l.noteUnwritable(m)
		switch m.Kind {
		case Raft:
			l.receiveRaft(m)
		case Piece:
			l.receivePiece(m)
		case NextPiece:
			l.sendPiece(m.From, m.Offset)
		case Unknown:
			l.contacts[m.From].damaged, l.contacts[m.From].closed = m.Damaged, m.Closed
			l.contacts[m.From].lost, l.review = true, true
			if !l.isVoter(m.From) {
				l.refused[from] = true
			}
		case Dismissed:
			l.close(ErrDismissed)
		case Ended:
			l.close(ErrEnded)
		case Unwritable: // noted above
		case Probe:
			l.seeksLeader(m.From)
		}
	})
}

// seeksLeader handles a member's word that it knows no leader.
func (l *Log) seeksLeader(id uint64) {
	if l.lastLeader == id {
		l.lastLeader = raft.None
	}
	switch l.leader() {
	case id:
		must(l.node.ForgetLeader())
	case l.id:
		l.tickAt = l.now // reminds it who leads
	}
}

// admit reports whether a message comes from a member and is meant for this one.
func (l *Log) admit(from string, m *Message) bool {
	removed := m.From <= l.lastID && !slices.ContainsFunc(l.members, func(x Member) bool { return x.ID == m.From })
	if removed || m.To != l.id {
		if answer := m.Refusal(); answer != nil {
			if removed {
				answer.Kind = Dismissed
			}
			l.host.Send(from, answer)
		}
		return false
	}
	// A member that was away may not know its new leader yet.
	if l.contacts[m.From] == nil && m.Kind == Raft && l.leader() == raft.None && len(l.contacts) < maxContacts {
		l.meet(m.From, from)
	}
	c := l.contacts[m.From]
	return c != nil && c.peer == from && !c.givenUp && m.From != l.id
}

// receiveRaft checks a message and gives it to raft. It drops what would make raft panic, a
// candidacy while there is a leader, and a vote that lostwrites.go forbids.
func (l *Log) receiveRaft(m *Message) {
	if m.Term == 0 { // raft would take it for a local command
		return
	}
	if l.pilesUp(m) {
		return
	}
	c := l.contacts[m.From]
	switch pb.MessageType(m.Type) {
	case pb.MsgApp, pb.MsgHeartbeat:
		for i, e := range m.Entries {
			if e.Index != m.Index+1+uint64(i) || e.Term > m.Term {
				return
			}
		}
	case pb.MsgAppResp:
		if m.Term <= l.hard.GetTerm() && m.Index > l.store.last() {
			return
		}
		c.agreed = c.agreed || l.leader() == l.id && m.Term == l.hard.GetTerm()
		c.follows = c.follows || l.leader() == l.id && m.Term == l.hard.GetTerm()
		if l.leader() == l.id && m.Term == l.hard.GetTerm() && !m.Reject && m.Index > l.pairedAt {
			c.unaware = false
		}
		l.review = l.review || !l.isVoter(m.From)
	case pb.MsgPreVote:
		l.seeksLeader(m.From)
		// A candidate that has just restarted does not know that the leader may be right back.
		if l.leader() != raft.None || l.awaitsLeader() {
			return
		}
	case pb.MsgHeartbeatResp, pb.MsgPreVoteResp, pb.MsgVote, pb.MsgVoteResp, pb.MsgTimeoutNow:
	default:
		return
	}
	switch t := pb.MessageType(m.Type); {
	case asksForVote(m) && !l.mayElect(position{m.LogTerm, m.Index}), t == pb.MsgTimeoutNow && l.mayLackEntries:
		return
	case t == pb.MsgApp && l.mayLackEntries && m.Term >= l.hard.GetTerm():
		// A leader that counts on a lost entry sends only appends that do not fit.
		if term, err := l.store.Term(m.Index); err == nil && term == m.LogTerm {
			l.leaderCommit = max(l.leaderCommit, m.Commit)
		}
	}
	in := m.raft()
	isAnswer := in.GetType() == pb.MsgHeartbeatResp || in.GetType() == pb.MsgAppResp
	if isAnswer && c.called {
		c.called = false
		l.review = true
	}
	// A leader that commits its own removal deletes its log, and may never get to say so. What both of
	// two voters have is as good as committed, so the one that stays does not wait to be told.
	if in.GetType() == pb.MsgApp && l.voters() == 2 && l.isVoter(l.id) {
		if at := l.removal(m.From); at <= m.Index {
			*in.Commit = max(m.Commit, at)
		}
	}
	l.step(in)
}

// PeerChanged says that a peer's health has changed, or whether it is a candidate.
func (l *Log) PeerChanged(peer string) {
	if l.err != nil {
		return
	}
	l.review = true
	health := l.host.Health(peer)
	down := health >= Down
	if down {
		l.forgetLostLeader()
	}
	for _, m := range l.members {
		if m.Peer != peer {
			continue
		}
		c := l.contacts[m.ID]
		l.campaignAt, l.campaigns = time.Time{}, 0
		if down || c.was >= Down { // what was on its way is lost
			c.sending = nil
			l.node.ReportSnapshot(m.ID, raft.SnapshotFailure)
			l.node.ReportUnreachable(m.ID)
		}
		if !down {
			l.tickAt = l.now
		}
		if down && health != c.was && l.leader() == l.id {
			l.callRoll()
		}
		ranOn := !down && c.was >= Down && c.was < Exited
		if health == Suspect || health == Dead || ranOn { // if it led, it may have gone on alone
			c.agreed = false
		}
		c.was = health
	}
}
