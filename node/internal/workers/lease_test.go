package workers

import (
	"testing"
	"time"

	"github.com/raygo/raygo/sched/msg"
)

// runsFor returns the second in which a lease runs out, or 0 if it lasts. The peer is frozen from second 0 to
// frozen, and has no owner from ownerless to back.
func runsFor(frozen, ownerless, back int) time.Duration {
	at := func(second int) time.Time { return time.Unix(int64(1000+second), 0) }
	var l lease
	end := l.renew(at(0), time.Time{}, time.Minute)
	for now := frozen; now < 300; now++ {
		if !at(now).Before(end) {
			return end.Sub(at(0))
		}
		var since time.Time
		if ownerless <= now && now < back {
			since = at(ownerless)
		}
		end = l.renew(at(now), since, time.Minute)
	}
	return 0
}

func TestALeaseOutlastsAShortSilence(t *testing.T) {
	for name, got := range map[string]time.Duration{
		"cut off": runsFor(0, 0, 59), "frozen": runsFor(59, 0, 0), "frozen, and links anew": runsFor(59, 60, 63),
		"two silences": runsFor(50, 68, 123), "cut off, and links anew through a relay": runsFor(0, 0, 69),
	} {
		if got != 0 {
			t.Errorf("%s: it ran out after %s", name, got)
		}
	}
}

func TestALeaseRunsOutWhenThePeerIsGivenUp(t *testing.T) {
	const untilAFreezeIsNoticed = 5 * time.Second
	givenUp := msg.GiveUpAfter(time.Minute)
	for name, got := range map[string]time.Duration{
		"cut off": runsFor(0, 0, 300), "frozen": runsFor(200, 0, 0), "frozen, and then cut off": runsFor(50, 52, 300),
		"frozen, and slow to notice that it is cut off": runsFor(50, 65, 300),
	} {
		if got < givenUp || got > givenUp+untilAFreezeIsNoticed {
			t.Errorf("%s: it ran out after %s", name, got)
		}
	}
}

func TestALeaseThatWasOverdueRunsOutAsSoonAsAWokenPeerNoticesItsLoss(t *testing.T) {
	if got := runsFor(68, 83, 300); got == 0 || got > 84*time.Second {
		t.Errorf("it ran out after %s", got)
	}
}
