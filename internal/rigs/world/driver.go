package world

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// value resolves a Notify as process proc would, and calls f with the content or the failure. It
// fetches stored bytes if necessary. If that fails, it does not call f but tells the core, which
// notifies again.
func (p *Peer) value(n *msg.Notify, proc model.ProcID, f func(c content, failed bool)) {
	switch n.Value.Kind {
	case msg.Inline:
		f(p.w.parse(&n.Value), false)
		return
	case msg.Stored:
	default:
		f(content{}, true)
		return
	}
	if n.Source != nil && n.Source.Object != n.Value.Store {
		p.w.Fail("%s is told of %s with the source of %s", p.Name, show(n.Value.Store), show(n.Source.Object))
	}
	id := n.Value.Store
	p.pinHere(id, n.Source, nil, func(ok bool, lacks []string) {
		if ok {
			p.at(p.w.between(0, view), func() { p.unpin(id) })
			if o := p.store[id]; o != nil { // its job may have ended
				f(o.content, false)
			}
			return
		}
		if p.attached[proc] != nil {
			p.w.invariants.notFound(p, []model.ObjectID{id})
			p.step(&msg.FetchLost{Proc: proc, Object: n.Object, Mode: n.Mode, Denied: lacks})
		}
	})
}

// index returns the index of the driver's call that makes an object, or -1 if there is none.
func (j *Job) index(id model.ObjectID) int {
	i := int(id.Task().Seq()) - 1
	if id.Task().Proc() != j.proc || i >= len(j.nodes) {
		return -1
	}
	return i
}

// notify handles the core's news that an object is ready. It checks the value against the expected
// one, and settles the call once the driver has all that it wanted of it.
func (j *Job) notify(n *msg.Notify) {
	i := j.index(n.Object)
	if i < 0 {
		j.inner(n)
		return
	}
	k := &j.nodes[i]
	if k.done {
		return
	}
	t := &j.Program.Tasks[i]
	if j.Program.Classes[t.Class].Options.Generator {
		j.item(i, n)
		return
	}
	v := &n.Value
	switch {
	case n.Object.Index() > 0:
		j.part(i, n)
	case v.Kind == msg.Failed:
		j.fails(i, v)
	case v.Kind == msg.Composite && k.parts == 0:
		k.parts = int(v.Parts)
		var ids []model.ObjectID
		for p := range v.Parts {
			ids = append(ids, j.id(i).Object(p+1))
		}
		j.owner.step(&msg.Want{Proc: j.proc, Objects: ids})
	case v.Kind == msg.Composite:
	case v.Kind == msg.Stored && !n.Wanted:
		if t.Get {
			return
		}
		j.settle(i)
	default:
		j.owner.value(n, j.proc, func(c content, failed bool) {
			if k.done || j.over {
				return
			}
			if want := j.sums[i]; c.sum != want {
				j.w.Fail("task %d has the value %x, want %x", i, c.sum, want)
			}
			if len(c.nested) > 0 {
				j.open++ // the inner value
				j.owner.step(&msg.Borrow{Proc: j.proc, Objects: c.nested})
				j.owner.step(&msg.Want{Proc: j.proc, Objects: c.nested, Mode: 1})
			}
			j.settle(i)
		})
	}
}

// fails records a failed call, and fails the world if the call should have succeeded.
func (j *Job) fails(i int, v *msg.Value) {
	code := v.Code
	j.nodes[i].failed = code
	lost := code == model.CodeObjectLost && (j.w.hides || j.w.faulty && j.tookReleased(i))
	if !j.shaky[i] && !lost {
		text := ""
		if v.Failure != nil {
			text = v.Failure.Message
		}
		j.w.Fail("task %d (%s) failed with %s: %s", i, show(j.id(i)), code, text)
	}
	j.settle(i)
}

// tookReleased reports whether a call depends, directly or not, on a value that the driver put and
// has released. Such a call cannot be run again if its result is lost.
func (j *Job) tookReleased(i int) bool {
	return slices.ContainsFunc(j.Program.Tasks[i].Deps, func(d int) bool {
		return j.Program.Tasks[d].Put && !j.nodes[d].held || j.tookReleased(d)
	})
}

