package memoizer

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/internal/scrape"
	"github.com/raygo/raygo/node/internal/jobs"
)

const (
	// tellAfter is how long after the first reuse a program is told of it, if it has not ended by then.
	tellAfter = time.Minute
	// maxNamed bounds the functions that the notice names.
	maxNamed = 5
	// maxWarned bounds the warnings of one job. Further ones are only counted in the metric.
	maxWarned = 100
)

// jobState is what a peer remembers of a job's lasting calls. The loop guards it.
type jobState struct {
	search search
	// reused counts the calls that were answered from a cache.
	reused int
	// functions has the names of their functions, and at most one more than maxNamed.
	functions []string
	// timer shows the notice to a program that runs for long. It is nil before the first reuse.
	timer  *time.Timer
	warned map[warning]bool
}

// warning is something that a job is told once.
type warning struct {
	function string
	topic    topic
}

type topic uint8

const (
	uncached topic = iota
	recomputed
	differing
	evicting
	undeclared
	hanging
)

// stateOf returns the state of a job that has not ended, and makes it if need be. The loop is held.
func (c *Cache) stateOf(j *jobs.Job) *jobState {
	s := c.states[j.ID]
	if s == nil {
		s = &jobState{warned: map[warning]bool{}}
		s.search = search{shunned: map[string]time.Time{}, stored: map[Function][]wire.CacheFunction{}}
		c.states[j.ID] = s
	}
	return s
}

// countReuse counts the results that some lookups of one job have found, and tells its drivers. The loop is held.
func (c *Cache) countReuse(done []*lookup) {
	j := done[0].job
	if j.Ended() {
		return
	}
	s := c.stateOf(j)
	before := s.reused
	for _, l := range done {
		if l.answer.Value.Kind == msg.None {
			c.noteMiss(l)
			continue
		}
		s.reused++
		if len(s.functions) <= maxNamed && !slices.Contains(s.functions, l.function.Name) {
			s.functions = append(s.functions, l.function.Name)
		}
	}
	found := s.reused - before
	c.hits.Add(int64(found))
	if found == 0 {
		return
	}
	j.Summarize(s.notice(), false)
	if s.timer == nil {
		s.timer = time.AfterFunc(tellAfter, func() {
			c.Loop.Turn(func() { j.Summarize(s.notice(), true) })
		})
	}
}

func (s *jobState) notice() string {
	return fmt.Sprintf("reused %s of %s from the cache. To recompute, change the memoize version or run "+
		"'raygo cache --clear'.", msg.Many(s.reused, "call"), listed(s.functions))
}

// listed joins the first few names.
func listed(names []string) string {
	text := strings.Join(slices.Sorted(slices.Values(names[:min(len(names), maxNamed)])), ", ")
	if len(names) > maxNamed {
		text += " and others"
	}
	return text
}

// noteMiss counts a call that has found no result. If its function has other results, it says why those do not fit.
// The loop is held.
func (c *Cache) noteMiss(l *lookup) {
	if l.again || len(l.offers) > 0 { // Its worker knows the outcome.
		return
	}
	c.misses.Add(1)
	w := warning{l.function.Name, recomputed}
	if len(l.stored) > 0 && l.class.Declared && !c.hasWarned(l.job, w) {
		c.warnOnce(l.job, w, fmt.Sprintf("%s runs again, because %s", w.function, whyMissed(l.class.Parts, l.stored)))
	}
}

// whyMissed compares a function's parts with the most similar ones that peers have stored.
func whyMissed(parts map[string]string, stored []wire.CacheFunction) string {
	var fewest []string
	for _, f := range stored {
		all := maps.Clone(f.Parts)
		maps.Copy(all, parts)
		isSame := func(name string) bool { return f.Parts[name] == parts[name] }
		changed := slices.DeleteFunc(slices.Sorted(maps.Keys(all)), isSame)
		if len(changed) == 0 {
			return "the cache has no result for these arguments and inputs"
		}
		if fewest == nil || len(changed) < len(fewest) {
			fewest = changed
		}
	}
	return "of a change in " + listed(fewest)
}

// tell is warnOnce without the loop. The first verb of the format is for the function's name.
func (c *Cache) tell(call *lastingCall, t topic, format string, more ...any) {
	text := fmt.Sprintf(format, append([]any{call.function.Name}, more...)...)
	c.Loop.Turn(func() { c.warnOnce(call.job, warning{call.function.Name, t}, text) })
}

// hasWarned reports whether a job needs a warning no more. The loop is held.
func (c *Cache) hasWarned(j *jobs.Job, w warning) bool { return j.Ended() || c.stateOf(j).warned[w] }

// warnOnce shows a warning to a job's drivers, unless they have had it. The loop is held.
func (c *Cache) warnOnce(j *jobs.Job, w warning, text string) {
	if j.Ended() {
		return
	}
	if s := c.stateOf(j); !s.warned[w] && len(s.warned) < maxWarned {
		s.warned[w] = true
		c.Logger.Warn(text, "job", j.ID)
		j.Print(&ipc.Log{Peer: c.Self.ID, Warning: true, Lines: []string{text}})
	}
}

// Scrape gives the metrics of lasting calls.
func (c *Cache) Scrape(s scrape.Sink) {
	const lookups = "Lookups of memoized calls with a version, for the jobs that this peer owns."
	s.Counter("cache_lookups_total", lookups, float64(c.hits.Load()), "outcome", "hit")
	s.Counter("cache_lookups_total", lookups, float64(c.misses.Load()), "outcome", "miss")
	const dropped = "Results of memoized calls that this peer has removed from its disk, or could not write."
	s.Counter("cache_dropped_total", dropped, float64(c.Disk.Evicted.Load()), "reason", "evicted")
	s.Counter("cache_dropped_total", dropped, float64(c.Disk.Damaged.Load()), "reason", "damaged")
	s.Counter("cache_dropped_total", dropped, float64(c.unwritten.Load()), "reason", "unwritten")
	s.Gauge("cache_bytes", "Disk space that is reserved for cached results, as of this peer's last write.",
		float64(c.Disk.Used.Load()))
}
