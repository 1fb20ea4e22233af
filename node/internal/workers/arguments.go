package workers

import (
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node/internal/conns"
)

// placeSize is more than a value grows in a frame when it gets its place in the arena.
const placeSize = 64

// addValues gives a call the values of its arguments, so that its worker can read it. The loop is held.
func (w *worker) addValues(x *ipc.Execute, e *msg.Execute) {
	x.Values = make([]ipc.Resolved, len(e.Values))
	for i := range e.Values {
		x.Values[i] = ipc.Resolved{ID: e.Values[i].ID, Value: conns.ValueOf(&e.Values[i].Value)}
	}
	w.placeStored(x, e)
	if limit := w.proc.MaxExecute(); x.Size() > limit {
		failValues(x, limit)
	}
}

// placeStored says where the stored values of a call are. A Go program may change and keep a medium argument,
// which it must not do in the arena, so it gets as many in the frame as fit. Python copies them by itself.
func (w *worker) placeStored(x *ipc.Execute, e *msg.Execute) {
	pinned := w.pool.Fetcher.Extents(e.Task)
	if pinned == nil {
		return
	}
	onlyPython := w.job.PythonCode != nil && len(w.job.Functions) == 0
	room, used := ipc.MaxFrame-x.Size()-placeSize*len(e.Values), 0
	for i := range e.Values {
		v := &e.Values[i].Value
		if v.Kind != msg.Stored {
			continue
		}
		x.Values[i].Value = w.proc.StoredAt(v, pinned[v.Store])
		if onlyPython || used+int(v.Size) > room {
			continue
		}
		if inFrame, ok := w.proc.InFrame(v, pinned[v.Store], used); ok {
			x.Values[i].Value = inFrame
			used += int(v.Size)
		}
	}
}

// failValues makes a call fit into limit bytes, by putting a failure in the place of its values. The call then
// fails in its worker, which lives on: it may be an actor.
func failValues(x *ipc.Execute, limit int) {
	why := model.Fail(model.CodeRefused, "the arguments exceed 16 MiB: use raygo 0.6.0 or later")
	if limit > ipc.MaxFrame {
		why.Message = "the small arguments exceed 2 GiB: pass fewer refs"
	}
	failure := ipc.Value{Kind: ipc.ValueFailed, Code: why.Code, Bytes: ipc.Marshal(why)}
	for i := range x.Values {
		x.Values[i].Value = failure
	}
	for x.Size() > limit && len(x.Values) > 0 {
		x.Values = x.Values[:len(x.Values)/2]
	}
}
