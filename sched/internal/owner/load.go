package owner

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// A job's load is its unfinished calls, and the bytes of their arguments and of its small values. The
// bounds in msg.Config are for the loads of all jobs together. Each threshold below is a ratio of one
// job's load to the room that is still free under those bounds: at 3, the job has three times what is
// free. So there is always room for one more job, and a flood of calls harms only the job that makes it.
const (
	storeAt = 0.5 // Above this, its processes put all but the smallest values into the object store.
	haltAt  = 3   // Above this, they are told to make no more calls.
	goOnAt  = 2   // At this or below, they may call again.

	storeAllAt = 2 // Above this ratio of its values, all go into the store, which spills them or has their tasks wait.

	widenBelow = 1 // At this or below, the bounds of its mailboxes may double.
)

// Processes learn of a halt with a delay, so this much is still accepted beyond haltAt. Further calls
// and values fail.
const (
	UnderWay      = 1 << 16  // calls
	UnderWayBytes = 32 << 20 // bytes of their arguments, or of values
)

// No peer keeps more than this private for a job, so this much is accepted of each beyond the other bounds.
const (
	maxPublishedCalls = 1 << 17
	maxPublishedBytes = 512 << 20
)

// SmallInline is the largest value, in bytes, that a process may send in a frame while its job is above
// storeAt. Larger ones go into the object store.
const SmallInline = 4 << 10

// noInline is the same above storeAllAt. 0 would stand for the default.
const noInline = 1

// left is the room that is still free under the bounds, which all jobs share.
func (g *Owners) left() job.Load {
	return job.Load{
		Calls:  max(0, g.cfg.MaxTasks-g.load.Calls),
		Args:   max(0, g.cfg.MaxArgs-g.load.Args),
		Values: max(0, g.cfg.MaxValues-g.load.Values),
	}
}

// updateLoad brings the job's part of Owners.load up to date, and tells processes if their limits change.
// Calls that were made beyond haltAt do not count, so that a job which ignores a halt takes no room from
// others.
func (o *Owner) updateLoad() {
	g, s := o.g, o.State
	now := job.Load{Calls: s.Load.Calls - s.Excess.Calls, Args: s.Load.Args - s.Excess.Args}
	if o.overdraft > 0 {
		o.overdraft = min(o.overdraft, max(0, s.Load.Values-o.shareOfValues()))
	}
	now.Values = s.Load.Values - o.overdraft
	g.load.Calls += now.Calls - o.counted.Calls
	g.load.Args += now.Args - o.counted.Args
	g.load.Values += now.Values - o.counted.Values
	o.counted = now
	inline, isOverdrawn := o.inlineLimit(), o.overdraft > 0
	if inline != o.inline || isOverdrawn != o.isOverdrawn {
		o.inline, o.isOverdrawn = inline, isOverdrawn
		for _, p := range s.Procs() {
			o.TellLimits(p.ID)
		}
	}
	for i := 0; i < len(g.halts); {
		h := g.halts[i]
		if h.lasts() {
			i++
			continue
		}
		g.halts = slices.Delete(g.halts, i, i+1)
		h.owner.TellLimits(h.proc)
	}
}

// inlineLimit returns what Owner.inline should be now. A limit stays until the load is at half of its threshold.
func (o *Owner) inlineLimit() uint32 {
	has, left := o.State.Load.Values, o.g.left().Values
	switch {
	case has > storeAllAt*left || o.inline == noInline && has > storeAllAt/2*left:
		return noInline
	case o.tooManyBytes(storeAt) || o.inline != 0 && o.tooManyBytes(storeAt/2):
		return SmallInline
	}
	return 0
}

// tooManyBytes reports whether the job's bytes of arguments or of values exceed so many times the room that
// is still free.
func (o *Owner) tooManyBytes(times float64) bool {
	has, left := &o.State.Load, o.g.left()
	return float64(has.Args) > times*float64(left.Args) || float64(has.Values) > times*float64(left.Values)
}

// tooManyCalls reports whether the job's calls, or their bytes of arguments, exceed so many times the room
// that is still free.
func (o *Owner) tooManyCalls(times int) bool {
	has, left := &o.State.Load, o.g.left()
	return has.Calls > times*left.Calls || has.Args > int64(times)*left.Args
}

