package memoizer

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/objects"
)

// minSweep is the number of calls from which Attempts looks for those that have ended elsewhere.
const minSweep = 1024

// Attempts has the lasting calls that one worker was given. The zero value is ready for use.
type Attempts struct {
	mu    sync.Mutex // guards the rest
	calls map[model.TaskID]*lastingCall
	// note is the worker's latest.
	note *ipc.MemoNote
	// kept is the length of calls after the last sweep.
	kept int
}

// Begin notes that a worker gets a memoized call. The loop is held.
func (c *Cache) Begin(a *Attempts, j *jobs.Job, class *ipc.Class, e *msg.Execute) {
	args, err := ipc.ParseArgs(e.Args)
	if err != nil {
		return
	}
	call, _ := lastingCallOf(j, class, args, append([]msg.Resolved(nil), e.Values...)) // the owner warns of an error
	if call == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.calls == nil {
		a.calls = map[model.TaskID]*lastingCall{}
	}
	if len(a.calls) > max(minSweep, 2*a.kept) { // A worker gives calls back without a result.
		maps.DeleteFunc(a.calls, func(id model.TaskID, _ *lastingCall) bool {
			_, isUnfinished := c.Loop.Core().Task(id)
			return !isUnfinished
		})
		a.kept = len(a.calls)
	}
	a.calls[e.Task] = call
}

// Note keeps what a worker says of its next result.
func (a *Attempts) Note(n *ipc.MemoNote) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.note = n
}

// End writes a worker's result to disk, if its call is a lasting one and has succeeded. Call it without the loop, and
// before the core gets the result: until then, the result and the call's arguments stay in the store.
func (c *Cache) End(a *Attempts, r *msg.Result) {
	a.mu.Lock()
	call, note := a.calls[r.Task], a.note
	delete(a.calls, r.Task)
	a.note = nil
	a.mu.Unlock()
	if call == nil || r.Status != model.StatusOK || len(r.Outcomes) != 1 || r.Outcomes[0].Value.IsConfirmation() {
		return
	}
	switch {
	case note == nil || note.Task != r.Task:
		note = &ipc.MemoNote{Refusal: "its worker has not described its inputs"}
	case note.Changed != "":
		c.tell(call, recomputed, "%s runs again, because %s has changed", note.Changed)
	}
	evicted := c.Disk.Evicted.Load()
	if err := c.write(call, note, &r.Outcomes[0]); err != nil {
		c.unwritten.Add(1)
		c.tell(call, uncached, "a result of %s is not cached, so its call will run again: %v", err)
	}
	if c.Disk.Evicted.Load() > evicted && c.Disk.LastEvicted.Load() > call.job.Started {
		c.tell(call, evicting, "the cache is too small for this job: results of %s evict others that were used "+
			"since the job began. Raise raygo-peer --cache-size or RAYGO_CACHE_SIZE, or free the disk")
	}
}

func (c *Cache) write(call *lastingCall, note *ipc.MemoNote, out *msg.Outcome) error {
	switch {
	case note.Refusal != "":
		return errors.New(note.Refusal)
	case len(note.Conditions) > ipc.MaxMemoConditions:
		return errors.New("its arguments and its result have too many paths: use their folder instead")
	case len(out.Nested) > 0:
		return errors.New("it has a ref or an actor's handle inside it, which ends with the job: return values")
	case out.Value.Kind != msg.Inline && out.Value.Kind != msg.Stored:
		return nil
	}
	key, err := call.key(c.Loop.Context(), c.Store)
	if err != nil {
		return err
	}
	v, err := c.valueOf(out.Value)
	if err != nil {
		return err
	}
	v.Conditions = note.Conditions
	if call.class.Declared && len(call.class.Parts) <= ipc.MaxMemoParts {
		v.Parts = call.class.Parts
	}
	entry := c.entryOf(call.job.User(), key)
	differs, err := unlessHung(c, func(progress func()) (bool, error) {
		read := v.Read
		v.Read = func(b []byte, offset int64) error {
			progress()
			return read(b, offset)
		}
		differs := c.hasAnother(entry, &v)
		return differs, c.Disk.Write(entry.User, call.function, key.Call, v)
	})
	if differs {
		c.tell(call, differing, "equal calls of %s have returned different bytes, and later runs get one result for "+
			"all of them. If the function is random, pass a seed or the number of the trial")
	}
	return err
}

// hasAnother reports whether the disk has a different result for the same call and files.
func (c *Cache) hasAnother(entry Entry, v *Value) bool {
	old, err := c.Disk.Open(entry)
	if err != nil {
		return false
	}
	defer old.Close()
	return bytes.Equal(old.Conditions, v.Conditions) && !slices.Equal(old.Manifest.Digests, v.Manifest.Digests)
}

// valueOf describes an inline or a stored value for the disk.
func (c *Cache) valueOf(value msg.Value) (v Value, err error) {
	ctx := c.Loop.Context()
	v.Format = value.Format
	if value.Kind == msg.Inline {
		r := bytes.NewReader(value.Bytes)
		v.Manifest, err = objects.ManifestOf(r, r.Size())
		v.Read = func(b []byte, offset int64) error {
			copy(b, value.Bytes[offset:])
			return nil
		}
		return v, err
	}
	v.Manifest, err = c.Store.Manifest(ctx, value.Store)
	v.Read = func(b []byte, offset int64) error {
		if n, err := c.Store.Read(ctx, value.Store, offset, b); n < len(b) {
			return fmt.Errorf("read it from the store: %w", err)
		}
		return ctx.Err()
	}
	return v, err
}
