package executor

import (
	"time"

	"github.com/raygo/raygo/sched/msg"
)

// A task that blocks lends its CPU to the next one, which may block too, until each waiting task has a
// process. So only some blocked calls of a function are allowed for each slot. If none of them ends for a
// while, the program may need them all at once, and the allowance grows.
const (
	blockedPerSlot = 8

	// The allowance doubles after pileWaitFirst, and then grows by pileGrowth every pileWait.
	pileWaitFirst = 5 * time.Second
	pileWait      = 30 * time.Second
	pileGrowth    = 4

	whyPiledUp = "a worker process (many calls of the function are blocked already; more start after a pause)"
)

// pile is a job's allowance of blocked workers.
type pile struct {
	// factor multiplies blockedPerSlot.
	factor int

	// function is the one that is held back, and growsAt is when factor grows unless one of its calls ends
	// first. growsAt is zero while none is held back.
	function string
	growsAt  time.Time
}

// pilesUp reports whether another call of the function would only add to too many blocked ones. Deeper
// calls are let through, since those are what parents wait for.
func (cl *Class) pilesUp(next msg.NextTask) bool {
	x, p := cl.x, &cl.job.pile
	if cl.job.workers < blockedPerSlot || cl.demand.cpu == 0 {
		return false
	}
	allowed := p.factor * blockedPerSlot * max(1, int(x.led.total[cpu]/cl.demand.cpu))
	isBlockedEqual := func(w *worker) bool {
		return w.state == blocked && !w.awaitsStore && !w.paused && w.job == cl.job &&
			w.queue[0].Depth == next.Depth && w.queue[0].class.family == cl.family
	}
	switch {
	case cl.job.workers < allowed || x.count(isBlockedEqual) < allowed:
		return false
	case p.growsAt.IsZero():
		x.step.Reached[msg.BoundBlockedParents]++
		wait := pileWait
		if p.factor == 1 {
			wait = pileWaitFirst
		}
		at := x.step.Now.Add(wait)
		p.function, p.growsAt = cl.family, at
		x.step.AfterIf(wait, func() bool { return p.growsAt.Equal(at) }, p.grow)
	}
	return true
}

func (p *pile) grow() {
	p.growsAt = time.Time{}
	if p.factor == 1 {
		p.factor = 2
	} else {
		p.factor *= pileGrowth
	}
}

// noteEnd keeps the allowance as it is while calls of the function go on ending.
func (p *pile) noteEnd(function string) {
	if function == p.function {
		p.growsAt = time.Time{}
	}
}
