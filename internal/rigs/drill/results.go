package drill

import (
	"fmt"
	"strings"

	raygo "github.com/raygo/raygo/sdk"
)

// checkResults compares each answer with that of the run without a fault.
func (r *run) checkResults(want map[string][]note) {
	for _, n := range r.latest(noteEnded) {
		if n.Err != "" && !r.excused(excuseRegistryUndecided, n.is(raygo.ErrNotKnownYet) && r.mayBeUndecided()) {
			r.t.Errorf("%s: the program fails at %s: %s", r.invariant(), r.clock(n.Time), n.Err)
		}
	}
	for _, name := range r.drill.Uses {
		r.checkUse(name, want[name])
	}
	ran := len(r.program.Journal.read(noteRan))
	if ran > rounds*len(r.copies()) {
		r.t.Errorf("%s: %d tasks without retries ran %d times", invariantSilence, rounds, ran)
	}
}

// checkUse reports the first answer of a use that the faults do not explain.
func (r *run) checkUse(name string, want []note) {
	u := uses[name]
	last := countIn(want[0].Value)
	last.calls--
	unseen := (len(r.copies()) - 1) * (rounds + 1) // calls since last that may have counted
	for _, n := range r.latest(name) {
		expected := want[n.Round].Value
		ok := n.Value == expected
		switch {
		case n.Err != "":
			ok = r.mayFail(u, n)
			unseen++
		case u.stateful:
			expected = count{last.calls + 1, last.restarts}.String()
			ok = r.mayFollow(u, last, countIn(n.Value), unseen)
			last = countIn(n.Value)
			unseen = 0
		}
		if !ok {
			r.t.Errorf("%s: at %s round %d of %s gives %q %q, not %q",
				r.invariant(), r.clock(n.Time), n.Round, name, n.Value+n.Err, n.Kinds, expected)
			return
		}
	}
}

// count is an answer of a counter.
type count struct{ calls, restarts int }

const countFormat = "%d after %d restarts"

func (c count) String() string { return fmt.Sprintf(countFormat, c.calls, c.restarts) }

// countIn reads a count, or a bare number of calls. Any other text gives zero, which follows no count.
func countIn(text string) (c count) {
	_, _ = fmt.Sscanf(text, countFormat, &c.calls, &c.restarts)
	return c
}

// mayFollow reports whether a counter may give one answer after another. Up to unseen calls have come between them.
func (r *run) mayFollow(u use, last, next count, unseen int) bool {
	if next.restarts != last.restarts {
		if next.restarts < last.restarts || !r.excused(excuseActorRestarts, next.restarts <= r.mostRestarts(u)) {
			return false
		}
		last.calls = 0
	}
	if extra := next.calls - (last.calls + 1 + unseen); extra > 0 {
		mayRepeat := r.lostWayTo(u) || u.inFlight && r.lostEarlierOwner()
		return r.excused(excuseForeignCallRepeats, mayRepeat && extra <= rounds)
	}
	return next.calls > last.calls
}

// mostRestarts is how often the actor of a use may have lost its machine.
func (r *run) mostRestarts(u use) int {
	if !r.lostHost(u) {
		return 0
	}
	return len(r.losses())
}

// lostWayTo reports whether calls of a use may have been under way at a peer that was lost.
func (r *run) lostWayTo(u use) bool { return u.inFlight && (r.lostProxy() || r.lost(r.maker)) }

// mayFail has all the errors that a fault may cause.
func (r *run) mayFail(u use, n note) bool {
	lostJob := r.lostDriver() || (r.lostAll() && !r.start.submitted)
	switch {
	case lostJob && n.is(raygo.ErrPeerDied, raygo.ErrOwnerDied, raygo.ErrNotKnownYet, raygo.ErrObjectLost):
		return r.excused(excuseJobLost, true)
	case n.is(raygo.ErrActorUnavailable):
		return r.excused(excuseForeignCallFails, r.lostWayTo(u))
	case n.is(raygo.ErrNotKnownYet):
		return r.excused(excuseRegistryUndecided, u.majority && r.mayBeUndecided())
	case strings.Contains(n.Err, "restore the actor from its checkpoint: object lost"):
		return r.excused(excuseCheckpointLost, r.lostTwoAtOnce())
	case strings.Contains(n.Err, errSick.Error()):
		return r.excused(excuseOnlySickHost, r.lostHealthyPeers())
	}
	lostWithHost := u.noRetries && r.lostHost(u) && n.is(raygo.ErrPeerDied, raygo.ErrWorkerCrashed)
	return r.excused(excuseTaskFails, lostWithHost && !r.onlyDrained())
}
