package private

import (
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// tickEvery is the period of the table's timer, which runs while there is anything to do. A value is published by the
// second tick that finds it held, because its ref may have left as text. A medium result is published only to make
// room, since the owner's link would otherwise carry those of the whole cluster.
const tickEvery = time.Second

// Expose makes sure that the owner knows these objects, if they are private.
func (t *Table) Expose(ids ...model.ObjectID) {
	t.busy++
	defer t.done()
	for _, id := range ids {
		o, c := t.state.Object(id), t.calls[id.Task()]
		switch {
		case o != nil && o.Value.Kind != msg.None && id.Index() != model.StreamIndex:
			t.noteSharing(o)
			t.share(o)
		case c != nil && t.state.CanRefer(id):
			if c.route != nil {
				c.class.miss(msg.DetourPassedOn)
			}
			t.publish(msg.DetourPassedOn, c)
		case o != nil || (t.state.Position(id.Task()) != nil && t.state.CanRefer(id)):
			t.publishEndedStream(id.Task())
		case t.state.CanRefer(id): // It is a part of a result that has failed.
			t.share(t.state.Object(id.Task().Object(0)))
		}
	}
}

// share publishes a value, unless it is published. The owner gives its process one hold, which stands for all that
// need the value here.
func (t *Table) share(o *job.Object) {
	if o.Published() {
		return
	}
	o.MarkPublished()
	for _, id := range o.Nested {
		t.share(t.state.Object(id))
	}
	t.request(&msg.Put{
		Object: o.ID, Proc: t.state.Giver(o.ID.Task()), Value: o.Value, Nested: slices.Clone(o.Nested),
		WasPrivate: true,
	})
}

// publish hands unfinished calls over to the owner, with all that cannot stay private without them. It skips those
// that are over.
func (t *Table) publish(why msg.Detour, first ...*call) {
	if len(first) == 0 { // So it is in most steps.
		return
	}
	all := t.closure(first)
	t.busy++
	defer t.done()
	for _, c := range all {
		c.stopCarrying()
	}
	for _, c := range all { // The owner's claim of a call should not arrive before the call.
		if c.route != nil && c.route.peer != t.self {
			c.route.sendCalls()
		}
	}
	for _, c := range all {
		t.submitPublished(c, why)
	}
	for _, c := range all {
		t.moveHolds(c.process.id, c.id(), &c.class.spec.Options)
	}
	for _, c := range all {
		c.remove()
	}
	t.forgetting = true
	for _, c := range slices.Backward(all) {
		t.forget(c.process.id, c.id())
	}
	t.forgetting = false
}

// closure returns some calls with those that must be published together with them, in the order of their making.
func (t *Table) closure(first []*call) (all []*call) {
	has, covered := map[*call]bool{}, map[*route]uint64{}
	add := func(c *call) {
		if c != nil && c.phase != isOver && !has[c] {
			has[c] = true
			all = append(all, c)
		}
	}
	for _, c := range slices.Backward(slices.SortedFunc(slices.Values(first), byOrder)) {
		add(c)
	}
	for i := 0; i < len(all); i++ { // It grows.
		c := all[i]
		if parent := t.calls[c.submit.Parent]; parent != nil && parent.route == nil {
			add(parent)
		}
		for _, id := range c.submit.Deps {
			if o := t.state.Object(id); o.Value.Kind == msg.None {
				add(t.calls[id.Task()])
			}
		}
		for _, o := range t.state.ObjectsOf(c.id()) {
			for _, dependent := range o.Dependents() {
				add(t.calls[dependent.ID])
			}
		}
		if c.route != nil {
			c.route.orderedWith(c, covered, add)
		}
	}
	slices.SortFunc(all, byOrder)
	return all
}

// submitPublished gives the owner a call, after the values that belong to it.
func (t *Table) submitPublished(c *call, why msg.Detour) {
	r := c.submit
	for _, id := range r.Deps {
		if o := t.state.Object(id); o.Value.Kind != msg.None {
			t.noteSharing(o)
			t.share(o)
		}
	}
	t.shareItems(c.id())
	c.class.notePublished(&r)
	r.Detour = why
	r.Published = &msg.Published{Age: t.step.Now.Sub(c.created), Stream: t.state.Position(c.id())}
	switch {
	case c.phase != isSent || c.isReturned:
	case c.route != nil:
		r.Published.Peer, r.Published.Incarnation = c.route.peer, c.route.incarnation
	default:
		r.Published.Peer = t.self
	}
	t.noteHost(&r, &c.class.spec.Options)
	t.request(&r)
}

// shareItems publishes the items of a stream that are still needed.
func (t *Table) shareItems(task model.TaskID) {
	for _, o := range t.state.ObjectsOf(task) {
		if o.Value.Kind != msg.None && o.ID.Index() != model.StreamIndex {
			t.share(o)
		}
	}
}

// movesToOwner reports whether the holds on an object leave the table with its call. Those on a value stay.
func movesToOwner(o *job.Object) bool { return !o.Published() }

// moveHolds repeats to the owner the holds and questions that a process has on the objects of a published call. The
// owner has given it one hold already, on the call's result or stream.
func (t *Table) moveHolds(proc model.ProcID, task model.TaskID, opts *model.Options) {
	given := task.Object(0)
	if opts.Generator {
		given = task.Object(model.StreamIndex)
	}
	holder := t.state.Proc(proc)
	var borrowed []model.ObjectID
	var wants []*msg.Want
	for _, o := range t.state.ObjectsOf(task) {
		if !movesToOwner(o) {
			continue
		}
		holds := int(holder.HoldsOf(o.ID))
		if o.ID == given {
			holds = max(holds-1, 0)
		}
		borrowed = append(borrowed, slices.Repeat([]model.ObjectID{o.ID}, holds)...)
		for _, w := range o.Waiters {
			wants = append(wants, &msg.Want{Proc: proc, Mode: w.Mode, Objects: []model.ObjectID{o.ID}})
		}
	}
	if len(borrowed) > 0 {
		t.request(&msg.Borrow{Proc: proc, Objects: borrowed})
	}
	for _, w := range wants {
		t.request(w)
	}
	switch {
	case holder.HoldsOf(given) > 0:
	case opts.Generator:
		t.request(&msg.StreamClose{Proc: proc, Task: task})
	case opts.NumReturns != 0:
		t.request(&msg.Release{Proc: proc, Objects: []model.ObjectID{given}})
	}
}

// forget takes a published call or stream out of the table's state, by failing it and releasing what has moved.
func (t *Table) forget(proc model.ProcID, task model.TaskID) {
	var moved []model.ObjectID
	for _, o := range t.state.ObjectsOf(task) {
		if movesToOwner(o) {
			moved = append(moved, slices.Repeat([]model.ObjectID{o.ID}, int(t.state.Proc(proc).HoldsOf(o.ID)))...)
		}
	}
	why := model.Fail(model.CodeCancelled, "it was published")
	if known := t.state.Task(task); known != nil && known.At != "" {
		t.apply(&job.End{Peer: t.self, TaskResult: msg.TaskResult{
			Task: task, Award: known.Award, Status: model.StatusFailed, Outcomes: []msg.Outcome{{Value: msg.Fail(why)}},
		}})
	} else {
		t.apply(&job.Abort{Task: task, Why: *why})
	}
	t.apply(&job.Release{Proc: proc, Objects: moved})
}

// publishEndedStream hands a stream over whose generator has ended.
func (t *Table) publishEndedStream(task model.TaskID) {
	t.busy++
	defer t.done()
	proc := t.state.Giver(task)
	t.shareItems(task)
	t.request(&msg.Put{
		Object: task.Object(model.StreamIndex), Proc: proc, Value: msg.Value{Kind: msg.Inline}, WasPrivate: true,
		Stream: t.state.Position(task),
	})
	t.moveHolds(proc, task, &model.Options{Generator: true})
	t.forgetting = true
	t.forget(proc, task)
	t.forgetting = false
}

// evict moves the holds on a published value to the owner, so that the table has room for others.
func (t *Table) evict(o *job.Object) {
	proc := t.state.Giver(o.ID.Task())
	holds := slices.Repeat([]model.ObjectID{o.ID}, int(o.Refs))
	t.request(&msg.Borrow{Proc: proc, Objects: holds})
	t.apply(&job.Release{Proc: proc, Objects: holds})
}

// PublishAll publishes everything and closes all routes, as for a drain.
func (t *Table) PublishAll() {
	t.publish(msg.DetourOff, t.sortedCalls()...)
	for _, id := range t.sortedObjects(func(o *job.Object) bool { return !o.Published() }) {
		t.Expose(id)
	}
	for _, r := range sortedRoutes(t.routes) {
		r.end()
	}
	for _, in := range t.sortedInlets() {
		in.close()
	}
	t.Tally()
}

// sortedObjects returns the IDs of the table's objects that meet a condition.
func (t *Table) sortedObjects(meets func(*job.Object) bool) (ids []model.ObjectID) {
	for o := range t.state.Objects {
		if meets(o) {
			ids = append(ids, o.ID)
		}
	}
	slices.SortFunc(ids, model.ByObjectID)
	return ids
}

func (t *Table) tickLater() {
	if !t.ticks {
		t.ticks = true
		t.after(tickEvery, always, t.tick)
	}
}

// tick does all that may wait: counts, acks, idle routes and aged values.
func (t *Table) tick() {
	t.ticks = false
	t.publishUnattended()
	t.countBacklog()
	t.Tally()
	t.flushLoans()
	for _, r := range sortedRoutes(t.routes) {
		r.tick()
	}
	t.busy++
	defer t.done()
	isHeldValue := func(o *job.Object) bool {
		return o.Refs > 0 && o.Value.Kind != msg.None && o.ID.Index() != model.StreamIndex
	}
	seen := t.aging
	t.aging = map[model.ObjectID]bool{}
	excess := t.state.Load.Values - maxBytes/2
	for _, id := range t.sortedObjects(func(o *job.Object) bool { return isHeldValue(o) && !o.Published() }) {
		switch o := t.state.Object(id); {
		case !o.Put && isCarried(&o.Value) && excess <= 0:
		case seen[id]:
			excess -= job.InlineBytes(&o.Value)
			t.noteSharing(o)
			t.share(o)
		default:
			t.aging[id] = true
		}
	}
	if t.isFull(2) {
		for _, id := range t.sortedObjects(func(o *job.Object) bool { return isHeldValue(o) && o.Published() }) {
			t.evict(t.state.Object(id))
		}
	}
	if len(t.aging) > 0 {
		t.tickLater()
	}
}

// publishUnattended publishes the older calls with retries whose refs were dropped. Their caller relies on them, and
// may not return for a long time.
func (t *Table) publishUnattended() {
	var unattended []*call
	for _, c := range t.sortedCalls() {
		switch {
		case !c.hasRetries() || c.isAttended():
		case t.step.Now.Sub(c.created) < tickEvery || !t.host.ReachesOwner():
			t.tickLater()
		default:
			unattended = append(unattended, c)
		}
	}
	t.publish(msg.DetourOutlived, unattended...)
}

// isAttended reports whether the call's process still needs its result.
func (c *call) isAttended() bool {
	cl := c.class
	return cl.spec.Options.Generator || slices.ContainsFunc(cl.t.state.ObjectsOf(c.id()), (*job.Object).Needed)
}

// publishAtRandom now and then does what a program could cause at any step. No result may change by it.
func (t *Table) publishAtRandom() {
	const oneIn = 4
	if t.step.Rand.IntN(oneIn) != 0 {
		return
	}
	objects := t.sortedObjects(func(*job.Object) bool { return true })
	calls, routes := t.sortedCalls(), sortedRoutes(t.routes)
	switch n := t.step.Rand.IntN(1 << 30); {
	case n%5 == 0 && len(routes) > 0:
		routes[n/5%len(routes)].end()
	case n%5 == 1 && len(objects) > 0:
		id := objects[n/5%len(objects)]
		if o := t.state.Object(id); o.Published() && o.Refs > 0 {
			t.evict(o)
		} else {
			t.Expose(id)
		}
	case n%5 == 2 && len(t.inlets) > 0:
		t.inlets[slices.Sorted(maps.Keys(t.inlets))[n/5%len(t.inlets)]].close()
	case len(calls) > 0:
		t.publish(msg.DetourPassedOn, calls[n/5%len(calls)])
	}
}
