package job

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// role is what the tasks of a class are for: to compute a value, to be an actor (constructor.go), to
// call one (method.go), or to ask the owner something (request.go).
type role interface {
	// submit takes a call of the class from a process.
	submit(s *State, e *Submit, from *Proc)
	// link ties a task that was just made to the records that it belongs to.
	link(t *Task)
	// rerun is told of a linked task that was made from its lineage.
	rerun(t *Task)
	// cancel takes a request to cancel the task.
	cancel(t *Task, e *Cancel)
	// ended takes the report of an attempt that was not cancelled.
	ended(t *Task, e *End)
	// settled is told that the task's outcome is decided. why is its failure, if it has one.
	settled(t *Task, why msg.Value)

	// sharesFailure reports whether a failure spreads to and from the task: it is cancelled when its parent
	// fails, and its children are when it fails. That is not so for actors and their calls, because an
	// actor may keep refs, or be called for an effect.
	sharesFailure() bool
}

func roleOf(o *model.Options) role {
	switch {
	case o.Actor != nil:
		return constructor{}
	case o.Method != nil:
		return method{}
	case o.Request != nil:
		return request{}
	}
	return function{}
}

func (t *Task) role() role { return t.Class().role }

// function is the role of an ordinary task.
type function struct{}

func (function) submit(s *State, e *Submit, from *Proc) { s.accept(e, from).begin(e) }
func (function) link(*Task)                             {}
func (function) rerun(*Task)                            {}
func (function) cancel(t *Task, e *Cancel)              { t.cancelFor(e) }
func (function) ended(t *Task, e *End)                  { t.reported(e) }
func (function) settled(*Task, msg.Value)               {}
func (function) sharesFailure() bool                    { return true }
