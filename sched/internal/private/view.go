package private

import (
	"fmt"
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/executor"
	"github.com/raygo/raygo/sched/internal/job"
)

// ForOwner turns the attempts that the executor has into the list for the job's owner. It leaves private tasks out, and
// names the direct calls that the owner has not claimed under msg.UnclaimedAward.
func (t *Table) ForOwner(attempts []msg.Mark) []msg.Mark {
	attempts = slices.DeleteFunc(attempts, func(a msg.Mark) bool { return a.Award == msg.FirstAward && t.Has(a.Task) })
	for _, in := range t.sortedInlets() {
		for _, s := range in.sortedCalls() {
			if s.state != toOwner {
				attempts = append(attempts, msg.Mark{Task: s.task, Award: msg.UnclaimedAward})
			}
		}
	}
	return attempts
}

// Has reports whether a task runs here without the owner's knowledge, or waits here.
func (t *Table) Has(task model.TaskID) bool {
	if s := t.served[task]; s != nil {
		return s.state != toOwner
	}
	c := t.calls[task]
	return c != nil && (c.route == nil || c.phase != isSent)
}

// HasCalls reports whether there is any private or direct call.
func (t *Table) HasCalls() bool { return len(t.calls)+len(t.served) > 0 }

// Waiting yields the private calls that no executor has yet.
func (t *Table) Waiting(yield func(executor.TaskView) bool) {
	for _, c := range t.sortedCalls() {
		if c.phase != isSent && !yield(c.view()) {
			return
		}
	}
}

// View describes one of Waiting, with the reason why it waits.
func (t *Table) View(task model.TaskID) (v executor.TaskView, ok bool) {
	c := t.calls[task]
	if c == nil || c.phase == isSent {
		return v, false
	}
	v = c.view()
	switch {
	case c.phase == awaitsArgs:
		v.Reason = "it waits for " + msg.Many(t.state.Task(task).Awaits(), "argument") + " to be ready"
	case c.route == nil:
		v.Reason = c.class.run.Why(c.class.queue.Len())
	default:
		v.Reason = "it waits for a route to its actor, or behind earlier calls of its caller"
	}
	return v, true
}

func (c *call) view() executor.TaskView {
	spec := c.class.spec
	v := executor.TaskView{
		ID: c.id(), Parent: c.submit.Parent, Job: spec.Job, Function: spec.Function, Class: spec.Class,
		Depth: int(c.ticket.Depth), Created: c.created, NoEvents: spec.Options.NoEvents, Foreign: true,
	}
	if c.phase == isReady {
		v.State = model.PendingNodeAssignment
	}
	if c.route != nil {
		v.Actor = c.route.name.Actor
	}
	return v
}

// Object finds the record of an object that the table has; nil if there is none.
func (t *Table) Object(id model.ObjectID) *job.Object { return t.state.Object(id) }

// Objects yields the records of the objects that are not published, in no order.
func (t *Table) Objects(yield func(*job.Object) bool) {
	for o := range t.state.Objects {
		if !o.Published() && !yield(o) {
			return
		}
	}
}

// HoldsRefs reports whether a process has refs in the table.
func (t *Table) HoldsRefs(proc model.ProcID) bool {
	p := t.state.Proc(proc)
	return p != nil && p.Holds() > 0
}

// Needs reports whether a direct call depends on the link to a peer.
func (t *Table) Needs(peer string) bool {
	for _, r := range t.routes {
		if r.peer == peer && len(r.calls)+len(r.acked) > 0 {
			return true
		}
	}
	for _, in := range t.inlets {
		if in.peer == peer && len(in.calls) > 0 {
			return true
		}
	}
	return false
}

// Counts are the sizes of a table.
type Counts struct {
	// Calls and Objects count the private records, and Routes and Inlets the two sides of routes.
	Calls, Objects, Routes, Inlets int
	// Unclaimed counts the direct calls whose results would be lost with this peer.
	Unclaimed int
}

// Counts returns the sizes.
func (t *Table) Counts() Counts {
	n := Counts{Calls: len(t.calls), Objects: t.state.Records().Objects, Routes: len(t.routes), Inlets: len(t.inlets)}
	for _, s := range t.served {
		if s.result != nil && (s.state == awaitsClaim || s.inlet.isClosed) {
			n.Unclaimed++
		}
	}
	return n
}

// Check returns the first contradiction within the table. Tests call it after every step.
func (t *Table) Check() error {
	if t.state.Load.Calls != len(t.calls) {
		return fmt.Errorf("job %s has %d private calls, and their state has %d", t.id, len(t.calls), t.state.Load.Calls)
	}
	for id, c := range t.calls {
		known := t.state.Task(id)
		want := [...]job.Phase{awaitsArgs: job.Waiting, isReady: job.Placing, isSent: job.Given, isOver: job.Settled}
		switch {
		case known == nil || known.Phase() != want[c.phase] || !t.children[c.submit.Parent][c]:
			return fmt.Errorf("private call %s is in phase %d, and its record is %+v", id, c.phase, known)
		case c.route == nil && c.ticket.Queued() != (c.phase == isReady):
			return fmt.Errorf("private task %s is in phase %d, and its class's queue disagrees", id, c.phase)
		case c.route != nil && (t.routes[c.route.name.ID] != c.route || !c.route.calls[c] || !c.route.holdsHandle):
			return fmt.Errorf("private call %s has no route that holds its actor", id)
		case c.route != nil && c.route.state == deferred && c.phase != isSent:
			return fmt.Errorf("private call %s waits for a route that is deferred", id)
		}
	}
	if err := t.checkLeftovers(); err != nil {
		return err
	}
	bytes := 0
	for id, s := range t.served {
		bytes += s.bytes
		if t.inlets[s.inlet.name.ID] != s.inlet || !s.inlet.calls[s] {
			return fmt.Errorf("direct call %s has no inlet", id)
		}
	}
	if bytes != t.servedBytes && !t.closed {
		return fmt.Errorf("the direct calls of job %s keep %d bytes, and %d are counted", t.id, bytes, t.servedBytes)
	}
	return t.state.Check()
}

// checkLeftovers looks for records that should have gone.
func (t *Table) checkLeftovers() error {
	for _, id := range slices.Sorted(maps.Keys(t.classes)) {
		if t.host.Class(id) == nil && !t.closed {
			return fmt.Errorf("private class %d has outlived its peer's", id)
		}
	}
	if n := len(t.state.Classes()); n != len(t.classes) && !t.closed {
		return fmt.Errorf("job %s has %d private classes, and their state has %d", t.id, len(t.classes), n)
	}
	for _, known := range t.state.Given() {
		if known.Settled {
			return fmt.Errorf("private call %s is over, and its state still waits for its report", known.ID)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(t.processes)) {
		if n := len(t.processes[id].puts); n > 3*maxRecords {
			return fmt.Errorf("process %d lists %d private puts", id, n)
		}
	}
	empty := 0
	for _, children := range t.children {
		if len(children) == 0 {
			empty++
		}
	}
	for _, p := range t.lenders {
		if len(p.loans) == 0 {
			empty++
		}
	}
	if empty > 0 {
		return fmt.Errorf("job %s lists %d parents without private children, or lenders without loans", t.id, empty)
	}
	return nil
}