// part checks one result of call i, which returns several. The call is settled after the last.
func (j *Job) part(i int, n *msg.Notify) {
	k := &j.nodes[i]
	if k.items == nil {
		k.items = map[uint32]bool{}
	}
	j.owner.value(n, j.proc, func(c content, failed bool) {
		index := n.Object.Index()
		if k.done || k.items[index] || j.over {
			return
		}
		k.items[index] = true
		if want := part(j.sums[i], int(index)-1); !failed && c.sum != want {
			j.w.Fail("part %d of task %d is %x, want %x", index, i, c.sum, want)
		} else if failed {
			j.fails(i, &n.Value)
			return
		}
		k.parts--
		if k.parts == 0 {
			j.settle(i)
		}
	})
}

// inner checks an object that a task put and returned a ref to. It cannot be rebuilt, so it may
// fail in a world with faults. One of medium size has to outlast the first fault.
func (j *Job) inner(n *msg.Notify) {
	if n.Mode != 1 || !n.Wanted {
		return
	}
	j.owner.value(n, j.proc, func(c content, failed bool) {
		if j.over {
			return
		}
		harmed := j.w.faulty && (!j.w.cfg.Medium || j.w.faults > 1)
		mayBeLost := (harmed || j.w.hides) && (n.Value.Code == model.CodeObjectLost ||
			n.Value.Code == model.CodeObjectFreed || n.Value.Code == model.CodeOwnerDied)
		if failed && !mayBeLost {
			j.w.Fail("inner object %s failed with %s", show(n.Object), n.Value.Code)
		}
		j.owner.step(&msg.Release{Proc: j.proc, Objects: []model.ObjectID{n.Object}})
		j.open--
		if j.open == 0 {
			j.end()
		}
	})
}

// item checks an item of a generator and tells the stream how many were taken.
func (j *Job) item(i int, n *msg.Notify) {
	k := &j.nodes[i]
	index := n.Object.Index()
	hidden := j.w.hides && n.Value.Code == model.CodeObjectLost
	if index >= model.MaxYields || n.Value.Kind == msg.Failed && !j.shaky[i] && !hidden {
		return
	}
	if k.items == nil {
		k.items = map[uint32]bool{}
	}
	if k.items[index] || n.Value.Kind == msg.Stored && !n.Wanted {
		if !k.items[index] {
			j.owner.step(&msg.Want{Proc: j.proc, Objects: []model.ObjectID{n.Object}})
		}
		return
	}
	j.owner.value(n, j.proc, func(c content, failed bool) {
		if k.items[index] || j.over || k.done {
			return
		}
		k.items[index] = true
		if want := part(j.sums[i], int(index)); !failed && c.sum != want {
			j.w.Fail("item %d of task %d is %x, want %x", index, i, c.sum, want)
		}
		for k.items[k.taken] {
			k.taken++
		}
		j.owner.step(&msg.StreamTaken{Proc: j.proc, Task: j.id(i), N: k.taken})
		j.streamOver(i)
	})
}

// stream handles the core's news of a generator. Only its end matters: then the number of items is
// checked.
func (j *Job) stream(s *msg.StreamState) {
	i := j.index(s.Task.Object(0))
	if i < 0 || j.nodes[i].done || !s.Ended {
		return
	}
	k := &j.nodes[i]
	if s.Failure.Kind == msg.Failed {
		k.failed = s.Failure.Code
		if !j.shaky[i] {
			j.w.Fail("generator %d (%s) failed with %s", i, show(j.id(i)), show(s.Failure))
		}
	} else if want := j.Program.Tasks[i].Items; int(s.Produced) != want {
		j.w.Fail("generator %d ended with %d items, want %d", i, s.Produced, want)
	}
	k.parts = int(s.Produced) + 1 // plus one, because 0 means not ended
	j.streamOver(i)
}

// streamOver closes a stream that ended when all its items were taken.
func (j *Job) streamOver(i int) {
	k := &j.nodes[i]
	if k.parts == 0 || int(k.taken) < k.parts-1 || k.done {
		return
	}
	k.held = false
	j.owner.step(&msg.StreamClose{Proc: j.proc, Task: j.id(i)})
	j.settle(i)
}

// cancelled takes the answer to a cancel, and checks that it is the only one and that it is true.
func (j *Job) cancelled(c *msg.Cancelled) {
	if c.Request == confirmRequest {
		j.confirmed()
		return
	}
	i, ok := j.asked[c.Request]
	if !ok {
		j.w.Fail("cancel %d of job %d was answered twice", c.Request, j.n)
		return
	}
	delete(j.asked, c.Request)
	j.w.invariants.cancelled(j, i, c.Outcome)
	if j.open == 0 {
		j.end()
	}
}
