package memoizer

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/scrape"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

const (
	// tellAfter is how long after the first reuse a program is told of it, if it has not ended by then.
	tellAfter = time.Minute
	// maxNamed bounds the functions that the notice names.
	maxNamed = 5
	// maxWarned bounds the functions of one job that get a warning. Further ones are only counted in the metric.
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
	warned map[string]bool
}

// stateOf returns the state of a job that has not ended, and makes it if need be. The loop is held.
func (c *Cache) stateOf(j *jobs.Job) *jobState {
	s := c.states[j.ID]
	if s == nil {
		s = &jobState{search: search{shunned: map[string]time.Time{}}, warned: map[string]bool{}}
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
			continue
		}
		s.reused++
		if len(s.functions) <= maxNamed && !slices.Contains(s.functions, l.function.Name) {
			s.functions = append(s.functions, l.function.Name)
		}
	}
	found := s.reused - before
	c.hits.Add(int64(found))
	c.misses.Add(int64(len(done) - found))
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
	names := strings.Join(slices.Sorted(slices.Values(s.functions[:min(len(s.functions), maxNamed)])), ", ")
	if len(s.functions) > maxNamed {
		names += " and others"
	}
	return fmt.Sprintf("reused %s of %s from the cache. To recompute, change the memoize version or run "+
		"'raygo cache --clear'.", msg.Many(s.reused, "call"), names)
}

// warnOnce shows a warning to a job's drivers, unless they have had one about that function. The loop is held.
func (c *Cache) warnOnce(j *jobs.Job, function, text string) {
	if j.Ended() {
		return
	}
	if s := c.stateOf(j); !s.warned[function] && len(s.warned) < maxWarned {
		s.warned[function] = true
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
