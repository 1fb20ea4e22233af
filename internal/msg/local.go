package msg

import (
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// Resources are a machine's totals.
type Resources struct {
	CPU    model.Quantity
	Memory int64 // bytes
	GPUIDs []string
	Custom map[string]model.Quantity

	// GPUAliases has a second name for each of GPUIDs, such as the number that goes with a UUID. It may be empty.
	GPUAliases []string
	// Accelerators has the IDs of the devices behind some of Custom, one for each unit.
	Accelerators map[string][]string
}

// Times and counts that owners and executors agree on.
const (
	// StandFor is how long an executor keeps offering slots for a Call.
	StandFor = 2 * time.Second
	// BriefFor takes the place of StandFor for a Call that is Brief.
	BriefFor = 10 * time.Millisecond
	// LeaseIdle is how long an executor keeps a slot whose task has ended for the same owner's next
	// task.
	LeaseIdle = 100 * time.Millisecond
	// ReturnAfter is how long an assigned task normally waits for room before the executor gives it
	// back.
	ReturnAfter = 300 * time.Millisecond
	// MaxWant is the most slots that one Call may ask for.
	MaxWant = 256
)

// NextTask describes the task for which a class wants room.
type NextTask struct {
	// Depth is 0 for a driver's task, 1 for its children, and so on.
	Depth int32
	// Reads says that some of the task's arguments are in an object store.
	Reads bool
	// Unawaited says that it is a generator with default limits, and that nobody has asked for an item yet.
	Unawaited bool
}

// Backlog is the ready tasks of a class, as an owner shows them to the executor on its own machine.
// The executor uses it during that call only.
type Backlog interface {
	// Len is the number of tasks, and Next describes the first.
	Len() int
	Next() NextTask
	// MayGoAhead reports whether the first may wait behind another one on a worker. Its stored arguments
	// must be on this machine.
	MayGoAhead() bool
	// Take gives the first task to this machine, and fills in a.
	Take(a *Assigned)
}

// Mean run times, by which tasks are sent ahead to busy workers.
const (
	// TinyRun is the mean up to which tasks are sent ahead whenever they can be. The order of such tasks, and a
	// wait behind a few of them, matter less than a round trip.
	TinyRun = time.Millisecond
	// ShortRun is the mean up to which they are sent ahead while every other slot has tasks left to take.
	ShortRun = 20 * time.Millisecond
)

// StoreCrowded is the share of an object store from which it is about to spill.
const StoreCrowded = 0.7

// Mean is a moving average of how long the tasks of a class run, after one more took d. It jumps to
// a much longer time at once, so that no more is sent ahead behind such tasks.
func Mean(mean, d time.Duration) time.Duration {
	d = max(d, time.Microsecond)
	if mean == 0 || d > 8*mean {
		return d
	}
	return mean + (d-mean)/8
}

// Many writes a count with its noun, as in "1 task" or "2 tasks".
func Many(n int, thing string) string {
	if n != 1 {
		thing += "s"
	}
	return fmt.Sprint(n, " ", thing)
}

// When converts Unix nanoseconds to a time. It turns 0 into the zero time.
func When(ns int64) time.Time {
	if ns == 0 {
		return time.Time{}
	}
	return time.Unix(0, ns)
}

// Amount formats a quantity of a resource for people: memory as a size, and others as a number.
func Amount(resource string, q model.Quantity) string {
	if resource == model.Memory {
		return model.SizeText(int64(q))
	}
	return q.String()
}

// AmountOf is an Amount with its resource: "2 GPUs", "1 GiB of memory".
func AmountOf(resource string, q model.Quantity) string {
	switch {
	case resource == model.Memory:
		return Amount(resource, q) + " of memory"
	case resource != model.CPU && resource != model.GPU:
		return fmt.Sprintf("%s of resource %q", q, resource)
	case q > model.Unit:
		return fmt.Sprintf("%s %ss", q, resource)
	}
	return fmt.Sprintf("%s %s", q, resource)
}
