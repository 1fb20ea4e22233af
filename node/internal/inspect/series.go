package inspect

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/scrape"
	"github.com/raygo/raygo/node/internal/history"
)

// maxFunctionNames bounds the values of the label "function", apart from scrape.Other.
const maxFunctionNames = 50

// The bounds of histograms are powers of two nanoseconds, from a quarter of a millisecond to an
// hour. They line up with the buckets of ipc.Histogram, so the counts are exact.
const (
	firstBound = 18
	lastBound  = 42
)

// times is a histogram that can also be subtracted.
type times struct {
	count int
	sum   time.Duration
	below [lastBound - firstBound + 1]int
}

func timesOf(h *ipc.Histogram) *times {
	t := &times{count: int(h.Count), sum: h.Sum}
	for i := range t.below {
		t.below[i] = int(h.Below(firstBound + i))
	}
	return t
}

func (t *times) add(other *times, sign int) {
	t.count += sign * other.count
	t.sum += time.Duration(sign) * other.sum
	for i, count := range other.below {
		t.below[i] += sign * count
	}
}

func (t *times) scrape(s scrape.Sink, name, help string, labels ...string) {
	buckets := make(map[float64]uint64, len(t.below))
	for i, count := range t.below {
		buckets[float64(uint64(1)<<(firstBound+i))/1e9] = uint64(count)
	}
	s.Histogram(name, help, uint64(t.count), t.sum.Seconds(), buckets, labels...)
}

// functionCount holds the metrics of one function.
type functionCount struct {
	waiting, running int
	finished, failed int
	run, wait        times
	// job is a running job that has called the function, or zero.
	job model.JobID
}

func (c *functionCount) addEnded(other *functionCount, sign int) {
	c.finished += sign * other.finished
	c.failed += sign * other.failed
	c.run.add(&other.run, sign)
	c.wait.add(&other.wait, sign)
}

// functionNames decides which functions have series of their own.
type functionNames struct {
	mu    sync.Mutex // guards all below, and is held for all methods
	known []string   // the oldest first
	// last has the counts of the last scrape.
	last map[string]*functionCount
	// moved keeps the counters of scrape.Other from jumping when a function joins or leaves it.
	moved functionCount
}

// series returns the counts of all functions by their labels.
func (f *functionNames) series(all map[string]*functionCount) map[string]*functionCount {
	f.known = slices.DeleteFunc(f.known, func(name string) bool {
		if all[name] == nil { // The book now counts it among the other functions.
			f.moved.addEnded(f.last[name], -1)
		}
		return all[name] == nil
	})
	refused := map[model.JobID]bool{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		job := all[name].job
		isReserved := history.IsOthers(name) || name == scrape.Other
		if !isReserved && !refused[job] && f.isCalled(name, all[name]) && !slices.Contains(f.known, name) {
			refused[job] = !f.admit(name, all)
		}
	}
	f.last = all
	series := map[string]*functionCount{}
	other := f.moved
	for name, c := range all {
		if slices.Contains(f.known, name) {
			series[name] = c
			continue
		}
		other.waiting += c.waiting
		other.running += c.running
		other.addEnded(c, 1)
		series[scrape.Other] = &other
	}
	return series
}

func (f *functionNames) isInUse(name string, c *functionCount) bool {
	return !c.job.IsZero() || f.isCalled(name, c)
}

// isCalled reports whether a function has had tasks since the last scrape.
func (f *functionNames) isCalled(name string, c *functionCount) bool {
	last := f.last[name]
	return last == nil || c.waiting+c.running > 0 || c.finished+c.failed > last.finished+last.failed
}

// admit gives a function its own series, if there is room or another gives way.
func (f *functionNames) admit(name string, all map[string]*functionCount) bool {
	if len(f.known) == maxFunctionNames {
		i := f.firstToGo(all[name].job, all)
		if i < 0 {
			return false
		}
		f.moved.addEnded(all[f.known[i]], -1)
		f.known = slices.Delete(f.known, i, i+1)
	}
	if last := f.last[name]; last != nil {
		f.moved.addEnded(last, 1)
	}
	f.known = append(f.known, name)
	return true
}

// firstToGo returns the index of the name that gives way to one of a job, or -1. That is a name which is no longer in
// use, or else one of the job that has most, or else an idle one of the same job. The jobs that have just ended
// count as one.
func (f *functionNames) firstToGo(job model.JobID, all map[string]*functionCount) int {
	names := map[model.JobID]int{}
	most, last := 0, -1
	for i, name := range f.known {
		c := all[name]
		if !f.isInUse(name, c) {
			return i
		}
		names[c.job]++
		if names[c.job] > most {
			most, last = names[c.job], i
		}
	}
	if most > names[job]+1 {
		return last
	}
	return slices.IndexFunc(f.known, func(name string) bool {
		return all[name].job == job && !f.isCalled(name, all[name])
	})
}
