package owner

import (
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// DriverWait is how long a job keeps the refs of a driver that had attached to it, and has lost its peer. That
// is twice as long as a program tries to attach again. Those of the job's first driver stay. A visitor
// waits as long for its proxy.
const DriverWait = 10 * time.Minute

// borrow applies a Borrow. One with Resumes comes from a driver that has attached again, and becomes a
// job.Resume entry, if all followers can read that.
func (o *Owner) borrow(r *msg.Borrow) {
	switch {
	case r.Visits != nil:
		o.visit(r.Proc, r.Visits)
	case r.Resumes == nil:
		o.expect(r.Proc, r.Objects)
		o.Apply((*job.Borrow)(r))
	default:
		o.Apply(&job.Resume{Proc: r.Proc, Resumption: *r.Resumes})
	}
}

// cancel applies a Cancel. For the calls of a context, the entry names the process that is in their IDs,
// which may be an earlier process of the same driver.
func (o *Owner) cancel(r *msg.Cancel) {
	e := job.Cancel(*r)
	if e.Why != nil && !e.Task.IsZero() {
		e.Proc = e.Task.Proc()
	}
	if e.IfWaiting != nil {
		if t := o.State.Task(*e.IfWaiting); t != nil && t.At == "" && t.Attempt == 0 {
			e.Task = t.ID
		}
		e.IfWaiting = nil
	}
	if !o.putsOffCancel(&e) {
		o.Apply(&e)
	}
}

// awaitDriver gives a driver up unless it attaches again in time.
func (o *Owner) awaitDriver(first *job.Proc) {
	last := first.Current
	o.after(DriverWait, func() {
		if first.Current == last {
			o.Apply(&job.Leave{Proc: first.ID})
		}
	})
}

// resumeDrivers starts the wait for each driver that was away when this owner took over.
func (o *Owner) resumeDrivers() {
	for _, p := range o.State.Procs() {
		if p.ID != o.State.Driver && o.State.IsAway(p) {
			o.awaitDriver(p)
		}
	}
}
