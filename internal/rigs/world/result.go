package world

import (
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// defaultAhead is how many items a generator that sets no bound may be ahead.
const defaultAhead = model.DefaultBackpressureItems

// sum computes the task's value from the arguments that it actually received, so that a wrong one
// shows.
func (r *run) sum() uint64 {
	w := r.k.p.w
	if r.task.Lot {
		return w.rng.Uint64() | 1
	}
	h := mix(uint64(r.i), 7)
	g := r.k.job.Program
	values := map[model.ObjectID]*msg.Value{}
	for i := range r.x.Values {
		values[r.x.Values[i].ID] = &r.x.Values[i].Value
	}
	get := func(id model.ObjectID) uint64 {
		v := values[id]
		switch {
		case v == nil:
			w.Fail("%s executes %s without its argument %s", r.k.p.Name, show(r.x), show(id))
			return 0
		case v.Kind == msg.Inline:
			return w.parse(v).sum
		case v.Kind != msg.Stored:
			w.Fail("%s executes %s with an argument of kind %d", r.k.p.Name, show(r.x), v.Kind)
			return 0
		}
		o := r.k.p.store[v.Store]
		if o == nil {
			w.Fail("invariant 6: %s executes %s and %s is not in its store", r.k.p.Name, show(r.x), show(v.Store))
			return 0
		}
		return o.content.sum
	}
	for _, d := range r.task.Deps {
		id := r.k.job.id(d)
		n := g.parts(d)
		if n == 0 {
			h = mix(h, get(id.Object(0)))
			continue
		}
		s := uint64(0)
		for k := range n {
			s = mix(s, get(id.Object(uint32(k+1))))
		}
		h = mix(h, s)
	}
	for _, v := range r.values {
		h = mix(h, v)
	}
	return h
}

// finish ends a run whose time is over. It reports a child's failure or a planned one, or else
// writes and reports the task's values.
func (r *run) finish() {
	k := r.k
	switch {
	case r.unlucky:
		f := model.Fail(model.CodeApp, "a child failed")
		r.report(model.StatusFailed, []msg.Outcome{
			{Value: msg.Value{Kind: msg.Failed, Code: f.Code, Failure: f}},
		})
		return
	case int(r.x.Attempt) < r.task.FailFirst:
		f := model.Fail(model.CodeApp, "attempt %d fails", r.x.Attempt)
		r.report(model.StatusRetry, []msg.Outcome{{Value: msg.Value{Kind: msg.Failed, Code: f.Code, Failure: f}}})
		return
	}
	sum := r.sum()
	var values []content
	var outs []msg.Outcome
	from := uint32(0)
	switch n := k.job.Program.parts(r.i); {
	case n > 0:
		outs = append(outs, msg.Outcome{Value: msg.Value{Kind: msg.Composite, Parts: uint32(n)}})
		from = 1
		for i := range n {
			values = append(values, content{sum: part(sum, i)})
		}
	case k.job.Program.Classes[r.task.Class].Options.NumReturns == 0:
	default:
		c := content{sum: sum}
		if r.task.Puts > 0 {
			c.nested = []model.ObjectID{r.put(part(sum, 0))}
		}
		values = append(values, c)
	}
	r.write(from, values, func(written []msg.Outcome) { r.report(model.StatusOK, append(outs, written...)) })
}

// put stores an object of the task's own.
func (r *run) put(sum uint64) model.ObjectID {
	k := r.k
	k.seq++
	id := model.NewTaskID(k.job.ID, k.proc, k.seq).Object(0)
	v := inline(content{sum: sum})
	if r.task.Puts > model.InlineLimit {
		v = k.p.keep(id, k.p.w.storedSize(r.task.Puts), content{sum: sum})
	}
	if k.job.Program.Classes[r.task.Class].Options.Memoize {
		k.p.w.invariants.inMemos[id] = nil
	}
	k.p.step(&msg.Put{Object: id, Proc: k.proc, Value: v})
	k.p.replicate(k.proc, id, r.task.Copies)
	return id
}

// storedSize is the size that a value has in stores, if its program makes it large.
func (w *World) storedSize(size uint64) uint64 {
	if w.cfg.Medium {
		return model.InlineLimit - size%(model.InlineLimit-msg.SmallLimit)
	}
	return size
}

// draft is a value that a process writes into the store.
type draft struct {
	id   model.ObjectID
	size uint64
	c    content
}

// writeRate is how fast a process makes and writes a large value, in bytes a second.
const writeRate = 100e6

// write gives values to a task's objects, starting at index from. Large ones go to the store. It
// calls then with the outcomes in the step that seals them.
func (r *run) write(from uint32, values []content, then func([]msg.Outcome)) {
	p, size := r.k.p, r.task.Size
	outs := make([]msg.Outcome, len(values))
	if size <= model.InlineLimit {
		for i, c := range values {
			outs[i] = msg.Outcome{Index: from + uint32(i), Nested: c.nested, Value: inline(c)}
		}
		then(outs)
		return
	}
	size = p.w.storedSize(size)
	for i, c := range values {
		p.room(int64(size))
		r.drafts = append(r.drafts, draft{r.x.Task.Object(from + uint32(i)), size, c})
	}
	end := func() {
		for i, d := range r.drafts {
			outs[i] = msg.Outcome{Index: from + uint32(i), Nested: d.c.nested, Value: p.keep(d.id, d.size, d.c)}
		}
		r.forget()
		then(outs)
	}
	if p.m.Store == 0 {
		end()
		return
	}
	r.later(time.Duration(float64(size)*float64(len(values))/writeRate*float64(time.Second)), end)
}

// forget frees the room of the run's drafts.
func (r *run) forget() {
	for _, d := range r.drafts {
		r.k.p.room(-int64(d.size))
	}
	r.drafts = nil
}

// report ends the run and gives the core its result. The worker then releases the refs that the run
// held, and goes on with its next task.
func (r *run) report(status model.Status, outs []msg.Outcome) {
	k := r.k
	r.end()
	r.countOutcome(status)
	k.queue = k.queue[1:]
	k.waiting = false
	k.p.step(&msg.Result{
		Worker: k.id, Task: r.x.Task, Award: r.x.Award, Status: status, Run: k.p.w.now - r.began,
		Items: r.items, Outcomes: outs,
	})
	var refs []model.ObjectID
	for _, c := range r.children {
		refs = append(refs, c.Object(0))
	}
	for _, o := range outs {
		refs = append(refs, o.Nested...)
	}
	if len(refs) > 0 {
		k.p.step(&msg.Release{Proc: k.proc, Objects: refs})
	}
	k.next()
}

// produce makes the next item of a generator, or waits for its consumer, or
// ends.
func (r *run) produce() {
	limit := r.k.job.Program.Classes[r.task.Class].Options.BackpressureItems
	if limit == 0 {
		limit = defaultAhead
	}
	switch {
	case int(r.items) >= r.task.Items:
		r.report(model.StatusOK, nil)
	case int64(r.items)-int64(r.taken) >= int64(limit):
		r.stalled = true
	default:
		r.later(r.length(), func() {
			i := r.items
			r.items++
			r.write(i, []content{{sum: part(r.sum(), int(i))}}, func(outs []msg.Outcome) {
				r.k.p.step(&msg.Yield{Worker: r.k.id, Task: r.x.Task, Award: r.x.Award, Outcome: outs[0]})
				r.produce()
			})
		})
	}
}

// credit tells the running generator how many items its consumer has taken, and lets it go on if it
// was waiting.
func (k *worker) credit(e *msg.Credit) {
	if len(k.queue) == 0 || k.queue[0].x.Task != e.Task {
		return
	}
	r := k.queue[0]
	r.taken = max(r.taken, e.N)
	if r.stalled {
		r.stalled = false
		r.produce()
	}
}
