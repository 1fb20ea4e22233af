package raygo

import (
	"bytes"
	"context"
	"encoding"
	"errors"
	"fmt"
	"os"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/sdk/internal/unsaved"
)

// Checkpoint has an actor's state saved in the cluster, so that it outlives its process and its machine. The
// state must be a pointer with MarshalBinary and UnmarshalBinary. Refs and handles in it stay valid if these
// encode them with CBOR or gob. A restart does not run the constructor, and restarts are unlimited unless
// MaxRestarts says otherwise. If the state has a method AfterRestore(context.Context) error, that runs after
// UnmarshalBinary with the context that the constructor would get, to start goroutines or set the process up.
//
// With every = 0 the state is saved with each call: an answered call is never lost, and none changes the state
// twice. Otherwise it is saved that often, and when its peer drains. Either way a call that a crash has
// interrupted is sent again, so its effects outside the actor can happen twice.
//
// A checkpoint is whole, or the call fails. So it fails if the actor has started a goroutine, has changed its
// environment or its folder, or has an unexported field that JSON, gob or CBOR skips and that is not tagged
// raygo:"-". A state with AfterRestore has promised to rebuild all that. With an interval, calls fail for as long as
// checkpoints do, although they run.
func Checkpoint(every time.Duration) Option {
	return actorOption("Checkpoint", func(s *settings) error {
		if every < 0 {
			return fmt.Errorf("Checkpoint: %s: want 0 (with every call) or more", every)
		}
		if state := s.f.state; state.Kind() != reflect.Pointer || !state.Implements(reflect.TypeFor[savable]()) {
			return fmt.Errorf("Checkpoint: the state %s must be a pointer with MarshalBinary and UnmarshalBinary",
				state)
		}
		actor := s.actorOptions()
		actor.Checkpoint, actor.CheckpointEvery = true, every
		return nil
	})
}

// ReadOnly says that a method does not change its actor's state, so no checkpoint is saved for it.
func ReadOnly() Option {
	return func(s *settings) error {
		if s.f.role != roleMethod {
			return fmt.Errorf("ReadOnly is an option of an actor's method, and %s is %s", s.f.name, s.f.role)
		}
		s.wire.Method = &model.MethodOptions{ReadOnly: true}
		return nil
	}
}

// settleCheckpoint makes restarts unlimited for an actor with checkpoints, unless MaxRestarts was
// given. It refuses Checkpoint(0) for an actor that runs several calls at once.
func (s *settings) settleCheckpoint() error {
	actor := s.wire.Actor
	if actor.Checkpoint && !s.restartsGiven {
		s.wire.MaxRetries = -1
	}
	if actor.Checkpoint && actor.CheckpointEvery == 0 && actor.Concurrency > 1 {
		return errors.New("Checkpoint(0) and MaxConcurrency: the state cannot be saved after one call while others " +
			"are changing it: run one call at a time, or give Checkpoint an interval")
	}
	return nil
}

// GobEncode is MarshalCBOR, for an actor's state that is saved with package gob.
func (r Ref[T]) GobEncode() ([]byte, error) { return r.MarshalCBOR() }

// GobDecode reads what GobEncode wrote.
func (r *Ref[T]) GobDecode(b []byte) error { return r.UnmarshalCBOR(b) }

// GobEncode is MarshalCBOR, for an actor's state that is saved with package gob.
func (a Actor[S]) GobEncode() ([]byte, error) { return a.MarshalCBOR() }

// GobDecode reads what GobEncode wrote.
func (a *Actor[S]) GobDecode(b []byte) error { return a.UnmarshalCBOR(b) }

// GobEncode is MarshalCBOR, for an actor's state that is saved with package gob.
func (g *Group) GobEncode() ([]byte, error) { return g.MarshalCBOR() }

// GobDecode reads what GobEncode wrote.
func (g *Group) GobDecode(b []byte) error { return g.UnmarshalCBOR(b) }

type savable interface {
	encoding.BinaryMarshaler
	encoding.BinaryUnmarshaler
}

// restorable is a state that does at a restore what its constructor has done to the process.
type restorable interface {
	AfterRestore(ctx context.Context) error
}

// A checkpoint is one of these bytes, and then the state or the ID of the object that has it.
const (
	stateInline = iota
	stateStored
)

// pauseWait is how long a concurrent actor first holds new calls back, for the running ones to end.
// The checkpoint before a handover waits longPauseWait longer, because it has few tries. So does one that follows a
// try in vain.
const (
	pauseWait     = time.Second
	longPauseWait = 9 * time.Second
)

