package executor

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// A generator pauses at its limits, lends its CPU, and keeps all else. Its consumer may be waiting for a task that
// needs just that. So one with default limits goes further while other work waits for what it holds: its worker is told
// that the items so far were taken, and runs until it has reached the limits again. It does the same in a detached job
// whose reader has left.
const (
	// aheadItems and aheadBytes bound what is then unread, so that an endless generator does not fill the disk.
	aheadItems = 1 << 18
	aheadBytes = 1 << 30

	// A program can wait for a generator in ways that no peer sees, such as by polling a file. So one more starts when
	// a stream has been ahead for unseenWait, and again whenever that time has doubled.
	unseenWait = 15 * time.Second
)

// lead describes the items of a generator with default limits.
type lead struct {
	// next is the index of its next item. The worker was told that those below excused were taken.
	next, excused uint32
	// items and bytes count what this attempt has sent.
	items, bytes int64
	// isStored says that the last item went to the object store.
	isStored bool
	// since is the time of its first pause, or zero.
	since     time.Time
	hasWarned bool
}

// noteItem counts an item of a generator.
func (a *attempt) noteItem(item *msg.Outcome) {
	if o := &a.class.opts; !o.Generator || !o.HasDefaultBackpressure() {
		return
	}
	if a.lead == nil {
		a.lead = &lead{}
	}
	l, v := a.lead, &item.Value
	l.next, l.isStored = item.Index+1, v.Kind == msg.Stored
	l.items++
	l.bytes += max(int64(v.Size), int64(len(v.Bytes)))
}

// IsAheadOfReader reports whether a generator here is making an item that its reader has not reached: that has earlier
// items to take, or has not asked for the first.
func (j *Job) IsAheadOfReader(item model.ObjectID) bool {
	a := j.attempts[item.Task()]
	return a != nil && a.class.opts.Generator && !a.cancelled && a.Taken < max(item.Index(), 1)
}

// notePause records that a generator has paused at its default limits.
func (a *attempt) notePause() {
	x := a.class.x
	if a.lead.since.IsZero() {
		a.lead.since = x.step.Now
	}
	x.paused = append(without(x.paused, a), a)
	// Only the owner knows whether a call waits for the limit. A drain waits for every task.
	if a.class.opts.MaxConcurrent > 0 || x.phase() != msg.Serving || a.NoReader {
		a.goAhead()
	}
}

// mayGoAhead reports whether the attempt is a generator with default limits that is within the bounds.
func (a *attempt) mayGoAhead() bool {
	l := a.lead
	if l == nil {
		return false
	}
	unread := int64(l.next) - int64(a.Taken)
	return unread < aheadItems && unread*(l.bytes/l.items) < aheadBytes
}

// goAhead lets a generator with default limits go on, because something waits for it to end.
func (a *attempt) goAhead() {
	switch l, step := a.lead, a.class.x.step; {
	case l == nil || a.over || max(l.excused, a.Taken) >= l.next:
	case a.mayGoAhead():
		l.excused = l.next
		step.Emit(&msg.Credit{Worker: a.worker.id, Task: a.Task, N: l.next})
	case !l.hasWarned:
		l.hasWarned = true
		step.Warn(a.class.job.id, "generator %s is paused with %d unread items, and other work may wait for what it "+
			"holds: read or drop its stream, or give it a higher backpressure limit", a.class.function, l.next-a.Taken)
	}
}

// hurryHolders lets the paused generators go ahead that hold what a demand lacks. They have lent their CPUs.
func (x *Executor) hurryHolders(l *ledger, d *demand) {
	if len(x.paused) == 0 {
		return
	}
	if fits, lacks := l.fits(d); fits || lacks == model.CPU {
		return
	}
	for _, a := range x.paused {
		if a.slot.ledger == l && a.class.demand.sharesMoreThanCPU(d) {
			a.goAhead()
		}
	}
}

// sharesMoreThanCPU reports whether two demands have another resource in common. Their uses do not tell in a bundle.
func (d *demand) sharesMoreThanCPU(other *demand) bool {
	return d.gpu > 0 && other.gpu > 0 || d.quota.limit > 0 && d.quota.name == other.quota.name ||
		slices.ContainsFunc(d.amounts, func(a amount) bool { return a.index != cpu && other.of(a.index) > 0 })
}

// hurryPaused lets paused generators go ahead for a class that keptForPaused holds back, so that it gets their workers.
// That only saves time, and so must not fill the store, where the streams that are being read need room.
func (cl *Class) hurryPaused() {
	for _, a := range cl.x.paused {
		if a.class.job == cl.job && a.slot.ledger == cl.led && !a.lead.isStored && a.mayGoAhead() {
			a.goAhead()
		}
	}
}

// keptForPaused reports whether a generator could start only with CPU that paused generators of its job
// have lent. Those wait for their consumers. The new one would pause too, so ever more would start and
// fill the memory. Other tasks may have that CPU, because a consumer may need them before it takes the
// next item. A generator with default limits also lends it to one that is awaited.
func (cl *Class) keptForPaused(next msg.NextTask) bool {
	if !cl.opts.Generator || cl.demand.cpu == 0 {
		return false
	}
	var kept, ahead model.Quantity
	var longest time.Duration
	for _, w := range cl.x.order {
		if w.state != blocked || !w.paused || w.job != cl.job || w.queue[0].slot.ledger != cl.led {
			continue
		}
		if a := w.queue[0]; a.lead == nil || a.lead.since.IsZero() {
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
