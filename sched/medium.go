package sched

import (
	"maps"
	"slices"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/job"
	"github.com/raygo/raygo/sched/msg"
)

// A process sends a medium value (msg.IsMedium) in a frame. The core's caller asks here whether to move it into
// the store, so that it goes to its reader directly and not through the job's owner.

// StoresResults reports whether the medium results of a task that runs here should be stored, and its class.
func (c *Core) StoresResults(task raygo.TaskID) (class msg.ClassID, stores bool) {
	j := c.liveJob(task.Job())
	if j == nil || !j.storesMedium() {
		return 0, false
	}
	return j.run.StoresResults(task)
}

// StoresPuts reports whether the medium values that a process puts should be stored. isDriver says that the
// process is neither a worker nor started by one.
func (c *Core) StoresPuts(id raygo.ProcID, isDriver bool) bool {
	p := c.procs[id]
	switch {
	case p == nil || !p.job.storesMedium():
		return false
	case isDriver: // A job that can outlive its driver's peer has them in its log.
		return p.job.endsHere()
	}
	return !c.exec.SavesCheckpoints(id)
}

// StoresArguments is StoresPuts for the arguments of a call. Beside an owner without a log, they already
// travel just once. A driver's go into the log, so that its calls run while its machine is away.
func (c *Core) StoresArguments(id raygo.ProcID, isDriver bool, class msg.ClassID) bool {
	return c.StoresRepeatedArguments(id, isDriver, class) && !c.classes[class].job.endsHere()
}

// StoresRepeatedArguments is StoresArguments for a value that earlier calls have had too.
func (c *Core) StoresRepeatedArguments(id raygo.ProcID, isDriver bool, class msg.ClassID) bool {
	cl := c.classes[class]
	if cl == nil || c.procs[id] == nil || (isDriver && !cl.job.endsHere()) {
		return false
	}
	o := &cl.spec.Options
	return o.Actor == nil && o.Request == nil && !o.Memoize && cl.job.storesMedium()
}

// HasOtherStores reports whether the values of a job may have to travel to other peers.
func (c *Core) HasOtherStores(id raygo.JobID) bool {
	j := c.liveJob(id)
	return j != nil && (j.own == nil || c.owners.HasOtherStores())
}

// CanBorrow reports whether a Borrow in this step would surely find an object, with its bytes here. In a job
// with a log, the next owner might get the Borrow after it has freed the object.
func (c *Core) CanBorrow(id raygo.ObjectID) bool {
	j, o := c.liveJob(id.Job()), c.object(id)
	return j != nil && j.endsHere() && o != nil && o.IsAt(c.cfg.Self)
}

// storesMedium reports whether the job has other peers, and an owner that looks after medium values in stores.
func (j *jobHere) storesMedium() bool {
	if j.own != nil {
		return j.c.owners.HasOtherStores()
	}
	return j.owner.features.Has(msg.FeatureMedium)
}

// endsHere reports whether the job would end with this peer.
func (j *jobHere) endsHere() bool { return j.own != nil && !j.leadsLog() }

const (
	// maxGated bounds the messages in one gate. At the bound the oldest goes without its copies.
	maxGated = 1 << 16
	// maxNamed keeps a request about many objects within one frame.
	maxNamed = 4096
)

// gate holds back the reports of a worker until the medium values that it has put before them have a second
// copy. So if this peer is lost, a task either has not ended and is tried again, or has left nothing that is
// lost. The worker goes on meanwhile, and so do its calls.
type gate struct {
	// unasked has the values for which no report waits yet. The arguments of calls are under the task that
	// has made the call, and all others under the zero ID. putBy is the reverse index.
	unasked map[raygo.TaskID]map[raygo.ObjectID]bool
	putBy   map[raygo.ObjectID]raygo.TaskID

	// asked has those for which a report waits. A value leaves the gate when it is safe or freed.
	asked map[raygo.ObjectID]*gated

	// queue has the messages that wait, in their order.
	queue []*gated
}

// gated is a report, or a release that must not overtake one.
type gated struct {
	// ends is the attempt whose end the message reports, or zero.
	ends msg.Mark
	// lacks counts the values for which it waits.
	lacks int
	send  func()
}

// notePut has the process's next report wait for a value, if that is necessary.
func (p *proc) notePut(r *msg.Put) {
	j := p.job
	if r.Value.Kind != msg.Stored || !msg.IsMedium(r.Value.Size) || j.endsHere() || !j.storesMedium() {
		return
	}
	if j.gates[p.id] == nil {
		j.gates[p.id] = &gate{
			unasked: map[raygo.TaskID]map[raygo.ObjectID]bool{}, putBy: map[raygo.ObjectID]raygo.TaskID{},
			asked: map[raygo.ObjectID]*gated{},
		}
	}
	j.gates[p.id].add(r.Object, raygo.TaskID{})
}

// noteCall lets an actor's other calls end before the stored arguments of a call are safe, since nobody has a ref to
// those. A checkpoint may record that the call was made, so an actor with checkpoints waits for all.
func (p *proc) noteCall(r *msg.Submit) {
	j := p.job
	if j.gatedWorker(r.Parent) != p.id || !j.run.IsCall(r.Parent) || j.c.exec.SavesCheckpoints(p.id) {
		return
	}
	for _, id := range r.Deps {
		if g := j.gates[p.id]; id.Task().Seq() >= raygo.SeqLimit && g.unasked[raygo.TaskID{}][id] {
			g.remove(id)
			g.add(id, r.Parent)
		}
	}
}

