package owner

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// maxVisitors bounds the visitors of a job: see job.Visiting. Further proxies call as they do an actor
// without checkpoints.
const maxVisitors = 1 << 14

// visit applies a ProxyAttach, if its actor has checkpoints. The proxy learns from its receipt
// whether it has a visitor.
func (o *Owner) visit(guest model.ProcID, v *msg.ProxyAttach) {
	a := o.State.Actor(v.Actor)
	switch {
	case v.Begins && !a.Saves():
	case v.Begins && o.State.Visitors() >= maxVisitors:
		o.g.pastBound++
	default:
		o.Apply(&job.ProxyAttach{Proc: guest, Visit: *v})
		if a != nil {
			o.actor(a).holdValuesUntilCommit() // The next owner must know of every visitor that a proxy relies on.
		}
	}
}

// awaitGuest gives a visitor up, with the results that it holds, unless another guest comes in time.
func (o *Owner) awaitGuest(visitor *job.Proc) {
	last := visitor.Guest
	o.after(DriverWait, func() {
		if visitor.Guest == last {
			o.Apply(&job.Leave{Proc: visitor.ID})
		}
	})
}

// resumeVisitors starts the wait for each visitor that had no guest when this owner took over.
func (o *Owner) resumeVisitors() {
	for _, p := range o.State.Procs() {
		if p.IsVisitor() && o.State.Proc(p.Guest) == nil {
			o.awaitGuest(p)
		}
	}
}

// keepsCheckpoint reports whether the job takes a checkpoint that a task has sent. That of a proxy names its
// visitor, and has its calls sent again when it restarts. This is of use only if the callers can outlive the
// proxy, and safe only if each call waits for the log before it leaves.
func (o *Owner) keepsCheckpoint(task model.TaskID) bool {
	if a := o.State.Actor(task); a == nil || !a.Options().IsProxy() {
		return true
	}
	return !o.Mode().EndsWithOwner()
}

// mustBeLogged reports whether an answer waits for the log even if its reader would end with this owner. What
// a proxy learns lives on in the other job.
func (o *Owner) mustBeLogged(a msg.Answer) bool {
	n, isValue := a.(*msg.Notify)
	switch {
	case !isValue:
		return false
	case o.uncommitted > 0:
		return true
	case o.Mode().EndsWithOwner():
		return false
	}
	p := o.State.Proc(n.Proc)
	return n.Mode == model.WantLogged || p != nil && p.Visitor != 0
}
