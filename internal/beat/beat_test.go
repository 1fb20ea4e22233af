package beat

import (
	"testing"
	"testing/synctest"
	"time"
)

// Tickers that began at different times look at the same moments.
func TestTickersShareTheirMoments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		moments := map[time.Time]int{}
		begin := time.Now()
		a := New(250 * time.Millisecond)
		time.Sleep(77 * time.Millisecond)
		b, c := New(250*time.Millisecond), New(500*time.Millisecond)
		defer a.Stop()
		defer b.Stop()
		defer c.Stop()
		for time.Since(begin) < 10*time.Second {
			select {
			case <-a.C:
				a.Next()
			case <-b.C:
				b.Next()
			case <-c.C:
				c.Next()
			}
			moments[time.Now()]++
		}
		looks := 0
		for _, n := range moments {
			looks += n
		}
		if len(moments) > 41 || looks < 95 {
			t.Errorf("%d looks at %d moments in 10 s, want 100 at 40", looks, len(moments))
		}
	})
}

// Each comes within its period, and none twice.
func TestUntil(t *testing.T) {
	const every = 250 * time.Millisecond
	for at := time.Unix(1_700_000_000, 0); at.Before(time.Unix(1_700_000_001, 0)); at = at.Add(time.Millisecond / 3) {
		if d := Until(at, every); d < every/16 || d > every+every/16 {
			t.Fatalf("%s to the next moment of a period of %s", d, every)
		}
	}
}

func TestALazyTickerIsFastOnlyAfterAStir(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const every = 250 * time.Millisecond
		tick := NewLazy(every)
		defer tick.Stop()
		pause := func() time.Duration {
			begin := time.Now()
			tick.Wait(t.Context())
			return time.Since(begin)
		}
		for range 3 {
			for begin := time.Now(); time.Since(begin) < stirredFor+2*Calm; {
				pause()
			}
			if got := pause(); got != Calm {
				t.Fatalf("%s between ticks while nothing happens, want %s", got, Calm)
			}
			tick.Stir()
			for range stirredFor / every {
				if got := pause(); got != every {
					t.Fatalf("%s between ticks after a stir, want %s", got, every)
				}
			}
		}
	})
}