// saver is what a worker needs to save its actor's state: see internal/ipc/checkpoint.go. Its fields
// that are not atomic are written only by the task goroutine.
type saver struct {
	state savable
	// watch finds what a restore would lose. It is nil if the state has AfterRestore.
	watch *unsaved.Watch
	// eachCall says that the state is saved with the result of each call, and not at intervals.
	eachCall bool
	// asked is the peer's pending request for a checkpoint, such as AskLastCheckpoint. It is 0 if
	// none is due.
	asked   atomic.Uint32
	changed atomic.Bool // a call may have changed the state since the last checkpoint
	// restored says that the state came from a checkpoint, and not from the constructor.
	restored bool
	// retired says that the final checkpoint was taken. The actor then takes no more calls here.
	retired bool
	// extraWait is added to pauseWait. It grows each time that the running calls do not end in
	// time.
	extraWait time.Duration
	// notBefore is when the next checkpoint may hold calls back, after one has done so in vain. s.mu guards it.
	notBefore time.Time
	// waitedInVain says that the running calls have kept the latest checkpoint from being saved.
	waitedInVain bool
	// failure is nil unless the latest periodic checkpoint has failed. Calls then fail too, so that no crash loses more
	// than the interval unnoticed.
	failure atomic.Pointer[failedCheckpoint]
	// called has the methods that have run, in an actor that runs one call at a time.
	called map[*function]bool
}

type failedCheckpoint struct {
	err   error
	since time.Time
}

// noteOutcome records how an attempt to save the state has ended.
func (s *saver) noteOutcome(err error) {
	if err == nil {
		s.failure.Store(nil)
		return
	}
	failure := &failedCheckpoint{err, time.Now()}
	if earlier := s.failure.Load(); earlier != nil {
		failure.since = earlier.since
	}
	s.failure.Store(failure)
}

// resumeCheckpoints notes that the cause of a failure is gone, and makes up for the checkpoint.
func (w *worker) resumeCheckpoints() {
	saver := w.actor.saver
	saver.waitedInVain = false
	if saver.failure.Swap(nil) != nil {
		w.s.mu.Lock()
		defer w.s.mu.Unlock()
		saver.notBefore = time.Time{}
		saver.asked.CompareAndSwap(0, model.AskCheckpoint)
	}
}

// checkpointDue reports whether the peer has asked the worker's actor for a checkpoint.
func (w *worker) checkpointDue() bool {
	if w.actor == nil || w.actor.saver == nil || w.actor.saver.asked.Load() == 0 {
		return false
	}
	return !time.Now().Before(w.actor.saver.notBefore)
}

// handedOver reports whether the worker's actor has saved its last checkpoint. Its calls then run elsewhere.
func (w *worker) handedOver() bool {
	return w.actor != nil && w.actor.saver != nil && w.actor.saver.retired
}

// askCheckpoint notes the peer's request for a checkpoint, and wakes the task goroutine. The
// request comes as a Credit frame for the constructor's task. s.mu is held.
func (w *worker) askCheckpoint(what uint32) {
	w.actor.saver.asked.Store(what)
	if what == model.AskLastCheckpoint {
		w.actor.saver.notBefore = time.Time{}
	}
	if w.wakeup != nil {
		w.wakeup.wake()
	}
}

// noteSaved counts a ref as a part of the checkpoint that is being made, and reports whether there is one.
func (s *attachment) noteSaved(h *handle) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.worker == nil || s.worker.saving == nil {
		return false
	}
	*s.worker.saving = append(*s.worker.saving, h)
	return true
}

// marshal encodes the state, and lists the refs in it.
func (w *worker) marshal(state savable) (b []byte, refs []*handle, err error) {
	collect := func(into *[]*handle) {
		w.s.mu.Lock()
		defer w.s.mu.Unlock()
		w.saving = into
	}
	collect(&refs)
	defer func() {
		collect(nil)
		if p := recover(); p != nil {
			err = newPanicError(p)
		}
	}()
	b, err = state.MarshalBinary()
	return b, refs, err
}

func (w *worker) unmarshal(state savable, b []byte) error {
	defer w.s.decodeRefs()()
	return state.UnmarshalBinary(b)
}

// watchUnsaved notes how the process is before the actor changes it. A simulation has many actors in one.
func (w *worker) watchUnsaved(state reflect.Type) {
	if !state.Implements(reflect.TypeFor[restorable]()) {
		w.actor.saver.watch = unsaved.New(state, w.hosted == nil, func(b []byte) any { return w.loadAnother(state, b) })
	}
}

