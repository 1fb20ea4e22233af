package job

import (
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Result is something that follows from an entry, for the owner to act on. It is a msg.Answer for a
// process, a *msg.MemoKeep, or of a type of this file. The records that it points to show the state
// after the whole entry: a task may be Ready and, a few results later, Over.
type Result any

// Results about tasks.
type (
	// Ready says that a task has its arguments and needs a place.
	Ready struct{ Task *Task }

	// Retry says that a task needs a place again. It first waits for Base, doubled for each of its
	// Tries but the first, at most for Max. With no Base it goes to the front of its queue at once.
	Retry struct {
		Task      *Task
		Base, Max time.Duration
		Tries     uint32
	}

	// Left says that the task's executor no longer has it.
	Left struct{ Task *Task }

	// Over says that an attempt is over; if the record is Final, so is the task. The owner adds to the
	// record what only it knows: the times, the worker, its number of the class.
	Over struct {
		Task   *Task
		Record msg.Ended
	}

	// Stop tells the executor of a task to stop it. With Grace, the owner appends Overdue if no End
	// comes soon.
	Stop struct {
		Peer string
		msg.StopTask
		Grace bool
	}

	// Cancelled is the answer to a request to cancel a task. It reflects only the attempts that the log
	// knows of.
	Cancelled struct {
		Task   *Task
		Answer msg.Cancelled
	}

	// ItemAwaited says that somebody has asked for an item of a generator that has no executor yet.
	ItemAwaited struct{ Task *Task }

	// ReadersChanged says that a generator of a detached job has lost its last reader, or has one again.
	ReadersChanged struct{ Task *Task }

	// Credit tells the executor of a generator how many items count as taken, so that it may go on.
	Credit struct {
		Peer string
		msg.CreditTask
	}
)

// Results about actors.
type (
	// Called says that a task is a call of a living actor. It comes before the task's Ready.
	Called struct{ Task *Task }

	// ActorChanged says that an actor has come alive, restarts, or has died.
	ActorChanged struct{ Actor *Actor }

	// Unwanted says that an actor lost its last handle before its constructor returned. The owner appends
	// Abort if that takes long.
	Unwanted struct{ Life *Task } // Life is the actor's creation task.
)

// Results about objects.
type (
	// Free says that a peer can delete an object's bytes.
	Free struct {
		Peer   string
		Object model.ObjectID
	}

	// Moved says that an object's copies have changed.
	Moved struct{ Object *Object }

	// Dropped says that a peer has no copy of an object.
	Dropped struct {
		Peer   string
		Object *Object
	}

	// Denied says that a peer has denied having an object that it made itself, so it has lost data.
	Denied struct{ Peer string }

	// Unreached says that processes wait to fetch an object again. The owner appends Remind later.
	Unreached struct{ Object *Object }

	// KeepsTooMany says that the job holds MaxKept objects itself and was asked to hold one more.
	KeepsTooMany struct{}
)