// hasRoom reports whether the job may keep n more bytes of values.
func (o *Owner) hasRoom(n int64) bool {
	return n == 0 || o.State.Load.Values-o.overdraft+n <= haltAt*max(0, o.g.left().Values-n)+UnderWayBytes
}

// shareOfValues is the number of bytes of values with which the job would reach haltAt.
func (o *Owner) shareOfValues() int64 {
	others := o.g.load.Values - o.counted.Values
	return max(0, o.g.cfg.MaxValues-others) / (haltAt + 1) * haltAt
}

// overdraw makes room for n bytes that a peer publishes, since a process may have seen those values already. What
// exceeds the job's share takes no room from other values. Until it is freed, the peers keep nothing new private, so
// the overdraft is bounded by what they had.
func (o *Owner) overdraw(n int64) (hasRoom bool) {
	beyond := min(n, o.State.Load.Values-o.overdraft+n-o.shareOfValues())
	if beyond <= 0 {
		return true
	}
	o.g.step.Reached[msg.BoundPrivate]++
	if o.overdraft+beyond > maxPublishedBytes*int64(len(o.g.peers)+1) {
		return false
	}
	o.overdraft += beyond
	return true
}

// takes reports whether the job keeps n more bytes of values.
func (o *Owner) takes(n int64, wasPrivate bool) bool {
	if wasPrivate {
		return o.overdraw(n)
	}
	return o.hasRoom(n)
}

func (o *Owner) noRoom() msg.Value {
	return msg.Fail(model.Fail(model.CodeStoreFull,
		"this job has %d bytes of small values at peer %s, whose limit for all jobs is %d: release some",
		o.State.Load.Values, o.g.cfg.Self, o.g.cfg.MaxValues))
}

// admit returns a task's results, with failures for the small values if there is no room for them.
func (o *Owner) admit(outs []msg.Outcome, wasPrivate bool) []msg.Outcome {
	var n int64
	for i := range outs {
		n += job.InlineBytes(&outs[i].Value)
	}
	if o.takes(n, wasPrivate) {
		return outs
	}
	outs = slices.Clone(outs)
	for i := range outs {
		if outs[i].Value.Kind == msg.Inline {
			outs[i].Value = o.noRoom()
		}
	}
	return outs
}

// halt is a process that is to make no calls.
type halt struct {
	owner *Owner
	proc  model.ProcID

	// task is the task that made the call at which the process was halted. It is nil for a driver.
	task *job.Task
}

// lasts reports whether the process has to go on waiting. A task waits at most until its own calls
// have ended. Those are deeper than it and go first, so there is no deadlock.
func (h halt) lasts() bool {
	return h.owner.tooManyCalls(goOnAt) && (h.task == nil || h.task.HasChildren()) && h.owner.State.Proc(h.proc) != nil
}

// halt tells the process that made a call to make no more, unless it has been told or need not wait.
func (o *Owner) halt(r *msg.Submit) {
	h := halt{o, r.Proc, o.State.Task(r.Parent)}
	if o.Halted(r.Proc) || h.task == nil && !r.Parent.IsZero() || !h.lasts() {
		return
	}
	o.g.halts = append(o.g.halts, h)
	o.TellLimits(r.Proc)
	o.warnOnce(&o.warnedHalt, "this job has %d unfinished calls with %d bytes of arguments, "+
		"which is its peer's limit for one job: Remote blocks until some finish", o.State.Load.Calls, o.State.Load.Args)
}

// Halted reports whether a process is to make no calls now.
func (o *Owner) Halted(proc model.ProcID) bool {
	return slices.ContainsFunc(o.g.halts, func(h halt) bool { return h.proc == proc })
}

// TellLimits tells a process what it may send. Limits are no fact of the job, so they wait for no
// commit.
func (o *Owner) TellLimits(proc model.ProcID) {
	p := o.State.Proc(proc)
	if p != nil && p.IsVisitor() { // Mailboxes count a guest's calls under its visitor's ID.
		p = o.State.Proc(p.Guest)
	}
	if p == nil {
		return
	}
	l := &msg.Limits{Proc: p.ID, Halt: o.Halted(p.ID), Full: slices.Concat(o.full[p.ID], o.full[p.Visitor])}
	l.Inline, l.Publish = o.inline, o.isOverdrawn
	o.g.host.Tell(o.peerOf(p.ID), l)
}
