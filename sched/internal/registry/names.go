package registry

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

const (
	// firstCheckPause is the first pause between two rounds of a check.
	firstCheckPause = 10 * time.Millisecond
	// longCheckPause is the longest. A check that nobody waits for ends when its pause has grown to
	// this.
	longCheckPause = time.Second

	// firstSweep is the number of names below which sweep checks none.
	firstSweep = 256
	// maxPeers bounds the peers that one message may name for a job.
	maxPeers = 8
	// maxPeerID bounds the bytes of each such peer's ID.
	maxPeerID = 128
)

// check finds out whether the job that has a name still uses it. It asks in rounds.
type check struct {
	key msg.Key

	// round is the number of the current round, and answers to others are ignored. fence is that of
	// the claim which the round is about. The name is freed only if that is still its claim.
	round uint64
	fence uint64

	// answers has each peer that was asked in this round. The value is nil until it has answered.
	answers map[string]*msg.NameChecked

	// waiters came before the round began. later came since, so the round's answers may be older
	// than their requests.
	waiters []*waiter
	later   []*waiter

	// pause is the last pause between two rounds, or 0.
	pause time.Duration
	// roundDone says that the round has come to its result, so a new waiter begins the next.
	roundDone bool
}

// serveName claims, finds or lists names. A name that another job has is first checked with that
// job's owner. No name counts as free while some peer has yet to report the names that it uses.
func (l *leader) serveName(w *waiter) {
	c, taken := l.state.names[w.Key]
	switch {
	case taken && w.Op == msg.ClaimName && c.job == w.Job:
		l.grant(w, c)
	case taken && w.Op != msg.ListOwners:
		l.await(w.Key, w)
	case len(l.awaited) > 0:
		l.postpone(w, l.whoseReports())
	case w.Op == msg.ListOwners:
		l.answer(w, &msg.RegistryAnswer{List: l.state.ownersOf(w.Key.User)})
	case w.Op == msg.FindName:
		l.answer(w, &msg.RegistryAnswer{})
	default:
		l.sweep()
		if failure := l.state.roomFor(w.Key.User, usage{names: 1}); failure != nil {
			l.answer(w, &msg.RegistryAnswer{Failure: failure})
			return
		}
		l.grant(w, claim{job: w.Job})
	}
}

// whoseReports says, for the programs that wait, which peers have yet to report their names.
func (l *leader) whoseReports() string {
	return "the name registry is waiting for the list of names from " + some(slices.Sorted(maps.Keys(l.awaited)))
}

// ownersOf lists the peers that own the jobs with a user's named actors, sorted.
func (s *state) ownersOf(user string) (owners []string) {
	for k, c := range s.names {
		if k.User == user && k.Kind == msg.ActorKey && len(c.peers) > 0 {
			owners = append(owners, c.peers[0])
		}
	}
	slices.Sort(owners)
	return slices.Compact(owners)
}

// bounded returns what is kept of the peers that a message names.
func bounded(peers []string) []string {
	peers = slices.Clone(peers[:min(len(peers), maxPeers)])
	return slices.DeleteFunc(peers, func(p string) bool { return p == "" || len(p) > maxPeerID })
}

// grant gives a name to the job of a request, under a new fencing number, and answers the request.
func (l *leader) grant(w *waiter, c claim) {
	c.fence = l.nextFence()
	c.claimants, c.peers = union(c.claimants, []string{w.from}), bounded(union(w.Peers, c.peers))
	l.change(entries{}.claim(w.Key, c))
	l.answer(w, &msg.RegistryAnswer{Fence: c.fence})
}

// takeReport registers the names that a peer says are in use, and checks those that it says have
// ended.
func (l *leader) takeReport(from string, r *msg.NameReport) {
	for _, name := range r.Names {
		switch {
		case name.Key.Kind >= msg.ValueKey || !fits(name.Key):
		case name.Ended:
			l.checkAnew(name.Key)
		default:
			l.register(&waiter{from: from, reported: &name})
		}
	}
	l.addKeeper(from, r.Logs)
	if r.Whole {
		l.reported[from] = true
		delete(l.awaited, from)
		l.checkNamesAt(from)
	}
}

// addKeeper notes that a peer keeps the logs of some jobs, so that it is asked about their names.
func (l *leader) addKeeper(peer string, jobs []model.JobID) {
	if len(jobs) == 0 {
		return
	}
	for _, k := range sortedKeys(l.state.names) {
		c := l.state.names[k]
		if slices.Contains(jobs, c.job) && !slices.Contains(c.peers, peer) {
			l.update(k, c.claimants, union(c.peers, []string{peer}))
			l.checkAnew(k)
		}
	}
}

