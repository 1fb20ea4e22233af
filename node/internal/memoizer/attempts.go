package memoizer

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"sync"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/memo"
	"github.com/raygo/raygo/objects"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// minSweep is the number of calls from which Attempts looks for those that have ended elsewhere.
const minSweep = 1024

// Attempts has the lasting calls that one worker was given. The zero value is ready for use.
type Attempts struct {
	mu    sync.Mutex // guards the rest
	calls map[raygo.TaskID]*lastingCall
	// kept is the length of calls after the last sweep.
	kept int
}

// Begin notes that a worker gets a memoized call. The loop is held.
func (c *Cache) Begin(a *Attempts, j *jobs.Job, e *msg.Execute) {
	args, err := ipc.ParseArgs(e.Args)
	if err != nil {
		return
	}
	call, _ := lastingCallOf(j, args, append([]msg.Resolved(nil), e.Values...)) // the owner warns of an error
	if call == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.calls == nil {
		a.calls = map[raygo.TaskID]*lastingCall{}
	}
	if len(a.calls) > max(minSweep, 2*a.kept) { // A worker gives calls back without a result.
		maps.DeleteFunc(a.calls, func(id raygo.TaskID, _ *lastingCall) bool {
			_, isUnfinished := c.Loop.Core().Task(id)
			return !isUnfinished
		})
		a.kept = len(a.calls)
	}
	a.calls[e.Task] = call
}

// End writes a worker's result to disk, if its call is a lasting one and has succeeded. Call it without the loop, and
// before the core gets the result: until then, the result and the call's arguments stay in the store.
func (c *Cache) End(a *Attempts, r *msg.Result) {
	a.mu.Lock()
	call := a.calls[r.Task]
	delete(a.calls, r.Task)
	a.mu.Unlock()
	if call == nil || r.Status != raygo.StatusOK || len(r.Outcomes) != 1 {
		return
	}
	if err := c.write(call, &r.Outcomes[0]); err != nil {
		c.unwritten.Add(1)
		text := fmt.Sprintf("a result of %s is not cached, so its call will run again: %v", call.function.Name, err)
		c.Loop.Turn(func() { c.warnOnce(call.job, call.function.Name, text) })
	}
}

func (c *Cache) write(call *lastingCall, out *msg.Outcome) error {
	ctx := c.Loop.Context()
	if len(out.Nested) > 0 {
		return errors.New("it has a ref or an actor's handle inside it, which ends with the job: return values")
	}
	key, err := call.key(ctx, c.Store)
	if err != nil {
		return err
	}
	v := memo.Value{Format: out.Value.Format}
	switch out.Value.Kind {
	case msg.Inline:
		r := bytes.NewReader(out.Value.Bytes)
		v.Manifest, err = objects.ManifestOf(r, r.Size())
		v.Read = func(b []byte, offset int64) error {
			copy(b, out.Value.Bytes[offset:])
			return nil
		}
	case msg.Stored:
		v.Manifest, err = c.Store.Manifest(ctx, out.Value.Store)
		v.Read = func(b []byte, offset int64) error {
			if n, err := c.Store.Read(ctx, out.Value.Store, offset, b); n < len(b) {
				return fmt.Errorf("read it from the store: %w", err)
			}
			return ctx.Err()
		}
	default:
		return nil
	}
	if err != nil {
		return err
	}
	return c.Disk.Write(c.onDisk(call.job.User()), call.function, key.Call, v)
}
