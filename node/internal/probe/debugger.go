package probe

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

const (
	// maxOutput is how much of a debugger's output is kept. A reader that is further behind is told so.
	maxOutput = 1 << 20
	// debugWait is how long Debug waits for news.
	debugWait = 250 * time.Millisecond
)

// debugger is the conversation with the debugger of a worker's task.
type debugger struct {
	// task is the ID of the task that is being debugged.
	task string
	// prompt is the debugger's prompt while it waits for input, and "" while the task runs.
	prompt string
	// where describes the line at which the task has stopped.
	where string
	// output is the last maxOutput bytes that the debugger has printed for this task.
	output []byte
	// end counts all bytes that were ever printed, so it is the offset after output.
	end     int64
	changed chan struct{} // closed and replaced at each prompt
}

// add takes what the debugger says, and returns how many bytes of older output that pushes out.
func (d *debugger) add(m *ipc.Debug) (dropped int) {
	if task := cut(m.Task, maxLabel); task != d.task {
		d.task, d.output = task, nil
	}
	d.output, d.end = append(d.output, m.Output...), d.end+int64(len(m.Output))
	dropped = max(0, len(d.output)-maxOutput)
	d.output = d.output[dropped:]
	d.prompt, d.where = cut(m.Prompt, maxLabel), cut(m.Where, maxLabel)
	if d.prompt != "" {
		close(d.changed)
		d.changed = make(chan struct{})
	}
	return dropped
}

// since returns the output from an offset on. For a negative one, it says where the task has stopped.
func (d *debugger) since(offset int64) string {
	behind := d.end - offset
	switch {
	case offset < 0:
		return d.where
	case behind <= 0:
		return ""
	case behind > int64(len(d.output)):
		return fmt.Sprintf("raygo: %d bytes of output are left out here\n%s",
			behind-int64(len(d.output)), strings.ToValidUTF8(string(d.output), ""))
	}
	return strings.ToValidUTF8(string(d.output[int64(len(d.output))-behind:]), "")
}

// Stopped reports whether a task waits at a debugger's prompt, and at which line.
func (w *Worker) Stopped(task string) (where string, stopped bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.debugger.where, w.debugger.task == task && w.debugger.prompt != ""
}

// Output returns what the debugger of a task has printed from an offset on.
func (w *Worker) Output(task string, offset int64) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.debugger.task != task {
		return ""
	}
	return w.debugger.since(offset)
}

// Debug passes a line of input, if r has one, to the debugger of a task, waits briefly for the next prompt, and returns
// the new output. It does not know whether the task has ended.
func (w *Worker) Debug(ctx context.Context, task string, r *ipc.DebugRequest) (*ipc.DebugState, error) {
	d := &w.debugger
	w.mu.Lock()
	prompts, changed := d.task == task && d.prompt != "", d.changed
	if prompts && r.Input != "" {
		d.prompt = ""
	}
	w.mu.Unlock()
	if r.Input != "" {
		if !prompts {
			return nil, errors.New("the task is not at a prompt any more: it has ended, or another terminal debugs it")
		}
		frame := &ipc.Debug{Task: task, Input: r.Input}
		if err := w.conn.Send(func(b []byte) []byte { return ipc.AppendBody(b, ipc.TypeDebug, frame) }); err != nil {
			return nil, fmt.Errorf("pass the line to the worker: %w", err)
		}
	}
	if !prompts || r.Input != "" {
		select {
		case <-changed:
		case <-time.After(debugWait):
		case <-ctx.Done():
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if d.task != task {
		return &ipc.DebugState{Offset: r.Offset}, nil
	}
	return &ipc.DebugState{Output: d.since(r.Offset), Offset: d.end, Prompt: d.prompt}, nil
}
