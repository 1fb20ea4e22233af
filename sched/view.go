package sched

import (
	"cmp"
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/executor"
)

// JobView is a job's counts.
type JobView struct {
	ID       model.JobID
	Detached bool

	// KeptAlive counts the job's detached actors and placement groups.
	KeptAlive int

	// Pending counts the unfinished tasks, and Running those of them that an executor has.
	Pending  int
	Finished int
	Failed   int
	Running  int

	// Halted counts the processes that must wait before they make more calls.
	Halted int

	// Followers are the peers that have all of the job's log.
	Followers []string

	// Paths says which calls have passed through the owner. It is zero at other peers.
	Paths msg.Paths
}

// Jobs lists the jobs that are not over.
func (c *Core) Jobs() (all []JobView) {
	for _, j := range c.sortedJobs() {
		all = append(all, j.view())
	}
	return all
}

// view counts a job's tasks: all of them at its owner, and at another peer those that run or ran
// there.
func (j *jobHere) view() JobView {
	v := JobView{ID: j.id}
	v.Pending, v.Running, v.Finished, v.Failed = j.run.Counts()
	if j.ended {
		v.Finished, v.Failed = j.done.Finished, j.done.Failed
	}
	if j.own == nil {
		return v
	}
	if j.leadsLog() {
		v.Followers = j.log.View().Voters
	}
	s := j.own.State
	v.Detached = j.own.Mode().IsDetached()
	v.Paths = j.own.Paths()
	v.Pending, v.Running = j.own.PrivateCalls()
	v.Pending += s.Unfinished()
	for _, t := range s.Given() {
		if !t.Serves {
			v.Running++
		}
	}
	v.Finished, v.Failed, v.KeptAlive = s.Finished, s.Failed, s.KeptAlive()
	for _, p := range s.Procs() {
		if j.own.Halted(p.ID) {
			v.Halted++
		}
	}
	return v
}

// Workers lists the worker processes by age.
func (c *Core) Workers() []WorkerView { return c.exec.Workers() }

// WorkerStates are all that a WorkerView can have.
func WorkerStates() []string { return executor.WorkerStates() }

// Capacity is the machine's total and free resources.
func (c *Core) Capacity() (total, free map[string]float64) { return c.exec.Capacity() }

// Faults lists why this peer is unhealthy at a time; nothing if it is not.
func (c *Core) Faults(now time.Time) []executor.Fault { return c.exec.Faults(now) }

// Demands lists what waits for a place, by job and in the order in which the classes were defined.
func (c *Core) Demands() (all []executor.Demand) {
	for _, j := range c.sortedJobs() {
		for _, d := range j.demands() {
			d.Job = j.id
			all = append(all, d)
		}
	}
	return all
}

func (j *jobHere) demands() []executor.Demand {
	all := j.groupDemands()
	if j.run.Waiting() == 0 {
		return all
	}
	for _, cl := range j.classes {
		d := cl.run.Demand(cl.backlog())
		d.Count -= cl.own.IdleActors()
		switch {
		case cl.placed == nil:
		case cl.placed.AtLimit():
			d.Waits = "other calls of the function, which is limited to " +
				msg.Many(cl.spec.Options.MaxConcurrent, "call") + " at a time"
		case cl.placed.IsPaused():
			d.Waits = "readers of its earlier results"
		default:
			d.Count = min(d.Count, cl.placed.MayStart())
		}
		if d.Count == 0 || cl.spec.Options.Group != nil { // more machines would not help the latter
			continue
		}
		d.Shape = Shape(&cl.spec.Options)
		if cl.placed != nil {
			d.Infeasible = cl.placed.Infeasible()
			d.AwaitsInputs = cl.placed.AwaitsInputs()
		}
		all = append(all, d)
	}
	return all
}

// backlog is the class's ready tasks if this peer owns them, else nil.
func (cl *classHere) backlog() msg.Backlog {
	if cl.placed == nil {
		return nil
	}
	return cl.placed
}

// Shape is what a task asks for, for people.
func Shape(o *model.Options) map[string]float64 {
	m := map[string]float64{model.CPU: o.CPU.Float()}
	if o.GPU > 0 {
		m[model.GPU] = o.GPU.Float()
	}
	if o.Memory > 0 {
		m[model.Memory] = float64(o.Memory)
	}
	for name, q := range o.Custom {
		m[name] = q.Float()
	}
	return m
}

