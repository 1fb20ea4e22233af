//go:build slow

package sched

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/testmode"
)

// Invariant 16 for the owner's own peer: the counter and its callers outlast an outage of any owner.
func TestOwnersThatAreDeposedLoseNothing(t *testing.T) {
	for seed := range testmode.Seeds(100) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 9))
			c := newCounters(t, func(first *site) *site { return first.tw.sites[1].startDetached() })
			job := c.actor.Job()
			var callers []func()
			for _, s := range c.sites {
				if s != c.sites[1] {
					s.attach(job)
				}
				callers = append(callers, c.caller(s, rng))
			}
			const rounds = 5
			for range rounds {
				outage := time.Duration(1600+rng.IntN(30_000)) * time.Millisecond
				c.around(10*time.Millisecond, rng, callers)
				c.run(10 * time.Millisecond)
				c.isolate(c.newestOwner(job), outage)
				c.around(outage/2, rng, callers)
				c.around(outage+3*time.Millisecond, rng, callers)
				c.run(outage + time.Duration(1+rng.IntN(20))*time.Second)
			}
			c.check()
			if len(c.history) != rounds*18 || c.runs[c.actor] != 1 {
				t.Errorf("%d calls of %d were answered, and the counter has started %d times",
					len(c.history), rounds*18, c.runs[c.actor])
			}
			if c.termOf(job) == 1 {
				t.Error("there was no election")
			}
		})
	}
}
