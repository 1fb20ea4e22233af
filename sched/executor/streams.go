package executor

import (
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

// A generator with default limits runs on while it is not read, and offers its CPU at short intervals. Any task may
// take that, except a generator that nobody waits for. The stream goes on when a CPU is to spare.
const (
	// A stream leaves its CPU to a series of short tasks for restFactor times its last run, at least leastRest.
	restFactor = 10
	leastRest  = time.Second
	// A series has ended after a gap of gapFactor times the stream's last run, at least leastRest.
	gapFactor = 3
	// After starvedFactor such rests it resumes like any blocked task, since the other work may last until it ends.
	starvedFactor = 10

	// A program can wait for a generator in ways that no peer sees, such as by polling a file. So one more starts when
	// a stream has been ahead for unseenWait, and again whenever that time has doubled.
	unseenWait = 15 * time.Second
)

// lead is the state of a generator that has reached its default limits.
type lead struct {
	// since is the time of its first pause, and resumedAt the end of its last.
	since, resumedAt time.Time
	// restsUntil and starvesAt apply to the present pause.
	restsUntil, starvesAt time.Time
	// gap is the longest between two tasks of a series.
	gap time.Duration
	// isRead says that an item was taken since resumedAt.
	isRead bool
}

// series describes the latest tasks that have given scarce CPUs back. A program that makes calls while a stream is
// ahead will probably make more, and each of them would have to wait for the stream's next item.
type series struct{ readyAt, endedAt time.Time }

// noteSeries is called before an attempt gives its slot back.
func (a *attempt) noteSeries() {
	x := a.class.x
	if !a.slot.held() || a.class.demand.cpu == 0 {
		return
	}
	var needed raygo.Quantity
	for _, stream := range x.unread {
		needed += stream.class.demand.cpu
	}
	if a.slot.ledger.free[cpu] >= needed+a.class.demand.cpu {
		return // There is room for the streams too.
	}
	x.series.endedAt = x.step.Now
	if readyAt := msg.When(a.ticket.Since); readyAt.After(x.series.readyAt) {
		x.series.readyAt = readyAt
	}
}

// noteLead records a pause at the default limits.
func (a *attempt) noteLead() {
	now := a.class.x.step.Now
	if a.lead == nil {
		a.lead = &lead{since: now, resumedAt: now}
	}
	ran := now.Sub(a.lead.resumedAt)
	rest := max(leastRest, restFactor*ran)
	a.lead.gap = max(leastRest, gapFactor*ran)
	a.lead.restsUntil, a.lead.starvesAt = now.Add(rest), now.Add(starvedFactor*rest)
}

// noteRead has a generator resume like any blocked task, because an item was taken.
func (a *attempt) noteRead() {
	if a.lead == nil {
		return
	}
	a.lead.isRead = true
	if x := a.class.x; slices.Contains(x.unread, a) {
		x.unread, x.resume = without(x.unread, a), append(x.resume, a)
	}
}

// goesLast reports whether a blocked task is an unread stream. One with a GPU is exempt, or that would stand idle.
func (a *attempt) goesLast() bool {
	demand := &a.class.demand
	return a.lead != nil && a.worker.paused && !a.lead.isRead && demand.cpu > 0 && demand.gpu == 0
}

// heldSince is the part of a long task's slot that it has held since a time in Unix nanoseconds. A stream that has
// offered its CPU meanwhile is expected to do so again.
func (a *attempt) heldSince(longAgo int64) *reservation {
	if a.lead == nil || a.class.demand.gpu > 0 || a.lead.resumedAt.UnixNano() < longAgo {
		return &a.slot
	}
	withoutCPU := a.slot
	withoutCPU.lent = true
	return &withoutCPU
}

// awaitSpareCPU queues an unread stream for ResumeUnread.
func (a *attempt) awaitSpareCPU() {
	x := a.class.x
	x.unread = append(x.unread, a)
	x.reviewUnreadLater()
}

// reviewUnreadLater has steps happen while unread streams wait, and moves up those that starve.
func (x *Executor) reviewUnreadLater() {
	if x.isUnreadTimed || len(x.unread) == 0 {
		return
	}
	x.isUnreadTimed = true
	x.step.After(leastRest, func() {
		for _, a := range slices.Clone(x.unread) {
			if !x.step.Now.Before(a.lead.starvesAt) {
				a.noteRead()
			}
		}
		x.isUnreadTimed = false
		x.reviewUnreadLater()
	})
}

// ResumeUnread gives unread streams the CPUs that are left after all other tasks have had their turn. It reports
// whether one has gone on, since a blocked task may have held others back.
func (x *Executor) ResumeUnread() (resumed bool) {
	x.unread = slices.DeleteFunc(x.unread, func(a *attempt) bool {
		if a.worker.state != blocked {
			return true
		}
		if !a.hasSpareCPU() || !a.takeCPUBack() {
			return false
		}
		a.goOn()
		resumed = true
		return true
	})
	return resumed
}

// hasSpareCPU reports whether an unread stream can go on without being in the way of other tasks.
func (a *attempt) hasSpareCPU() bool {
	x, l, needs := a.class.x, a.slot.ledger, a.class.demand.cpu
	switch {
	case l.free[cpu] < needs:
		return x.cpuForTasks(l) < needs // Waiting would not bring one.
	case x.resumesIn(l):
		return false
	case !x.step.Now.Before(a.lead.restsUntil):
		return true
	case x.series.readyAt.After(a.lead.since) && x.step.Now.Sub(x.series.endedAt) < a.lead.gap:
		return false
	}
	return !slices.ContainsFunc(x.claims, func(c *claim) bool {
		return c.class.led == l && c.class.demand.cpu > l.free[cpu] && !c.next.Unawaited
	})
}

// keptForPaused reports whether a generator could start only with CPU that paused generators of its job
// have lent. Those wait for their consumers. The new one would pause too, so ever more would start and
// fill the memory. Other tasks may have that CPU, because a consumer may need them before it takes the
// next item. A generator with default limits also lends it to one that is awaited.
func (cl *Class) keptForPaused(next msg.NextTask) bool {
	if !cl.opts.Generator || cl.demand.cpu == 0 {
		return false
	}
	var kept, ahead raygo.Quantity
	var longest time.Duration
	for _, w := range cl.x.order {
		if w.state != blocked || !w.paused || w.job != cl.job || w.queue[0].slot.ledger != cl.led {
			continue
		}
		if a := w.queue[0]; a.lead == nil {
			kept += a.class.demand.cpu
		} else if next.Unawaited {
			ahead += a.class.demand.cpu
			longest = max(longest, cl.x.step.Now.Sub(a.lead.since))
		}
	}
	for ; longest >= unseenWait; longest /= 2 {
		ahead -= cl.demand.cpu
	}
	kept += max(ahead, 0)
	return kept > 0 && cl.led.free[cpu]-kept < cl.demand.cpu
}
