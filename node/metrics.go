package node

import (
	"cmp"
	"runtime"
	"time"

	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/scrape"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/tracing"
	"github.com/raygo/raygo/node/internal/usage"
	"github.com/raygo/raygo/sched"
)

// Names follow Prometheus: they end in the base unit, and counters in _total. Each metric measures
// one thing, so sums over its labels make sense. Functions and jobs beyond a limit share one label
// value.

// openMetrics prepares the peer's own metrics, and its spans. The parts register theirs.
func (n *Node) openMetrics() {
	n.registry.MustRegister(scrape.Func(n.coreMetrics), scrape.Func(n.storeMetrics),
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	n.meter = usage.New(cmp.Or(n.store.SpillPath(), n.dir.Path), len(n.res.GPUIDs) > 0, n.log)
	n.meter.KeepTo(n.machine.GPUCards)
	if n.cfg.Simulation != nil {
		return
	}
	n.registry.MustRegister(scrape.Func(n.meter.Metrics))
	n.spans = tracing.New(n.self.ID, Version, n.log)
	if n.spans != nil {
		n.registry.MustRegister(scrape.Func(n.spans.Metrics))
	}
}

// coreMetrics reads what the core counts.
func (n *Node) coreMetrics(s scrape.Sink) {
	n.disk.Scrape(s)
	s.Gauge("detached_saved_bytes", "Disk space used by objects that replicated jobs cannot reconstruct.",
		float64(n.saved.Bytes()))
	n.loop.Lock()
	running, workers, counts := n.loop.Core().Jobs(), n.loop.Core().Workers(), n.loop.Core().Counts()
	total, free := n.loop.Core().Capacity()
	faults, demands := n.loop.Core().Faults(time.Now()), n.loop.Core().Demands()
	attached, held, paced := n.conns.Counts(), n.remotes.Held(), n.remotes.Paced()
	named := make([]string, len(running))
	for i := range running {
		if j := n.jobs.Get(running[i].ID); j != nil {
			named[i] = j.Name
		}
	}
	n.loop.Unlock()
	s.Gauge("build_info", "Always 1; labels give the version.", 1, "version", Version, "go_version", runtime.Version(),
		"platform", jobs.Platform)
	states := map[string]int{}
	for _, state := range sched.WorkerStates() {
		states[state] = 0
	}
	for i := range workers {
		states[workers[i].State]++
	}
	for state, k := range states {
		s.Gauge("workers", "Worker processes by state.", float64(k), "state", state)
	}
	for name, v := range total {
		s.Gauge("resource_capacity", "What this peer offers of a resource; memory in bytes.", v, "resource", name)
		s.Gauge("resource_free", "Unused amount of a resource; memory in bytes.", free[name], "resource", name)
	}
	s.Gauge("unhealthy", "1 if this peer cannot run the tasks of some job; raygo status shows why.",
		float64(min(len(faults), 1)))
	s.Counter("memory_kills_total", "Workers killed by the memory monitor.", float64(counts.OOMKills))
	const refused = "Rejected requests from other peers, by reason: not_owner (the sender does not own the job) or " +
		"bound (the sender has too many jobs or processes here)."
	s.Counter("peer_requests_refused_total", refused, float64(counts.Impostors), "reason", "not_owner")
	s.Counter("peer_requests_refused_total", refused, float64(counts.PastBound), "reason", "bound")
	s.Gauge("actor_callers_held", "Processes of this peer's jobs that have filled the mailbox of an actor.",
		float64(counts.HeldBack))
	s.Gauge("actor_upgrade_requests",
		"Requests that wait for an actor of this peer's jobs to be upgraded (limit 256 for each actor).",
		float64(counts.UpgradeRequests))
	s.Gauge("values_exposed", "Values of 8 to 100 KiB in this peer's jobs that wait for a second copy.",
		float64(counts.Exposed))
	const private = "Calls and values of this peer's workers that no owner keeps (limit 131,072 for each job)."
	s.Gauge("private_records", private, float64(counts.PrivateCalls), "kind", "calls")
	s.Gauge("private_records", private, float64(counts.PrivateObjects), "kind", "objects")
	const routes = "Routes for direct calls: out from workers here (limit 4,096 for each), and in to actors here."
	s.Gauge("routes", routes, float64(counts.Routes), "side", "out")
	s.Gauge("routes", routes, float64(counts.Inlets), "side", "in")
	s.Gauge("awaited_peers", "Unreachable peers that jobs with actors wait for, counted for each job.",
		float64(counts.Awaited))
	s.Gauge("placement_transfers", "Task inputs of this peer's jobs that are being transferred (limit 16,384).",
		float64(counts.Transfers))
	for bound, times := range counts.Reached {
		s.Counter("scheduler_limits_reached_total", "Times that the scheduler reached a limit. No task fails of it. "+
			"At blocked_parents new calls wait, and at private_calls and routes they pass through the job's owner. "+
			"At history_samples a job's stored history leaves a call out. "+
			"At the other limits placement works with less information.",
			float64(times), "limit", msg.Bound(bound).String())
	}
	s.Gauge("equal_argument_held_bytes", "Repeated arguments that are kept between calls, of at most half the store.",
		float64(attached.HeldBytes))
	s.Gauge("classes",
		"Distinct combinations of a function and its options in use on this peer.", float64(counts.Classes))
	s.Gauge("late_notices", "Notifications queued for programs that are not reading.", float64(attached.Missed))
	if n.mesh != nil {
		s.Gauge("held_answers", "Replies queued for peers that are not reading.", float64(held))
		s.Gauge("held_bytes",
			"Bytes of calls and reports queued behind congested connections (limit 1 GiB).", float64(paced))
	}
	s.Gauge("programs", "Attached processes.", float64(attached.Procs))
	s.Gauge("python_packages_bytes", "Python packages that this peer installed and keeps.",
		float64(n.pythons.Packages.Bytes()))
	jobTasks(s, running, named)
	unmetDemand(s, demands)
}

// unmetDemand sums what waiting tasks ask for. Its series are there at zero too, for autoscalers.
func unmetDemand(s scrape.Sink, demands []sched.Demand) {
	for _, resource := range []string{model.CPU, model.GPU, model.Memory} {
		sum := 0.0
		for _, d := range demands {
			if d.Waits == "" {
				sum += d.Shape[resource] * float64(d.Count)
			}
		}
		s.Gauge("unmet_demand", "Resources requested by the tasks that wait here; memory in bytes.", sum,
			"resource", resource)
	}
}

// maxJobNames limits the job names used as label values. Further jobs get scrape.Other.
const maxJobNames = 50

// jobTasks counts the tasks of jobs by their names: IDs would make new series on each run.
func jobTasks(s scrape.Sink, jobs []sched.JobView, names []string) {
	halted := 0
	byName := map[string]*sched.JobView{}
	for i := range jobs {
		j := &jobs[i]
		halted += j.Halted
		name := cmp.Or(names[i], scrape.Other)
		if byName[name] == nil && len(byName) >= maxJobNames {
			name = scrape.Other
		}
		if byName[name] == nil {
			byName[name] = new(sched.JobView)
		}
		sum := byName[name]
		sum.Pending, sum.Finished, sum.Failed = sum.Pending+j.Pending, sum.Finished+j.Finished, sum.Failed+j.Failed
	}
	for name, j := range byName {
		for state, k := range map[string]int{"unfinished": j.Pending, "finished": j.Finished, "failed": j.Failed} {
			s.Gauge("job_tasks", "Tasks of running jobs, by job name. Removed when the job ends.", float64(k),
				"job_name", name, "state", state)
		}
	}
	s.Gauge("jobs", "Unfinished jobs that this peer owns or runs tasks for.", float64(len(jobs)))
	s.Gauge("programs_held_back", "Processes blocked because their job is at its limit of unfinished calls.",
		float64(halted))
}

func (n *Node) storeMetrics(s scrape.Sink) {
	u := n.store.Usage()
	s.Gauge("object_store_limit_bytes", "Capacity of the object store.", float64(u.Limit))
	s.Gauge("object_store_used_bytes", "Memory used by objects, including free memory kept for reuse.",
		float64(u.Used))
	s.Gauge("object_store_pinned_bytes", "Memory of objects that a process reads or a task needs.", float64(u.Pinned))
	s.Gauge("object_store_disk_bytes", "Bytes of objects that are only on disk.", float64(u.Spilled))
	s.Gauge("object_store_mapped_bytes",
		"Bytes of objects that did not fit in memory and are mapped from disk.", float64(u.Mapped))
	s.Gauge("object_store_objects", "Objects, in memory and on disk.", float64(u.Objects))
	s.Gauge("object_store_waiting",
		"Values and arguments waiting for free space in the object store.", float64(u.Waiting))
	s.Gauge("fetches_waiting", "Objects queued to be fetched.", float64(n.fetcher.Waiting()))
	s.Counter("object_store_spilled_bytes_total", "Bytes spilled to disk.", float64(u.SpilledEver))
	s.Counter("object_store_restored_bytes_total", "Bytes read back from disk.", float64(u.Restored))
}
