package workers

import (
	"cmp"
	"time"
)

// lease says how long a script may run. Its job's owner starts it elsewhere a sixth of the grace period
// after the lease has run out: see msg.GiveUpAfter.
type lease struct {
	renewed time.Time
	froze   time.Time // when a silence began that the core did not see, since this peer was frozen
	woke    time.Time // when that freeze ended
}

// leasePoll is how often a lease is renewed.
func leasePoll(grace time.Duration) time.Duration { return min(grace/60, time.Second) }

// renew returns the lease's new end. ownerless is what Core.OwnerlessSince says.
func (l *lease) renew(now, ownerless time.Time, grace time.Duration) time.Time {
	slack := grace / 12
	if !l.renewed.IsZero() && now.Sub(l.renewed) > slack {
		l.froze, l.woke = cmp.Or(l.froze, l.renewed.Add(slack)), now
	}
	l.renewed = now
	// A peer that wakes up takes a moment to find its links broken.
	if ownerless.IsZero() && now.Sub(l.woke) >= slack*3/4 {
		l.froze = time.Time{}
	}
	silent := now.Add(slack) // if this peer freezes now, the others need a while to notice
	for _, since := range []time.Time{l.froze, ownerless} {
		if !since.IsZero() && since.Before(silent) {
			silent = since
		}
	}
	return silent.Add(grace)
}
