package replica

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"
)

// membership says who keeps a log, and when to review that.
//
// Invariant: at most one member can commit, unless a person has forced the log. With one voter or three, raft sees
// to that. With two, it rests on the flags of contact: see outlivesOther.
type membership struct {
	// members are the peers that keep the log, as of the applied index.
	//
	// Invariant: they are raft's voters and learners. A peer is in the list at most once.
	// Invariant: a leader proposes a change only if applied >= changeAt, so one is in flight at most.
	members []Member

	// lastID is the highest number that a member has ever had.
	//
	// Invariant: m.ID <= lastID for every member, and a new member gets lastID+1. So a peer that has lost
	// its disk never votes under its old number, and a number <= lastID that no member has was removed.
	lastID uint64

	// contacts has a record for every member, by number. It may also have one for a peer whose
	// membership this log has not applied yet.
	//
	// Invariant: contacts[m.ID] != nil for every member. Once givenUp is set in a contact, it stays set.
	// No flag is stored, so a restarted member goes on alone only after it has met the other again.
	contacts map[uint64]*contact

	// refused has the peers that turned an invitation down. They are not asked again before
	// retryAt.
	refused map[string]bool
	retryAt time.Time

	// preferred is a peer that gets a copy even if there is no vacancy, or "": see Prefer.
	preferred string

	// forced is true while this member goes on without a majority, on a person's order: see Force.
	//
	// Invariant: after reviewMembers, forced implies that some voter is givenUp.
	forced bool

	// neverEnds says that the log cannot have ended elsewhere: see NeverEnds.
	neverEnds bool

	// pairedAt is the log's last index at the time when three voters became two: see becomePair.
	//
	// Invariant: the other voter is unaware from then on, until it acknowledges an index > pairedAt.
	pairedAt uint64

	// review says that something about the members has changed, so Run must call reviewMembers.
	review bool

	// lastLeader is the leader that this member has lost its link to, until there is a leader
	// again. No election is started while that one may be right back, or is back and may still lead.
	//
	// Invariant: after reviewMembers, lastLeader, campaignAt and campaigns are zero if it found a leader.
	lastLeader uint64

	// campaignAt is when this member next starts an election, or zero. campaigns counts its elections that
	// found no leader, and lengthens the wait.
	campaignAt time.Time
	campaigns  int
}

// Members lists the peers that keep the log, this one included. Voters have a whole copy. The slice
// is the log's own.
func (l *Log) Members() []Member { return l.members }

// Voters counts the members that vote.
func (l *Log) Voters() int { return l.voters() }

// Prefer has the leader give a peer in reach a copy, in the place of another follower if need be. "" names none. It
// reports whether that is news, for which the log must run.
func (l *Log) Prefer(peer string) bool {
	if l.preferred == peer {
		return false
	}
	l.preferred = peer
	l.review = true
	return true
}

// Leader names the peer that leads as far as this one knows, or is empty.
func (l *Log) Leader() string {
	if l.err != nil || l.contacts[l.leader()] == nil {
		return ""
	}
	return l.contacts[l.leader()].peer
}

// CanCommit reports whether this peer owns the job, reaches a majority, and is not handing over.
func (l *Log) CanCommit() bool {
	return l.term != 0 && l.reachesMajority() && !l.HandsOver()
}

// HandsOver reports whether this peer waits for another to take the lead.
func (l *Log) HandsOver() bool { return l.node.BasicStatus().LeadTransferee != raft.None }

// CanHandOver reports whether a peer is a voter in reach that could take the lead now.
func (l *Log) CanHandOver(peer string) bool {
	takes := func(m Member) bool { return m.Peer == peer && m.Voter && m.ID != l.id && l.health(m.ID) < Down }
	return l.CanCommit() && !l.ending && !l.ended && l.count(takes) > 0
}

// Position says where this copy of the log ends.
func (l *Log) Position() (term, index uint64) {
	end := l.end()
	return end.term, end.index
}

// Dismiss closes a copy of which the job has no more need, because it has gone on or ended elsewhere.
func (l *Log) Dismiss() { l.guarded(func() { l.close(ErrDismissed) }) }

