package inspect

import (
	"cmp"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/scrape"
	"github.com/raygo/raygo/node/internal/history"
)

// metrics reports tasks by state and function. Each task is counted at one peer only.
func (in *Inspector) metrics(s scrape.Sink) {
	in.names.mu.Lock()
	defer in.names.mu.Unlock()
	all := map[string]*functionCount{}
	of := func(name string) *functionCount {
		name = scrape.Label(name)
		if all[name] == nil {
			all[name] = new(functionCount)
		}
		return all[name]
	}
	var states [model.Finished]int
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
		f.job = cl.Job
		for state, k := range c.States {
			if model.TaskState(state) < model.Running {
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
	jobsOf := map[string][]model.JobID{}
	totals := in.book.Tallies(func(t *history.Tally) {
		if t.Peer == "" && t.IsOf(model.JobID{}) {
			of(t.Function).addEnded(&functionCount{
				finished: t.Attempts() - t.FailedAttempts(), failed: t.FailedAttempts(),
				run: *timesOf(&t.Run), wait: *timesOf(&t.Wait),
			}, 1)
			label := scrape.Label(t.Function)
			jobsOf[label] = append(jobsOf[label], t.Job)
		}
	})
	for name, jobs := range jobsOf {
		running := slices.DeleteFunc(jobs, func(id model.JobID) bool { return !in.book.Runs(id) })
		if len(running) > 0 {
			all[name].job = slices.MinFunc(running, func(a, b model.JobID) int { return slices.Compare(a[:], b[:]) })
		}
	}
	s.Counter("task_events_dropped_total",
		"Finished task attempts evicted from the in-memory history.", float64(totals.Dropped))
	in.droppedMetrics(s)

	for state, k := range states {
		s.Gauge("tasks", "Unfinished tasks at this peer, by state.", float64(k),
			"state", model.TaskState(state).String())
	}
	for name, f := range in.names.series(all) {
		const unfinished = "Unfinished tasks at this peer, by function."
		s.Gauge("function_tasks", unfinished, float64(f.waiting), "function", name, "state", "waiting")
		s.Gauge("function_tasks", unfinished, float64(f.running), "function", name, "state", "running")
		const ended = "Attempts that ended here, by function."
		s.Counter("task_attempts_total", ended, float64(f.finished), "function", name, "outcome", "finished")
		s.Counter("task_attempts_total", ended, float64(f.failed), "function", name, "outcome", "failed")
		f.run.scrape(s, "task_run_seconds", "How long attempts ran here.", "function", name)
		f.wait.scrape(s, "task_wait_seconds", "Time from call to start, for tasks that started here.", "function", name)
	}
	for code := model.CodeApp; code.Known(); code++ {
		s.Counter("task_failures_total", "Failed task attempts, by error. Attempts lost with a dead peer are counted "+
			"by the job's owner.", float64(totals.FailedBy[code]), "error", code.String())
	}
}
