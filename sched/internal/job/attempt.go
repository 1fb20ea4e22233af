package job

import (
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// How a task is tried again after the memory guard killed it.
const (
	MaxKills       = 15
	killBackoff    = 200 * time.Millisecond
	killBackoffMax = 20 * time.Second
)

// Up to so many arguments, or bytes in one, repeating a value costs less than noticing the repeat.
const (
	fewArguments = 8
	fewBytes     = 64
)

// termShift puts the owner's term into the high bits of an award. An owner may give a task to an
// executor and die before that entry is committed, and the next owner must not use the same award.
const termShift = 20

// placing returns the task with that ID if it is ready and has no executor, and otherwise nil.
func (s *State) placing(id model.TaskID) *Task {
	if t := s.Task(id); t != nil && t.Phase() == Placing {
		return t
	}
	return nil
}

func (e *Give) apply(s *State) {
	t := s.placing(e.Task)
	if t == nil || e.Peer == "" {
		return
	}
	if first := uint32(s.Term << termShift); s.Term > 0 && t.Award>>termShift != first>>termShift {
		t.Award = first
	}
	t.Award++
	t.At, t.Reached = e.Peer, 0
	s.addGiven(t)
}

// addGiven lists a task in State.given. Its At must be set.
func (s *State) addGiven(t *Task) {
	t.slot = int32(len(s.given))
	s.given = append(s.given, t)
}

// takeBack notes that no executor has the task any more, so later reports of its award are ignored.
func (t *Task) takeBack() {
	s := t.job
	last := pop(&s.given)
	if last != t {
		s.given[t.slot] = last
		last.slot = t.slot
	}
	t.At, t.Unsafe = "", false
	if t.Settled {
		s.lingering = without(s.lingering, t)
	}
	s.emit(Left{t})
}

// Assignment fills in what the executor of a task that was just given needs to know.
func (t *Task) Assignment(a *msg.Assigned) {
	*a = msg.Assigned{
		Task: t.ID, Parent: t.Parent, Attempt: t.Attempt, Award: t.Award, Depth: t.Depth, Args: t.Args,
		Created: t.Created, Rerun: t.Rebuilt,
	}
	if limit := t.options().MaxRetries; t.Attempt > 0 {
		a.LastError, a.LastCrash = !within(t.Errors, limit), !within(t.Crashes, limit)
	}
	var sent map[*Object]bool // A call may have one ref many times, and needs its bytes once.
	if len(t.Deps) > fewArguments {
		sent = map[*Object]bool{}
	}
	for o := range t.Arguments {
		if sent[o] {
			continue
		}
		if sent != nil && len(o.Value.Bytes) > fewBytes {
			sent[o] = true
		}
		a.Values = append(a.Values, msg.Resolved{ID: o.ID, Value: o.Value})
		if b := o.Bytes(); b != nil && (t.At != t.job.Owner || !b.onlyAtOwner()) {
			a.Sources = append(a.Sources, b.Source())
		}
	}
	if t.options().Actor != nil && t.actor.Checkpoint != nil {
		id := t.ID.Object(model.CheckpointIndex)
		a.Values = append(a.Values, msg.Resolved{ID: id, Value: t.actor.Checkpoint.Value})
	}
	if t.IsOnTrial() && t.actor.Upgrade != nil {
		a.Args = t.actor.Upgrade.Args
		mark := msg.Resolved{ID: t.ID.Object(model.LastCheckpointIndex), Value: msg.Value{Kind: msg.Inline}}
		a.Values = append(a.Values, mark) // It tells the worker that it may still refuse the state.
	}
	t.recovery().startAt(t, a)
}

// Awarded returns the task if an executor has it under that award, even if it is settled, and otherwise
// nil. Every report of an executor passes this check, so stale ones change nothing (invariant 2).
func (s *State) Awarded(id model.TaskID, award uint32) *Task {
	if t := s.Task(id); t != nil && t.At != "" && t.Award == award {
		return t
	}
	for _, t := range s.lingering {
		if t.ID == id && t.Award == award {
			return t
		}
	}
	return nil
}

func (e *End) apply(s *State) {
	t := s.Awarded(e.Task, e.Award)
	if t == nil || t.At != e.Peer || t.Unsafe {
		s.discard(e.Peer, e.Task, e.Outcomes...)
	} else if a := t.savingActor(e); a != nil {
		a.callEnded(t, e)
	} else {
		t.ended(e)
	}
}

// ended settles the task as its executor reports, or has it tried again.
func (t *Task) ended(e *End) {
	t.takeBack()
	if t.Settled || t.Cancel != nil {
		t.job.discard(e.Peer, t.ID, e.Outcomes...)
		t.stopped(&e.TaskResult)
		return
	}
	t.role().ended(t, e)
}

// reported settles the task or has it tried again, by the status that its executor has reported.
func (t *Task) reported(e *End) {
	switch e.Status {
	case model.StatusOK:
		t.succeed(e.Peer, e.Outcomes)
	case model.StatusNotStarted, model.StatusCancelled:
		t.job.emit(Retry{Task: t})
	case model.StatusDied:
		t.died(e)
	default:
		t.raised(e)
	}
}

// succeed settles a task with the results that the peer from has reported. If they are not what its
// class promises, the task fails instead.
func (t *Task) succeed(from string, outs []msg.Outcome) {
	s, results := t.job, t.results()
	if f := results.check(t, outs); f != nil {
		s.discard(from, t.ID, outs...)
		t.fail(f)
		return
	}
	t.recovery().keepLineage(t, outs, msg.Value{})
	t.settle(msg.Value{})
	t.leaveTree()
	t.countEnd(&s.Finished)
	results.finish(t, from, outs)
}

func (e *Yield) apply(s *State) {
	if e.Peer == "" {
		s.restoreDigest(e)
	}
	t, item := s.Awarded(e.Task, e.Award), e.Outcome
	if t == nil || t.At != e.Peer || t.Settled {
		s.discard(e.Peer, e.Task, item)
		return
	}
	if o := t.options().Actor; item.IsCheckpoint() && o != nil && (o.Checkpoint || o.IsProxy()) {
		s.extended = true
		t.actor.saved(e)
		return
	}
	t.Reached = item.Index + 1
	if e.PID != 0 && t.actor != nil {
		t.actor.PID = e.PID
	}
	item.Value = msg.Sound(t.ID.Object(item.Index), item.Value)
	t.takeItem(e, item)
}

func (e *Reuse) apply(s *State) {
	t := s.placing(e.Task)
	if t == nil {
		return
	}
	var nested []model.ObjectID
	if e.Value.Kind != msg.Inline {
		o := s.Object(e.Value.Store)
		if e.Value.Kind != msg.Stored || o == nil || o.Value.Kind != msg.Stored {
			s.emit(Ready{t})
			return
		}
		nested = append(nested, o.ID)
	}
	t.settle(msg.Value{})
	t.leaveTree()
	s.Finished++
	s.resolve(s.Owner, t.ID.Object(0), e.Value, nested)
}

// within reports whether a limit allows one more try. A negative limit allows any number.
func within(used uint32, limit int) bool { return limit < 0 || int(used) < limit }

// raised handles an attempt in which the program's own code failed. The task is retried if the worker
// allows that and retries are left, and otherwise fails with the reported error.
func (t *Task) raised(r *End) {
	if len(r.Outcomes) == 0 {
		t.fail(model.Fail(model.CodeWorkerCrashed, "its worker reported a failure without saying which"))
		return
	}
	v := msg.Sound(t.ID.Object(0), r.Outcomes[0].Value)
	if v.Kind != msg.Failed {
		t.job.discard(r.Peer, t.ID, r.Outcomes...)
		v = failure(model.CodeRefused, "its worker reported a failure and a value")
	}
	// The program has ended the attempt itself, and may count on the calls that it has made. See Rules.
	fate := keepChildren
	if t.job.LaterRules == 0 || v.Code == model.CodeCancelled || v.Code == model.CodeTaskTimeout {
		fate = cancelChildren
	}
	if o := t.options(); r.Status == model.StatusRetry && within(t.Errors, o.MaxRetries) {
		t.endInRetry(v, fate, &t.Errors, o.RetryBase, o.RetryMax)
		return
	}
	t.endInFailure(v, fate)
}

// died handles an attempt that failed by no fault of the program's, such as a crash or a failed fetch.
// The task is retried if the limit for that cause allows it, and otherwise fails.
func (t *Task) died(e *End) {
	f, o := e.Failure, t.options()
	if f == nil {
		f = model.Fail(model.CodeWorkerCrashed, "peer %s reported its end without saying why", e.Peer)
	}
	crashed := f.Code == model.CodeWorkerCrashed || f.Code == model.CodePeerDied || f.Code == model.CodeObjectLost
	switch {
	case len(e.Missing) > 0:
		t.fetchFailed(e.Peer, e.Missing, e.Denied, f)
	case f.Code == model.CodeStoreFull && e.Elsewhere && t.Fetches < MaxFetches:
		t.Fetches++
		t.job.emit(Retry{t, FetchBackoff, FetchBackoffMax, t.Fetches})
	case f.Code == model.CodeOutOfMemory && (o.MaxRetries < 0 || o.MaxRetries > 0 && t.Kills < MaxKills):
		t.retry(msg.Fail(f), &t.Kills, killBackoff, killBackoffMax)
	case crashed && f.Code.Retriable() && within(t.Crashes, o.MaxRetries):
		t.retry(msg.Fail(f), &t.Crashes, o.RetryBase, o.RetryMax)
	case f.Code == model.CodeTaskTimeout && o.RetryExceptions && within(t.Errors, o.MaxRetries):
		t.retry(msg.Fail(f), &t.Errors, o.RetryBase, o.RetryMax)
	case f.Code.Retriable():
		last := *f
		last.Message = fmt.Sprintf("after %s: %s", msg.Many(int(t.Attempt)+1, "attempt"), f.Message)
		t.fail(&last)
	default:
		t.fail(f)
	}
}

// retry records an attempt that failed with v, adds one to the counter used, and has the task placed
// again after a backoff between base and most. The children of the failed attempt are cancelled.
func (t *Task) retry(v msg.Value, used *uint32, base, most time.Duration) {
	t.endInRetry(v, cancelChildren, used, base, most)
}

func (t *Task) endInRetry(v msg.Value, fate childrenFate, used *uint32, base, most time.Duration) {
	if v.Failure != nil {
		v.Failure = t.attribute(v.Failure)
	}
	t.attemptOver(v)
	if t.child != nil && fate == cancelChildren {
		why := model.Fail(model.CodeCancelled, "attempt %d of its parent %s failed", t.Attempt, t.Class().Function)
		t.abandonChildren(why)
	}
	t.recovery().dropAttempt(t)
	*used++
	t.Attempt++
	t.job.emit(Retry{t, base, most, *used})
}
