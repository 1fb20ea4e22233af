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

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/testmode"
)

var (
	workloads     = flag.Int("workloads", 40, "seeds that TestNeverMuchWorseThanAPlainQueue runs")
	firstWorkload = flag.Uint64("first", 1, "the first of them")
	traits        = AllTraits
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

var (
	publish  = flag.String("publish", "on-need", "always, on-need or random, for the workloads")
	settings = map[string]msg.Publishing{
		"always": msg.PublishAlways, "on-need": msg.PublishOnNeed, "random": msg.PublishAtRandom,
	}
)

// compare runs a workload on both schedulers. It returns nil if the program hangs with a plain queue.
func compare(wl *Workload) *comparison {
	plain, finishes := plainMakespan(wl)
	if !finishes {
		return nil
	}
	c := &comparison{Workload: wl, plain: plain}
	cfg := wl.Config()
	cfg.Publishing = settings[*publish]
	var words []string
	if *shownWords != "" {
		cfg.KeepTrace, words = 100_000, strings.Split(*shownWords, ",")
	}
	c.Outcome, c.err = wl.Run(cfg, 4*plain+time.Minute, words...)
	return c
}

// factor is how many times as long raygo has taken, without the slack. A plain queue knows a sick peer from the
// start, so the time in which retries waited by the manual's rules is left out too.
func (c *comparison) factor() float64 { return float64(c.Makespan-c.Withheld-slack) / float64(c.plain) }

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
	return fmt.Sprintf("seed %d: %.1f s (%.1f withheld) against %.1f s, %d tasks on %d peers, %d steps (%s)", c.Seed,
		c.Makespan.Seconds(), c.Withheld.Seconds(), c.plain.Seconds(),
		len(c.Program.Tasks), len(c.Peers), c.OwnerSteps, c.Traits)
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
	return b.String() + c.Transcript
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

// Each of these workloads once broke a bound.
func TestHardWorkloadsKeepUpWithAPlainQueue(t *testing.T) {
	const earlierTraits = AllTraits &^ lastingFailures
	// These were found when gangs had no placement group.
	unreserved := func(seed uint64, allowed Trait) *Workload { return (&author{unreserved: true}).draw(seed, allowed) }
	for name, wl := range map[string]*Workload{
		"a barrier's last load is killed for memory":   unreserved(49, earlierTraits),
		"a paused peer's earlier tasks succeed":        unreserved(1974, earlierTraits),
		"a prefetch is slower than the owner guesses":  unreserved(3934, earlierTraits),
		"one short transfer makes a link look slow":    unreserved(477, AllTraits),
		"a call is killed at the only healthy peer":    unreserved(2117, AllTraits),
		"a sick peer is paused for only one function":  DrawWorkload(3812, AllTraits),
		"a retry has large inputs":                     unreserved(1798892000436, AllTraits),
		"a barrier's last rank is ready late":          unreserved(1798890002989, AllTraits),
		"a peer has none of the recalled tasks":        unreserved(1798891000405, AllTraits),
		"retries take turns beside a suspect peer":     unreserved(1798921842840, AllTraits),
		"a call with many retries fails ten times":     unreserved(1798891000548, AllTraits),
		"the only healthy peer's last call has failed": unreserved(1799080004086, AllTraits),
		"that peer has failed a few calls in a row":    unreserved(1799080001542, AllTraits),
		"only failing peers are left untried":          DrawWorkload(1799516177102, AllTraits),
		"unlimited retries at a broken peer":           DrawWorkload(1799515118524, AllTraits),
		"the only healthy peer is busy for minutes":    DrawWorkload(1799527886449, AllTraits),
		"a last attempt waits while a peer crashes":    DrawWorkload(1799527881852, AllTraits),
		"the cluster's first transfer is delayed":      DrawWorkload(1799527878391, AllTraits),
		"a small transfer is delayed":                  DrawWorkload(1799610014529, AllTraits),
		"a prefetch takes nine times the estimate":     DrawWorkload(1799620006987, AllTraits),
		"a long prefetch ends at a busy peer":          DrawWorkload(1799620017016, AllTraits),
		"many calls block while a child's retry waits": DrawWorkload(1799620018429, AllTraits),
		"many transfers are dropped together":          DrawWorkload(1799630006363, AllTraits),
		"a last attempt is lost with its peer":         DrawWorkload(1799600003191, AllTraits),
		"a healthy peer fails ten calls in a row":      DrawWorkload(1799610011783, AllTraits),
		"three readers of large inputs fail in a row":  DrawWorkload(1799546374267, AllTraits),
	} {
		c := compare(wl)
		c.check(t)
		if c.factor() > 1.5 {
			t.Errorf("%s: %v", name, c)
		}
	}
}

// Each of these programs was once much slower than with a plain queue.
func TestOrdinaryProgramsKeepUpWithAPlainQueue(t *testing.T) {
	needsDatabase := func(o *model.Options) { o.Custom = map[string]model.Quantity{scarce: model.Unit} }
	withDatabase := func(peer int, peers []Machine) []Machine {
		peers[peer].Resources.Custom = map[string]model.Quantity{scarce: 2 * model.Unit}
		return peers
	}
	loadAndFit := func(b *builder, n int, m *Meeting) {
		b.define("load", needsDatabase)
		for range n {
			b.Tasks[b.call("fit", 4*time.Second, 0, b.call("load", 50*ms, mib))].Meets = m
		}
	}
	failing := func(b *builder, n int) {
		for range n {
			task := &b.Tasks[b.call("decode", 100*ms, 0)]
			task.FailFirst, task.MayFail = everyAttempt, true
		}
	}
	for name, build := range map[string]func(b *builder, wl *Workload){
		"only another peer can load": func(b *builder, wl *Workload) {
			wl.Peers = withDatabase(1, Hosts(4, 2, 4))
			loadAndFit(b, 60, nil)
		},
		"only the owner can load": func(b *builder, wl *Workload) {
			wl.Peers = withDatabase(0, Hosts(2, 4, 4))
			loadAndFit(b, 60, nil)
		},
		"ranks need every CPU and their loads": func(b *builder, wl *Workload) {
			wl.Peers = withDatabase(1, Hosts(2, 2, 2))
			loadAndFit(b, 6, &Meeting{Size: 6})
		},
		"ranks need their loads while the other peer is busy": func(b *builder, wl *Workload) {
			wl.Peers, wl.Tenants = withDatabase(1, Hosts(8, 2)), []Tenant{{Peer: 0, CPUs: 8, Until: 20 * time.Second}}
			b.define("load", needsDatabase)
			m := &Meeting{Size: 10}
			for range m.Size {
				b.Tasks[b.call("fit", time.Second, 0, b.call("load", time.Second, mib))].Meets = m
			}
		},
		"retries beside a full peer": func(b *builder, wl *Workload) {
			wl.Peers, wl.Tenants = Hosts(4, 1), []Tenant{{Peer: 1, CPUs: 1, Until: forever}}
			b.call("download", 20*time.Second, 0)
			last := b.call("download", ms, 0)
			for range 30 {
				b.Tasks[last].FailFirst = 2
				last = b.call("download", ms, 0, last)
			}
		},
		"a failing batch beside a full peer": func(b *builder, wl *Workload) {
			wl.Peers, wl.Tenants = Hosts(4, 2), []Tenant{{Peer: 1, CPUs: 2, Until: forever}}
			failing(b, 100)
		},
		"failing calls, a few at a time, beside a full peer": func(b *builder, wl *Workload) {
			wl.Peers, wl.Tenants = Hosts(4, 2), []Tenant{{Peer: 1, CPUs: 2, Until: forever}}
			for range 15 {
				failing(b, 3)
				b.call("decode", 100*ms, 0)
				b.wait()
			}
		},
		"a failing batch on unequal peers": func(b *builder, wl *Workload) {
			wl.Peers = Hosts(16, 1)
			failing(b, 500)
		},
		"a sick peer fails many calls before the first succeeds": func(b *builder, wl *Workload) {
			wl.Peers = Hosts(0, 2, 2)
			wl.Peers[2].Broken = Broken{Until: forever, Sick: true}
			each(8, func(int) int { return b.call("train", 20*time.Minute, 0) })
		},
		"a sick peer is free while another function fills the rest": func(b *builder, wl *Workload) {
			wl.Peers = Hosts(0, 2, 2)
			wl.Peers[2].Broken = Broken{Until: forever, Sick: true}
			each(2, func(int) int { return b.call("train", 20*time.Second, 0) })
			b.at += time.Second
			each(4, func(int) int { return b.call("score", time.Second, 0) })
		},
		"half of all attempts fail": func(b *builder, wl *Workload) {
			wl.Peers = Hosts(2, 2, 2)
			b.define("fetch", func(o *model.Options) { o.MaxRetries = 40 })
			for i := range 600 {
				task := &b.Tasks[b.call("fetch", 200*ms, 0)]
				for luck := mix(uint64(i), 0); luck%2 == 1; luck /= 2 {
					task.FailFirst++
				}
			}
		},
		"a wide reduction": func(b *builder, wl *Workload) {
			wl.Peers = Hosts(8)
			parts := each(8400, func(int) int { return b.call("measure", 5*ms, 0) })
			each(8, func(int) int { return b.call("statistic", ms, 0, parts...) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := &builder{classes: map[string]int{}}
			wl := &Workload{Seed: 1, Bandwidth: 100 * mib, Program: &b.Program}
			build(b, wl)
			c := compare(wl)
			t.Log(c)
			c.check(t)
			if c.factor() > 1 {
				t.Errorf("want at most %s more", slack)
			}
		})
	}
}