// loadAnother loads a checkpoint into a further state of a pointer type. It returns nil if that fails.
func (w *worker) loadAnother(t reflect.Type, b []byte) savable {
	defer func() { _ = recover() }() // It may count on a field that a check has left out.
	other, _ := reflect.New(t.Elem()).Interface().(savable)
	if w.unmarshal(other, b) != nil {
		return nil
	}
	return other
}

// marshalWhole is marshal for the actor's state, which fails if a restore would lose something.
func (w *worker) marshalWhole() (b []byte, refs []*handle, err error) {
	saver := w.actor.saver
	b, refs, err = w.marshal(saver.state)
	if saver.watch != nil && err == nil {
		err = saver.watch.Check(saver.state, b)
	}
	return b, refs, err
}

func (w *worker) cannotSave(err error) error {
	return fmt.Errorf("no checkpoint of %s can be saved: %w", w.actor.task.class.class.Options.Actor.Class, err)
}

// checkpoint encodes the actor's state as an outcome. If that fails, the outcome holds the failure.
// A large state is put into the store as the object stored, which the caller releases after sending
// the outcome.
func (w *worker) checkpoint() (out ipc.Outcome, stored Ref[[]byte], err error) {
	creation := w.actor.task
	out.Index = model.CheckpointIndex
	b, refs, err := w.marshalWhole()
	for _, h := range refs {
		out.Nested = append(out.Nested, h.e.id)
	}
	form := byte(stateInline)
	if err == nil && len(b) > w.s.inFrame() {
		stored.h, err = creation.scope.putBytes(creation.ctx, ipc.FormatRaw, b, out.Nested)
	}
	if err != nil {
		err = w.cannotSave(err)
		failure := ipc.Marshal(creation.failure(model.CodeApp, err.Error()))
		out.Value, out.Nested = ipc.Value{Kind: ipc.ValueFailed, Code: model.CodeApp, Bytes: failure}, nil
		return out, stored, err
	}
	if stored.h != nil {
		form, b, out.Nested = stateStored, stored.h.e.id[:], []model.ObjectID{stored.h.e.id}
	}
	out.Value = ipc.Value{Kind: ipc.ValueInline, Format: ipc.FormatRaw, Bytes: append([]byte{form}, b...)}
	return out, stored, nil
}

// addCheckpoint adds the state to the result of a call that needs it. Release stored once that is sent.
func (out *outbound) addCheckpoint() (stored Ref[[]byte]) {
	r := out.r
	if r.actor == nil || r.actor.saver == nil || r.refused != nil {
		return stored
	}
	switch method := r.class.class.Options.Method; {
	case method == nil || method.ReadOnly:
	case r.actor.saver.eachCall:
		var state ipc.Outcome
		state, stored, _ = r.w.checkpoint() // The outcome has the error.
		out.res.Outcomes = append(out.res.Outcomes, state)
	default:
		r.actor.saver.changed.Store(true)
		if err := r.w.checkSavable(r); err != nil && out.res.Status == ipc.StatusOK {
			out.fail(r.failure(model.CodeApp, "the call has run, but "+err.Error()))
		}
	}
	return stored
}

// checkSavable returns why the changes of a call that has just ended will be in no periodic checkpoint, or nil.
func (w *worker) checkSavable(r *running) error {
	saver := r.actor.saver
	failure := saver.failure.Load()
	if r.actor.slots != nil { // Other calls may be changing the state, so only a checkpoint can tell.
		if failure == nil || r.start.Before(failure.since) {
			return nil
		}
		saver.asked.CompareAndSwap(0, model.AskCheckpoint)
		return failure.err
	}
	if failure == nil && saver.called[r.class.f] {
		return nil
	}
	saver.called[r.class.f] = true
	if _, _, err := w.marshalWhole(); err != nil {
		saver.noteOutcome(w.cannotSave(err))
		return w.cannotSave(err)
	}
	w.resumeCheckpoints()
	return nil
}

// sendCheckpoint saves the state between calls. index is CheckpointIndex or LastCheckpointIndex.
func (w *worker) sendCheckpoint(index uint32) error {
	state, stored, err := w.checkpoint()
	defer Release(stored)
	if err != nil && index == model.LastCheckpointIndex { // No call will fail with it, and the Yield ends the process.
		fmt.Fprintf(os.Stderr, "raygo: error: %v; the actor restarts as after a crash\n", err)
	}
	state.Index = index
	creation := w.actor.task
	_ = w.s.out.now(ipc.AppendYield(nil, &ipc.Yield{Task: creation.id, Award: creation.award, Outcome: state}))
	return err
}

