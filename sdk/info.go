package raygo

import (
	"context"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// TaskInfo describes the running task.
type TaskInfo struct {
	JobID     string
	TaskID    string // "" in a driver
	Function  string
	Peer      string
	Attempt   int // from 0
	PID       int
	GPUIDs    []string
	Resources map[string]float64 // in an actor, the actor's

	ActorID  string // "" outside of an actor
	Restarts int    // of the actor
	Restored bool   // the actor's state comes from a checkpoint
}

// Info describes the task that ctx belongs to. In a driver, only JobID, Peer and PID are set.
// Without a session it returns the zero value.
func Info(ctx context.Context) TaskInfo {
	sc, err := scopeNow(ctx)
	if err != nil {
		return TaskInfo{}
	}
	w := sc.s.welcome
	in := TaskInfo{JobID: w.Job.String(), Peer: w.Peer, PID: sc.s.pid()}
	r := sc.task
	if r == nil {
		return in
	}
	in.TaskID, in.Function, in.Attempt = r.id.String(), r.class.class.Function, int(r.attempt)
	in.GPUIDs = append([]string(nil), w.GPUIDs...)
	if r.actor != nil {
		r = r.actor.task
		in.ActorID, in.Restarts = r.id.String(), int(r.attempt)
		in.Restored = r.actor.saver != nil && r.actor.saver.restored
	}
	in.Resources = resourcesOf(&r.class.class.Options)
	return in
}

// resourcesOf returns the resources that o asks for, by name.
func resourcesOf(o *model.Options) map[string]float64 {
	m := map[string]float64{}
	if o.CPU > 0 {
		m[model.CPU] = o.CPU.Float()
	}
	if o.GPU > 0 {
		m[model.GPU] = o.GPU.Float()
	}
	if o.Memory > 0 {
		m[model.Memory] = float64(o.Memory)
	}
	for k, q := range o.Custom {
		m[k] = q.Float()
	}
	return m
}

// Span names a part of a task in the timeline, from now until end is called. Outside a task it does
// nothing.
func Span(ctx context.Context, name string) (end func()) {
	sc, err := scopeNow(ctx)
	if err != nil || sc.task == nil {
		return func() {}
	}
	start := time.Now()
	return func() { sc.note(&ipc.Note{Span: name, Start: start, End: time.Now()}) }
}

// Progress reports that the task has finished done out of total units of work. It sends at most one
// update every 50 ms, but always the final one. Outside a task it does nothing.
func Progress(ctx context.Context, done, total int64) {
	sc, err := scopeNow(ctx)
	if err != nil || sc.task == nil {
		return
	}
	r := sc.task
	now := time.Now().UnixNano()
	if last := r.progress.Load(); done < total &&
		(now-last < int64(progressEvery) || !r.progress.CompareAndSwap(last, now)) {
		return
	}
	sc.note(&ipc.Note{Done: done, Total: total})
}

// progressEvery is how often progress is sent on; more would only be noise.
const progressEvery = 50 * time.Millisecond

// note sends the peer a span or a progress report of the scope's task.
func (sc *scope) note(n *ipc.Note) {
	n.Task, n.Attempt = sc.task.id, sc.task.attempt
	if n.Span != "" && sc.task.span.Sampled && sc.s.welcome.Spans {
		n.In = &sc.task.span
	}
	_ = sc.s.out.soon(ipc.AppendBody(nil, ipc.TypeNote, n))
}
