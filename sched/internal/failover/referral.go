package failover

import (
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/msg"
)

// An executor that has missed a whole term may know the present owner neither as an owner nor as a follower. It then
// asks the followers that it does know. That trusts nobody new, since each of them could claim the job itself.

// askForReferrals asks the followers about the offers that this session does not believe, while it waits for an owner.
// It asks repeatedly, because a follower may not have heard from the new owner yet.
func (s *Session) askForReferrals() {
	if s.asksForReferrals || !s.doubtsAnOffer() {
		return
	}
	s.asksForReferrals = true
	s.f.step.After(askAfter, func() {
		s.asksForReferrals = false
		if !s.doubtsAnOffer() {
			return
		}
		for _, peer := range s.last.Followers {
			s.f.send(peer, &msg.Rejoin{Job: s.job, Session: s.id}) // Without a term, this accepts no owner.
		}
		s.askForReferrals()
	})
}

// doubtsAnOffer reports whether the session waits for an owner, although a peer claims the job in a later term.
func (s *Session) doubtsAnOffer() bool {
	if s.f.sessions[s.job] != s || s.until.IsZero() {
		return false
	}
	isLater := func(peer string) bool { return s.offers[peer].Term > s.last.Term }
	return slices.ContainsFunc(slices.Sorted(maps.Keys(s.offers)), isLater)
}

// refer tells a session that seeks an owner about a later one that this peer has accepted.
func (f *Jobs) refer(seeker string, m *msg.Rejoin) {
	s := f.sessions[m.Job]
	if s != nil && s.joined && s.last.Term > m.Term {
		f.send(seeker, &msg.Referral{Job: m.Job, Term: s.last.Term, Owner: s.owner})
	}
}

// takeReferral notes the owner that a follower has named. s may be nil.
func (s *Session) takeReferral(from string, m *msg.Referral) {
	if s != nil && m.Term > s.last.Term && slices.Contains(s.last.Followers, from) {
		s.referral = *m
		s.choose()
	}
}