// saveAsAsked saves the checkpoint that is due, once no call runs.
func (w *worker) saveAsAsked() {
	a := w.actor
	last := a.saver.asked.Swap(0) == model.AskLastCheckpoint
	resume, err := w.pauseCalls(last)
	defer resume()
	wasInVain := a.saver.waitedInVain
	a.saver.waitedInVain = err != nil
	switch {
	case err != nil:
		w.holdOff(last)
		if wasInVain && !last {
			a.saver.noteOutcome(w.cannotSave(err))
		}
	case last:
		w.s.mu.Lock()
		a.saver.retired, w.queue = true, nil
		w.s.mu.Unlock()
		_ = w.sendCheckpoint(model.LastCheckpointIndex) // It prints the error.
	case a.saver.changed.Swap(false):
		err = w.sendCheckpoint(model.CheckpointIndex)
		a.saver.noteOutcome(err)
	}
	if err != nil {
		a.saver.changed.Store(true)
	}
}

// holdOff lets the calls run that a checkpoint has held back in vain. The running ones may wait for them. A
// last checkpoint is tried again after that.
func (w *worker) holdOff(last bool) {
	saver := w.actor.saver
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	if last {
		saver.asked.Store(model.AskLastCheckpoint)
	}
	wait := pauseWait
	if saver.asked.Load() != model.AskLastCheckpoint {
		wait += saver.extraWait
	}
	saver.notBefore = time.Now().Add(wait)
	time.AfterFunc(wait, func() {
		w.s.mu.Lock()
		if w.wakeup != nil {
			w.wakeup.wake()
		}
		w.s.mu.Unlock()
		w.s.poke() // The task goroutine may be reading, and no frame need come.
	})
}

// pauseCalls waits until no call of a concurrent actor runs. Those may wait for a call that is held back, so
// it gives up after a time that doubles with each failure.
func (w *worker) pauseCalls(last bool) (resume func(), err error) {
	a, taken := w.actor, 0
	resume = func() {
		for range taken {
			<-a.slots
		}
	}
	wait := pauseWait + a.saver.extraWait
	if last || a.saver.waitedInVain {
		wait += longPauseWait
	}
	limit := time.After(wait)
	for taken < cap(a.slots) {
		select {
		case a.slots <- struct{}{}:
			taken++
		case <-limit:
			a.saver.extraWait = min(a.saver.extraWait+wait, model.ActorShutdown)
			return resume, fmt.Errorf("that needs a moment when no call runs, and one has run for over %s: "+
				"split it into shorter calls, or choose a longer interval", wait)
		}
	}
	return resume, nil
}

// hasCheckpoint reports whether a checkpoint came with the constructor of an actor.
func (in *inbound) hasCheckpoint(actor model.TaskID) bool {
	v, err := in.valueOf(actor.Object(model.CheckpointIndex))
	return err == nil && len(v.Bytes) > 0
}

// restorer returns what runs in the place of a constructor that has a checkpoint.
func (in *inbound) restorer() body {
	r := in.r
	v, _ := in.valueOf(r.id.Object(model.CheckpointIndex))
	checkpoint := bytes.Clone(v.Bytes)
	_, unmarked := in.valueOf(r.id.Object(model.LastCheckpointIndex))
	isUpgrade := unmarked == nil
	return func(ctx context.Context, _ *outbound) error {
		if err := r.restore(ctx, checkpoint[0], checkpoint[1:], isUpgrade); err != nil {
			return fmt.Errorf("restore the actor from its checkpoint: %w", err)
		}
		return nil
	}
}

// restore makes the actor's state from a checkpoint. form is stateInline if b is the encoded state,
// and stateStored if b is the ID of an object that has it.
func (r *running) restore(ctx context.Context, form byte, b []byte, isUpgrade bool) (err error) {
	if form == stateStored {
		stored := Ref[[]byte]{h: r.w.s.intern(model.ObjectID(b))}
		defer Release(stored)
		b, err = Get(ctx, stored)
		if err != nil {
			return err
		}
	}
	holder := reflect.New(r.class.f.state)
	holder.Elem().Set(reflect.New(r.class.f.state.Elem()))
	state, _ := holder.Elem().Interface().(savable)
	if err := r.w.unmarshal(state, b); err != nil {
		return err
	}
	w := r.w
	w.watchUnsaved(r.class.f.state) // What UnmarshalBinary has done to the process, the next restore does too.
	if isUpgrade {
		if err := w.checkUpgrade(state, b); err != nil {
			return err
		}
	}
	r.actor.saver.restored = true
	if hook, ok := state.(restorable); ok {
		if err := hook.AfterRestore(ctx); err != nil {
			return err
		}
	}
	r.actor.keep(holder.Interface(), state)
	return nil
}
