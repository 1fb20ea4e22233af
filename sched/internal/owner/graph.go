package owner

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
	"github.com/raygo/raygo/sched/internal/place"
	"github.com/raygo/raygo/sched/internal/ready"
)

// This file implements place.Graph on the job's state, and tells placement when the graph changes.

// maxAwaitedObjects is the most objects in a Want that moves their tasks to the front.
const maxAwaitedObjects = 64

// placedClass is the class of an unfinished task that bids place, and nil for any other task or for nil.
func placedClass(t *job.Task) *place.Class {
	if t == nil || t.Settled || classOf(t) == nil {
		return nil
	}
	cl, _ := classOf(t).dispatcher.(*place.Class)
	return cl
}

// producer is the task that has yet to make an object, if bids place it; else nil.
func (o *Owner) producer(id model.ObjectID) *task {
	t := o.State.Task(id.Task())
	if placedClass(t) == nil {
		return nil
	}
	if obj := o.State.Object(id); obj == nil || obj.Value.Kind != msg.None {
		return nil
	}
	return o.task(t)
}

// noteEdges tells placement of the tasks that a new one waits for.
func (o *Owner) noteEdges(r *msg.Submit) {
	for _, id := range r.Deps {
		if t := o.producer(id); t != nil {
			placedClass(t.state).GotConsumer(&t.Ticket)
		}
	}
}

// noteWait tells placement of the tasks that a process waits for.
func (o *Owner) noteWait(r *msg.Want) {
	if len(r.Objects) > maxAwaitedObjects {
		return
	}
	var tasks []*ready.Ticket
	for _, id := range r.Objects {
		if t := o.producer(id); t != nil && t.state.At == "" {
			tasks = append(tasks, &t.Ticket)
		}
	}
	if len(tasks) > 0 {
		placedClass(taskOf(tasks[0]).state).Awaited(tasks)
	}
}

// isUnawaited is the value of msg.NextTask.Unawaited for a task.
func isUnawaited(t *job.Task) bool {
	credit, isGenerator := t.Credit()
	return isGenerator && credit.N == 0 && t.Class().Options.HasDefaultBackpressure()
}

func (tickets) Describe(tk *ready.Ticket) (*place.Class, int64) {
	t := taskOf(tk)
	cl, _ := t.class.dispatcher.(*place.Class)
	return cl, t.state.Created
}

func (tickets) Arguments(tk *ready.Ticket) int        { return len(taskOf(tk).state.Deps) }
func (tickets) Sources(tk *ready.Ticket) []msg.Source { return sourcesOf(taskOf(tk).state) }
func (tickets) RunsAt(tk *ready.Ticket) string        { return taskOf(tk).state.At }
func (ts tickets) Unfinished() int                    { return ts.o.State.Load.Calls }

func (ts tickets) Producer(tk *ready.Ticket, i int) *ready.Ticket {
	state := taskOf(tk).state
	if state.Awaits() == 0 {
		return nil
	}
	if t := ts.o.producer(state.Deps[i]); t != nil {
		return &t.Ticket
	}
	return nil
}

func (ts tickets) Consumers(tk *ready.Ticket, buf []*ready.Ticket, limit int) []*ready.Ticket {
	// A consumer of several results is listed once, unless there are too many to search.
	const searched = 16
	skipped := 0
	for t := range taskOf(tk).state.Dependents {
		if len(buf) >= limit || skipped > searched*limit {
			break
		}
		if placedClass(t) == nil || slices.Contains(buf[:min(len(buf), searched)], &ts.o.task(t).Ticket) {
			skipped++
			continue
		}
		buf = append(buf, &ts.o.task(t).Ticket)
	}
	return buf
}

func (ts tickets) Readers(id model.ObjectID) int {
	if obj := ts.o.State.Object(id); obj != nil {
		return int(obj.TaskPins)
	}
	return 0
}

func (ts tickets) Running(yield func(*ready.Ticket) bool) {
	for _, t := range ts.o.State.Given() {
		if placedClass(t) != nil && !yield(&ts.o.task(t).Ticket) {
			return
		}
	}
}
