package private

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/executor"
	"github.com/raygo/raygo/sched/internal/job"
)

// maxCallBytes bounds the arguments of one private call, with the values of its refs.
const maxCallBytes = 1 << 20

// Request takes what a process at this peer asks of its job. It answers what concerns private records, and gives the
// rest to the owner, after publishing what that names.
func (t *Table) Request(request msg.Request) {
	switch r := request.(type) {
	case *msg.Submit:
		t.submit(r)
		return
	case *msg.Put:
		t.put(r)
		return
	}
	if len(t.processes) == 0 {
		t.request(request)
		return
	}
	switch r := request.(type) {
	case *msg.Want:
		t.want(r)
	case *msg.Borrow:
		t.borrow(r)
	case *msg.Release:
		t.release(r)
	case *msg.StreamOpen:
		t.aboutStream(r, r.Task, (*job.StreamOpen)(r))
	case *msg.StreamTaken:
		t.aboutStream(r, r.Task, (*job.StreamTaken)(r))
	case *msg.StreamClose:
		t.aboutStream(r, r.Task, (*job.StreamClose)(r))
	case *msg.Cancel:
		t.beforeCancel(r)
		t.request(r)
	case *msg.FetchLost:
		t.Expose(r.Object)
		t.request(r)
	case *msg.Replicate:
		t.Expose(r.Object)
		t.request(r)
	default:
		t.request(r)
	}
}

// put keeps a small or medium value without refs private. A large one is soon read elsewhere, as a rule.
func (t *Table) put(r *msg.Put) {
	isLarge := r.Value.Size > model.InlineLimit
	_, refused := t.refuses(r.Proc)
	if refused || isLarge || len(r.Nested) > 0 || r.Object.Index() != 0 || !r.Proc.Gave(r.Object.Task()) {
		t.Expose(r.Nested...)
		t.request(r)
		return
	}
	t.join(r.Proc)
	t.tickLater()
	t.apply((*job.Put)(r))
	p := t.processes[r.Proc]
	if len(p.puts) == cap(p.puts) { // So the list stays within a few times the size of the table.
		p.puts = slices.DeleteFunc(p.puts, func(id model.ObjectID) bool { return !t.isHeldPrivately(id) })
		p.puts = slices.Grow(p.puts, len(p.puts))
	}
	p.puts = append(p.puts, r.Object)
}

func (t *Table) isHeldPrivately(id model.ObjectID) bool {
	o := t.state.Object(id)
	return o != nil && o.Refs > 0 && !o.Published()
}

// exposePuts publishes the puts that a process still holds when it reports. Its result may have their refs as text.
func (t *Table) exposePuts(proc model.ProcID) {
	p := t.processes[proc]
	if p == nil {
		return
	}
	held := slices.DeleteFunc(p.puts, func(id model.ObjectID) bool { return !t.isHeldPrivately(id) })
	p.puts = nil
	t.Expose(held...)
}

// refuses reports whether a process can have no new private records, and why.
func (t *Table) refuses(proc model.ProcID) (why msg.Detour, refused bool) {
	switch t.run.Caller(proc) {
	case executor.NoWorker:
		return msg.DetourDriver, true
	case executor.LoggedActor:
		return msg.DetourCheckpoints, true
	case executor.StartingActor: // No report would wait for the calls of a constructor.
		return msg.DetourCreation, true
	case executor.PoolWorker, executor.ServingActor:
	}
	if why, off := t.host.Off(); off {
		return why, true
	}
	if t.isFull(1) || t.overdrawn[proc] {
		t.step.Reached[msg.BoundPrivate]++
		return msg.DetourFull, true
	}
	return 0, false
}

// submit keeps a call private if it can, and otherwise gives it to the owner.
func (t *Table) submit(r *msg.Submit) {
	spec := t.host.Class(r.Class)
	if spec == nil {
		return
	}
	if p := t.processes[r.Proc]; p != nil {
		p.noteCall(r, &spec.Options)
	}
	why, refused := t.refuses(r.Proc)
	if !refused {
		why, refused = t.tryPrivately(r, spec)
	}
	if !refused {
		return
	}
	if why != msg.DetourDriver && why != msg.DetourOff { // The owner tells those by their parent.
		own := *r
		own.Detour, r = why, &own
	}
	if len(t.processes)+len(t.served) > 0 {
		t.beforeCall(r, &spec.Options)
	}
	t.request(r)
}

// tryPrivately makes a call private, or reports why it cannot be.
func (t *Table) tryPrivately(r *msg.Submit, spec *msg.ClassOf) (why msg.Detour, refused bool) {
	opts := &spec.Options
	switch {
	case opts.Actor != nil || opts.Request != nil:
		return msg.DetourCreation, true
	case t.run.IsCancelled(r.Parent): // The owner knows whether the cancel is recursive.
		return msg.DetourCancel, true
	case opts.FixedYields || opts.MaxConcurrent > 0 || opts.PendingTimeout > 0:
		return msg.DetourOptions, true
	case len(r.Streams) > 0 || !t.hasArguments(r, opts) || !r.Proc.Gave(r.Task) || t.state.CanRefer(r.Task.Object(0)):
		return msg.DetourArguments, true
	}
	cl := t.classOf(spec)
	if opts.Method != nil {
		return t.tryRoute(r, cl)
	}
	if !cl.mayRunHere() {
		return msg.DetourOptions, true
	}
	if cl.isBetterElsewhere() {
		return msg.DetourOverflow, true
	}
	if why, rests := cl.rests(); rests {
		return why, true
	}
	t.Expose(r.Nested...)
	if !t.hasArguments(r, opts) { // They have been published with those.
		return msg.DetourArguments, true
	}
	t.add(t.join(r.Proc), cl, r, nil)
	return 0, false
}