// severalCalls stands in a gate for the callers of an argument that is used again. Every report waits for those.
var severalCalls = raygo.TaskID{0: 1}

// noteBorrow notes the stored arguments that further calls are to get.
func (p *proc) noteBorrow(r *msg.Borrow) {
	g := p.job.gates[p.id]
	if g == nil {
		return
	}
	for _, id := range r.Objects {
		if _, isUnasked := g.putBy[id]; isUnasked {
			g.remove(id)
			g.add(id, severalCalls)
		}
	}
}

func (g *gate) add(id raygo.ObjectID, by raygo.TaskID) {
	if g.unasked[by] == nil {
		g.unasked[by] = map[raygo.ObjectID]bool{}
	}
	g.unasked[by][id] = true
	g.putBy[id] = by
}

func (g *gate) remove(id raygo.ObjectID) {
	by := g.putBy[id]
	delete(g.putBy, id)
	delete(g.unasked[by], id)
	if len(g.unasked[by]) == 0 {
		delete(g.unasked, by)
	}
}

// neededBy lists the unasked values on which a task's report may rely. A ref in it may lead to any.
func (g *gate) neededBy(task raygo.TaskID, outcomes []msg.Outcome) []raygo.ObjectID {
	if slices.ContainsFunc(outcomes, func(o msg.Outcome) bool { return len(o.Nested) > 0 }) {
		return slices.SortedFunc(maps.Keys(g.putBy), job.ByObjectID)
	}
	ids := slices.AppendSeq(slices.Collect(maps.Keys(g.unasked[task])), maps.Keys(g.unasked[raygo.TaskID{}]))
	ids = slices.AppendSeq(ids, maps.Keys(g.unasked[severalCalls]))
	slices.SortFunc(ids, job.ByObjectID)
	return ids
}

// gatedWorker returns the process that has a task, if it has a gate, and otherwise 0.
func (j *jobHere) gatedWorker(task raygo.TaskID) raygo.ProcID {
	if len(j.gates) > 0 {
		if proc, _ := j.run.Process(task); j.gates[proc] != nil {
			return proc
		}
	}
	return 0
}

// holdReport queues a report in the gate of a process, and asks the owner about the values that it needs.
func (j *jobHere) holdReport(proc raygo.ProcID, ends msg.Mark, ids []raygo.ObjectID, send func()) {
	g := j.gates[proc]
	report := &gated{ends: ends, lacks: len(ids), send: send}
	for _, id := range ids {
		g.asked[id] = report
		g.remove(id)
	}
	g.queue = append(g.queue, report)
	j.c.later(func() {
		for some := range slices.Chunk(ids, maxNamed) {
			j.c.request(&msg.Want{Proc: proc, Mode: msg.WantSafe, Objects: some})
		}
		j.openGate(proc)
	})
}

// holdsDetach reports whether the end of a process has to wait behind its reports.
func (p *proc) holdsDetach() bool {
	g := p.job.gates[p.id]
	if g == nil || len(g.queue) == 0 {
		delete(p.job.gates, p.id)
		return false
	}
	g.queue = append(g.queue, &gated{send: func() { p.job.c.detach(p.id) }})
	return true
}

// holdsRelease reports whether a release has to wait behind a report, which may have the same refs inside.
func (p *proc) holdsRelease(r *msg.Release) bool {
	g := p.job.gates[p.id]
	if g == nil || len(g.queue) == 0 {
		return false
	}
	release := &msg.Release{Proc: r.Proc, Objects: slices.Clone(r.Objects), ForJob: r.ForJob}
	g.queue = append(g.queue, &gated{send: func() { p.pass(release) }})
	p.job.openGate(p.id)
	return true
}

// settle ends the wait for a value that is safe or freed.
func (j *jobHere) settle(proc raygo.ProcID, id raygo.ObjectID) {
	g := j.gates[proc]
	if g == nil {
		return
	}
	if report := g.asked[id]; report != nil {
		report.lacks--
	}
	delete(g.asked, id)
	g.remove(id)
	j.c.later(func() { j.openGate(proc) })
}

// settledBy reports whether an answer is for the process's gate, and gives it to that.
func (p *proc) settledBy(a msg.Answer) bool {
	n, ok := a.(*msg.Notify)
	if !ok || n.Mode != msg.WantSafe {
		return false
	}
	p.job.settle(p.id, n.Object)
	return true
}

// openGate sends the first messages of a process's gate, as far as they wait no more.
func (j *jobHere) openGate(proc raygo.ProcID) {
	g := j.gates[proc]
	if g == nil {
		return
	}
	for len(g.queue) > 0 && !j.ended && (g.queue[0].lacks <= 0 || len(g.queue) > maxGated) {
		first := g.queue[0]
		g.queue[0] = nil
		g.queue = g.queue[1:]
		first.send()
		j.c.deliverReports()
	}
	if len(g.queue)+len(g.unasked) == 0 {
		delete(j.gates, proc)
	}
}

// attempts names the attempts of which the job's owner has yet to hear the end.
func (j *jobHere) attempts() []msg.Mark {
	all := j.run.Attempts()
	for _, proc := range slices.Sorted(maps.Keys(j.gates)) {
		for _, m := range j.gates[proc].queue {
			if !m.ends.Task.IsZero() {
				all = append(all, m.ends)
			}
		}
	}
	return all
}
