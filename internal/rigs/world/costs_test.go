package world

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

// firstPatterns is the number of seeds that run by default.
const firstPatterns = 12

var patterns = flag.Int("patterns", firstPatterns, "seeds of patterns to run")

// costlyPatterns are seeds that each need a rule which the first seeds do not.
var costlyPatterns = []uint64{
	1798989302030, // Large results are freed just before they are worth saving.
	1798989302056, // The last call of a blocked task waits for a result of a busy actor.
	1798989302084, // Direct calls make their callers short enough to take each other's CPUs.
	1798989302110, // Carried results go to the owner with the tasks that read them.
	1798989302121, // Calls that repeat an argument pile up, and are then published.
	1798995534052, // The owner's last word about the calls of blocked tasks is from before they began.
	1798995534173, // The lost machine has calls in only one of the two runs.
	1799541217029, // The lost machine has a caller, and a server whose answers are still on their way.
}

// costs are what a run of a pattern has needed and done.
type costs struct {
	time                      time.Duration
	traffic, spilled, workers int
	served, finished, failed  int
}

func costsOf(t testing.TB, seed uint64, p pattern, publishing msg.Publishing) costs {
	t.Helper()
	r := newPatternRun(seed, p, publishing)
	if err := r.chatter.run(); err != nil {
		t.Fatalf("%+v, with the setting %d: %v", p, publishing, err)
	}
	stats, job := &r.w.Stats, r.j.owner.core.Jobs()[0]
	c := costs{
		time: r.lastEnd - patternBegins, traffic: stats.Fetched, spilled: stats.Spilled, workers: r.mostWorkers,
		served: len(r.served), finished: job.Finished, failed: job.Failed,
	}
	for _, n := range stats.Bytes {
		c.traffic += n
	}
	return c
}

// patternSeeds returns the seeds that the flags ask for.
func patternSeeds() (seeds []uint64) {
	if *firstWorkload == 1 { // A run from another seed gets only what it asks for.
		seeds = slices.Clone(costlyPatterns)
	}
	for i := range uint64(*patterns) {
		seeds = append(seeds, *firstWorkload+i)
	}
	return seeds
}

// Invariant 20: sending every call through the owner is the reference for what a program does.
func TestPrivateCallsRunLikePublishedOnes(t *testing.T) {
	for _, seed := range patternSeeds() {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			p := drawPattern(seed)
			got, want := costsOf(t, seed, p, msg.PublishOnNeed), costsOf(t, seed, p, msg.PublishAlways)
			if got.served != want.served || got.finished != want.finished || got.failed != want.failed {
				t.Errorf("the counts are %+v, and %+v through the owner, for %+v", got, want, p)
			}
			if seed <= firstPatterns || slices.Contains(costlyPatterns, seed) {
				checkStillCheap(t, p, got, want)
			}
		})
	}
}

// checkStillCheap guards the rules that keep the known patterns cheap. Its bounds do not hold for every pattern.
func checkStillCheap(t *testing.T, p pattern, got, want costs) {
	t.Helper()
	// Each cost may be half as much again, plus an amount that does not grow with the calls.
	compare := func(what string, got, want, slack int) {
		if got > want+want/2+slack {
			t.Errorf("%s: %d, and %d through the owner, for %+v", what, got, want, p)
		}
	}
	compare("milliseconds", int(got.time.Milliseconds()), int(want.time.Milliseconds()), 300)
	compare("KiB sent", got.traffic>>10, want.traffic>>10, 24<<10)
	compare("MiB spilled", got.spilled>>20, want.spilled>>20, 32)
	compare("processes", got.workers, want.workers, 4)
}

// BenchmarkPatternCosts shows what each pattern costs with private calls, and with all calls through the owner.
func BenchmarkPatternCosts(b *testing.B) {
	for _, seed := range patternSeeds() {
		for _, publishing := range []string{"on-need", "always"} {
			b.Run(fmt.Sprintf("seed=%d/publish=%s", seed, publishing), func(b *testing.B) {
				var c costs
				for b.Loop() {
					c = costsOf(b, seed, drawPattern(seed), settings[publishing])
				}
				b.ReportMetric(float64(c.time.Milliseconds()), "virtual-ms")
				b.ReportMetric(float64(c.traffic>>10), "KiB-sent")
				b.ReportMetric(float64(c.spilled>>20), "MiB-spilled")
				b.ReportMetric(float64(c.workers), "processes")
			})
		}
	}
}
