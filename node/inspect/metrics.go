package inspect

import (
	"cmp"
	"sync"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/scrape"
	"github.com/raygo/raygo/node/history"
	"github.com/raygo/raygo/sdk/ipc"
)

// maxFunctionNames bounds the values of the label "function". The first functions seen keep their
// series while the peer lives.
const maxFunctionNames = 50

// functionNames are the functions that have their own series.
type functionNames struct {
	mu    sync.Mutex
	known map[string]bool
}

// label is the value for a function: its name, or scrape.Other. The mutex is held.
func (f *functionNames) label(name string) string {
	if !f.known[name] {
		if len(f.known) >= maxFunctionNames || name == ipc.OtherFunctions {
			return scrape.Other
		}
		if f.known == nil {
			f.known = map[string]bool{}
		}
		f.known[name] = true
	}
	return name
}

// functionCount holds the metrics of one function.
type functionCount struct {
	waiting, running int
	ended            history.Tally
}

// metrics reports tasks by state and function. Each task is counted at one peer only.
func (in *Inspector) metrics(s scrape.Sink) {
	in.names.mu.Lock()
	defer in.names.mu.Unlock()
	all := map[string]*functionCount{}
	of := func(name string) *functionCount {
		name = in.names.label(name)
		if all[name] == nil {
			all[name] = new(functionCount)
		}
		return all[name]
	}
	var states [raygo.Finished]int
	in.state.Lock()
	for _, c := range in.core.Census(time.Now()) {
		for state, k := range c.States {
			states[state] += k
		}
		cl := in.state.Class(c.Class)
		if cl == nil || cl.Def.Options.NoEvents {
			continue
		}
		f := of(cmp.Or(cl.Def.Options.Name, cl.Def.Function))
		for state, k := range c.States {
			if raygo.TaskState(state) < raygo.Running {
				f.waiting += k
			} else {
				f.running += k
			}
		}
	}
	var jobs ipc.ClusterStatus
	in.countJobs(&jobs)
	in.state.Unlock()
	s.Gauge("jobs_waiting", "Jobs of this peer that wait for resources, and have nothing that runs.",
		float64(jobs.WaitingJobs))
	in.book.Accounts.Scrape(s)
	totals := in.book.Tallies(func(t *history.Tally) {
		if t.Peer == "" {
			sum := &of(t.Function).ended
			sum.Finished, sum.Failed = sum.Finished+t.Finished, sum.Failed+t.Failed
			sum.Run.Merge(&t.Run)
			sum.Wait.Merge(&t.Wait)
		}
	})
	s.Counter("task_events_dropped_total",
		"Finished task attempts evicted from the in-memory history.", float64(totals.Dropped))

	for state, k := range states {
		s.Gauge("tasks", "Unfinished tasks at this peer, by state.", float64(k),
			"state", raygo.TaskState(state).String())
	}
	for name, f := range all {
		const unfinished = "Unfinished tasks at this peer, by function."
		s.Gauge("function_tasks", unfinished, float64(f.waiting), "function", name, "state", "waiting")
		s.Gauge("function_tasks", unfinished, float64(f.running), "function", name, "state", "running")
		const ended = "Attempts that ended here, by function."
		s.Counter("task_attempts_total", ended, float64(f.ended.Finished), "function", name, "outcome", "finished")
		s.Counter("task_attempts_total", ended, float64(f.ended.Failed), "function", name, "outcome", "failed")
		histogram(s, "task_run_seconds", "How long attempts ran here.", &f.ended.Run, "function", name)
		histogram(s, "task_wait_seconds", "Time from call to start, for tasks that started here.", &f.ended.Wait,
			"function", name)
	}
	for code := raygo.CodeApp; code.Known(); code++ {
		s.Counter("task_failures_total", "Failed task attempts, by error. Attempts lost with a dead peer are counted "+
			"by the job's owner.", float64(totals.FailedBy[code]), "error", code.String())
	}
}

// The bounds of histograms are powers of two nanoseconds, from a quarter of a millisecond to an
// hour. They line up with the buckets of ipc.Histogram, so the counts are exact.
const (
	firstBound = 18
	lastBound  = 42
)

func histogram(s scrape.Sink, name, help string, h *ipc.Histogram, labels ...string) {
	buckets := make(map[float64]uint64, lastBound-firstBound+1)
	for power := firstBound; power <= lastBound; power++ {
		buckets[float64(uint64(1)<<power)/1e9] = h.Below(power)
	}
	s.Histogram(name, help, h.Count, h.Sum.Seconds(), buckets, labels...)
}
