package raygo

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// Errors that come from raygo itself. They are wrapped with details, so test for them with
// errors.Is. A function's own error is a *TaskError.
var (
	// ErrNoSession is the error of a call whose context carries no session.
	ErrNoSession = errors.New("the context has no raygo session: " +
		"pass the ctx that Main, Init or the running task gave you (or one derived from it), not context.Background()")
	// ErrTaskCancelled is the outcome of a task that was cancelled.
	ErrTaskCancelled = errors.New("task cancelled")
	// ErrGetTimeout means that the context's deadline passed during a Get, a Wait or a read from a
	// stream. The error also matches context.DeadlineExceeded. The value can still be fetched
	// later.
	ErrGetTimeout = errors.New("get timed out")
	// ErrTaskTimeout is the outcome of a task that ran longer than Timeout, or
	// waited longer than PendingTimeout.
	ErrTaskTimeout = errors.New("task timed out")
	// ErrUnschedulable is the outcome of a task that can never run as asked.
	ErrUnschedulable = errors.New("task cannot be placed")
	// ErrWorkerCrashed means that the worker process exited while it ran the task.
	ErrWorkerCrashed = errors.New("worker crashed")
	// ErrPeerDied means that the task's peer, or the program's own, was lost.
	ErrPeerDied = errors.New("peer died")
	// ErrOwnerDied means that the peer that owned the job was lost.
	ErrOwnerDied = errors.New("owner died")
	// ErrObjectLost means that no copy of an object is left, and it cannot be rebuilt.
	ErrObjectLost = errors.New("object lost")
	// ErrObjectFreed means that the object was released.
	ErrObjectFreed = errors.New("object freed")
	// ErrOutOfMemory means that the task was killed because it exceeded its Memory limit, or the
	// machine ran out of memory.
	ErrOutOfMemory = errors.New("out of memory")
	// ErrStoreFull means that the object store has no room for a value.
	ErrStoreFull = errors.New("object store full")
	// ErrOutOfDisk means that the spill disk has no room for a value.
	ErrOutOfDisk = errors.New("out of disk")
	// ErrSetup is the outcome of a task whose worker could not be started or
	// lacks the function.
	ErrSetup = errors.New("worker setup failed")
	// ErrRefused means that the peer did not accept a request.
	ErrRefused = errors.New("refused")
	// ErrNotKnownYet means that a detached job could not be reached in time. It may well go on: attach
	// again later, and do not submit its work anew.
	ErrNotKnownYet = errors.New("not known yet")
	// ErrSessionClosed is the error of calls on a session that has ended.
	ErrSessionClosed = errors.New("session closed")
	// ErrActorDied is the outcome of a call whose actor is dead for good. The text has the cause. If the
	// constructor failed, the error also wraps that failure. The call may or may not have run.
	ErrActorDied = errors.New("actor died")
	// ErrActorUnavailable is the outcome of a call whose actor restarts. The call may or may not have run,
	// and later ones may succeed.
	ErrActorUnavailable = errors.New("actor unavailable")
	// ErrNoActor means that no living actor has the name.
	ErrNoActor = errors.New("no such actor")
	// ErrNameTaken means that a living actor has the name already.
	ErrNameTaken = errors.New("name taken")
)

// TaskError is the failure of a remote function itself: the error it returned,
// or its panic.
type TaskError struct {
	Function string
	TaskID   string
	Peer     string
	Host     string // the name of the machine that it ran on
	Message  string
	Stack    string // where it panicked
	Attempt  int
	PID      int

	// causes are the errors inside the function's error, decoded. failures are the same
	// as they arrived, so that a task that returns this error passes them on.
	causes   []error
	failures []model.Cause

	// advice says how the task would get a file that it has missed, and that this process has.
	advice string
}

// Error is the function's name and its message, and the host if that is another machine.
func (e *TaskError) Error() string {
	text := fmt.Sprintf("task %s: %s", e.Function, e.Message)
	for _, cause := range e.causes {
		if lost, ok := errors.AsType[*lostCauseError](cause); ok {
			text += " (" + lost.Error() + ")"
		}
	}
	if e.advice != "" {
		return fmt.Sprintf("%s (%s)", text, e.advice)
	}
	if e.Host == "" || e.Host == hostname() {
		return text
	}
	return fmt.Sprintf("%s (on host %s)", text, e.Host)
}

