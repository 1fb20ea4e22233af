package sched

import (
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

const (
	// maxGated bounds the messages in one gate. At the bound the oldest goes without its copies.
	maxGated = 1 << 16
	// maxNamed keeps a request about many objects within one frame.
	maxNamed = 4096
)

// gate holds back the reports of a worker until their medium results, and the medium values that it has put before
// them, are safe (sched/internal/owner/backups.go). So if this peer is lost, a task either has not ended and is tried
// again, or has left nothing that is lost. Reports wait here for the receipts of direct calls too, and the end of an
// actor for the acks of its results (package private). The worker goes on meanwhile.
type gate struct {
	// A value is first in unasked, and moves to asked when a report waits for it. It leaves the gate when it is safe or
	// freed.
	unasked unaskedValues
	asked   map[model.ObjectID][]*gated

	// queue has the messages that wait. They leave in this order, since the owner must hear them in it.
	queue []*gated
	// claimed counts the first messages, which are of direct calls that the owner has claimed: see holdClaimed.
	claimed int
	// barriers counts the messages with isBarrier.
	barriers int
}

// gatedKind says what waits in a gate.
type gatedKind uint8

const (
	// gatedReport is the end of an attempt, and gatedItem an item of its stream. Only these wait for values.
	gatedReport gatedKind = iota
	gatedItem
	// gatedRefusal is the report of a call that has found no actor: see gateBefore.
	gatedRefusal
	// gatedRelease must not overtake a report, which may have the same refs inside.
	gatedRelease
	// gatedUnpin is such a release that the table of private calls has made.
	gatedUnpin
	// gatedExit is the end of the worker's process, which releases all its refs.
	gatedExit
)

// gated is a message in a gate.
type gated struct {
	kind gatedKind

	// result is set for gatedReport and gatedRefusal, item for gatedItem, and release for the two releases.
	result  *msg.TaskResult
	item    *msg.Yielded
	release *msg.Release

	// endsActor says that result ends an incarnation of an actor.
	endsActor bool
	// isBarrier says that not even a private report may overtake this one: see mustHold.
	isBarrier bool

	// lacks counts the values for which the message waits.
	//
	// Invariant: it is the number of times that the message is in gate.asked.
	lacks int
}

// notePut has the process's next report wait for a value, if that is necessary.
func (p *proc) notePut(r *msg.Put) {
	j := p.job
	if r.Value.Kind != msg.Stored || !msg.IsMedium(r.Value.Size) || j.endsHere() || !j.storesMedium() {
		return
	}
	j.gateOf(p.id).unasked.put(r.Object)
}

func (j *jobHere) gateOf(proc model.ProcID) *gate {
	if j.gates[proc] == nil {
		j.gates[proc] = &gate{unasked: newUnaskedValues(), asked: map[model.ObjectID][]*gated{}}
	}
	return j.gates[proc]
}

// noteCall lets an actor's other calls end before the stored arguments of a call are safe, since nobody has a ref to
// those. A checkpoint may record that the call was made, so an actor with checkpoints waits for all.
func (p *proc) noteCall(r *msg.Submit) {
	j := p.job
	if j.gatedWorker(r.Parent) != p.id || !j.run.IsCall(r.Parent) || j.c.exec.SavesCheckpoints(p.id) {
		return
	}
	for _, id := range r.Deps {
		if isArgument := id.Task().Seq() >= model.SeqLimit; isArgument {
			j.gates[p.id].unasked.passedBy(id, r.Parent)
		}
	}
}

// noteBorrow notes the stored arguments that further calls are to get.
func (p *proc) noteBorrow(r *msg.Borrow) {
	g := p.job.gates[p.id]
	if g == nil {
		return
	}
	for _, id := range r.Objects {
		g.unasked.reused(id)
	}
}

// gatedWorker returns the process that has a task, if it has a gate, and otherwise 0.
func (j *jobHere) gatedWorker(task model.TaskID) model.ProcID {
	if len(j.gates) > 0 {
		if proc, _ := j.run.Process(task); j.gates[proc] != nil {
			return proc
		}
	}
	return 0
}

// hasUnsafeResults reports whether the owner must be asked before a task's outcomes are reported.
func (j *jobHere) hasUnsafeResults(task model.TaskID, outcomes ...msg.Outcome) bool {
	if !slices.ContainsFunc(outcomes, msg.Outcome.IsStoredMedium) || j.endsHere() || j.run.IsRebuildable(task) {
		return false
	}
	proc, _ := j.run.Process(task)
	return j.c.procs[proc] != nil && !j.private.Has(task) // A direct call is asked about when it is claimed.
}

// mustHold reports whether a report with these outcomes has to pass a gate. A private one need not wait while the
// results of other calls are copied, so that direct calls go on without the owner.
func (j *jobHere) mustHold(task model.TaskID, outcomes ...msg.Outcome) bool {
	g := j.gates[j.gatedWorker(task)]
	if g == nil {
		return j.hasUnsafeResults(task, outcomes...)
	}
	return !j.private.Has(task) || g.barriers+g.unasked.len() > 0 || hasRefs(outcomes)
}

func hasRefs(outcomes []msg.Outcome) bool {
	return slices.ContainsFunc(outcomes, func(o msg.Outcome) bool { return len(o.Nested) > 0 })
}

// gateBefore returns a gate that holds the end of an actor, if a report says that a call has found no actor. The owner
// must hear of that end first, or it would fail the call and not try it again.
func (j *jobHere) gateBefore(r *msg.TaskResult) *gate {
	if r.Failure == nil || r.Failure.Code != model.CodeActorUnavailable || j.run.IsCall(r.Task) {
		return nil
	}
	for _, proc := range slices.Sorted(maps.Keys(j.gates)) {
		if slices.ContainsFunc(j.gates[proc].queue, func(m *gated) bool { return m.endsActor }) {
			return j.gates[proc]
		}
	}
	return nil
}

// holdReport queues a report of an attempt in its worker's gate, and asks the owner about the values that it needs.
// It also waits until the direct calls in awaited have reached their actors.
func (j *jobHere) holdReport(of msg.Mark, outcomes []msg.Outcome, report *gated, awaited ...model.TaskID) {
	proc, _ := j.run.Process(of.Task)
	g := j.gateOf(proc)
	var questions []*msg.Want
	for puts := range slices.Chunk(g.unasked.neededBy(of.Task, hasRefs(outcomes)), maxNamed) {
		questions = append(questions, &msg.Want{Proc: proc, Mode: msg.WantSafe, Objects: puts})
	}
	if len(questions)+len(awaited) > 0 || report.endsActor || j.private.Has(of.Task) {
		report.isBarrier = true
		g.barriers++
	}
	if j.hasUnsafeResults(of.Task, outcomes...) {
		questions = append(questions, aboutResults(proc, of, outcomes)...)
	}
	for _, call := range awaited {
		report.lacks++
		g.asked[receiptOf(call)] = append(g.asked[receiptOf(call)], report)
	}
	g.queue = append(g.queue, report)
	j.askFor(proc, report, questions)
}

// holdClaimed takes what was kept of a direct call, when the owner claims that. It reports whether that has to wait for
// copies, which the owner could not make before. It has passed the gate once, so it goes before all that has not.
func (j *jobHere) holdClaimed(proc model.ProcID, of msg.Mark, outcomes []msg.Outcome, report *gated) bool {
	var questions []*msg.Want
	if !j.endsHere() && j.c.procs[proc] != nil {
		questions = aboutResults(proc, of, outcomes)
	}
	if len(questions) == 0 && (j.gates[proc] == nil || j.gates[proc].claimed == 0) {
		return false
	}
	j.gateOf(proc).addClaimed(report)
	j.askFor(proc, report, questions)
	return true
}

func (g *gate) addClaimed(m *gated) {
	g.queue = slices.Insert(g.queue, g.claimed, m)
	g.claimed++
}

// aboutResults returns the questions whether the medium results of an attempt are safe.
func aboutResults(proc model.ProcID, of msg.Mark, outcomes []msg.Outcome) (questions []*msg.Want) {
	for results := range slices.Chunk(mediumResults(of.Task, outcomes), maxNamed) {
		questions = append(questions, &msg.Want{
			Proc: proc, Mode: msg.WantSafe, Objects: []model.ObjectID{results[0].Object},
			Results: results, Award: of.Award,
		})
	}
	return questions
}

// askFor has a report in a process's gate wait for the owner's answers.
func (j *jobHere) askFor(proc model.ProcID, report *gated, questions []*msg.Want) {
	g := j.gates[proc]
	for _, q := range questions {
		for _, id := range q.Objects {
			report.lacks++
			g.asked[id] = append(g.asked[id], report)
			g.unasked.remove(id)
		}
	}
	j.c.later(func() {
		for _, q := range questions {
			j.c.request(q)
		}
		j.openGate(proc)
	})
}

// receiptOf is the key in gate.asked for the receipt of a direct call. It names no object.
func receiptOf(call model.TaskID) model.ObjectID { return call.Object(model.HandleIndex) }

func mediumResults(task model.TaskID, outcomes []msg.Outcome) (results []msg.Source) {
	for i := range outcomes {
		if out := &outcomes[i]; out.IsStoredMedium() {
			id := task.Object(out.Index)
			results = append(results, msg.Source{Object: id, Size: out.Value.Size, Format: out.Value.Format})
		}
	}
	return results
}

// holdsDetach reports whether the end of a process has to wait behind its reports.
func (p *proc) holdsDetach() bool {
	g := p.job.gates[p.id]
	if g == nil || len(g.queue) == 0 {
		delete(p.job.gates, p.id)
		return false
	}
	g.queue = append(g.queue, &gated{kind: gatedExit})
	return true
}

// holdsRelease reports whether a release has to wait behind a report, which may have the same refs inside.
func (p *proc) holdsRelease(r *msg.Release) bool {
	g := p.job.gates[p.id]
	if g == nil || len(g.queue) == 0 {
		return false
	}
	release := &msg.Release{Proc: r.Proc, Objects: slices.Clone(r.Objects), ForJob: r.ForJob}
	g.queue = append(g.queue, &gated{kind: gatedRelease, release: release})
	p.job.openGate(p.id)
	return true
}

// settle ends the wait for a value that is safe or freed.
func (j *jobHere) settle(proc model.ProcID, id model.ObjectID) {
	g := j.gates[proc]
	if g == nil {
		return
	}
	for _, report := range g.asked[id] {
		if report.lacks == 0 {
			panic("sched: a report in a gate waits for more values than it counts")
		}
		report.lacks--
	}
	delete(g.asked, id)
	g.unasked.remove(id)
	j.c.later(func() { j.openGate(proc) })
}

// settledBy reports whether an answer is for the process's gate, and gives it to that. The process may be nil.
func (p *proc) settledBy(a msg.Answer) bool {
	n, ok := a.(*msg.Notify)
	if !ok || n.Mode != msg.WantSafe {
		if p != nil {
			p.job.private.Answered(a)
		}
		return false
	}
	if p != nil {
		p.job.settle(p.id, n.Object)
	}
	return true
}

// openGate sends the first messages of a process's gate, as far as they wait no more.
func (j *jobHere) openGate(proc model.ProcID) {
	g := j.gates[proc]
	if g == nil {
		return
	}
	for len(g.queue) > 0 && !j.ended && (g.queue[0].lacks == 0 || len(g.queue) > maxGated) {
		first := g.queue[0]
		if first.endsActor && !j.private.MayEnd(first.result) {
			return
		}
		if first.isBarrier {
			g.barriers--
		}
		g.queue[0] = nil
		g.queue, g.claimed = g.queue[1:], max(g.claimed-1, 0)
		j.sendGated(proc, first)
		j.c.deliverReports()
	}
	if len(g.queue)+g.unasked.len() == 0 {
		delete(j.gates, proc)
	}
}

// sendGated does what a message of a process has waited for.
func (j *jobHere) sendGated(proc model.ProcID, m *gated) {
	switch m.kind {
	case gatedReport:
		j.report(m.result)
	case gatedItem:
		j.sendItem(m.item)
	case gatedRefusal: // The end of another actor may be held by now.
		executorHost{j.c}.Report(*m.result)
	case gatedRelease:
		j.private.Request(m.release)
	case gatedUnpin:
		privateHost{j}.Request(m.release)
	case gatedExit:
		j.c.detach(proc)
	}
}

// attempts names the attempts of which the job's owner has yet to hear the end.
func (j *jobHere) attempts() []msg.Mark {
	all := j.run.Attempts()
	for _, proc := range slices.Sorted(maps.Keys(j.gates)) {
		for _, m := range j.gates[proc].queue {
			if m.result != nil {
				all = append(all, msg.Mark{Task: m.result.Task, Award: m.result.Award})
			}
		}
	}
	return j.private.ForOwner(all)
}