// hasArguments reports whether the table has all refs that are arguments of a call, or will make them. A call of an
// actor takes no stored value, because its fetch could be overtaken.
func (t *Table) hasArguments(r *msg.Submit, opts *model.Options) bool {
	for _, id := range r.Deps {
		o := t.state.Object(id)
		if !t.state.CanRefer(id) || (o != nil && o.Value.Kind == msg.Stored && opts.Method != nil) {
			return false
		}
	}
	return len(r.Args) <= maxCallBytes
}

// beforeCall publishes what a call through the owner needs, or must not overtake.
func (t *Table) beforeCall(r *msg.Submit, opts *model.Options) {
	if parent := t.calls[r.Parent]; parent != nil && parent.route == nil {
		t.publish(r.Detour, parent)
	}
	if p := t.processes[r.Proc]; p != nil && len(r.Nested) > 0 && p.routes[r.Nested[0].Task()] != nil {
		switch way := p.routes[r.Nested[0].Task()]; {
		case opts.Method != nil:
			way.beforeDetour(r)
		case opts.Request != nil: // It may kill the actor.
			way.detour()
		}
	}
	t.Expose(r.Deps...)
	t.Expose(r.Nested...)
	for _, id := range r.Streams {
		t.Expose(id.Object(model.StreamIndex))
	}
	t.noteHost(r, opts)
}

// beforeCancel publishes the calls that a cancel names.
func (t *Table) beforeCancel(r *msg.Cancel) {
	if p := t.processes[r.Proc]; p != nil && p.routes[r.Task] != nil { // It kills the actor.
		p.routes[r.Task].detour()
	}
	named := []*call{t.calls[r.Task]}
	if r.IfWaiting != nil {
		named = append(named, t.calls[*r.IfWaiting])
	}
	if len(r.Calls) > 0 {
		for _, c := range t.calls {
			seq := c.id().Seq()
			has := func(span msg.Span) bool { return span.From <= seq && seq < span.To }
			if c.process.id == r.Proc && slices.ContainsFunc(r.Calls, has) {
				named = append(named, c)
			}
		}
	}
	t.publish(msg.DetourCancel, slices.DeleteFunc(named, func(c *call) bool { return c == nil })...)
}

// split divides the objects of a request into those that the table answers for and the others, which it publishes
// if they are private to another process.
func (t *Table) split(proc model.ProcID, ids []model.ObjectID) (private, public []model.ObjectID) {
	for _, id := range ids {
		if !proc.Gave(id.Task()) {
			t.Expose(id) // That may publish calls of this process too.
		}
	}
	for _, id := range ids {
		if proc.Gave(id.Task()) && t.state.CanRefer(id) {
			private = append(private, id)
		} else {
			public = append(public, id)
		}
	}
	return private, public
}

func (t *Table) want(r *msg.Want) {
	if r.Mode == msg.WantSafe {
		t.request(r)
		return
	}
	private, public := t.split(r.Proc, r.Objects)
	if len(private) > 0 {
		t.apply(&job.Want{Proc: r.Proc, Mode: r.Mode, Objects: private})
	}
	if len(public) > 0 {
		t.request(&msg.Want{Proc: r.Proc, Mode: r.Mode, Objects: public})
	}
}

func (t *Table) borrow(r *msg.Borrow) {
	if r.ForJob || len(r.Objects) == 0 {
		t.Expose(r.Objects...)
		t.request(r)
		return
	}
	for _, id := range r.Objects { // The owner has to know that a queued generator is awaited.
		if c := t.calls[id.Task()]; c != nil && c.class.spec.Options.Generator && c.route == nil && c.phase != isSent {
			t.Expose(id)
		}
	}
	private, public := t.split(r.Proc, r.Objects)
	if len(private) > 0 {
		t.tickLater()
		t.apply(&job.Borrow{Proc: r.Proc, Objects: private})
	}
	if len(public) > 0 {
		t.request(&msg.Borrow{Proc: r.Proc, Objects: public})
	}
}

// release takes holds away in the table as far as that has any, and the others at the owner.
func (t *Table) release(r *msg.Release) {
	p := t.processes[r.Proc]
	if p == nil || r.ForJob {
		t.request(r)
		return
	}
	var public []model.ObjectID
	for i, id := range r.Objects {
		if t.state.Proc(p.id).HoldsOf(id) > 0 {
			t.apply(&job.Release{Proc: p.id, Objects: r.Objects[i : i+1]})
			if t.calls[id.Task()] != nil { // See publishUnattended.
				t.tickLater()
			}
			continue
		}
		public = append(public, id)
		p.noteRelease(id)
		if way := p.routes[id.Task()]; way != nil && id.Index() == model.HandleIndex {
			way.handleReleased()
		}
	}
	if len(public) > 0 {
		t.request(&msg.Release{Proc: p.id, Objects: public})
	}
}

// aboutStream applies a request about a private stream of its own process, and passes any other on.
func (t *Table) aboutStream(r msg.Request, task model.TaskID, e job.Entry) {
	handle := task.Object(model.StreamIndex)
	if r.Asker().Gave(task) && t.state.Object(handle) != nil {
		t.apply(e)
		return
	}
	t.Expose(handle)
	t.request(r)
}

// Inquiry publishes what the owner asks for, and answers it.
func (t *Table) Inquiry(m *msg.Inquiry) {
	t.withCall(m.Object.Task(), func(c *call) { t.publish(msg.DetourPassedOn, c) })
	t.Expose(m.Object)
	t.request(&msg.Put{Object: m.Object, Proc: m.Proc, WasPrivate: true})
}