// register enters a name that is in use already, unless another job uses it.
func (l *leader) register(w *waiter) {
	k, job := w.reported.Key, w.reported.Holder.Job()
	c, taken := l.state.names[k]
	switch {
	case taken && c.job != job:
		l.await(k, w)
		return
	case taken && slices.Contains(c.peers, w.from):
	case taken:
		c.peers = union(c.peers, []string{w.from})
		l.change(entries{}.claim(k, c))
	case l.state.roomFor(k.User, usage{names: 1}) == nil: // Without room, no other job can claim it either.
		l.change(entries{}.claim(k, claim{job: job, fence: l.nextFence(), peers: []string{w.from}}))
	}
	l.checkAnew(k)
}

// sweep checks all names each time that their number has doubled, in case the end of some was not reported.
func (l *leader) sweep() {
	if len(l.state.names) < max(l.sweepAt, firstSweep) {
		l.sweepAt = min(l.sweepAt, 2*len(l.state.names))
		return
	}
	l.checkAll()
}

func (l *leader) checkAll() {
	l.sweepAt = 2 * len(l.state.names)
	for _, k := range sortedKeys(l.state.names) {
		l.checkAnew(k)
	}
}

// checkNamesAt checks the names that depend on a peer, when it has come or gone.
func (l *leader) checkNamesAt(peer string) {
	var keys []msg.Key
	for k, c := range l.state.names {
		if slices.Contains(c.peers, peer) || slices.Contains(c.claimants, peer) || l.checks[k] != nil {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, compareKeys)
	for _, k := range keys {
		l.checkAnew(k)
	}
}

// await has a waiter served when it is known whether a name is in use.
func (l *leader) await(k msg.Key, w *waiter) {
	ck := l.checks[k]
	if ck == nil {
		l.checks[k] = &check{key: k, later: []*waiter{w}}
		l.checkAnew(k)
		return
	}
	isRepeat := func(v *waiter) bool {
		return v.reported != nil && v.from == w.from && v.reported.Holder.Job() == w.reported.Holder.Job()
	}
	if w.reported != nil {
		ck.waiters, ck.later = slices.DeleteFunc(ck.waiters, isRepeat), slices.DeleteFunc(ck.later, isRepeat)
	}
	ck.later = append(ck.later, w)
	if ck.roundDone {
		l.checkAnew(k)
	}
}

// checkAnew begins a new round of asking whether a name is in use. Answers to the round before are
// ignored from then on. It does nothing for a name that no job has.
func (l *leader) checkAnew(k msg.Key) {
	c, taken := l.state.names[k]
	if !taken {
		return
	}
	if l.checks[k] == nil {
		l.checks[k] = &check{key: k}
	}
	ck := l.checks[k]
	ck.round, ck.fence, ck.answers, ck.roundDone = l.d.nextNumber(), c.fence, map[string]*msg.NameChecked{}, false
	ck.waiters, ck.later = slices.DeleteFunc(append(ck.waiters, ck.later...), l.isAbandoned), nil
	l.askAbout(ck, c.job, union(c.peers, c.claimants))
	l.judge(ck)
}

// askAbout sends the round's question to those of the peers that have not had it.
func (l *leader) askAbout(ck *check, job model.JobID, peers []string) {
	for _, peer := range peers {
		if _, asked := ck.answers[peer]; !asked {
			ck.answers[peer] = nil
			l.d.send(peer, &msg.Registry{Check: &msg.NameCheck{Round: ck.round, Key: ck.key, Job: job}})
		}
	}
}

// checked takes a peer's answer in the current round of a check. The other peers that it names are
// asked too.
func (l *leader) checked(from string, a *msg.NameChecked) {
	k := a.Check.Key
	ck, c := l.checks[k], l.state.names[k]
	if ck == nil || ck.round != a.Check.Round {
		return
	}
	if earlier, asked := ck.answers[from]; !asked || earlier != nil {
		return
	}
	ck.answers[from] = a
	l.askAbout(ck, c.job, bounded(a.Peers))
	l.judge(ck)
}

// isOut reports whether a peer will never answer a check. A leader that was itself cut off has declared peers dead
// whose links are only a little later than those of its majority.
func (l *leader) isOut(peer string) bool {
	if l.d.reaches(peer) {
		return false
	}
	p := l.d.presence.Watch(peer)
	mayBeLate := l.d.step.Now.Sub(l.d.rejoinedAt) < p.ReturnWait()
	return !p.WaitedFor() && !mayBeLate
}

// judge concludes a round as soon as its answers allow: the name is in use, is free, or must be checked
// again.
func (l *leader) judge(ck *check) {
	c := l.state.names[ck.key]
	var owner *msg.NameChecked
	var claiming, awaited []string
	hasLog := false
	for _, peer := range slices.Sorted(maps.Keys(ck.answers)) {
		a := ck.answers[peer]
		switch {
		case a == nil && l.isOut(peer):
			continue
		case a == nil:
			awaited = append(awaited, peer)
		case a.Owns && (owner == nil || a.Holder != nil):
			owner = a
		}
		if a == nil && slices.Contains(c.claimants, peer) || a != nil && a.Claims {
			claiming = append(claiming, peer)
		}
		hasLog = hasLog || a != nil && a.HasLog
	}
	isCurrent := c.fence == ck.fence
	switch {
	case owner != nil && owner.Holder != nil:
		if isCurrent {
			l.update(ck.key, claiming, bounded(owner.Peers))
		}
		l.inUse(ck, owner.Holder, slices.ContainsFunc(claiming, func(p string) bool {
			return ck.answers[p] == nil && l.d.reaches(p)
		}))
	case !isCurrent:
		l.checkAnew(ck.key)
	case len(claiming) > 0:
		l.scheduleRound(ck, awaited, fmt.Sprintf("job %s is about to use it at %s", c.job, some(claiming)))
	case len(c.claimants) > 0:
		// The owner may have answered this round before it heard from a claimant. So only the next one counts.
		l.update(ck.key, nil, union(c.peers, slices.Sorted(maps.Keys(ck.answers))))
		l.checkAnew(ck.key)
	case owner == nil && len(awaited) > 0:
		l.scheduleRound(ck, awaited,
			fmt.Sprintf("it was last held by job %s, and there is no answer from %s", c.job, some(awaited)))
	case owner == nil && hasLog:
		l.scheduleRound(ck, nil, fmt.Sprintf(
			"it was last held by job %s, which has no owner now; see 'raygo status'", c.job))
	case owner == nil && len(l.awaited) > 0: // One of those may have the job's log.
		l.scheduleRound(ck, nil, l.whoseReports())
	default:
		l.change(entries{}.delete(ck.key))
		delete(l.checks, ck.key)
		// A name that is in use already comes before a new claim.
		waiters := append(ck.waiters, ck.later...)
		for _, reported := range []bool{true, false} {
			for _, w := range waiters {
				if (w.reported != nil) == reported {
					l.serve(w)
				}
			}
		}
	}
}

// update records the claimants and the peers of a name, if they have changed.
func (l *leader) update(k msg.Key, claimants, peers []string) {
	c := l.state.names[k]
	if !slices.Equal(c.claimants, claimants) || !slices.Equal(c.peers, peers) {
		c.claimants, c.peers = claimants, peers
		l.change(entries{}.claim(k, c))
	}
}

// inUse tells those who have waited for a round who has the name. The round stays open for claimants that have
// yet to answer, so that the name does not depend on them any longer than it must.
func (l *leader) inUse(ck *check, holder *msg.NameHolder, awaitsClaimants bool) {
	for _, w := range ck.waiters {
		switch {
		case w.reported != nil:
			lost := &msg.NameLost{Name: *w.reported, To: holder.ID, Fence: ck.fence}
			l.sendCommitted(w.from, &msg.Registry{Lost: lost})
		case !l.isAbandoned(w): // The owner has just said so, which needs no commit.
			delete(l.open[w.from], w.ID)
			l.d.send(w.from, &msg.Registry{Answer: &msg.RegistryAnswer{ID: w.ID, Holder: holder}})
		}
	}
	ck.waiters, ck.roundDone = nil, true
	switch {
	case len(ck.later) > 0:
		l.checkAnew(ck.key)
	case !awaitsClaimants:
		delete(l.checks, ck.key)
	}
}

// scheduleRound tells the waiters why they wait and sets the timer for the next round, once no answer to this one
// is on its way. It ends a long check that nobody waits for.
func (l *leader) scheduleRound(ck *check, awaited []string, why string) {
	if ck.roundDone || slices.ContainsFunc(awaited, l.d.reaches) {
		return
	}
	if len(ck.waiters)+len(ck.later) == 0 && ck.pause == longCheckPause {
		delete(l.checks, ck.key)
		return
	}
	for _, w := range ck.waiters {
		l.explain(w, why)
	}
	ck.roundDone = true
	ck.pause = backoff.Next(ck.pause, firstCheckPause, longCheckPause)
	round := ck.round
	isDue := func() bool { return l.d.leader == l && l.checks[ck.key] == ck && ck.round == round }
	l.d.step.AfterIf(ck.pause, isDue, func() { l.checkAnew(ck.key) })
}
