package workers

import (
	"github.com/raygo/raygo/node/internal/conns"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// valueOverhead is more than a value takes in a frame besides its bytes.
const valueOverhead = 128

// argumentValues converts the values of a task's arguments for its frame. A Go program may change and keep a
// medium argument, which it must not do in the arena, so it gets as many in the frame as fit. Python copies them
// by itself. The loop is held.
func (w *worker) argumentValues(e *msg.Execute) []ipc.Resolved {
	values := make([]ipc.Resolved, len(e.Values))
	room, used := ipc.MaxFrame-len(e.Args)-valueOverhead, 0
	for i := range e.Values {
		r := &e.Values[i]
		values[i] = ipc.Resolved{ID: r.ID, Value: conns.ValueOf(&r.Value)}
		room -= valueOverhead + len(values[i].Value.Bytes)
	}
	onlyPython := w.job.PythonCode != nil && len(w.job.Functions) == 0
	pinned := w.pool.Fetcher.Extents(e.Task)
	for i := range e.Values {
		v := &e.Values[i].Value
		if v.Kind != msg.Stored || pinned == nil {
			continue
		}
		values[i].Value = w.proc.StoredAt(v, pinned[v.Store])
		if onlyPython || used+int(v.Size) > room {
			continue
		}
		if inFrame, ok := w.proc.InFrame(v, pinned[v.Store], used); ok {
			values[i].Value = inFrame
			used += int(v.Size)
		}
	}
	return values
}
