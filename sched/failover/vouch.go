package failover

import (
	"maps"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

// A second fault can hold an election up for longer than a script may run without an owner. So the script's peer asks
// the other voters, round after round, and those that have no owner either vouch for the script. Once all of them but
// the lost owner have, the script's time begins anew.
//
// That is safe because they are a majority, and a voter tells of its vouch in every message about the log. An owner
// gives a script up only after a commit, so it has heard of every round that counted: see Roster.scriptHasStopped.

const (
	// vouchEvery is the time between two rounds.
	vouchEvery = time.Second
	// minVoters is the fewest voters whose owner cannot go on alone.
	minVoters = 3
)

// round is one request for vouches.
type round struct {
	began time.Time
	// asked has the peers that were sent the request, and answers the voters that each has named in its vouch.
	asked   map[string]bool
	answers map[string][]string
}

func (r *round) number() uint64 { return uint64(r.began.UnixNano()) }

// VouchedUntil says how long a job's script may run here by the word of the voters, or is zero. That is long enough
// for a silence of the grace period, and for the next round after it.
func (f *Jobs) VouchedUntil(id raygo.JobID) time.Time {
	s := f.sessions[id]
	if s == nil || s.vouched.IsZero() {
		return time.Time{}
	}
	return s.vouched.Add(f.step.Grace + noticeSkew)
}

// seekVouches begins a round now and every vouchEvery, while the script is here and the wait for an owner lasts.
func (s *Session) seekVouches(lasts func() bool) {
	if !s.ownerHeedsVouches || !s.f.core.HasScript(s.job) {
		return
	}
	s.round = round{began: s.f.step.Now, asked: map[string]bool{}, answers: map[string][]string{}}
	s.askToVouch(s.last.Followers)
	s.f.step.AfterIf(vouchEvery, lasts, func() { s.seekVouches(lasts) })
}

// askToVouch sends this round's request to those of the peers that have not had it.
func (s *Session) askToVouch(peers []string) {
	for _, peer := range peers {
		l := s.f.links[peer]
		if l == nil || !l.Vouches || peer == s.owner || s.round.asked[peer] {
			continue
		}
		s.round.asked[peer] = true
		s.f.send(peer, &msg.Rejoin{Job: s.job, Term: s.last.Term, Session: s.id, Round: s.round.number()})
	}
}

// takeVouch notes an answer, which may name voters that the session has not heard of. s may be nil.
func (s *Session) takeVouch(from string, m *msg.Vouch) {
	if s == nil || !s.round.asked[from] || m.Round != s.round.number() {
		return
	}
	s.round.answers[from] = m.Voters
	s.askToVouch(m.Voters)
	if s.allHaveVouched() {
		s.vouched = s.round.began
	}
}

// allHaveVouched reports whether the round has an answer of each voter that any copy of the log names, but for the
// owner. This peer's own copy need not vouch: an owner that counts on it has a link to the script's peer.
func (s *Session) allHaveVouched() bool {
	lists := slices.Collect(maps.Values(s.round.answers))
	if c := s.f.copies[s.job]; c != nil {
		lists = append(lists, c.voters())
	}
	isMissing := func(peer string) bool {
		return peer != s.owner && peer != s.f.self && s.round.answers[peer] == nil
	}
	for _, voters := range lists {
		if len(voters) < minVoters || slices.ContainsFunc(voters, isMissing) {
			return false
		}
	}
	return true
}

// vouch answers a request, if this copy has no owner in reach. c may be nil.
func (c *Copy) vouch(peer string, round uint64) {
	if c == nil || c.log.Leader() != "" {
		return
	}
	c.scriptMayRunFrom(c.f.step.Now)
	c.f.send(peer, &msg.Vouch{Job: c.id, Round: round, Voters: c.voters()})
}

// voters lists the voters of the log, this peer included.
func (c *Copy) voters() (peers []string) {
	for _, m := range c.log.Members() {
		if m.Voter {
			peers = append(peers, m.Peer)
		}
	}
	return peers
}

// scriptMayRunFrom notes a moment at which the script's time may have begun anew.
func (c *Copy) scriptMayRunFrom(at time.Time) {
	if at.After(c.vouched) {
		c.vouched = at
	}
}

// vouchAge says how long ago that was, or is 0 if it no longer matters.
func (c *Copy) vouchAge() time.Duration {
	if c.vouched.IsZero() {
		return 0
	}
	age := c.f.step.Now.Sub(c.vouched)
	if age >= scriptWait(c.f.step.Grace) {
		return 0
	}
	return max(age, 1)
}

// hearOfVouch takes the vouchAge of another copy. A vouch seems later by its time on the way. So one that is only a
// little later than the known one is taken for the same, or two busy peers would keep it young for ever.
func (c *Copy) hearOfVouch(age time.Duration) {
	if age <= 0 {
		return
	}
	at := c.f.step.Now.Add(-age)
	if at.Sub(c.vouched) > c.f.step.Grace/12 {
		c.vouched = at
	}
}
