package job

import (
	"fmt"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

// How a task is tried again after the memory guard killed it.
const (
	MaxKills       = 15
	killBackoff    = 200 * time.Millisecond
	killBackoffMax = 20 * time.Second
)

// termShift puts the term into the high bits of an award. An owner may give a task away and die
// before that entry is committed; the next owner must not use the same award.
const termShift = 20

// placing finds a task that needs an executor.
func (s *State) placing(id raygo.TaskID) *Task {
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

func (s *State) addGiven(t *Task) {
	t.slot = int32(len(s.given))
	s.given = append(s.given, t)
}

// takeBack notes that the task's executor has it no more.
func (t *Task) takeBack() {
	s := t.job
	if last := pop(&s.given); last != t {
		s.given[t.slot], last.slot = last, t.slot
	}
	if t.At = ""; t.Settled {
		s.lingering = without(s.lingering, t)
	}
	s.emit(Left{t})
}

// Assignment fills in what the executor of a task that was just given needs to know.
func (t *Task) Assignment(a *msg.Assigned) {
	*a = msg.Assigned{
		Task: t.ID, Parent: t.Parent, Attempt: t.Attempt, Award: t.Award, Depth: t.Depth, Args: t.Args,
		Created: t.Created,
	}
	for o := range t.Arguments {
		a.Values = append(a.Values, msg.Resolved{ID: o.ID, Value: o.Value})
		if b := o.Bytes(); b != nil && (t.At != t.job.Owner || !b.onlyAtOwner()) {
			a.Sources = append(a.Sources, b.Source())
		}
	}
	switch st := t.stream; {
	case t.Regen:
		a.Stream, a.Taken = true, raygo.StreamIndex
	case st != nil:
		a.Stream, a.Taken = true, st.credit()
		if !st.Fixed && !t.Redo {
			a.From = st.Produced
		}
	}
}

// Awarded finds the task that an executor has under an award. Every report passes this check, and
// all that is stale ends here (law 2).
func (s *State) Awarded(id raygo.TaskID, award uint32) *Task {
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
	s.from = e.Peer
	if t := s.Awarded(e.Task, e.Award); t != nil && t.At == e.Peer {
		t.ended(e)
		return
	}
	s.discard(e.Task, e.Outcomes...)
}

// ended settles the task as its executor reports, or has it tried again.
func (t *Task) ended(e *End) {
	t.job.from = e.Peer
	t.takeBack()
	switch {
	case t.Settled || t.Cancel != nil:
		t.job.discard(t.ID, e.Outcomes...)
		t.stopped(&e.TaskResult)
	case e.Status == raygo.StatusOK:
		t.succeed(e.Outcomes)
	case e.Status == raygo.StatusNotStarted, e.Status == raygo.StatusCancelled:
		t.job.emit(Retry{Task: t})
	case e.Status == raygo.StatusDied:
		t.died(e)
	default:
		t.raised(&e.TaskResult)
	}
}

func (t *Task) succeed(outs []msg.Outcome) {
	s := t.job
	if f := t.mismatch(outs); f != nil {
		s.discard(t.ID, outs...)
		t.fail(f)
		return
	}
	stored := t.stream != nil
	for i := range outs {
		stored = stored || outs[i].Value.Kind == msg.Stored
	}
	if stored {
		s.remember(t, false)
	}
	t.settle(msg.Value{})
	t.leaveTree()
	s.Finished++
	switch {
	case t.Regen:
		t.endRegen(msg.Value{})
	case t.stream != nil:
		t.stream.end(msg.Value{})
	default:
		t.deliver(outs)
	}
}

// deliver gives the task's results their values. Parts come first, so that they exist when their
// composite is announced.
func (t *Task) deliver(outs []msg.Outcome) {
	s := t.job
	if t.options().Memoize && len(outs) == 1 && len(outs[0].Nested) == 0 {
		s.emit(&msg.MemoKeep{Task: t.ID, Value: outs[0].Value})
	}
	for i := len(outs) - 1; i >= 0; i-- {
		id, v, nested := t.ID.Object(uint32(i)), outs[i].Value, slices.Clip(outs[i].Nested)
		if i > 0 && s.Object(t.ID.Object(0)) != nil && s.Object(id) == nil {
			s.newObject(id, t.Number) // the composite will contain it
		}
		if v.Kind == msg.Composite {
			for k := range v.Parts {
				nested = append(nested, t.ID.Object(k+1))
			}
		} else {
			v = msg.Sound(id, v)
		}
		s.resolve(id, v, nested)
	}
}

// mismatch is the failure of a report that lacks one value for each result, in order.
func (t *Task) mismatch(outs []msg.Outcome) *raygo.Failure {
	if t.stream != nil || t.Regen {
		return nil
	}
	want, parts, got := t.options().NumReturns, t.options().Parts(), len(outs)
	if parts > 0 || got > 1 {
		got-- // the composite itself
	}
	ok := got == want
	for i := range outs {
		v := &outs[i].Value
		ok = ok && int(outs[i].Index) == i && (v.Kind != msg.Composite || i == 0 && parts > 0 && int(v.Parts) == parts)
	}
	if ok {
		return nil
	}
	return &raygo.Failure{
		Code: raygo.CodeCountMismatch, Want: want, Got: got,
		Message: "the worker sent other results than NumReturns says",
	}
}

func (e *Reuse) apply(s *State) {
	t := s.placing(e.Task)
	if t == nil {
		return
	}
	var nested []raygo.ObjectID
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
	s.resolve(t.ID.Object(0), e.Value, nested)
}

// within reports whether a limit allows one more try. A negative limit allows any number.
func within(used uint32, limit int) bool { return limit < 0 || int(used) < limit }

// raised handles a failure of the program's own.
func (t *Task) raised(r *msg.TaskResult) {
	if len(r.Outcomes) == 0 {
		t.fail(raygo.Fail(raygo.CodeWorkerCrashed, "its worker reported a failure without saying which"))
		return
	}
	v := msg.Sound(t.ID.Object(0), r.Outcomes[0].Value)
	if v.Kind != msg.Failed {
		t.job.discard(t.ID, r.Outcomes...)
		v = failure(raygo.CodeRefused, "its worker reported a failure and a value")
	}
	if o := t.options(); r.Status == raygo.StatusRetry && within(t.Errors, o.MaxRetries) {
		t.retry(v, &t.Errors, o.RetryBase, o.RetryMax)
		return
	}
	t.failWith(v)
}

// died handles an attempt that failed by no fault of the program's.
func (t *Task) died(e *End) {
	f, o := e.Failure, t.options()
	if f == nil {
		f = raygo.Fail(raygo.CodeWorkerCrashed, "peer %s reported its end without saying why", e.Peer)
	}
	crashed := f.Code == raygo.CodeWorkerCrashed || f.Code == raygo.CodePeerDied || f.Code == raygo.CodeObjectLost
	switch {
	case len(e.Missing) > 0:
		t.missed(e.Missing, e.Denied, f)
	case f.Code == raygo.CodeStoreFull && e.Elsewhere && t.Fetches < MaxFetches:
		t.Fetches++
		t.job.emit(Retry{t, FetchBackoff, FetchBackoffMax, t.Fetches})
	case f.Code == raygo.CodeOutOfMemory && (o.MaxRetries < 0 || o.MaxRetries > 0 && t.Kills < MaxKills):
		t.retry(msg.Fail(f), &t.Kills, killBackoff, killBackoffMax)
	case crashed && f.Code.Retriable() && within(t.Crashes, o.MaxRetries):
		t.retry(msg.Fail(f), &t.Crashes, o.RetryBase, o.RetryMax)
	case f.Code == raygo.CodeTaskTimeout && o.RetryExceptions && within(t.Errors, o.MaxRetries):
		t.retry(msg.Fail(f), &t.Errors, o.RetryBase, o.RetryMax)
	case f.Code.Retriable():
		last := *f
		last.Message = fmt.Sprintf("after %s: %s", msg.Many(int(t.Attempt)+1, "attempt"), f.Message)
		t.fail(&last)
	default:
		t.fail(f)
	}
}

// retry counts a failed attempt against a budget and begins the next one. The children of the failed
// attempt are cancelled, since nobody can get their results.
func (t *Task) retry(v msg.Value, used *uint32, base, most time.Duration) {
	if v.Failure != nil {
		v.Failure = t.blame(v.Failure)
	}
	t.attemptOver(v)
	if t.child != nil {
		why := raygo.Fail(raygo.CodeCancelled, "attempt %d of its parent %s failed", t.Attempt, t.Class().Function)
		t.cancelChildren(why, false)
	}
	if st := t.stream; st != nil && st.Fixed {
		st.dropHeld()
	}
	*used++
	t.Attempt++
	t.job.emit(Retry{t, base, most, *used})
}
