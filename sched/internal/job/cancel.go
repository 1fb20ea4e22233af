package job

import (
	"cmp"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Cancellation is how a task was cancelled.
type Cancellation struct {
	// Why is the reason that the program gave, or nil if it gave none. The task fails with it.
	Why *model.Failure

	// Alone says that the cancel was not recursive, so the task's children go on.
	Alone bool

	// Closed says that the task is a generator, and was cancelled only because nobody wants more of
	// its items. It may still run again for items that are lost.
	Closed bool

	// Asked has one answer for each request to cancel the task. They are held back until it is
	// certain whether the task has stopped (invariant 8).
	Asked []msg.Cancelled
}

// cancellation returns t.Cancel, and makes it first if it is nil. So it marks the task as cancelled.
func (t *Task) cancellation() *Cancellation {
	if t.Cancel == nil {
		t.Cancel = &Cancellation{}
	}
	return t.Cancel
}

// ask notes that the process which sent e waits for an answer.
func (c *Cancellation) ask(e *Cancel) {
	if a := (msg.Cancelled{Proc: e.Proc, Request: e.Request}); !slices.Contains(c.Asked, a) {
		c.Asked = append(c.Asked, a)
	}
}

// apply cancels the task, or the calls, that the entry names. It leaves out a task that runs again for a
// lost object, because that has finished once and somebody may have seen it (invariant 1).
func (e *Cancel) apply(s *State) {
	if e.Why != nil {
		for _, t := range e.calls(s) {
			if !t.Rebuilt {
				t.role().cancel(t, e)
			}
		}
		return
	}
	if t := s.Task(e.Task); t != nil && !t.Rebuilt {
		t.role().cancel(t, e)
		return
	}
	switch i := slices.IndexFunc(s.lingering, func(t *Task) bool { return t.ID == e.Task }); {
	case i < 0:
		s.emit(&msg.Cancelled{Proc: e.Proc, Request: e.Request, Outcome: model.CancelAlreadyDone})
	case e.Force: // it has ignored an earlier cancel
		s.lingering[i].cancellation().ask(e)
		s.lingering[i].stop(true)
	default:
		s.emit(&msg.Cancelled{Proc: e.Proc, Request: e.Request, Outcome: model.CancelUnreachable})
	}
}

// cancelFor cancels the task as a process has asked.
func (t *Task) cancelFor(e *Cancel) {
	if e.Why != nil {
		t.cancel(e.Why, false, true)
		return
	}
	c := t.cancellation()
	c.Alone, c.Closed = !e.Recursive, false
	c.ask(e)
	t.cancel(model.Fail(model.CodeCancelled, "it was cancelled"), e.Force, e.Recursive)
}

// calls returns the unfinished tasks whose sequence numbers are in the spans of e.Calls. It walks the
// spans or the job's tasks, whichever are fewer.
func (e *Cancel) calls(s *State) (found []*Task) {
	n := 0
	for _, span := range e.Calls {
		n += int(span.To - min(span.From, span.To))
	}
	if n > s.tasks.n {
		for t := range s.Tasks {
			has := func(span msg.Span) bool { return span.From <= t.ID.Seq() && t.ID.Seq() < span.To }
			if t.ID.Proc() == e.Proc && slices.ContainsFunc(e.Calls, has) {
				found = append(found, t)
			}
		}
		return found
	}
	for _, span := range e.Calls {
		for seq := span.From; seq < span.To; seq++ {
			if t := s.Task(model.NewTaskID(s.ID, e.Proc, seq)); t != nil {
				found = append(found, t)
			}
		}
	}
	return found
}

// cancel fails the task with why at once if no executor has it. Otherwise it tells the executor to stop
// the task, which is settled when that reports.
func (t *Task) cancel(why *model.Failure, force, recursive bool) {
	if t.Settled {
		return
	}
	if recursive {
		t.cancelChildren(why, force)
	}
	if t.At == "" {
		t.fail(why)
		t.answerCancels(model.CancelNeverStarted)
		return
	}
	if c := t.cancellation(); len(why.Causes) > 0 {
		c.Why = why
	}
	t.job.emit(&Stop{Peer: t.At, StopTask: msg.StopTask{Task: t.ID, Award: t.Award, Force: force}, Grace: true})
}

func (t *Task) cancelChildren(why *model.Failure, force bool) {
	for _, k := range t.children() {
		k.cancel(why, force, true)
	}
}

// abandonChildren cancels the children whose results nobody can get after a failed attempt.
func (t *Task) abandonChildren(why *model.Failure) {
	if !t.role().sharesFailure() {
		return
	}
	for _, k := range t.children() {
		if !k.Settled && k.role().sharesFailure() {
			k.abandonChildren(why)
			k.cancel(why, false, false)
		}
	}
}

// stop tells the task's executor, if it has one, to end the attempt.
func (t *Task) stop(force bool) {
	if t.At != "" {
		t.job.emit(&Stop{Peer: t.At, StopTask: msg.StopTask{Task: t.ID, Award: t.Award, Force: force}})
	}
}

// stopped handles the end of an attempt whose task was cancelled or is settled already. It settles the
// task if need be, and answers those who asked to cancel it.
func (t *Task) stopped(r *msg.TaskResult) {
	switch {
	case r.Status == model.StatusNotStarted, r.Status == model.StatusCancelled && r.Cancel == model.CancelNeverStarted:
		t.cancelled("cancelled before it ran", model.CancelNeverStarted)
	case r.Failure != nil && r.Failure.Code == model.CodeCancelled:
		t.cancelled(r.Failure.Message, model.CancelStopped)
	case r.Failure != nil:
		t.cancelled("cancelled; "+r.Failure.Message, model.CancelStopped)
	default:
		t.cancelled("cancelled while it ran", model.CancelStopped)
	}
}

func (e *Overdue) apply(s *State) {
	if t := s.Awarded(e.Task, e.Award); t != nil && t.Cancel != nil {
		t.cancelled("it was cancelled; it ignores its context and still runs, "+
			"its result will be discarded (Force ends its process)", model.CancelUnreachable)
	}
}

// cancelled settles a cancelled task, and answers the requests to cancel it with outcome. The task fails
// with the reason that the program gave, or else with the message how.
func (t *Task) cancelled(how string, outcome model.CancelOutcome) {
	if !t.Settled {
		why := cmp.Or(t.Cancel.Why, model.Fail(model.CodeCancelled, "%s", how))
		if t.options().Method != nil && outcome != model.CancelNeverStarted {
			t.cancelledInActor(why)
		} else {
			t.fail(why)
		}
	}
	t.answerCancels(outcome)
}

// cancelledInActor settles a call that had begun. Its failure names the actor, whose state it may have changed.
func (t *Task) cancelledInActor(why *model.Failure) {
	if !t.Cancel.Alone && !t.Cancel.Closed {
		t.cancelChildren(why, false) // it may have submitted some before it heard of the cancel
	}
	f := t.attribute(why)
	if a := t.actor; a != nil {
		f.Actor, f.Peer, f.PID = a.ID.String(), a.Peer, a.PID
	}
	t.failWith(msg.Fail(f))
}

// answerCancels tells everybody who has asked to cancel the task what became of it.
func (t *Task) answerCancels(outcome model.CancelOutcome) {
	if t.Cancel == nil {
		return
	}
	if outcome == model.CancelNeverStarted && t.Attempt > 0 {
		outcome = model.CancelStopped // an earlier attempt did start
	}
	for _, a := range t.Cancel.Asked {
		a.Outcome = outcome
		t.job.emit(&Cancelled{t, a})
	}
	t.Cancel.Asked = nil
}
