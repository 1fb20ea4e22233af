package executor

import (
	"slices"
	"time"

	"github.com/raygo/raygo/sched/internal/timers"
	"github.com/raygo/raygo/sched/msg"
)

// starveAfter is how long a class is passed over before room is set aside for it.
const starveAfter = time.Second

// Schedule gives out what is free: first to blocked tasks that can go on, then to classes by rank.
// Last it sends short tasks ahead.
func (x *Executor) Schedule() {
	x.resumeBlocked()
	if len(x.ready) == 0 {
		return
	}
	for x.schedulePass() {
	}
	x.ready = slices.DeleteFunc(x.ready, func(cl *Class) bool {
		if cl.listed = cl.wants(); !cl.listed {
			cl.Afresh()
		}
		return !cl.listed
	})
}

// schedulePass reports whether another pass may start more: the tasks that it sent ahead may have
// been those for which room was set aside.
func (x *Executor) schedulePass() bool {
	x.pass++
	starved := x.starved()
	for cl := x.best(starved); cl != nil; cl = x.best(starved) {
		if ok, lacks := cl.turn(starved); !ok {
			cl.skip, cl.lacks = x.pass, lacks
			if cl.stuck.IsZero() {
				cl.stuck, cl.starves = x.step.Now, x.step.Now.Add(starveAfter)
				x.wakeForStarved()
			}
			continue
		}
		x.served++
		cl.served = x.served
		if cl.Afresh(); cl == starved {
			starved = x.starved()
		}
	}
	return x.sendAhead(starved) && starved != nil
}

// wakeForStarved asks for a step at the time when the next stuck class starves. One timer serves
// all classes, since a busy class is stuck anew after each task.
func (x *Executor) wakeForStarved() {
	if x.starveTimed {
		return
	}
	var first time.Time
	for _, cl := range x.ready {
		if !cl.stuck.IsZero() && cl.starves.After(x.step.Now) {
			first = timers.Earlier(first, cl.starves)
		}
	}
	if x.starveTimed = !first.IsZero(); x.starveTimed {
		x.step.After(first.Sub(x.step.Now), func() {
			x.starveTimed = false
			x.wakeForStarved()
		})
	}
}

// turn lets the class start one task, or offers one slot to its owner.
func (cl *Class) turn(starved *Class) (ok bool, lacks string) {
	switch {
	case cl.caller != nil:
		t := msg.Turn{Stuck: cl.stuck}
		if cl.yields(starved) {
			t.Yields, t.To = true, starved.caller
		}
		return cl.caller.Turn(t)
	case cl.queue.Len() > 0:
		if ok, lacks = cl.Room(); ok {
			return cl.Start()
		}
	default:
		if ok, lacks = cl.room(false); ok {
			cl.reserve()
		}
	}
	return ok, lacks
}

// starved is the class that has been passed over longest, if that is too long.
func (x *Executor) starved() *Class {
	var worst *Class
	for _, cl := range x.ready {
		if cl.stuck.IsZero() || x.step.Now.Before(cl.starves) {
			continue
		}
		if cl.waiting() > 0 && !cl.refused() && !cl.crowded() && !cl.awaitsWorker() &&
			(worst == nil || cl.stuck.Before(worst.stuck)) {
			worst = cl
		}
	}
	return worst
}

// best is the class whose turn it is, nil if there is none.
func (x *Executor) best(starved *Class) *Class {
	var best *Class
	for _, cl := range x.ready {
		if cl.skip == x.pass || !cl.wants() || cl.refused() && !cl.shared() {
			continue
		}
		// A class that yields may still go where the starved one cannot.
		if cl.yields(starved) && (!cl.shared() || cl.caller.Within(starved.caller)) {
			continue
		}
		if best == nil || cl.outranks(best) {
			best = cl
		}
	}
	return best
}

func (cl *Class) outranks(o *Class) bool {
	switch mine, theirs := cl.depth(), o.depth(); {
	case cl.opts.Priority != o.opts.Priority:
		return cl.opts.Priority > o.opts.Priority
	case mine != theirs:
		return mine > theirs
	case cl.job.running != o.job.running:
		return cl.job.running < o.job.running
	default:
		return cl.served < o.served
	}
}

// yields reports whether the class must leave room to the starved one. Deeper tasks never yield,
// since running parents wait for them.
func (cl *Class) yields(starved *Class) bool {
	if starved == nil || starved == cl || !starved.wants() {
		return false
	}
	return cl.opts.Priority <= starved.opts.Priority && cl.depth() <= starved.depth() &&
		overlap(&cl.demand, &starved.demand) && exceeds(&starved.demand, &cl.demand)
}