// NeverEnds keeps this copy open when all other voters say that they have none. A job would then be over. Of a log
// without an end, this may be the last copy.
func (l *Log) NeverEnds() { l.neverEnds = true }

// HandOver asks a voter to take the lead. If it has not after three seconds, this peer goes on.
func (l *Log) HandOver(peer string) {
	for _, m := range l.members {
		if m.Peer == peer && m.Voter && l.term != 0 && l.flush() {
			l.node.TransferLeader(m.ID)
			l.review = true
		}
	}
}

// Depose makes an owner resign if term is later than its own.
func (l *Log) Depose(term uint64) {
	if l.term != 0 && term > l.term {
		l.guarded(func() { l.stepAs(l.id, Message{Type: int32(pb.MsgAppResp), Term: l.term + 1}) })
	}
}

// WaitsFor names the voters out of reach, if this peer is a voter and no owner can be elected without
// them.
func (l *Log) WaitsFor() (peers []string) {
	if !l.isVoter(l.id) {
		return nil
	}
	for _, m := range l.members {
		needed := !l.reachesMajority() || l.mayLackEntries && l.leader() == raft.None && l.unheard(m)
		if m.Voter && l.health(m.ID) >= Down && needed {
			peers = append(peers, m.Peer)
		}
	}
	return peers
}

// Force goes on without the voters that are out of reach, because an operator says that they are gone
// for good. Entries that only they had are lost.
func (l *Log) Force() {
	if l.err != nil || l.WaitsFor() == nil {
		return
	}
	l.mayLackEntries = false
	if l.reachesMajority() { // Only mayLackEntries was in the way, so the best log in reach is elected.
		l.review = true
		return
	}
	for _, m := range l.members {
		if l.health(m.ID) >= Down {
			l.contacts[m.ID].givenUp = true
		}
	}
	l.forced, l.review = true, true
}

// leader returns the number of the member that raft takes for the leader, or raft.None.
func (l *Log) leader() uint64 { return l.node.BasicStatus().Lead }

// health returns a member's health. One that is unknown, lacks the log or is declared dead counts as Lost.
func (l *Log) health(id uint64) Health {
	c := l.contacts[id]
	switch {
	case id == l.id:
		return Up
	case c == nil || c.lost || c.givenUp:
		return Lost
	}
	return l.host.Health(c.peer)
}

// isUnreachable reports whether a member is out of reach and is waited for.
func (l *Log) isUnreachable(id uint64) bool { return l.health(id) == Down || l.health(id) == Suspect }

// awaitsLeader reports whether the last leader is out of reach, and is not to be replaced yet.
func (l *Log) awaitsLeader() bool {
	if host, ok := l.host.(Impatient); ok && l.health(l.lastLeader) == Suspect {
		return !host.MayReplace(l.contacts[l.lastLeader].peer)
	}
	return l.isUnreachable(l.lastLeader)
}

// count counts the members that f is true of.
func (g *membership) count(f func(Member) bool) (n int) {
	for _, m := range g.members {
		if f(m) {
			n++
		}
	}
	return n
}

func (g *membership) voters() int { return g.count(func(m Member) bool { return m.Voter }) }

func (g *membership) isVoter(id uint64) bool {
	return g.count(func(m Member) bool { return m.Voter && m.ID == id }) > 0
}

func (l *Log) reachesMajority() bool {
	return 2*l.count(func(m Member) bool { return m.Voter && l.health(m.ID) < Down }) > l.voters()
}

