package world

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

var patterns = flag.Int("patterns", 12, "seeds that TestPrivateCallsCostNoMoreThanPublishedOnes runs")

// costlyPatterns are seeds that each need a rule which the first seeds do not.
var costlyPatterns = []uint64{
	1798989302030, // Large results are freed just before they are worth saving.
	1798989302056, // The last call of a blocked task waits for a result of a busy actor.
	1798989302084, // Direct calls make their callers short enough to take each other's CPUs.
	1798989302110, // Carried results go to the owner with the tasks that read them.
	1798989302121, // Calls that repeat an argument pile up, and are then published.
	1798995534052, // The owner's last word about the calls of blocked tasks is from before they began.
	1798995534173, // The lost machine has calls in only one of the two runs.
}

// costs are what a run of a pattern has needed and done.
type costs struct {
	time                      time.Duration
	traffic, spilled, workers int
	served, finished, failed  int
}

func costsOf(t *testing.T, seed uint64, p pattern, publishing msg.Publishing) costs {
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

// Invariant 20: sending every call through the owner is the reference for what a program does and what it costs.
func TestPrivateCallsCostNoMoreThanPublishedOnes(t *testing.T) {
	var seeds []uint64
	if *firstWorkload == 1 { // A run from another seed gets only what it asks for.
		seeds = slices.Clone(costlyPatterns)
	}
	for i := range uint64(*patterns) {
		seeds = append(seeds, *firstWorkload+i)
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			p := drawPattern(seed)
			got, want := costsOf(t, seed, p, msg.PublishOnNeed), costsOf(t, seed, p, msg.PublishAlways)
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
			if got.served != want.served || got.finished != want.finished || got.failed != want.failed {
				t.Errorf("the counts are %+v, and %+v through the owner, for %+v", got, want, p)
			}
		})
	}
}
