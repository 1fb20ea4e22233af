package job

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// A checkpoint comes in the entry that ends a call, so the call's award fences it, and the job has either
// both or neither. That is why an interrupted call can be sent again.
//
// A checkpoint with refs in it may depend on bytes that only the actor's peer has. So may a call's result,
// which could not be made again. Such a report waits in Actor.Unsafe with the ends of all later calls,
// until the owner has had those bytes copied and appends Secure. If the incarnation ends first, all of
// that is dropped, and the calls run again from the checkpoint before.

// How often a call is sent again after its actor's process has crashed, or its peer was lost, while it ran.
const (
	MaxCallCrashes = 4
	maxCallLosses  = 15
)

// Checkpoint is a saved state of an actor.
type Checkpoint struct {
	// Value is the encoded state. It is always inline.
	Value msg.Value

	// Refs are the objects to which the state refers. Each has one of its TaskPins from this
	// checkpoint, until the checkpoint is dropped.
	Refs []model.ObjectID

	// Saved is when the owner got the checkpoint, in Unix nanoseconds.
	Saved int64
}

// Report is a checkpoint, the end of a call, or both, as an incarnation has reported them.
type Report struct {
	Checkpoint *Checkpoint
	// Call is the result of the call that has ended. It, or Checkpoint, is nil if the report has none.
	Call *msg.TaskResult

	// Pins are the refs inside the call's results. They are pinned while the report waits in
	// Actor.Unsafe.
	Pins []model.ObjectID

	// Last says that the incarnation takes no more calls. Its later reports do not count.
	Last bool

	// Broken says that the actor's state could not be saved, so the next incarnation starts from
	// the checkpoint before. It implies Last.
	Broken bool
}

// Secure is the entry that applies an actor's oldest waiting reports (see Actor.NextToSecure). The owner
// appends it once the objects that they depend on would outlive the actor's peer.
type Secure struct{ Actor model.TaskID }

// Checkpointed is the result that says that an actor's checkpoint has changed, or that new reports are
// at the front of Actor.Unsafe. It comes before the answers that depend on it.
type Checkpointed struct{ *Actor }

// Saves reports whether the actor has the option Checkpoint, or is a proxy that has sent a checkpoint: see
// Visiting. It is false for nil.
func (a *Actor) Saves() bool { return a != nil && (a.Options().Checkpoint || a.Checkpoint != nil) }

// resendable reports whether an interrupted call can go to the actor's next incarnation, and count once. A
// proxy can have only a call with a result answered again.
func (t *Task) resendable() bool {
	o := t.options()
	return t.actor.Saves() && (!t.actor.Options().IsProxy() || !o.Generator && o.NumReturns != 0)
}

// Bytes is the size of a checkpoint, with that of the values whose refs it has.
func (c *Checkpoint) Bytes(s *State) uint64 {
	size := uint64(len(c.Value.Bytes))
	for _, id := range c.Refs {
		if o := s.Object(id); o != nil {
			size += o.Value.Size
		}
	}
	return size
}

// newCheckpoint makes a checkpoint of a reported state, and pins the refs in it. It returns nil if the
// value is not inline, as when the state could not be saved.
func (s *State) newCheckpoint(out *msg.Outcome, saved int64) *Checkpoint {
	if out.Value.Kind != msg.Inline {
		return nil
	}
	return &Checkpoint{Value: out.Value, Refs: s.pin(out.Nested), Saved: saved}
}

func (s *State) dropCheckpoint(c *Checkpoint) {
	if c != nil {
		s.unpin(c.Refs)
	}
}

// savingActor returns the actor with checkpoints whose living incarnation has reported the end of a call, or nil.
func (t *Task) savingActor(e *End) *Actor {
	if t.options().Method == nil || e.Status == model.StatusNotStarted || e.Status == model.StatusDied {
		return nil
	}
	a := t.job.actors[actorOf(t.Pins)]
	if !a.Saves() || !a.Alive() || a.creation.At != e.Peer {
		return nil
	}
	return a
}