// reviewMembers acts on the health of the members. A leader replaces those that have failed, a follower
// without a leader starts an election, and a member that nobody needs closes its log.
func (l *Log) reviewMembers() {
	if l.due(l.retryAt) {
		clear(l.refused)
		l.retryAt = time.Time{}
	} else if len(l.refused) > 0 && l.retryAt.IsZero() {
		l.retryAt = l.now.Add(inviteAgain)
	}
	l.review = false
	l.forgetLostLeader()
	alone := l.standIn()
	// Of two voters this one may have the last copy, so the other must know why it has none.
	lost := l.count(func(m Member) bool {
		c := l.contacts[m.ID]
		return m.Voter && c.lost && !c.damaged && (c.closed || l.voters() > 2)
	})
	allLost := lost > 0 && lost == l.count(func(m Member) bool { return m.Voter && m.ID != l.id })
	switch lead := l.leader(); {
	case allLost && !alone && !l.neverEnds, l.store.base == nil && lead == raft.None:
		l.close(ErrDismissed) // the job has ended or moved on without this peer
	case lead == l.id:
		l.campaignAt, l.campaigns, l.lastLeader = time.Time{}, 0, raft.None
		l.tick()
		if l.term != 0 && l.last <= l.pairedAt && l.voters() == 2 && !l.ended {
			l.Hold(func() {}) // an entry for the other to acknowledge
		}
		if l.term != 0 && l.applied >= l.changeAt && (alone || l.HasHeardMajority()) {
			l.repair()
		}
	case lead != raft.None || alone:
		l.campaignAt, l.campaigns, l.tickAt, l.lastLeader = time.Time{}, 0, time.Time{}, raft.None
	default:
		l.tickAt = time.Time{}
		l.campaign()
	}
}

// forgetLostLeader makes raft forget a leader that is out of reach, so that this member may vote.
func (l *Log) forgetLostLeader() {
	if lead := l.leader(); lead != raft.None && l.health(lead) >= Down {
		l.lastLeader = lead
		must(l.node.ForgetLeader())
	}
}

// campaign starts an election when it is this member's turn. Turns go by the order of the members, which
// keeps votes from splitting without any chance involved.
func (l *Log) campaign() {
	others := l.count(func(m Member) bool { return m.ID != l.id && l.health(m.ID) < Down })
	if l.awaitsLeader() || others == 0 && !l.reachesMajority() {
		l.campaignAt = time.Time{} // the leader may be right back, or there is nobody to ask
		return
	}
	turn := l.count(func(m Member) bool { return m.ID < l.id && l.health(m.ID) < Down })
	if l.campaignAt.IsZero() {
		if l.health(l.lastLeader) < Down || l.lastLeader == raft.None && others > 0 {
			turn += copies // a leader or a candidate may be about to speak
		}
		l.campaignAt = l.now.Add(time.Duration(turn) * campaignStep)
	}
	if !l.due(l.campaignAt) {
		return
	}
	round := time.Duration(copies+turn) * campaignStep
	l.campaignAt = l.now.Add(backoff.After(l.campaigns, round, 16*round))
	l.campaigns++
	mayStillLead := l.health(l.lastLeader) < Down && l.campaigns <= leaderProbes
	if l.isVoter(l.id) && l.mayElect(l.end()) && !mayStillLead {
		must(l.node.Campaign())
	} else {
		l.probe()
	}
}

// callRoll asks the other voters for a sign of life, since a member is lost. A death takes seconds to notice, and
// a proposal cannot be taken back. A member that is removed meanwhile would return, commit its own removal, and
// leave the leader with a dead one.
func (l *Log) callRoll() {
	for _, m := range l.members {
		l.contacts[m.ID].called = m.Voter && m.ID != l.id
	}
	l.tickAt = l.now
}

// HasHeardMajority reports whether most voters are in reach, and have answered the last roll call.
func (l *Log) HasHeardMajority() bool {
	heard := l.count(func(m Member) bool { return m.Voter && l.health(m.ID) < Down && !l.contacts[m.ID].called })
	return 2*heard > l.voters()
}

// tick sends heartbeats while a follower in reach has not found its place in the log, or not answered a roll call.
func (l *Log) tick() {
	if l.due(l.tickAt) {
		l.node.Tick()
		l.tickAt = time.Time{}
	}
	busy := l.node.BasicStatus().LeadTransferee != raft.None
	l.node.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		busy = busy || p.State != tracker.StateReplicate && l.health(id) < Down
	})
	isAwaited := func(m Member) bool { return l.contacts[m.ID].called && l.health(m.ID) < Down }
	busy = busy || l.count(isAwaited) > 0
	if busy && l.tickAt.IsZero() {
		l.tickAt = l.now.Add(tickEvery)
	}
}

