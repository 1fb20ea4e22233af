package owner

import (
	"slices"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/job"
)

// What one process may have unfinished at one actor. It then waits until half is left, so a stuck actor
// holds up only those who call it.
const (
	MailboxCalls    = 1 << 17
	MailboxBytes    = 32 << 20  // of the arguments in the calls themselves
	MailboxPutBytes = 256 << 20 // of the values that were put for them, as large arguments are
)

// caller is what one process has unfinished at an actor.
type caller struct {
	calls, bytes int
	put          int64  // bytes of the values that were put for its calls
	withPut      int    // calls that have such values
	lastSeq      uint32 // of its latest call
	full         bool
}

// putFor is the size of those arguments of a new call that the caller has put since its last one. So a value
// that many calls share counts once.
func (c *caller) putFor(t *job.Task) (size int64) {
	for obj := range t.Arguments {
		if by := obj.ID.Task(); obj.Put && by.Proc() == t.ID.Proc() && by.Seq() > c.lastSeq {
			size += max(int64(obj.Value.Size), job.InlineBytes(&obj.Value))
		}
	}
	c.lastSeq = max(c.lastSeq, t.ID.Seq())
	return size
}

// fills reports whether the caller has reached the bounds. Values that were put do not stop it before the
// actor has twice the calls that keep it busy: calls that run at once may wait for each other.
func (c *caller) fills(busy int) bool {
	return c.calls >= MailboxCalls || c.bytes >= MailboxBytes || c.put >= MailboxPutBytes && c.withPut >= 2*busy
}

// isHalfEmpty reports whether a caller that has reached the bounds may go on.
func (c *caller) isHalfEmpty(busy int) bool {
	return c.calls <= MailboxCalls/2 && c.bytes <= MailboxBytes/2 && (c.put <= MailboxPutBytes/2 || c.withPut <= busy)
}

// busyWith is how many calls keep an actor busy: those that can run at once, and the next one.
func busyWith(opts *raygo.ActorOptions) int {
	if !opts.Unordered {
		return 2
	}
	n := opts.ConcurrencyOf("") + 1
	for _, limit := range opts.Groups {
		n += limit
	}
	return n
}

// countCall adds the call to its caller's, or with -1 takes it away.
func (t *task) countCall(n int) {
	c, a, proc := t.call.caller, t.call.actor, t.state.ID.Proc()
	o := a.o
	c.calls += n
	c.bytes += n * len(t.state.Args)
	if t.call.put > 0 {
		c.put += int64(n) * t.call.put
		c.withPut += n
	}
	switch {
	case !c.full && c.fills(a.busy):
		c.full = true
		o.full[proc] = append(o.full[proc], a.state.ID)
		o.TellLimits(proc)
		o.warnOnce(&o.warnedFull, "%s has %d unfinished calls of one process, with %d bytes of arguments: "+
			"further calls wait until half of them have ended", a.state, c.calls, int64(c.bytes)+c.put)
	case c.full && c.isHalfEmpty(a.busy):
		c.full = false
		o.full[proc] = slices.DeleteFunc(o.full[proc], func(id raygo.TaskID) bool { return id == a.state.ID })
		if len(o.full[proc]) == 0 {
			delete(o.full, proc)
		}
		o.TellLimits(proc)
	}
	if c.calls == 0 {
		delete(a.callers, proc)
	}
}
