package history

import (
	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// maxDeadActors bounds the rows of dead actors. They are kept in memory only.
const maxDeadActors = 10_000

// ActorEnded keeps the last row of an actor.
func (b *Book) ActorEnded(row *ipc.ActorRow) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.actors.add(*row)
	b.actorDeaths++
	b.actorRestarts += row.Restarts
}

// DeadActors lists the actors that have died, oldest first.
func (b *Book) DeadActors() (rows []ipc.ActorRow) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.actors.each(func(r *ipc.ActorRow) { rows = append(rows, *r) })
	return rows
}

// ActorTotals counts all actors that have ever died, and their restarts.
func (b *Book) ActorTotals() (deaths, restarts int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.actorDeaths, b.actorRestarts
}

// TypeOf is the type that lists give a task. actor is the one that it creates or calls, or zero.
func TypeOf(task, actor raygo.TaskID) string {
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
