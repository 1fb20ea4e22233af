package sched

import (
	"encoding/binary"
	"fmt"

	raygo "github.com/raygo/raygo"
)

// Check verifies the laws that one core can break and returns the first breach.
// Tests call it after every step.
func (c *Core) Check() error {
	if err := c.checkLedger(); err != nil {
		return err
	}
	if err := c.checkProcs(); err != nil {
		return err
	}
	n := 0
	for _, j := range c.jobs {
		n += j.tasks.n
		if err := j.checkRefs(c); err != nil {
			return err
		}
		for _, t := range j.tasks.all() {
			if t.settled {
				return fmt.Errorf("settled task %s is still in its job's table", t.id)
			}
			if t.queued && t.worker != nil {
				return fmt.Errorf("task %s is queued and on a worker", t.id)
			}
		}
	}
	if err := c.checkLoad(); err != nil {
		return err
	}
	if n != c.tasks {
		return fmt.Errorf("%d unfinished tasks counted, %d in the tables", c.tasks, n)
	}
	if err := c.checkCensus(); err != nil {
		return err
	}
	return c.checkWorkers()
}

// checkCensus holds the counts of unfinished tasks against the tasks.
func (c *Core) checkCensus() error {
	left := map[ClassID]*ClassCount{}
	for _, n := range c.Census(c.now) {
		left[n.Class] = &n
	}
	for _, j := range c.jobs {
		if j.adopting != nil { // where its tasks are is being told
			continue
		}
		for _, t := range j.tasks.all() {
			n := left[t.class.id]
			if n == nil {
				return fmt.Errorf("task %s of class %d is not counted", t.id, t.class.id)
			}
			if t.at != nil {
				n.Away[t.at.id]--
			} else {
				n.States[t.state]--
			}
		}
	}
	for id, n := range left {
		cl := c.classes[id]
		if cl.job.adopting != nil {
			continue
		}
		for s, k := range n.States {
			if k != 0 {
				return fmt.Errorf("%d more task(s) of %s are counted as %s than there are (%v)", k, cl.function, raygo.TaskState(s), n.States)
			}
		}
		for p, k := range n.Away {
			if k != 0 {
				return fmt.Errorf("%d more task(s) of %s are counted at peer %s than there are", k, cl.function, p)
			}
		}
	}
	return nil
}

// checkLedger is law 3: free + held = total.
func (c *Core) checkLedger() error {
	l := newLedger(c.cfg.Resources)
	seen := map[*task]bool{}
	take := func(t *task) {
		if t == nil || !t.grant.held || seen[t] {
			return
		}
		seen[t] = true
		g := &t.grant
		l.free.cpu -= g.cpu
		l.free.memory -= t.class.demand.memory
		for _, a := range t.class.demand.custom {
			l.customFree[a.index] -= a.q
		}
		for _, i := range g.gpus {
			l.gpuFree[i] -= min(t.class.demand.gpu, raygo.Unit)
		}
	}
	for _, cl := range c.classes {
		for _, gs := range [...][]grant{cl.reserved, cl.lease} {
			for _, g := range gs {
				take(&task{class: cl, grant: g})
			}
		}
	}
	for _, w := range c.order {
		take(w.bound)
		for _, t := range w.queue {
			take(t)
		}
	}
	if l.free != c.led.free {
		return fmt.Errorf("free is %+v, total less what tasks hold is %+v", c.led.free, l.free)
	}
	for i := range l.customFree {
		if l.customFree[i] != c.led.customFree[i] || l.customFree[i] < 0 {
			return fmt.Errorf("%s: free is %s, should be %s", l.names[i], c.led.customFree[i], l.customFree[i])
		}
	}
	for i := range l.gpuFree {
		if l.gpuFree[i] != c.led.gpuFree[i] || l.gpuFree[i] < 0 {
			return fmt.Errorf("GPU %d: free is %s, should be %s", i, c.led.gpuFree[i], l.gpuFree[i])
		}
	}
	if c.led.free.cpu < 0 || c.led.free.memory < 0 {
		return fmt.Errorf("more is held than there is: %+v", c.led.free)
	}
	return nil
}

