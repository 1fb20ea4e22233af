package executor

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

const (
	// maxFaults bounds the faults that are remembered. The oldest is dropped first.
	maxFaults = 16
	// faultTTL is how long a fault of an ended job is shown after it last happened.
	faultTTL = 5 * time.Minute
)

// Fault is a reason why this machine cannot run tasks of a job. A peer with one is unhealthy.
type Fault struct {
	Job model.JobID

	// What says which of the job's tasks cannot run, and Reason is the error.
	What   string
	Reason string

	// Since is when the fault first happened.
	Since time.Time
}

// faultKey says which tasks a fault is about: those of one class, or else all that need a kind of worker.
type faultKey struct {
	job     *Job
	class   *Class
	workers workerKind
}

type fault struct {
	Fault
	key faultKey

	// last is when the fault last happened.
	last time.Time
}

// Faults lists what is wrong at a time, the oldest first. A fault ends when what failed succeeds. It
// outlasts its job, for those who look afterwards: for faultTTL, or until any worker starts.
func (x *Executor) Faults(now time.Time) (all []Fault) {
	for _, f := range x.faults {
		if !f.key.job.ended || now.Sub(f.last) < faultTTL {
			all = append(all, f.Fault)
		}
	}
	return all
}

// noteFault records a fault, or updates its reason and time if it is known.
func (x *Executor) noteFault(key faultKey, what, reason string) {
	i := slices.IndexFunc(x.faults, func(f fault) bool { return f.key == key })
	if i < 0 {
		if len(x.faults) == maxFaults {
			x.faults = slices.Delete(x.faults, 0, 1)
		}
		i = len(x.faults)
		x.faults = append(x.faults, fault{Fault: Fault{Job: key.job.id, What: what, Since: x.step.Now}, key: key})
	}
	x.faults[i].Reason, x.faults[i].last = reason, x.step.Now
}

// noteHealth learns from a result whether this machine has what the class needs. It returns the
// result's refusal, if it has one that counts.
func (cl *Class) noteHealth(e *msg.Result) *model.Failure {
	x, key := cl.x, faultKey{job: cl.job, class: cl}
	switch {
	case e.Status == model.StatusOK:
		if len(x.faults) > 0 {
			x.faults = slices.DeleteFunc(x.faults, func(f fault) bool { return f.key == key })
		}
	case e.Refusal != nil:
		x.noteFault(key, cl.function+" cannot run", e.Refusal.Message)
		return e.Refusal
	}
	return nil
}

// Blame records the owner's finding that the class fails here and succeeds elsewhere. An empty reason is none.
func (cl *Class) Blame(reason string) {
	if reason != "" {
		cl.x.noteFault(faultKey{job: cl.job, class: cl}, cl.function+" keeps failing", reason)
	}
}
