package workers

import (
	"cmp"
	"time"

	"github.com/raygo/raygo/sched/msg"
)

// lease says how long a script may run. It lasts for as long as the others wait for a silent peer, because links need
// time to return after an outage of almost the grace period. The job's owner waits longer still before it starts the
// script elsewhere: see sched/failover/scripts.go.
type lease struct {
	// renewed is when renew was last called, or zero before the first call.
	renewed time.Time
	// froze is when the other peers may have begun to miss this one, because it was frozen and its core noticed
	// nothing. It is zero if there was no freeze, or the job had an owner in reach after it.
	froze time.Time
	// woke is when the last freeze ended, and lastFroze is the value that froze had then.
	woke, lastFroze time.Time
}

// leasePoll is how often a lease is renewed.
func leasePoll(grace time.Duration) time.Duration { return min(grace/60, time.Second) }

// renew returns the lease's new end, which is msg.GiveUpAfter after this peer fell silent or could do so. ownerless is
// since when the job's owner has been out of reach (Core.OwnerlessSince), or zero.
func (l *lease) renew(now, ownerless time.Time, grace time.Duration) time.Time {
	slack := grace / 12
	if !l.renewed.IsZero() && now.Sub(l.renewed) > slack {
		l.froze = cmp.Or(l.froze, l.renewed.Add(slack))
		l.woke, l.lastFroze = now, l.froze
	}
	l.renewed = now
	// A peer that wakes up takes a moment to find its links reset, and longer if they are only silent.
	switch awake := now.Sub(l.woke); {
	case ownerless.IsZero() && awake >= slack*3/4:
		l.froze = time.Time{}
	case !ownerless.IsZero() && awake <= msg.SlowestNotice+leasePoll(grace):
		l.froze = l.lastFroze
	}
	silent := now.Add(slack) // if this peer freezes now, the others need a while to notice
	for _, since := range []time.Time{l.froze, ownerless} {
		if !since.IsZero() && since.Before(silent) {
			silent = since
		}
	}
	return silent.Add(msg.GiveUpAfter(grace))
}
