package owner

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/place"
	"github.com/raygo/raygo/sched/internal/ready"
)

// Dispatcher brings the ready tasks of one class to executors. It alone decides in which order, when
// and where, and says so by [place.Owner.Award]. All that it knows may be lost with the owner.
// [place.Class] is the one that calls for bids.
type Dispatcher interface {
	// Push adds a ready task. front is set for one that was given out and has come back.
	Push(t *ready.Ticket, front bool)
	// Remove takes a task out, if it waits.
	Remove(t *ready.Ticket)
	// Len is the number of tasks that wait, and Why says in a sentence why they do.
	Len() int
	Why() string
	// Unschedulable is why tasks should fail and not wait; nil if they may find a place.
	Unschedulable() *model.Failure

	// Adopt says that a peer has a task which was awarded before this dispatcher knew the peer.
	Adopt(peer string)
	// Left says that a peer no longer has a task. r is its report; nil if there was none.
	Left(t *ready.Ticket, id model.TaskID, peer string, r *msg.TaskResult)
	// Close forgets the class with its waiting tasks, because the job has ended here.
	Close()
}

// Rerouter is a Dispatcher that has a choice of peers. With any other, what a peer reports of its own
// faults counts against the task.
type Rerouter interface {
	// StoreFull says that a task found no room in a peer's object store, and reports whether there are
	// other peers to try.
	StoreFull(peer string) (elsewhere bool)
	// FitsWithout reports whether a peer other than that one could run the tasks.
	FitsWithout(peer string) bool
	// Refuse says that a peer could not set a task up, and reports whether any has yet to refuse.
	Refuse(t *ready.Ticket, why place.Refusal) (elsewhere bool)
	// Refusals says which peers have refused and why, and how many they are.
	Refusals() (text string, peers int)
	// GiveUp follows a task's failure after all peers refused it. It fails those that wait in vain.
	GiveUp(why *model.Failure)
}

// Explainer is a Dispatcher whose tasks wait for different reasons.
type Explainer interface {
	// WhyTask says in a sentence why one of them waits.
	WhyTask(t *ready.Ticket) string
}

// NewDispatcher makes the dispatcher of a class, which takes its tasks from tasks.
type NewDispatcher func(tasks place.Owner) Dispatcher
