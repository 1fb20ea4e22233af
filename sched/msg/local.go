package msg

import (
	"fmt"
	"time"

	raygo "github.com/raygo/raygo"
)

// Resources are a machine's totals.
type Resources struct {
	CPU    raygo.Quantity
	Memory int64 // bytes
	GPUIDs []string
	Custom map[string]raygo.Quantity
}

// Times and counts that owners and executors agree on.
const (
	StandFor    = 2 * time.Second        // a call stands so long
	BriefFor    = 10 * time.Millisecond  // a brief one so long
	LeaseIdle   = 100 * time.Millisecond // a slot whose task ended is kept so long for its owner
	ReturnAfter = 300 * time.Millisecond // assigned tasks that find no room so long go back
	MaxWant     = 256                    // slots that one call may ask for
)

// Caller is a [Call] from an owner on the executor's own machine. It stands while tasks of its
// class are ready, and is ranked with the calls of other peers. Nothing has to be reserved for it,
// because it answers within the step.
type Caller interface {
	// Len is the number of ready tasks. Depth and Reads describe the next one, as in a Call.
	Len() int
	Depth() int32
	Reads() bool
	// Refused reports whether the tasks cannot run here, and Shared whether they can elsewhere.
	Refused() bool
	Shared() bool
	// Within reports whether another caller could use every place that this one could.
	Within(other Caller) bool
	// Turn places one task, here or elsewhere, or says what is lacking.
	Turn(t Turn) (ok bool, lacks string)
	// Ahead reports whether the next task may wait behind another one on a worker.
	Ahead() bool
	// Take assigns the next task to this machine.
	Take(a *Assigned)
	// FailAll fails the ready tasks.
	FailAll(why *raygo.Failure)
}

// Turn is what a [Caller] is told when it ranks first.
type Turn struct {
	Stuck  time.Time // since when its turns have placed nothing; zero if the last one did
	Yields bool      // room is set aside for a class that has waited too long
	To     Caller    // that class, if it is owned here; otherwise only this machine is set aside
}

// Home is the executor on an owner's own machine, for one class.
type Home interface {
	// Call says that tasks are ready; nil takes the call back. Afresh forgets how long they waited.
	Call(c Caller)
	Afresh()
	// Refuses says why the class cannot run here under a label selector, or "". If never is set,
	// it can run on no other peer either.
	Refuses(selector string) (why string, never bool)
	// Room reports whether a task could start now. After a yes, Start takes one from the caller.
	Room() (ok bool, lacks string)
	Start() (ok bool, lacks string)
	// Bid describes the machine as it would to another peer, without offering slots.
	Bid() Bid
	// Why says in a sentence why ready tasks have not started.
	Why() string
}

// Mean is a moving average of how long the tasks of a class run, after one more took d. It jumps to
// a much longer time at once, so that no more is sent ahead behind such tasks.
func Mean(mean, d time.Duration) time.Duration {
	if d = max(d, time.Microsecond); mean == 0 || d > 8*mean {
		return d
	}
	return mean + (d-mean)/8
}

// Many is "1 task" or "2 tasks".
func Many(n int, thing string) string {
	if n != 1 {
		thing += "s"
	}
	return fmt.Sprint(n, " ", thing)
}

// When is a time that is kept in Unix nanoseconds, where 0 stands for none.
func When(ns int64) time.Time {
	if ns == 0 {
		return time.Time{}
	}
	return time.Unix(0, ns)
}

// Amount is so much of a resource, for people.
func Amount(resource string, q raygo.Quantity) string {
	if resource == raygo.Memory {
		return raygo.SizeText(int64(q))
	}
	return q.String()
}
