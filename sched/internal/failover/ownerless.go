package failover

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// A session without an owner that can commit keeps its job open for the time of an election. Then it closes the job,
// since tasks can run again. The state of an actor cannot be had again, so a job with actors here stays open for as
// long as it may be waiting for the peers with its log. So does a job whose driver is here, while its owner answers.

// maxEnded bounds Jobs.ended. The session of a job that is forgotten waits out its time.
const maxEnded = 1 << 12

// ownerWait is how long the followers may take to give an owner up, and to elect another.
func (f *Jobs) ownerWait() time.Duration { return msg.DeadAfter(f.step.Grace) + electionWait }

// awaitOwner begins the wait, and looks among the job's followers for the next owner.
func (s *Session) awaitOwner() {
	step := s.f.step
	since := step.Now
	s.ownerless = since
	s.waitAnew()
	if s.HasNoLog() { // No program runs here.
		return
	}
	for _, peer := range s.last.Followers {
		s.seek(peer)
	}
	lasts := func() bool { return s.f.sessions[s.job] == s && s.ownerless.Equal(since) }
	step.AfterIf(warnAfter, lasts, func() {
		step.Warn(s.job, "this job waits for its owner, peer %s, which is unreachable or lacks a quorum; a quorum of "+
			"the job's replicas replaces an unreachable owner, at the latest after %s", s.owner, step.Grace)
	})
}

// waitAnew keeps the job open for ownerWait from now.
func (s *Session) waitAnew() {
	s.until = s.f.step.Now.Add(s.f.ownerWait())
	s.f.timers.Push(s.until, s.job)
}

// keepsLog reports whether a peer has the job's log, as far as the session knows.
func (s *Session) keepsLog(peer string) bool {
	return peer == s.owner || slices.Contains(s.last.Followers, peer)
}

// allowElection gives the job's actors here the time of an election, since a peer that the log may have waited for is
// back or gone for good.
func (s *Session) allowElection(peer string) {
	if !s.until.IsZero() && s.keepsLog(peer) && s.f.core.HasActors(s.job) {
		s.waitAnew()
	}
}

// followerChanged begins the wait anew if a link that has begun or ended is a follower's. A short silence of either
// side holds up the election, or the news of it.
func (s *Session) followerChanged(peer string) {
	if !s.until.IsZero() && slices.Contains(s.last.Followers, peer) {
		s.waitAnew()
	}
}

// logWaits reports whether the job's log may be waiting for its peers. This peer cannot tell that from being cut off
// itself. A voter always assumes so: peers in reach may be waiting for a disk, and its copy closes when they say that
// the job has ended or gone on without it.
func (s *Session) logWaits() bool {
	if c := s.f.copies[s.job]; c != nil && c.View().Votes {
		return true
	}
	members := append([]string{s.owner}, s.last.Followers...)
	missing := 0
	for _, peer := range members {
		if peer != s.f.self && s.f.peers.Get(peer).Missed() {
			missing++
		}
	}
	return s.ownerIsStalled() && missing > 0 || 2*missing >= len(members)
}

// ownerIsStalled reports whether the owner is in reach, and says that it lacks a quorum.
func (s *Session) ownerIsStalled() bool { return s.joined && s.last.Stalled }

// timedOut acts when no owner has come before until.
func (s *Session) timedOut() {
	hasState := s.f.core.HasActors(s.job) || s.f.core.HasDriver(s.job) && s.ownerIsStalled()
	if s.HasNoLog() || !s.logWaits() || !hasState {
		s.giveUp("this peer has not reached its owner, peer " + s.owner + ", or any that has taken it over")
		return
	}
	s.waitAnew()
	s.f.step.Warn(s.job, "this job still waits for the peers with its log, and its actors here keep their state; if "+
		"those peers are permanently lost, run raygo recover")
}

// noteEnd remembers that a job's log has ended, for the sessions that are out of reach.
func (f *Jobs) noteEnd(id model.JobID) { f.ended = appendLatest(f.ended, id) }

// appendLatest appends to a list, and drops its oldest job at maxEnded.
func appendLatest(jobs []model.JobID, id model.JobID) []model.JobID {
	if len(jobs) == maxEnded {
		jobs = jobs[1:]
	}
	return append(jobs, id)
}

// over takes a peer's word that the session no longer counts.
func (s *Session) over(from string, m *msg.JobOver) {
	switch {
	case s == nil || s.id != m.Session:
	case s.HasNoLog() && s.owner == from:
		if m.Reason == DeclaredDead && s.joined { // The owner has admitted the session since it wrote that.
			s.f.send(from, &msg.Rejoin{Job: m.Job, Term: s.last.Term})
		}
		s.f.core.Close(m.Job, m.Reason, m.Force)
	case s.HasNoLog() || !s.keepsLog(from):
	case !s.joined:
		s.f.core.Close(m.Job, m.Reason, m.Force)
	case m.Reason == endedMeanwhile && (from == s.owner || s.last.Stalled):
		// The session has accepted an offer from before the end, or an owner that has missed the end itself.
		s.f.core.Close(m.Job, m.Reason, m.Force)
	}
}