// Counts are the core's totals.
type Counts struct {
	// Unfinished counts the tasks of this peer's jobs and those that it has for other owners. Ready
	// counts the tasks that wait for a slot, Running the workers that execute one or start for it,
	// and OOMKills the workers that were killed for memory.
	Unfinished, Ready, Running, OOMKills int

	// Actors counts the processes of actors on this machine.
	Actors int

	Classes int

	// HeldBack counts the processes of this peer's jobs that may not call some actor, since its
	// mailbox is full.
	HeldBack int

	// Exposed counts the medium values of this peer's jobs that wait for a second copy.
	Exposed int

	// Awaited counts the peers that are out of reach, once for each job of this peer that waits for
	// them.
	Awaited int

	// Transfers counts the objects that placement knows to be on their way to some peer.
	Transfers int
	// Reached counts how often each bound was reached.
	Reached [msg.Bounds]int
	// Impostors counts the requests of peers that had no right to make them.
	Impostors int

	// PastBound counts the jobs, processes and holds that were refused at a limit.
	PastBound int

	// Away counts the tasks of this peer's jobs that other peers have.
	Away int

	// Yields counts those of Ready and Away for which a drain does not wait: their job goes on
	// elsewhere, they were submitted after the cordon, or they are actors that have started.
	Yields int

	// Retiring counts the actors that were asked for their last checkpoint, and still owe it.
	Retiring int

	// UpgradeRequests counts the requests that wait for an actor of this peer's jobs to get new code.
	UpgradeRequests int

	// Reporting counts the workers whose reports wait for copies. Their tasks would be lost with this peer.
	Reporting int

	// PrivateCalls and PrivateObjects count what this peer's workers have made and no owner keeps for them. Routes
	// counts their routes to actors, and Inlets the routes to actors here.
	PrivateCalls, PrivateObjects, Routes, Inlets int
}

// Holdings is what users hold of this machine. isShared says that several have a job here, so that news of
// the other machines matters.
func (c *Core) Holdings() (held msg.Holdings, isShared bool) {
	return c.ranking.Holdings(), c.ranking.IsShared()
}

// WatchesMemory reports whether the core has a use for [msg.MemoryUsed].
func (c *Core) WatchesMemory() bool { return c.exec.WatchesMemory() }

// Counts returns the totals.
func (c *Core) Counts() Counts {
	n := Counts{Impostors: c.impostors, PastBound: c.pastBound + c.owners.PastBound(), Actors: c.exec.Actors()}
	n.Transfers, n.Reached = c.placer.Transfers(), c.step.Reached
	n.Classes = len(c.classes)
	n.Retiring = c.exec.Retiring()
	n.Unfinished, n.Running, n.OOMKills = c.exec.Counts()
	for _, j := range c.jobs {
		for _, g := range j.gates {
			n.Reporting += min(len(g.queue), 1)
		}
		private := j.private.Counts()
		n.PrivateCalls += private.Calls
		n.PrivateObjects += private.Objects
		n.Routes += private.Routes
		n.Inlets += private.Inlets
		n.Reporting += private.Unclaimed
		n.Ready += j.run.Waiting()
		if j.outlivesPeer() || (j.own != nil && !j.own.HasAccepted()) {
			n.Yields += j.run.Waiting()
		}
	}
	for _, j := range c.ownJobs() {
		outlives := j.outlivesPeer()
		for _, t := range j.own.State.Given() {
			if t.At != c.cfg.Self {
				n.Away++
				if outlives || t.Serves {
					n.Yields++
				}
			}
		}
		n.Unfinished += j.own.State.Load.Calls
		n.UpgradeRequests += j.own.State.UpgradeRequests()
		n.Exposed += j.own.Exposed()
		callers, peers := j.own.Waits()
		n.HeldBack, n.Awaited = n.HeldBack+callers, n.Awaited+peers
	}
	return n
}

// Check returns the first breach of the invariants that one core can break. Tests call it after every step.
func (c *Core) Check() error {
	n := map[*peer]int{}
	for _, p := range c.procs {
		n[p.peer]++
	}
	for _, p := range c.peerOrder {
		if p.procs != n[p] || n[p] > maxTheirProcs { // invariant 9
			return fmt.Errorf("peer %s counts %d processes that are attached here; there are %d, and may be %d",
				p.id, p.procs, n[p], maxTheirProcs)
		}
	}
	for _, j := range c.jobs {
		if err := j.private.Check(); err != nil {
			return err
		}
	}
	return cmp.Or(c.exec.Check(), c.owners.Check())
}

// QueuedAt counts the tasks that a worker was sent and has not reported, with the one that runs.
func (c *Core) QueuedAt(id msg.WorkerID) int { return c.exec.QueuedAt(id) }

// Actors lists the actors of the jobs that this peer owns. A dead one is among them while it has a handle.
func (c *Core) Actors() (all []msg.Actor) {
	for _, j := range c.ownJobs() {
		for _, a := range j.own.State.Actors() {
			all = append(all, j.own.ActorView(a))
		}
	}
	return all
}

// Actor is one of Actors.
func (c *Core) Actor(id model.TaskID) (v msg.Actor, ok bool) {
	o := c.ownerOf(id.Job())
	if o == nil || o.State.Actor(id) == nil {
		return v, false
	}
	return o.ActorView(o.State.Actor(id)), true
}

// Registry describes this peer's part in the registry.
func (c *Core) Registry() msg.RegistryView { return c.registry.View() }

// RegistryWaits says what a msg.RegistryRequest is waiting for.
func (c *Core) RegistryWaits(request uint64) string { return c.registry.Waits(request) }