// callEnded turns the end of a call, and the checkpoint that may come with it, into a Report. That is
// applied at once if it can be, and otherwise waits in Unsafe.
func (a *Actor) callEnded(t *Task, e *End) {
	s := a.job
	r := Report{Call: &msg.TaskResult{Task: e.Task, Award: e.Award, Status: e.Status, Cancel: e.Cancel}}
	var state *msg.Outcome
	r.Call.Outcomes, state = msg.CutCheckpoint(e.Outcomes)
	if state != nil {
		r.Checkpoint = s.newCheckpoint(state, e.Time)
		r.Last, r.Broken = r.Checkpoint == nil, r.Checkpoint == nil
	}
	if r.Broken {
		s.discard(e.Peer, t.ID, r.Call.Outcomes...)
		r.Call.Status, r.Call.Outcomes = model.StatusFailed, []msg.Outcome{{Value: state.Value}}
	}
	if a.takeNow(&r) {
		return
	}
	r.Call.Outcomes = slices.Clone(r.Call.Outcomes)
	for i := range r.Call.Outcomes {
		r.Pins = append(r.Pins, s.pin(r.Call.Outcomes[i].Nested)...)
	}
	t.Unsafe = true
	a.takeLater(&r)
}

// saved takes a checkpoint that the actor has sent by itself, and not with the end of a call.
func (a *Actor) saved(e *Yield) {
	if a.Death != nil || a.Dying {
		return
	}
	if a.Options().IsProxy() && len(e.Outcome.Value.Bytes) == 0 { // It has no visitor any more.
		a.Checkpoint = nil
		return
	}
	r := Report{Checkpoint: a.job.newCheckpoint(&e.Outcome, e.Time), Last: e.Outcome.Index == model.LastCheckpointIndex}
	if !a.takeNow(&r) {
		a.takeLater(&r)
	}
}

// takeNow applies a report at once if it need not wait in Unsafe, and reports whether it did. If
// the actor saves at intervals (CheckpointEvery), its calls do not wait behind earlier reports.
func (a *Actor) takeNow(r *Report) bool {
	everyCall := a.Options().CheckpointEvery == 0
	behindOthers := len(a.Unsafe) > 0 && (r.Call == nil || everyCall)
	needsBytes := func(out msg.Outcome) bool { return out.Value.Kind == msg.Stored || len(out.Nested) > 0 }
	resultsWait := everyCall && r.Call != nil && slices.ContainsFunc(r.Call.Outcomes, needsBytes)
	if behindOthers || resultsWait || r.Checkpoint != nil && len(r.Checkpoint.Refs) > 0 {
		return false
	}
	a.take(r)
	return true
}

// takeLater queues a report. The queue keeps two checkpoints: the one that is being copied, and the latest.
// The calls between them share the latest, which is moved to the first of them.
func (a *Actor) takeLater(r *Report) {
	n := len(a.Unsafe)
	if n > 0 && a.Unsafe[n-1].Last { // What follows the last report does not count.
		a.drop(r)
		return
	}
	if i := a.secondUnsafe(); i < n && r.Checkpoint != nil {
		a.job.dropCheckpoint(a.Unsafe[i].Checkpoint)
		a.Unsafe[i].Checkpoint, r.Checkpoint = r.Checkpoint, nil
	}
	if r.Checkpoint != nil || r.Call != nil || r.Last {
		a.Unsafe = append(a.Unsafe, *r)
	}
	if n == 0 {
		a.job.emit(Checkpointed{a})
	}
}

// secondUnsafe is the index of the second unsafe report with a checkpoint, or the number of reports.
func (a *Actor) secondUnsafe() int {
	for i := 1; i < len(a.Unsafe); i++ {
		if a.Unsafe[i].Checkpoint != nil {
			return i
		}
	}
	return len(a.Unsafe)
}

// NextToSecure returns the reports that the next Secure entry applies: those in Unsafe before the next
// later one with a checkpoint.
func (a *Actor) NextToSecure() []Report {
	return a.Unsafe[:a.secondUnsafe()]
}

// Refs lists the refs inside a report's checkpoint and results.
func (r *Report) Refs() []model.ObjectID {
	if r.Checkpoint == nil {
		return r.Pins
	}
	return slices.Concat(r.Checkpoint.Refs, r.Pins)
}

// LargeResults lists the results that are in the store of the actor's peer, without their holders.
func (r *Report) LargeResults() (results []msg.Source) {
	if r.Call == nil {
		return nil
	}
	for i := range r.Call.Outcomes {
		out := &r.Call.Outcomes[i]
		id := r.Call.Task.Object(out.Index)
		if out.Value.Kind == msg.Stored && out.Value.Store == id {
			results = append(results, msg.Source{Object: id, Size: out.Value.Size, Format: out.Value.Format})
		}
	}
	return results
}

func (e *Secure) apply(s *State) {
	a := s.actors[e.Actor]
	if a == nil {
		return
	}
	n := a.secondUnsafe()
	safe := a.Unsafe[:n]
	a.Unsafe = append([]Report(nil), a.Unsafe[n:]...)
	for i := range safe {
		a.take(&safe[i])
		s.unpin(safe[i].Pins)
	}
	if n > 0 && safe[0].Checkpoint == nil && len(a.Unsafe) > 0 { // No checkpoint has announced the next reports.
		s.emit(Checkpointed{a})
	}
}

