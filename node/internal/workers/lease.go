package workers

import (
	"cmp"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

// lease says how long a script may run. It lasts for as long as the others wait for an unreachable peer, because links
// need time to return after an outage of almost the grace period. The job's owner waits longer still before it starts
// the script elsewhere: see sched/internal/failover/scripts.go.
type lease struct {
	// renewed is when renew was last called, or zero before the first call.
	renewed time.Time
	// froze is when the other peers may have begun to miss this one, because it was frozen and its core noticed
	// nothing. It is zero if there was no freeze, or the job had an owner in reach after it.
	froze time.Time
	// woke is when the last freeze ended.
	woke time.Time
	// hasHeard reports whether something has arrived from a peer after a time.
	hasHeard func(peer string, after time.Time) bool
}

// leasePoll is how often a lease is renewed.
func leasePoll(grace time.Duration) time.Duration { return min(grace/60, time.Second) }

// renew returns the lease's new end, which is msg.DeadAfter after this peer fell silent or could do so. ownerless is
// since when the job's owner has been out of reach (Core.OwnerlessSince), or zero. A freeze is over once any of the
// witnesses has been heard.
func (l *lease) renew(now, ownerless time.Time, witnesses []string, grace time.Duration) time.Time {
	slack := grace / 12
	if !l.renewed.IsZero() && now.Sub(l.renewed) > slack {
		l.froze, l.woke = cmp.Or(l.froze, l.renewed.Add(slack)), now
	}
	l.renewed = now
	// The core of a woken peer counts on links that may have ended long ago. What arrives at once on those is old too.
	fresh := l.woke.Add(leasePoll(grace))
	isHeard := func(peer string) bool { return l.hasHeard(peer, fresh) }
	mayBeOver := !l.froze.IsZero() && ownerless.IsZero() && now.After(fresh)
	if mayBeOver && (len(witnesses) == 0 || slices.ContainsFunc(witnesses, isHeard)) {
		l.froze = time.Time{}
	}
	silent := now.Add(slack) // if this peer freezes now, the others need a while to notice
	for _, since := range []time.Time{l.froze, ownerless} {
		if !since.IsZero() && since.Before(silent) {
			silent = since
		}
	}
	return silent.Add(msg.DeadAfter(grace))
}
