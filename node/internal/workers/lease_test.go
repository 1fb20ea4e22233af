package workers

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

// runsFor returns the second in which a lease runs out, or 0 if it lasts. The peer is frozen from second 0 to
// frozen. It hears nothing from cut to back, and has no owner from noticed to back.
func runsFor(frozen, cut, noticed, back int) time.Duration {
	at := func(second int) time.Time { return time.Unix(int64(1000+second), 0) }
	var heard time.Time
	witnesses := []string{"always silent", "follower"}
	l := lease{hasHeard: func(peer string, after time.Time) bool { return peer == "follower" && heard.After(after) }}
	end := l.renew(at(0), time.Time{}, witnesses, time.Minute)
	for now := frozen; now < 300; now++ {
		if !at(now).Before(end) {
			return end.Sub(at(0))
		}
		var since time.Time
		if noticed <= now && now < back {
			since = at(noticed)
		}
		if now == frozen || now < cut || now >= back { // What has arrived during a freeze is read at its end.
			heard = at(now)
		}
		end = l.renew(at(now), since, witnesses, time.Minute)
	}
	return 0
}

func TestALeaseOutlastsAShortSilence(t *testing.T) {
	for name, got := range map[string]time.Duration{
		"cut off":                          runsFor(0, 0, 0, 59),
		"cut off, and slow to link anew":   runsFor(0, 0, 0, 69),
		"frozen":                           runsFor(59, 0, 0, 0),
		"frozen, and links anew":           runsFor(59, 0, 60, 63),
		"cut off soon after a long freeze": runsFor(50, 54, 59, 113),
		"cut off after a short freeze":     runsFor(6, 20, 20, 79),
	} {
		if got != 0 {
			t.Errorf("%s: it ran out after %s", name, got)
		}
	}
}

func TestALeaseRunsOutWhenThePeerIsGivenUp(t *testing.T) {
	const untilAFreezeIsNoticed = 5 * time.Second
	givenUp := msg.DeadAfter(time.Minute)
	for name, got := range map[string]time.Duration{
		"cut off":                          runsFor(0, 0, 0, 300),
		"frozen":                           runsFor(200, 0, 0, 0),
		"wakes up with its links reset":    runsFor(50, 0, 52, 300),
		"wakes up with its links silent":   runsFor(50, 0, 65, 300),
		"wakes up too late to notice that": runsFor(68, 0, 83, 300),
	} {
		if got < givenUp || got > givenUp+untilAFreezeIsNoticed {
			t.Errorf("%s: it ran out after %s", name, got)
		}
	}
}
