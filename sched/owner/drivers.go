package owner

import (
	"time"

	"github.com/raygo/raygo/sched/job"
	"github.com/raygo/raygo/sched/msg"
)

// DriverWait is how long a job keeps the refs of a driver that had attached to it, and has lost its peer. That
// is twice as long as a program tries to attach again. Those of the job's first driver stay.
const DriverWait = 10 * time.Minute

// borrow takes a Borrow, which may be a driver's of all that it held before it attached again.
func (o *Owner) borrow(r *msg.Borrow) {
	switch {
	case r.Resumes == nil:
		o.Apply((*job.Borrow)(r))
	case o.g.host.MayExtendLog(o.State.ID):
		o.Apply(&job.Resume{Proc: r.Proc, Resumption: *r.Resumes})
	}
}

// cancel takes a Cancel. The entry for the calls of a context names the ProcID that their IDs have.
func (o *Owner) cancel(r *msg.Cancel) {
	e := job.Cancel(*r)
	if e.Why != nil && !e.Task.IsZero() {
		e.Proc = e.Task.Proc()
	}
	o.Apply(&e)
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

func (o *Owner) resumeDrivers() {
	for _, p := range o.State.Procs() {
		if p.ID != o.State.Driver && o.State.IsAway(p) {
			o.awaitDriver(p)
		}
	}
}
