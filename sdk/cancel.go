package raygo

import (
	"context"
	"errors"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// Outcome is the result of Cancel.
type Outcome int

// The outcomes of Cancel.
const (
	NeverStarted Outcome = iota // the task had not begun and never will
	Stopped                     // the task ran and has ended
	AlreadyDone                 // the task had ended before
	Unreachable                 // the task did not stop; its result will be discarded
)

// String is the outcome's name.
func (o Outcome) String() string {
	if o < NeverStarted || o > Unreachable {
		return "Unknown"
	}
	return [...]string{"NeverStarted", "Stopped", "AlreadyDone", "Unreachable"}[o]
}

// CancelOption is an option of Cancel.
type CancelOption func(*ipc.CancelRequest)

// Force kills the task's process instead of cancelling its context.
func Force() CancelOption { return func(r *ipc.CancelRequest) { r.Force = true } }

// Recursive says whether Cancel also cancels the tasks that the task submitted. The default is
// true.
func Recursive(on bool) CancelOption { return func(r *ipc.CancelRequest) { r.Recursive = on } }

// Cancel cancels the task behind ref and returns the outcome. Unless the task was already done, Get
// then returns ErrTaskCancelled.
//
// Cancel ends the task's ctx; a task that ignores it is reported and its result discarded. Force()
// kills its process. Recursive(false) spares the tasks that it submitted. A cancelled task is never
// tried again. Commands that the task started, and theirs, get SIGINT after one second and SIGKILL two
// seconds later.
func Cancel(ctx context.Context, ref AnyRef, opts ...CancelOption) (Outcome, error) {
	sc, err := scopeOf(ctx)
	if err != nil {
		return Unreachable, err
	}
	var task model.TaskID
	switch l := linkOf(ref); {
	case l.st != nil && l.st.err != nil:
		return NeverStarted, l.st.err
	case l.st != nil:
		task = l.st.task
	case l.h == nil:
		return Unreachable, errZeroRef
	case l.h.e.id.IsZero():
		return NeverStarted, l.h.localError()
	default:
		task = l.h.e.id.Task()
	}
	if task.Job() != sc.s.welcome.Job {
		return Unreachable, errors.New("cancel: the ref belongs to another job")
	}
	req := ipc.CancelRequest{Task: task, Recursive: true}
	for _, o := range opts {
		o(&req)
	}
	k, err := sc.s.ask(ctx, func(n uint32) []byte {
		req.Request = n
		return ipc.AppendCancel(nil, req)
	})
	if err != nil {
		return Unreachable, err
	}
	return Outcome(k.outcome), nil
}
