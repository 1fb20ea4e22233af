package drill

import (
	"slices"
	"time"
)

// What the faults of a run may have cost. These are the conditions under which the excuses of excuses.go apply.

// A blow is a fault that has happened.
type blow struct {
	harm    harm
	victims []string
	began   time.Time
}

// struck returns the victims of faults with one of these harms, once for each fault.
func (r *run) struck(harms ...harm) (victims []string) {
	for _, b := range r.blows {
		if slices.Contains(harms, b.harm) {
			victims = append(victims, b.victims...)
		}
	}
	return victims
}

// losses lists the machines that the cluster may have given up.
func (r *run) losses() []string { return r.struck(cuts, stops) }

func (r *run) lost(name string) bool { return slices.Contains(r.losses(), name) }

// lostMajority reports whether no more than half of the peers were left.
func (r *run) lostMajority() bool { return 2*len(without(r.servers, r.losses())) <= len(r.servers) }

// lostVoters reports whether some log may have lost its majority. Two of its three copies can be anywhere.
func (r *run) lostVoters() bool {
	return (r.lostMajority() && !r.onlyDrained()) || (len(r.blows) > 1 && len(r.losses()) > 1)
}

// lostTwoAtOnce reports whether two faults have each cost one machine, the second before the first could be noticed.
func (r *run) lostTwoAtOnce() bool {
	const noticedAfter = 5 * time.Second
	lost := r.losses()
	if len(r.blows) != 2 || len(lost) != 2 || lost[0] == lost[1] {
		return false
	}
	return r.blows[1].began.Sub(r.blows[0].began) < noticedAfter
}

// lostQuorumOfScript reports whether both followers of a submitted job may have been lost. Its script's machine cannot
// tell that from being cut off itself.
func (r *run) lostQuorumOfScript() bool {
	return len(slices.Compact(slices.Sorted(slices.Values(r.losses())))) > 1
}

// lostAll reports whether no peer was left to run tasks.
func (r *run) lostAll() bool { return len(without(r.servers, r.losses())) == 0 }

// lostDriver reports whether the program itself was lost, and nobody starts it again.
func (r *run) lostDriver() bool { return !r.start.submitted && r.lost(r.home) }

// stoppedDriver reports whether it was lost because its machine stopped.
func (r *run) stoppedDriver() bool { return r.lostDriver() && slices.Contains(r.struck(stops), r.home) }

// lostProxy reports whether the program may have lost its way to another job. Its proxies run at its job's owner,
// which for a laptop's program or a submitted one may be another peer than its own.
func (r *run) lostProxy() bool { return r.lost(r.programAt) || r.lostVoters() || r.lost(r.owner) }

// lostEarlierOwner reports whether a peer was lost that may have owned a submitted job for a moment, before the job
// moved to its script. Such a peer becomes a follower, and keeps the proxies that have started there.
func (r *run) lostEarlierOwner() bool {
	return r.start.submitted && slices.ContainsFunc(r.followers, r.lost)
}

// lostHost reports whether the job of a use may have given up the host. An owner that is cut off does so with
// a healthy one, if it needs no other peer's consent: its job has no log, or only one follower.
func (r *run) lostHost(u use) bool {
	owner := r.owner
	if u.otherJob {
		owner = r.maker
	}
	endsWithOwner := r.start == (start{from: Server}) && !u.otherJob
	isCut := slices.Contains(r.struck(cuts), owner) || (r.lost(owner) && len(r.struck(cuts)) > 0)
	return r.lost(r.host) || (isCut && (endsWithOwner || r.lostVoters()))
}

// mayBeUndecided reports whether the registry may have been unable to answer for longer than a request waits.
func (r *run) mayBeUndecided() bool { return r.lostVoters() || len(r.struck(stalls)) > 0 }

// lostHealthyPeers reports whether the job may have been left with the sick host alone.
func (r *run) lostHealthyPeers() bool {
	return len(without(r.servers, append(r.losses(), r.host))) == 0 || slices.Contains(r.struck(cuts), r.host)
}

// mayWait reports whether the program may wait until the victims are back. A plain job's own work never waits
// for one other peer. A detached or submitted job of two peers waits for its owner, which may have gone on alone: no
// client is a third voter in its log.
func (r *run) mayWait() bool {
	asksOthers := slices.ContainsFunc(r.drill.Uses, func(name string) bool {
		return uses[name].majority || uses[name].otherJob
	})
	needsElection := (r.start.submitted && r.lost(r.programAt)) || (r.start.detached && r.lost(r.owner))
	return r.lostAll() || (r.lostVoters() && (asksOthers || needsElection || len(r.losses()) > 1))
}
