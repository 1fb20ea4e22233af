package world

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
)

const (
	// idleMost is the bound of invariant 4. A peer with room for a waiting task starts some task within this
	// time, unless a present fact is against it.
	idleMost = 5 * time.Second
	// idleCheckEvery is how often that is checked in a world without the other invariants.
	idleCheckEvery = time.Second
	// errorsRepeat is the number of failures in a row from which a peer looks broken.
	errorsRepeat = 3
	// lastAttemptWait is how long the manual lets a last attempt wait for a less tried peer.
	lastAttemptWait = 30 * time.Second
	// firstBackoff bounds how long a retry avoids a peer after one failure there. It doubles up to lastAttemptWait.
	firstBackoff = 250 * time.Millisecond
	// firstPause is how long a peer is paused for a function after errorsRepeat failures. It doubles likewise.
	firstPause = 125 * time.Millisecond
)

// idleness is how long a peer has had room for a waiting class, and has started nothing.
type idleness struct {
	since time.Duration
	// starts is the peer's count of them at that time.
	starts int
}

// watchIdleCPUs checks only the bound of invariant 4, from now on.
func (l *invariants) watchIdleCPUs() {
	isWithheld := l.idleCPUs()
	// Checks a second apart may each meet another task of a pipeline, which has only just become ready.
	next := idleCheckEvery
	for _, x := range l.idle {
		if idle := l.w.now - x.since; idle > 0 && idle <= idleMost {
			next = invariantEvery
		}
	}
	// A wait may have begun just after one check, and end just before another.
	if isWithheld || l.wasWithheld {
		l.withheld += next
	}
	l.wasWithheld = isWithheld
	l.w.after(next, l.watchIdleCPUs)
}

// idleCPUs checks the bound of invariant 4. Unlike starving, it is not satisfied by tasks that start at other peers.
// It reports whether a peer is idle because the rules for retries withhold a task from it.
func (l *invariants) idleCPUs() (isWithheld bool) {
	w, before, bound := l.w, l.idle, max(idleMost, l.w.cfg.StarveAfter)
	l.idle = map[chance]idleness{}
	l.chances(func(j *Job, class int, k chance) {
		x, known := before[k]
		saves := j.savesLastAttempt(class, k.peer) || j.backsOff(class, k.peer)
		isWithheld = isWithheld || saves
		if w.isRecovering() {
			return
		}
		if !known || x.starts != k.peer.starts || saves || j.isPaused(class, k.peer) {
			x = idleness{since: w.now, starts: k.peer.starts}
		}
		l.idle[k] = x
		if idle := w.now - x.since; idle > bound && idle > bound+j.factsAllow(class, k.peer) {
			w.Fail("invariant 4: %s has had room for a task of %s for %s, and has started nothing; waiting are: %s",
				k.peer.Name, k.class, idle, l.demands())
		}
	})
	return isWithheld
}

// factsAllow is for how long present facts allow a peer to leave the tasks of a class waiting: a crowded
// store, or the time to move the arguments and the result.
func (j *Job) factsAllow(class int, p *Peer) time.Duration {
	isCrowded := func(q *Peer) bool { return q.storeUse > crowdedFrom }
	if slices.ContainsFunc(j.w.peers, isCrowded) {
		return forever
	}
	var most uint64
	for i := range j.Program.Tasks {
		if t := &j.Program.Tasks[i]; t.Class == class && !j.nodes[i].done {
			bytes := t.Size
			for _, d := range t.Deps {
				bytes += j.Program.Tasks[d].Size
			}
			most = max(most, bytes)
		}
	}
	// Until it has measured a link, the owner takes it for gigabit Ethernet, or for one window in each round trip.
	// Its measurements include other traffic.
	const guessedRate, window, sharedBy, roundTrips = 120e6, 256 << 10, 4, 3
	rtt := 2 * (p.m.Far + j.w.cfg.Net.Latency)
	rate := min(min(j.w.cfg.Net.Bandwidth, guessedRate)/sharedBy, window/rtt.Seconds())
	return roundTrips*rtt + time.Duration(float64(most)/rate*float64(time.Second))
}

// savesLastAttempt reports whether a task may keep its last attempt from a peer: for lastAttemptWait, or while the
// peer looks broken and another runs the class, or has done so within that time.
func (j *Job) savesLastAttempt(class int, p *Peer) bool {
	looksBroken := p.failures[classKey{j.ID, class}] >= errorsRepeat
	for i, since := range j.lastAttempts {
		if j.Program.Tasks[i].Class == class && !j.nodes[i].done &&
			(j.w.now-since < lastAttemptWait || looksBroken && j.runsElsewhere(class, p)) {
			return true
		}
	}
	return false
}

// failures is how often a task has failed at each peer, and when it last failed anywhere.
type failures struct {
	at     map[*Peer]int
	latest time.Duration
}

// backsOff reports whether a task of a class may still avoid a peer at which it has failed again and again.
func (j *Job) backsOff(class int, p *Peer) bool {
	for i, f := range j.failures {
		if n := f.at[p]; n > errorsRepeat && j.Program.Tasks[i].Class == class && !j.nodes[i].done &&
			j.w.now-f.latest < doubled(firstBackoff, n-1) {
			return true
		}
	}
	return false
}

// isPaused reports whether a peer may still be paused for a class, because all its latest attempts have failed while
// another peer runs the class. Errors that are as likely at any peer make such a series now and then.
func (j *Job) isPaused(class int, p *Peer) bool {
	key := classKey{j.ID, class}
	n := p.failures[key]
	return n >= errorsRepeat && j.w.now-p.endedAt[key] < doubled(firstPause, n-errorsRepeat) &&
		j.runsElsewhere(class, p)
}

// doubled is a wait that has doubled so many times, up to lastAttemptWait.
func doubled(first time.Duration, times int) time.Duration {
	const maxDoublings = 16 // keeps the shift from overflowing
	return min(first<<min(times, maxDoublings), lastAttemptWait)
}

func (j *Job) runsElsewhere(class int, p *Peer) bool {
	for _, other := range j.w.peers {
		if other == p {
			continue
		}
		if at, ran := other.endedAt[classKey{j.ID, class}]; ran && j.w.now-at < lastAttemptWait {
			return true
		}
		for _, k := range other.workers {
			if k.job == j && slices.ContainsFunc(k.queue, func(r *run) bool { return r.task.Class == class }) {
				return true
			}
		}
	}
	return false
}

// countOutcome keeps Peer.failures, Peer.endedAt, Job.failures and Job.lastAttempts up to date.
func (r *run) countOutcome(status model.Status) {
	j := r.k.job
	key := classKey{j.ID, r.task.Class}
	r.k.p.endedAt[key] = j.w.now
	switch status {
	case model.StatusOK:
		delete(r.k.p.failures, key)
	case model.StatusRetry:
		r.k.p.failures[key]++
		if j.failures[r.i] == nil {
			j.failures[r.i] = &failures{at: map[*Peer]int{}}
		}
		j.failures[r.i].at[r.k.p]++
		j.failures[r.i].latest = j.w.now
		retries := j.Program.Classes[r.task.Class].Options.MaxRetries
		if retries >= 0 && int(r.x.Attempt)+1 >= retries {
			j.lastAttempts[r.i] = j.w.now
		}
	}
}
