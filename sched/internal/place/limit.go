package place

import (
	"math"

	"github.com/raygo/raygo/sched/internal/ready"
)

// callLimit counts the running calls of a function that has Options.MaxConcurrent, over all its classes.
type callLimit struct {
	classes, running int

	// serial differs from that of the job's other limits.
	serial uint64
}

func (cl *Class) joinLimit() {
	if cl.opts.MaxConcurrent == 0 {
		return
	}
	limits := cl.plan.limits
	if limits[cl.opts.LimitOf] == nil {
		cl.pl.nodes++
		limits[cl.opts.LimitOf] = &callLimit{serial: cl.pl.nodes}
	}
	cl.limit = limits[cl.opts.LimitOf]
	cl.limit.classes++
}

func (cl *Class) leaveLimit() {
	if cl.limit != nil {
		cl.limit.classes--
		if cl.limit.classes == 0 {
			delete(cl.plan.limits, cl.opts.LimitOf)
		}
	}
}

// AtLimit reports whether as many calls of the class's function run as may.
func (cl *Class) AtLimit() bool { return cl.limit != nil && cl.limit.running >= cl.opts.MaxConcurrent }

// MayStart is how many more calls the limit allows. More machines would not help the others.
func (cl *Class) MayStart() int {
	if cl.limit == nil {
		return math.MaxInt
	}
	return max(0, cl.opts.MaxConcurrent-cl.limit.running)
}

// Runs reports whether an executor has a call of the class's function.
func (cl *Class) Runs() bool { return len(cl.timing.running) > 0 }

// runningAt is where a call runs, and how deeply it is nested.
type runningAt struct {
	peer  string
	depth int32
}

// setRunning notes which executor has a task, or with "" that none has. To say the same twice changes nothing.
func (cl *Class) setRunning(t *ready.Ticket, peer string) {
	if t.RunsAt != "" {
		cl.countRunning(runningAt{t.RunsAt, t.Depth}, -1)
	}
	t.RunsAt = peer
	if peer != "" {
		cl.countRunning(runningAt{peer, t.Depth}, 1)
	}
}

func (cl *Class) countRunning(at runningAt, change int) {
	running := cl.timing.running
	running[at] += change
	if running[at] == 0 {
		delete(running, at)
	}
	if cl.limit != nil {
		cl.limit.running += change
	}
}

// Inherit notes a running task that an earlier owner has placed.
func (cl *Class) Inherit(t *ready.Ticket, peer string) { cl.setRunning(t, peer) }
