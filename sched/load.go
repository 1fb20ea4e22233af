package sched

import (
	"fmt"
	"slices"

	raygo "github.com/raygo/raygo"
)

// What jobs have this peer keep in its own memory is bounded: calls that have not
// ended, their arguments, and values that are small enough to travel in a frame. The
// bounds are for all jobs together, and each job may have so many times what is left:
// so there is always something left for one more job, and a flood is its own job's
// problem. Past storeAt a job's processes are asked to put all but the smallest values
// into the object store, from where they go to disk; past haltAt, to make no more calls
// until some end. What is on its way by then is taken still; past that, which only
// those reach that heed nothing, calls and values fail.
const (
	storeAt = 0.5
	haltAt  = 3
	goOnAt  = 2

	underWay      = 1 << 16  // calls
	underWayBytes = 32 << 20 // bytes of their arguments, or of values
)

// smallInline is how large a value may be in a frame when much is kept already.
const smallInline = 4 << 10

// load is what a job has here. That of all jobs leaves out what was under way when a job
// was halted, so that one which heeds nothing takes no room from others.
type load struct {
	calls  int   // unfinished
	args   int64 // bytes of their arguments
	values int64 // bytes of values that are not in the object store
}

func (l *load) add(calls, args, values int) {
	l.calls += calls
	l.args += int64(args)
	l.values += int64(values)
}

// addTask puts a task into the tables, dropTask takes it out.
func (c *Core) addTask(t *task) {
	t.excess = c.tooMany(t.job, haltAt)
	t.job.tasks.set(t.id.Object(0), t)
	c.tasks++
	t.class.pending++
	c.weighTask(t, 1)
	c.tighten(t.job)
}

func (c *Core) dropTask(t *task) {
	t.backedOff()
	t.job.tasks.drop(t.id.Object(0))
	c.tasks--
	t.class.pending--
	c.weighTask(t, -1)
	c.tighten(t.job)
}

func (c *Core) weighTask(t *task, n int) {
	t.job.load.add(n, n*len(t.args), 0)
	if !t.excess {
		c.load.add(n, n*len(t.args), 0)
	}
}

// weighValue counts bytes of values that a job has more, or fewer.
func (c *Core) weighValue(j *job, n int) {
	if n != 0 {
		j.load.add(0, 0, n)
		c.load.add(0, 0, n)
		c.tighten(j)
	}
}

// tighten has a job's processes use the object store for most values while it has many
// here, or no more. Its owner says so to all.
func (c *Core) tighten(j *job) {
	much := c.much(j, storeAt)
	if much == j.tight || !much && c.much(j, storeAt/2) || j.owner != nil {
		return
	}
	j.tight = much
	for _, id := range c.sortedProcs() {
		if p := c.procs[id]; p.job == j {
			c.tellLimits(p)
		}
	}
}

// much reports whether a job has more bytes than so many times what is left.
func (c *Core) much(j *job, times float64) bool {
	return float64(j.load.args) > times*float64(max(0, c.cfg.MaxArgs-c.load.args)) ||
		float64(j.load.values) > times*float64(max(0, c.cfg.MaxValues-c.load.values))
}

// tooMany reports whether a job has more calls, or more bytes of their arguments, than
// so many times what is left.
func (c *Core) tooMany(j *job, times int) bool {
	return j.load.calls > times*max(0, c.cfg.MaxTasks-c.load.calls) || j.load.args > int64(times)*max(0, c.cfg.MaxArgs-c.load.args)
}

// heedless reports whether a job has more calls than it can have that heeds its limits.
func (c *Core) heedless(j *job) bool {
	return j.load.calls > haltAt*max(0, c.cfg.MaxTasks-c.load.calls)+underWay ||
		j.load.args > haltAt*max(0, c.cfg.MaxArgs-c.load.args)+underWayBytes
}

// fill gives an object its value. A small one for which there is no room is a failure,
// as a large one is.
func (c *Core) fill(o *object, v Value) {
	if has, n := o.job.load.values, int64(kept(&v)); n > 0 && has+n > haltAt*max(0, c.cfg.MaxValues-c.load.values-n)+underWayBytes {
		v = failed(raygo.Fail(raygo.CodeStoreFull, "this job has %d bytes of small values at peer %s, which takes %d of all jobs: release some", has, c.cfg.Self, c.cfg.MaxValues))
	}
	c.weighValue(o.job, kept(&v)-kept(&o.value))
	o.value = v
}

// kept is how many bytes a value has in this peer's memory. Failures are shared by what
// fails of them.
func kept(v *Value) int {
	if v.Kind == Inline {
		return len(v.Bytes)
	}
	return 0
}

// halt is a process that is to make no calls. parent is the task that it made the last
// one for, nil if it is a driver.
type halt struct {
	proc   *proc
	parent *task
}

// haltCaller tells a process to make no more calls, as its job has too many. A task waits
// at most until its own calls have ended: these are deeper than all others, so they
// have their turn whatever waits, and nobody waits for what waits for it.
func (c *Core) haltCaller(p *proc, e *Submit, parent *task) {
	if p.halted || parent == nil && !e.Parent.IsZero() {
		return
	}
	p.halted = true
	c.halts = append(c.halts, halt{p, parent})
	c.tellLimits(p)
	if j := p.job; !j.advisedHalt {
		j.advisedHalt = true
		c.warn(j, fmt.Sprintf("this job has %d unfinished calls with %d bytes of arguments, as many as its peer takes of one job: Remote waits until some end", j.load.calls, j.load.args))
	}
}

// callerOf is the process in which a task waits, if it does.
func (c *Core) callerOf(t *task) *proc {
	if t.worker == nil || t.state != raygo.RunningInWait {
		return nil
	}
	return c.procs[t.worker.proc]
}

// halted counts the processes of a job that are to make no calls now.
func (c *Core) halted(j *job) (n int) {
	for _, h := range c.halts {
		if h.proc.job == j {
			n++
		}
	}
	return n
}

// goOn lets those make calls again that need not wait any more.
func (c *Core) goOn() {
	if len(c.halts) == 0 {
		return
	}
	c.halts = slices.DeleteFunc(c.halts, func(h halt) bool {
		p := h.proc
		if c.procs[p.id] != p {
			return true
		}
		if c.tooMany(p.job, goOnAt) && (h.parent == nil || !h.parent.settled && h.parent.child != nil) {
			return false
		}
		p.halted = false
		c.tellLimits(p)
		return true
	})
}

// tellLimits tells a process what it may send.
func (c *Core) tellLimits(p *proc) {
	l := &Limits{Proc: p.id, Halt: p.halted}
	if p.job.tight {
		l.Inline = smallInline
	}
	c.tell(l)
}