// hostname returns this machine's name, or "" if it is not known.
func hostname() string {
	name, _ := os.Hostname()
	return strings.ToValidUTF8(name, "?")
}

// Unwrap returns the errors in the function's error, so that errors.Is
// and errors.As reach them.
func (e *TaskError) Unwrap() []error { return e.causes }

// CountMismatchError means that a task returned or yielded a different number of values than it
// declared. Every part of its result fails with it.
type CountMismatchError struct{ Want, Got int }

// Error names both counts.
func (e *CountMismatchError) Error() string {
	return fmt.Sprintf("the task declared %d values and returned %d", e.Want, e.Got)
}

// systemError wraps sentinels with a message about the specific case.
type systemError struct {
	kinds []error
	text  string
}

func (e *systemError) Error() string   { return e.text }
func (e *systemError) Unwrap() []error { return e.kinds }

// timeoutError returns the error of a wait whose deadline passed.
func timeoutError(what string) error {
	return &systemError{kinds: []error{ErrGetTimeout, contextDeadline}, text: what + ": " + ErrGetTimeout.Error()}
}

// codeErrors has, for the code of a failure, the sentinels that its Go error matches.
var codeErrors = map[model.Code][]error{
	model.CodeCancelled:      {ErrTaskCancelled},
	model.CodeTaskTimeout:    {ErrTaskTimeout},
	model.CodePendingTimeout: {ErrTaskTimeout, ErrUnschedulable},
	model.CodeUnschedulable:  {ErrUnschedulable},
	model.CodeWorkerCrashed:  {ErrWorkerCrashed},
	model.CodePeerDied:       {ErrPeerDied},
	model.CodeOwnerDied:      {ErrOwnerDied},
	model.CodeObjectLost:     {ErrObjectLost},
	model.CodeObjectFreed:    {ErrObjectFreed},
	model.CodeOutOfMemory:    {ErrOutOfMemory},
	model.CodeStoreFull:      {ErrStoreFull},
	model.CodeOutOfDisk:      {ErrOutOfDisk},
	model.CodeSetup:          {ErrSetup},
	model.CodeRefused:        {ErrRefused},
	model.CodeQueueFull:      {ErrRefused},
	model.CodeNotYours:       {ErrRefused},
	model.CodeNotKnownYet:    {ErrNotKnownYet, ErrPeerDied},
	model.CodeJobEnded:       {ErrSessionClosed},

	model.CodeActorDied:        {ErrActorDied},
	model.CodeActorUnavailable: {ErrActorUnavailable},
	model.CodeNoActor:          {ErrNoActor},
	model.CodeNameTaken:        {ErrNameTaken},
	model.CodeGroupRemoved:     {ErrGroupRemoved},
}

// errorOf is the Go error that a failure becomes in the process that gets it.
func errorOf(f *model.Failure) error {
	switch f.Code {
	case model.CodeApp:
		return taskErrorOf(f)
	case model.CodeCountMismatch:
		return &CountMismatchError{Want: f.Want, Got: f.Got}
	}
	kinds := codeErrors[f.Code]
	text := f.Error()
	if len(kinds) > 0 && !strings.Contains(text, kinds[0].Error()) {
		text = strings.TrimSuffix(kinds[0].Error()+": "+text, ": ")
	}
	if len(f.Causes) > 0 {
		kinds = append(slices.Clip(kinds), causesOf(f.Causes)...)
	}
	var inner model.Failure
	if len(f.Inner) > 0 && ipc.Unmarshal(f.Inner, &inner) == nil {
		kinds = append(slices.Clip(kinds), errorOf(&inner))
		if !strings.Contains(text, inner.Message) {
			text += ": " + inner.Message
		}
	}
	return &systemError{kinds: kinds, text: text}
}

func taskErrorOf(f *model.Failure) *TaskError {
	return &TaskError{
		Function: f.Function, TaskID: f.TaskID, Peer: f.Peer, Message: f.Message, Stack: f.Stack,
		Attempt: f.Attempt, PID: f.PID, Host: f.Host, causes: causesOf(f.Causes), failures: f.Causes,
		advice: adviceOnMissing(f.Missing, f.Host),
	}
}
