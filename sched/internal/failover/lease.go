package failover

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Direct calls of an actor pass no owner, so nothing fences an incarnation whose peer was declared dead. They therefore
// run under a lease. It lasts for the grace period from the moment at which the peer last had an owner that can commit,
// and so ends before any owner starts the next incarnation.
//
// An owner that is not replaceable is itself waited for that long, and then its followers need time to elect another.
// The lease covers that time while all of them say that they have lost the owner too, which then can commit nothing.

// A follower's word counts for vouchedFor, which is below msg.ReturnWait. It is asked for again after askAfter.
const (
	vouchedFor = 4 * time.Second
	askAfter   = time.Second
)

// HasLease reports whether this peer may make and serve direct calls of a job.
func (f *Jobs) HasLease(id model.JobID) bool {
	s := f.sessions[id]
	if s == nil {
		c := f.copies[id]
		return c == nil || c.roster == nil || !c.Stalled() || f.step.Now.Sub(c.stalledSince) < f.step.Grace
	}
	if s.noCommitSince.IsZero() {
		return true
	}
	over := f.step.Now.Sub(s.noCommitSince) - f.step.Grace
	return over < 0 || (over < electionTime(f.step.Grace) && s.isOwnerLostToAll())
}

// noteConfirmation keeps Session.noCommitSince up to date.
func (s *Session) noteConfirmation() {
	step := s.f.step
	if s.joined && !s.last.Stalled {
		s.noCommitSince, s.vouched = time.Time{}, nil
		return
	}
	if !s.noCommitSince.IsZero() || s.f.sessions[s.job] != s {
		return
	}
	s.noCommitSince, s.vouched = step.Now, map[string]time.Time{}
	if s.f.core.HasActors(s.job) && !s.HasNoLog() {
		s.askFollowersIn(max(step.Grace-vouchedFor, 0))
	}
}

// askFollowersIn asks the followers about the owner after a while, and then again until the lease cannot be extended.
func (s *Session) askFollowersIn(d time.Duration) {
	step, since := s.f.step, s.noCommitSince
	step.AfterIf(d, func() bool { return s.f.sessions[s.job] == s && s.noCommitSince.Equal(since) }, func() {
		for _, peer := range s.last.Followers {
			s.seek(peer)
		}
		if step.Now.Sub(since) < step.Grace+electionTime(step.Grace) {
			s.askFollowersIn(askAfter)
		}
	})
}

// hasLostOwner reports whether this peer follows a job's log, and has no link to the owner that it knows.
func (f *Jobs) hasLostOwner(id model.JobID) bool {
	c := f.copies[id]
	return c != nil && c.state != nil && c.roster == nil && c.state.Owner != f.self && f.links[c.state.Owner] == nil
}

// vouch takes a follower's word that it has lost the owner. s may be nil.
func (s *Session) vouch(follower string) {
	if s != nil && !s.noCommitSince.IsZero() && slices.Contains(s.last.Followers, follower) {
		s.vouched[follower] = s.f.step.Now
	}
}

// isOwnerLostToAll reports whether every follower has lately said that it has lost the owner.
func (s *Session) isOwnerLostToAll() bool {
	isInDoubt := func(follower string) bool {
		if follower == s.f.self {
			return !s.f.hasLostOwner(s.job) && !s.f.isElected(s.job)
		}
		return s.f.step.Now.Sub(s.vouched[follower]) >= vouchedFor
	}
	return len(s.last.Followers) > 0 && !slices.ContainsFunc(s.last.Followers, isInDoubt)
}

// isElected reports whether this peer is about to take a job over.
func (f *Jobs) isElected(id model.JobID) bool { return f.copies[id] != nil && f.copies[id].elected }

// sayOwnerless answers a session that seeks an owner, if this peer has lost that too.
func (f *Jobs) sayOwnerless(peer string, id model.JobID) {
	if f.hasLostOwner(id) {
		f.send(peer, &msg.Ownerless{Job: id})
	}
}
