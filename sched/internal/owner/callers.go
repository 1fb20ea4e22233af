package owner

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/sched/internal/job"
)

// These bound what one process may have unfinished at one actor. At a bound the process waits until
// half is left, so a stuck actor holds up only those who call it.
const (
	// MailboxCalls bounds the number of calls.
	MailboxCalls = 1 << 17
	// MailboxBytes bounds the arguments in the calls themselves.
	MailboxBytes = 32 << 20
	// MailboxPutBytes bounds the values that were put for the calls, as large arguments are.
	MailboxPutBytes = 256 << 20
)

// The actor may be waiting for the very caller that waits for room, in ways that no peer sees. So the caller's
// bounds double if none of its calls ends for StallWait. That wait doubles too, so a slow actor gains little.
const (
	StallWait    = 2 * time.Second
	maxDoublings = 4
)

// caller is what one process has unfinished at an actor.
type caller struct {
	actor *actor
	proc  model.ProcID

	// calls counts the process's unfinished calls, and bytes is the size of their encoded
	// arguments.
	calls, bytes int

	// put is the size of the values that were put for those calls, and withPut counts the calls
	// that have such values.
	put     int64
	withPut int

	// last is result 0 of the caller's latest call. A process's IDs rise, so an object with a
	// higher ID was put after that call.
	last model.ObjectID

	// full is true while the caller is held back. Then the actor is in its list in Owner.full.
	full bool

	// doublings is how often the caller's bounds have been doubled. It is at most maxDoublings.
	doublings int

	// stalled is when a full caller last made progress: it became full, or one of its calls ended.
	stalled time.Time

	// watched is true while the timer of watch is set.
	watched bool
}

// putFor is the size of those arguments of a new call that the caller has put since its last one. So a value
// that many calls share counts once.
func (c *caller) putFor(t *job.Task) (size int64) {
	for obj := range t.Arguments {
		if obj.Put && c.proc.Gave(obj.ID.Task()) && model.ByObjectID(obj.ID, c.last) > 0 {
			size += max(int64(obj.Value.Size), job.InlineBytes(&obj.Value))
		}
	}
	if model.ByObjectID(t.ID.Object(0), c.last) > 0 {
		c.last = t.ID.Object(0)
	}
	return size
}

// fills reports whether the caller has reached the bounds. Values that were put do not stop it before the
// actor has twice the calls that keep it busy: calls that run at once may wait for each other.
func (c *caller) fills() bool {
	n := c.doublings
	if n > 0 && c.actor.o.tooManyCalls(widenBelow) {
		n = 0
	}
	return c.calls >= MailboxCalls<<n || c.bytes >= MailboxBytes<<n ||
		c.put >= MailboxPutBytes<<n && c.withPut >= 2*c.actor.busy<<n
}

// isHalfEmpty reports whether a caller that has reached the bounds may go on.
func (c *caller) isHalfEmpty() bool {
	n := c.doublings
	return !c.fills() && c.calls <= MailboxCalls<<n/2 && c.bytes <= MailboxBytes<<n/2 &&
		(c.put <= MailboxPutBytes<<n/2 || c.withPut <= c.actor.busy<<n)
}

// busyWith is how many calls keep an actor busy: those that can run at once, and the next one.
func busyWith(opts *model.ActorOptions) int {
	if !opts.Unordered {
		return 2
	}
	n := opts.ConcurrencyOf("") + 1
	for _, limit := range opts.Groups {
		n += limit
	}
	return n
}

// countCall adds an actor's call to the totals of its caller, or with -1 takes it away. It holds the caller
// back or lets it go on, if the new totals call for that.
func (t *task) countCall(n int) {
	c := t.call.caller
	c.calls += n
	c.bytes += n * len(t.state.Args)
	if t.call.put > 0 {
		c.put += int64(n) * t.call.put
		c.withPut += n
	}
	switch {
	case !c.full && c.fills():
		c.holdBack()
	case c.full && c.isHalfEmpty():
		c.letGoOn()
	case c.full && n < 0:
		c.stalled = c.actor.o.g.step.Now
	}
	if c.calls == 0 {
		delete(c.actor.callers, c.proc)
	}
}

// holdBack tells the caller to make no more calls of the actor, and warns the driver once.
func (c *caller) holdBack() {
	a, o := c.actor, c.actor.o
	c.full, c.stalled = true, o.g.step.Now
	o.full[c.proc] = append(o.full[c.proc], a.state.ID)
	o.TellLimits(c.proc)
	o.warnOnce(&o.warnedFull, "%s has %d unfinished calls of one process, with %d bytes of arguments: "+
		"further calls wait until half of them have ended", a.state, c.calls, int64(c.bytes)+c.put)
	c.watch()
}

// letGoOn undoes holdBack.
func (c *caller) letGoOn() {
	a, o := c.actor, c.actor.o
	c.full = false
	o.full[c.proc] = slices.DeleteFunc(o.full[c.proc], func(id model.TaskID) bool { return id == a.state.ID })
	if len(o.full[c.proc]) == 0 {
		delete(o.full, c.proc)
	}
	o.TellLimits(c.proc)
}

// watch checks every StallWait, while the caller is held back, whether it has stalled and needs more room.
func (c *caller) watch() {
	if c.watched || !c.full {
		return
	}
	o := c.actor.o
	c.watched = true
	o.after(StallWait, func() {
		c.watched = false
		if c.full && o.g.step.Now.Sub(c.stalled) >= StallWait<<c.doublings {
			c.widen()
		}
		c.watch()
	})
}

// widen gives a stalled caller more room. If there is none, the driver is told who waits for whom.
func (c *caller) widen() {
	a, o := c.actor, c.actor.o
	if c.doublings == maxDoublings || o.tooManyCalls(widenBelow) {
		o.warnOnce(&a.warnedStall, "a process waits to call %s, which has not ended any of its %d calls for %s, and "+
			"whose mailbox cannot grow further. If the actor waits for that process, this is a deadlock: make fewer "+
			"calls at once, or put their arguments and pass the refs in a list",
			a.state, c.calls, StallWait<<c.doublings)
		return
	}
	c.doublings++
	if !c.fills() {
		c.letGoOn()
	}
}