// checkRefs is law 6: the counts of every object are what holds it, and what
// nothing holds is gone.
func (j *job) checkRefs(c *Core) error {
	if j.adopting != nil { // who holds what is being told
		return nil
	}
	for _, o := range j.objects.all() {
		if !o.needed() && o.lineagePins == 0 && (o.value.Kind != None || j.tasks.task(o.id.Task()) == nil) {
			return fmt.Errorf("object %s is needed by nothing and still there", o.id)
		}
	}
	if j.refsAddUp(c) {
		return nil
	}
	refs, pins, in := map[raygo.ObjectID]int32{}, map[raygo.ObjectID]int32{}, map[raygo.ObjectID]int32{}
	for _, p := range c.procs {
		if p.job == j {
			for id, n := range p.refs.all() {
				refs[id] += n
			}
		}
	}
	for _, t := range j.tasks.all() {
		for _, id := range t.deps {
			pins[id]++
		}
		for _, id := range t.pins {
			pins[id]++
		}
	}
	for _, o := range j.objects.all() {
		for _, id := range o.nested {
			in[id]++
		}
	}
	for id, o := range j.objects.all() {
		if o.refs != refs[id] || o.taskPins != pins[id] || o.contained != in[id] {
			return fmt.Errorf("object %s counts refs %d, pins %d, containers %d; there are %d, %d, %d",
				id, o.refs, o.taskPins, o.contained, refs[id], pins[id], in[id])
		}
	}
	return nil
}

// refsAddUp compares the counts of all objects with what holds them at once: each is
// weighed with a number of its own, and the sums can only be the same if the counts are.
// That takes no memory, so that simulations can afford it after each step.
func (j *job) refsAddUp(c *Core) bool {
	var refs, pins, in uint64
	for _, p := range c.procs {
		if p.job == j {
			for id, n := range p.refs.all() {
				refs += uint64(n) * mark(id)
			}
		}
	}
	for _, t := range j.tasks.all() {
		for _, ids := range [...][]raygo.ObjectID{t.deps, t.pins} {
			for _, id := range ids {
				pins += mark(id)
			}
		}
	}
	for _, o := range j.objects.all() {
		w := mark(o.id)
		refs -= uint64(o.refs) * w
		pins -= uint64(o.taskPins) * w
		in -= uint64(o.contained) * w
		for _, id := range o.nested {
			in += mark(id)
		}
	}
	return refs == 0 && pins == 0 && in == 0
}

// mark is a number that follows from an ID and looks like any other.
func mark(id raygo.ObjectID) uint64 {
	z := binary.LittleEndian.Uint64(id[8:])*0x9e3779b97f4a7c15 ^ binary.LittleEndian.Uint64(id[16:])
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// checkProcs is law 9 for what other peers have attached here.
func (c *Core) checkProcs() error {
	n := map[*peer]int{}
	for _, p := range c.procs {
		n[p.peer]++
	}
	for _, p := range c.peerOrder {
		if p.procs != n[p] || n[p] > maxTheirProcs {
			return fmt.Errorf("peer %s counts %d processes that are attached here; there are %d, and may be %d", p.id, p.procs, n[p], maxTheirProcs)
		}
	}
	return nil
}

// checkLoad is law 9 for what jobs keep in this peer's memory.
func (c *Core) checkLoad() error {
	var all load
	for _, j := range c.jobs {
		var l load
		for _, t := range j.tasks.all() {
			l.add(1, len(t.args), 0)
			if !t.excess {
				all.add(1, len(t.args), 0)
			}
		}
		for _, o := range j.objects.all() {
			l.add(0, 0, kept(&o.value))
		}
		if l != j.load {
			return fmt.Errorf("job %s counts a load of %+v, it is %+v", j.id, j.load, l)
		}
		all.add(0, 0, int(l.values))
	}
	if all != c.load {
		return fmt.Errorf("a load of %+v is counted of all jobs, it is %+v", c.load, all)
	}
	return nil
}

func (c *Core) checkWorkers() error {
	if len(c.order) != len(c.workers) {
		return fmt.Errorf("%d workers in order, %d in the table", len(c.order), len(c.workers))
	}
	for _, w := range c.order {
		switch {
		case w.state == idle && len(w.queue) > 0:
			return fmt.Errorf("idle worker %d has %d tasks", w.id, len(w.queue))
		case w.state == busy && len(w.queue) == 0:
			return fmt.Errorf("busy worker %d has no task", w.id)
		}
		for i, t := range w.queue {
			if t.worker != w && !t.settled {
				return fmt.Errorf("task %s is in the queue of worker %d and says otherwise", t.id, w.id)
			}
			if i == 0 && !t.grant.held {
				return fmt.Errorf("task %s executes and holds nothing", t.id)
			}
			if i > 0 && t.grant.held {
				return fmt.Errorf("task %s was sent ahead and holds resources", t.id)
			}
		}
	}
	return nil
}
