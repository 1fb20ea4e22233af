package history

import (
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// Bounds of the rows of what has ended.
const (
	MaxDeadWorkers = 256
	maxDeadActors  = 10_000
	maxEndedGroups = 10_000
)

// endedRows counts dead actors, and placement groups of jobs that have ended.
type endedRows struct{ actors, groups int }

// ActorEnded keeps the last row of an actor.
func (b *Book) ActorEnded(row *ipc.ActorRow) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.actors.add(*row)
	b.ended.actors++
	b.actorRestarts += row.Restarts
	if b.ended.actors%(maxDeadActors/4) == 0 {
		b.wakeArchiver()
	}
}

// DeadActors lists the actors that have died, oldest first.
func (b *Book) DeadActors() []ipc.ActorRow {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Concat(b.recalled.all(), b.actors.all())
}

// ActorTotals counts all actors that have ever died, and their restarts.
func (b *Book) ActorTotals() (deaths, restarts int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.ended.actors, b.actorRestarts
}

// WorkerEnded keeps the last row of a worker.
func (b *Book) WorkerEnded(row *ipc.WorkerRow) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.workers.add(*row)
}

// DeadWorkers lists the workers that have ended, the latest first.
func (b *Book) DeadWorkers() []ipc.WorkerRow {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.workers.newest(func(*ipc.WorkerRow) bool { return true })
}

// GroupEnded keeps the last row of a placement group whose job has ended.
func (b *Book) GroupEnded(row *ipc.GroupRow) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.groups.add(*row)
	b.ended.groups++
}

// EndedGroups lists the placement groups of jobs that have ended, oldest first.
func (b *Book) EndedGroups() []ipc.GroupRow {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.groups.all()
}

// Group is the placement group of the class's tasks; zero for none.
func (cl *Class) Group() model.TaskID {
	if m := cl.Def.Options.Group; m != nil {
		return m.ID
	}
	return model.TaskID{}
}

// TypeOf is the type that lists give a task. actor is the one that it creates or calls, or zero.
func TypeOf(task, actor model.TaskID) string {
	switch {
	case actor.IsZero():
		return ipc.NormalTask
	case actor == task:
		return ipc.ActorCreationTask
	}
	return ipc.ActorTask
}

// Type is the type that lists give the tasks of the class.
func (cl *Class) Type() string {
	switch {
	case cl.Def.Options.Actor != nil:
		return ipc.ActorCreationTask
	case cl.Def.Options.Method != nil:
		return ipc.ActorTask
	}
	return ipc.NormalTask
}
