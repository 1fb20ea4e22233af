package world

import (
	"cmp"
	"flag"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/testmode"
)

var (
	workloads     = flag.Int("workloads", 40, "seeds that TestNeverMuchWorseThanAPlainQueue runs")
	firstWorkload = flag.Uint64("first", 1, "the first of them")
	traits        = HeavyTails | Data | Nesting | Tenants | Wrapper | Turnover
)

func init() { flag.Var(&traits, "traits", "the traits that those workloads may have") }

// A workload may take a factor longer than with a plain queue, plus slack. One in a hundred may exceed usualFactor.
const (
	usualFactor, worstFactor = 1.2, 2.0
	slack                    = 5 * time.Second
)

// The owner may take so many steps for each attempt or argument, and for each second that a class waits at a peer.
// It may survey as much of the graph as it can at once only for so many tasks.
const stepsPerAttempt, stepsPerSecond, tasksPerSurvey = 30, 8, 1000

// comparison is how one workload has fared.
type comparison struct {
	*Workload
	*Outcome
	plain time.Duration
	err   error
}

// compare runs a workload on both schedulers. It returns nil if the program hangs with a plain queue.
func compare(wl *Workload) *comparison {
	plain, finishes := plainMakespan(wl)
	if !finishes {
		return nil
	}
	c := &comparison{Workload: wl, plain: plain}
	c.Outcome, c.err = wl.Run(wl.Config(), 4*plain+time.Minute)
	return c
}

// factor is how many times as long raygo has taken, without the slack.
func (c *comparison) factor() float64 { return float64(c.Makespan-slack) / float64(c.plain) }

// effort is the share of its allowed steps that the owner has taken.
func (c *comparison) effort() float64 {
	attempts := 0
	for _, r := range c.Runs {
		attempts += 1 + len(c.Program.Tasks[r.Task].Deps)
	}
	waits := (c.Makespan + WorkloadBegins).Seconds() * float64(len(c.Peers)*len(c.Program.Classes))
	return max(
		float64(c.OwnerSteps)/(float64(stepsPerAttempt*attempts)+stepsPerSecond*waits),
		float64(c.FullSurveys)/(3+float64(len(c.Runs))/tasksPerSurvey),
	)
}

func (c *comparison) String() string {
	return fmt.Sprintf("seed %d: %.1f s against %.1f s, %d tasks on %d peers, %d steps (%s)", c.Seed,
		c.Makespan.Seconds(), c.plain.Seconds(), len(c.Program.Tasks), len(c.Peers), c.OwnerSteps, c.Traits)
}

// story describes the workload, and lists where and when its tasks began.
func (c *comparison) story() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%.0f MiB/s; tenants %v; peer %d crashes at %s\n", c.Bandwidth/mib, c.Tenants, c.Victim, c.CrashAt)
	for i, m := range c.Peers {
		fmt.Fprintf(&b, "p%d: %v, joins at %s, sick: %t\n", i, m.Resources, m.Late, m.Broken.Sick)
	}
	for _, class := range c.Program.Classes {
		o := &class.Options
		fmt.Fprintf(&b, "%s: %v CPU, %v GPU, %v\n", o.Name, o.CPU, o.GPU, o.Custom)
	}
	for _, r := range c.Runs {
		t := &c.Program.Tasks[r.Task]
		fmt.Fprintf(&b, "%9.3f p%d task %d of work%d: %.3f s, %d KiB, fails %d, reads %v, calls %v\n",
			r.At.Seconds(), r.Peer, r.Task, t.Class, t.Run.Seconds(), t.Size>>10, t.FailFirst, t.Deps, t.Children)
	}
	return b.String()
}

// check fails the test if the workload breaks a bound that holds for every one.
func (c *comparison) check(t *testing.T) {
	t.Helper()
	switch {
	case c.err != nil:
		t.Errorf("%v: %v", c, c.err)
	case c.factor() > worstFactor:
		t.Errorf("%v: want at most %g times as long, plus %s", c, worstFactor, slack)
	case c.effort() > 1:
		t.Errorf("%v: the owner has done %.1f times the work that it may", c, c.effort())
	}
}

// compareSeeds compares the workloads of n seeds, and returns them with the worst first.
func compareSeeds(first uint64, n int) []*comparison {
	all := make([]*comparison, n)
	var wg sync.WaitGroup
	threads := runtime.GOMAXPROCS(0)
	for thread := range threads {
		wg.Go(func() {
			for i := thread; i < n; i += threads {
				all[i] = compare(DrawWorkload(first+uint64(i), traits))
			}
		})
	}
	wg.Wait()
	all = slices.DeleteFunc(all, func(c *comparison) bool { return c == nil })
	slices.SortFunc(all, func(a, b *comparison) int { return cmp.Compare(b.factor(), a.factor()) })
	return all
}

// With -v this prints the ten worst workloads. With -workloads 1 it also prints where and when each task began.
func TestNeverMuchWorseThanAPlainQueue(t *testing.T) {
	n := *workloads
	if testmode.Reduced() {
		n = min(n, 10)
	}
	all := compareSeeds(*firstWorkload, n)
	unusual, logSum, effort := 0, 0.0, 0.0
	for i, c := range all {
		c.check(t)
		if i < 10 {
			t.Log(c)
		}
		if n == 1 {
			t.Log(c.story())
		}
		if c.factor() > usualFactor {
			unusual++
		}
		logSum += math.Log(float64(c.Makespan+slack) / float64(c.plain+slack))
		effort = max(effort, c.effort())
	}
	t.Logf("a plain queue finishes %d of %d; raygo exceeds %g times its time plus %s in %d; the mean factor is %.3f; "+
		"the owner takes up to %.0f %% of its steps", len(all), n, usualFactor, slack, unusual,
		math.Exp(logSum/float64(len(all))), 100*effort)
	if allowed := (n + 99) / 100; unusual > allowed {
		t.Errorf("%d workloads exceed the usual factor, want at most %d", unusual, allowed)
	}
}