// take applies a report: its checkpoint becomes the actor's, and its call ends.
func (a *Actor) take(r *Report) {
	s := a.job
	if r.Checkpoint != nil {
		s.dropCheckpoint(a.Checkpoint)
		a.Checkpoint = r.Checkpoint
		s.emit(Checkpointed{a})
	}
	if r.Call != nil {
		end := End{Peer: a.Peer, TaskResult: *r.Call}
		if t := s.Awarded(end.Task, end.Award); t != nil {
			t.ended(&end)
		} else {
			s.discard(end.Peer, end.Task, end.Outcomes...)
		}
	}
	if r.Last {
		a.retire(r.Broken)
	}
}

// retire ends an incarnation without counting a restart. One whose peer drains stays until that peer has
// left if it could not start elsewhere yet, because its bundle or its job's owner is there too.
func (a *Actor) retire(broken bool) {
	a.Retired = true
	switch {
	case broken:
		a.restart("its state could not be saved")
	case a.Upgrade != nil:
		a.restart("it moves to new code")
	case a.creation.At != a.job.Owner && a.creation.options().Group == nil:
		a.restart("its peer is leaving")
	}
}

// drop forgets a report that will never count.
func (a *Actor) drop(r *Report) {
	s := a.job
	s.dropCheckpoint(r.Checkpoint)
	s.unpin(r.Pins)
	if r.Call == nil {
		return
	}
	s.discard(a.Peer, r.Call.Task, r.Call.Outcomes...)
	if t := s.Awarded(r.Call.Task, r.Call.Award); t != nil && t.Settled { // No other report of it will come.
		t.ended(&End{Peer: a.Peer, TaskResult: msg.TaskResult{Status: model.StatusCancelled}})
	}
}

// takeUnsafe applies the reports that wait in Unsafe without their copies, because no incarnation will follow.
func (a *Actor) takeUnsafe() {
	for len(a.Unsafe) > 0 {
		(&Secure{a.ID}).apply(a.job)
	}
}

// dropUnsafe drops the reports that still wait in Unsafe, because their incarnation has ended.
func (a *Actor) dropUnsafe() {
	for i := range a.Unsafe {
		a.drop(&a.Unsafe[i])
	}
	a.Unsafe = nil
}

// resend has an interrupted call run again in the next incarnation. The call fails instead if too
// many incarnations have ended while they ran it. One that had ended already, and only waited for a
// checkpoint, is not counted.
func (t *Task) resend(why *model.Failure, hadEnded bool) {
	a := t.actor
	used, limit := &t.Crashes, max(MaxCallCrashes, t.options().MaxRetries)
	if a.Crash.Code == model.CodePeerDied {
		used, limit = &t.Kills, maxCallLosses
	}
	switch {
	case (hadEnded || a.Retired || a.Dying) && !a.Options().IsProxy(): // A proxy must see that it is a new attempt.
		t.recovery().dropAttempt(t)
		t.job.emit(Retry{Task: t})
	case within(*used, limit):
		t.retry(msg.Fail(why), used, 0, 0)
	default:
		t.fail(a.Unavailable("it continues without this call, in which it has ended " + msg.Many(limit+1, "time")))
	}
}

// notRestored handles an incarnation that could not load its checkpoint. The waiting calls fail with
// why. The checkpoint stays, and the failure counts as a crash of the actor.
func (a *Actor) notRestored(why msg.Value) {
	for _, t := range a.Calls() {
		t.failWith(why)
	}
	a.crashed(model.Fail(model.CodeWorkerCrashed, "its checkpoint could not be restored"))
}

// crashedInRestore charges the waiting calls with a crash of an incarnation that was loading the checkpoint. They
// would wait for ever if every one crashes.
func (a *Actor) crashedInRestore() {
	for _, t := range a.Calls() {
		t.Crashes++
		if !within(t.Crashes-1, MaxCallCrashes) {
			t.fail(a.Unavailable("its process ends whenever it loads the checkpoint, which stays"))
		}
	}
}

// pinWeight is the weight of what the actor's checkpoints and unsafe reports pin: see checkRefs.
func (a *Actor) pinWeight() (sum uint64) {
	if a.Checkpoint != nil {
		sum = weight(a.Checkpoint.Refs...)
	}
	for i := range a.Unsafe {
		sum += weight(a.Unsafe[i].Pins...)
		if c := a.Unsafe[i].Checkpoint; c != nil {
			sum += weight(c.Refs...)
		}
	}
	return sum
}
