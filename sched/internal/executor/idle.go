package executor

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// A worker may have loaded a model, which costs far more than its start. So unless WorkerIdle is set, one that has run
// a task is parked after parkAfter: it has no timer, and stays until its job ends or something needs its place.
const parkAfter = time.Minute

// idleLimit is how long a worker is idle before it is parked or stopped.
func (x *Executor) idleLimit() time.Duration { return cmp.Or(x.cfg.WorkerIdle, parkAfter) }

func (w *worker) isIdle() bool { return w.state == idle }

func (w *worker) isParked() bool { return w.isIdle() && !w.idleTimed && !w.x.host.HoldsRefs(w.proc) }

// idleDue parks or stops a worker that has been idle long enough, unless it holds refs.
func (w *worker) idleDue() {
	x := w.x
	w.idleTimed = w.isIdle()
	if !w.idleTimed {
		return
	}
	isSurplus := x.count(func(o *worker) bool { return o.isIdle() && o.key == w.key }) > x.cpus()
	if !isSurplus {
		x.stopOldest(x.count((*worker).isIdle)-x.keptWarm(), (*worker).isParked)
		isSurplus = x.count((*worker).isIdle) > x.keptWarm()
	}
	limit := x.idleLimit()
	if isSurplus {
		limit = min(limit, idleOverLimit)
	}
	switch rest := w.since.Add(limit).Sub(x.step.Now); {
	case rest > 0:
		x.step.After(min(rest, idleOverLimit), w.idleDue) // more may become idle meanwhile
	case x.host.HoldsRefs(w.proc):
		x.step.After(idleOverLimit, w.idleDue)
	case isSurplus || !w.mayPark():
		w.stop(false)
	default:
		w.idleTimed = false
		ofJob := func(o *worker) bool { return o.job == w.job && o.isParked() }
		x.stopOldest(x.count(ofJob)-x.cpus(), ofJob)
	}
}

func (w *worker) mayPark() bool {
	// A worker keeps the connection to its job's owner open, and a large cluster must be able to close those.
	if !w.job.local && w.x.cfg.FullMesh.IsLarge(w.x.host.Peers()) {
		return false
	}
	for o := range w.x.allWorkers {
		if o.state != stopping && (o.key != w.key || o.actor != nil) && w.devices.overlap(o.devices) {
			return false
		}
	}
	return w.x.cfg.WorkerIdle == 0 && w.calls > 0
}

// stopOldest stops up to n of some workers, those that have been idle for longest.
func (x *Executor) stopOldest(n int, among func(*worker) bool) {
	if n <= 0 {
		return
	}
	workers := slices.DeleteFunc(slices.Clone(x.order), func(w *worker) bool { return !among(w) })
	slices.SortStableFunc(workers, func(a, b *worker) int { return a.since.Compare(b.since) })
	for _, w := range workers[:min(n, len(workers))] {
		w.stop(false)
	}
}

// needsNewWorker reports whether each task of the class is promised devices that no earlier task has filled.
func (cl *Class) needsNewWorker() bool { return cl.opts.MaxCalls == 1 && len(cl.demand.devices) > 0 }

// freeDevices evicts the workers that may fill the memory of a new worker's devices: the parked ones, and for a class
// that needsNewWorker all idle ones without refs.
func (cl *Class) freeDevices(devices workerDevices) {
	if devices == nil {
		return
	}
	x := cl.x
	for _, w := range x.order {
		if w.isIdle() && w.devices.overlap(devices) &&
			(w.isParked() || cl.needsNewWorker() && !x.host.HoldsRefs(w.proc)) {
			w.evicted = true
			w.stop(false)
		}
	}
}

// beginWaiting lets the workers begin that have waited for an evicted one to end.
func (x *Executor) beginWaiting() {
	for _, w := range slices.Clone(x.order) { // An actor leaves the list as it begins.
		if w.state == starting && w.proc != 0 {
			w.endStart()
		}
	}
}

func (ids workerDevices) overlap(others workerDevices) bool {
	for _, resource := range slices.Sorted(maps.Keys(ids)) {
		if slices.ContainsFunc(ids[resource], func(id string) bool { return slices.Contains(others[resource], id) }) {
			return true
		}
	}
	return false
}