// repair proposes the next change toward three healthy voters. The dead go first, since they count
// against the majority. So does a suspect or one that cannot store, if another peer can take its place.
// Those who leave go last, when others have their copies.
func (l *Log) repair() {
	progress := l.node.Status().Progress
	change := func(kind pb.ConfChangeType, among []Member, f func(Member) bool) bool {
		i := slices.IndexFunc(among, f)
		if i < 0 {
			return false
		}
		cc := &pb.ConfChange{Type: &kind, NodeId: &among[i].ID, Context: []byte(among[i].Peer)}
		if l.node.ProposeConfChange(cc) == nil {
			l.last++
			l.changeAt, l.review = l.last, true
		}
		return true
	}
	dead := func(m Member) bool { return l.health(m.ID) >= Dead || !m.Voter && l.health(m.ID) != Up }
	caughtUp := func(m Member) bool { return !m.Voter && progress[m.ID].State == tracker.StateReplicate }
	leaves := func(m Member) bool { return l.health(m.ID) == Leaving }
	fresh := func(c Member) bool {
		return !l.refused[c.Peer] && l.count(func(m Member) bool { return m.Peer == c.Peer }) == 0
	}
	var candidates []Member
	suspect := func(m Member) bool { return l.health(m.ID) == Suspect || l.contacts[m.ID].unwritable }
	if len(l.members)-l.count(leaves)-l.count(suspect) < copies {
		for _, peer := range l.host.Candidates() {
			candidates = append(candidates, Member{ID: l.lastID + 1, Peer: peer})
		}
	}
	switch {
	case change(pb.ConfChangeRemoveNode, l.members, dead):
	case slices.ContainsFunc(candidates, fresh) && change(pb.ConfChangeRemoveNode, l.members, suspect):
	case change(pb.ConfChangeAddLearnerNode, candidates, fresh):
	case change(pb.ConfChangeAddNode, l.members, caughtUp):
	case l.count(func(m Member) bool { return !m.Voter || l.isUnreachable(m.ID) }) == 0:
		l.formBy = time.Time{}
		isSpare := func(m Member) bool { return m.ID != l.id && m.Peer != l.preferred }
		switch {
		case l.count(leaves) > 0:
			change(pb.ConfChangeRemoveNode, l.members, leaves)
		case l.voters() > copies:
			change(pb.ConfChangeRemoveNode, l.members, isSpare)
		case l.preferred != "" && l.host.Health(l.preferred) == Up:
			change(pb.ConfChangeAddLearnerNode, []Member{{ID: l.lastID + 1, Peer: l.preferred}}, fresh)
		}
	}
}

// changeMembers applies a committed change.
func (l *Log) changeMembers(e *pb.Entry) {
	var cc pb.ConfChange
	must(proto.Unmarshal(e.GetData(), &cc))
	inRaft(func() { l.node.ApplyConfChange(&cc) })
	id := cc.GetNodeId()
	if cc.GetType() == pb.ConfChangeRemoveNode && l.isVoter(id) && l.voters() == 3 {
		l.becomePair()
	}
	l.members, l.review = slices.DeleteFunc(l.members, func(m Member) bool { return m.ID == id }), true
	switch {
	case cc.GetType() != pb.ConfChangeRemoveNode:
		m := Member{ID: id, Peer: string(cc.GetContext()), Voter: cc.GetType() == pb.ConfChangeAddNode}
		l.members, l.lastID = append(l.members, m), max(l.lastID, id)
		l.store.outdated = l.store.outdated || !m.Voter
		l.meet(id, m.Peer)
	case id == l.id:
		l.close(ErrDismissed)
	default:
		if c := l.contacts[id]; c != nil {
			c.lost = false // an invitation that crossed its refusal may have given it an empty log
		}
		l.send(id, &Message{Kind: Dismissed})
		delete(l.contacts, id)
	}
	if l.term != 0 {
		l.host.MembersChanged()
	}
}

// Review says that the candidates have changed, or which members leave.
func (l *Log) Review() { l.review = true }
