package executor

import (
	"maps"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/internal/rank"
	"github.com/raygo/raygo/sched/internal/slab"
	"github.com/raygo/raygo/sched/msg"
)

// Host connects an executor to the owners of its jobs.
type Host interface {
	// Report tells a task's owner how an attempt ended, once. It must not call the executor.
	Report(r msg.TaskResult)
	// Stand tells an owner at another peer what it has here of a class.
	Stand(job raygo.JobID, s msg.Stand)
	// Send gives a job's owner a Bid or a Yielded.
	Send(job raygo.JobID, m msg.Message)
	// Discard is given what an attempt made that no longer counts.
	Discard(task raygo.TaskID, made []msg.Outcome)
	// Attach makes a worker a process of its job. It reports false if the ID is taken.
	Attach(job raygo.JobID, proc raygo.ProcID) bool
	// Detach says that such a process has ended.
	Detach(proc raygo.ProcID)
	// HoldsRefs reports whether the end of a process would drop refs.
	HoldsRefs(proc raygo.ProcID) bool
	// Vacated says that a job has ended and its last worker is gone.
	Vacated(job raygo.JobID)
}

// Executor is the state machine. It is not safe for concurrent use.
type Executor struct {
	cfg     msg.Config
	step    *msg.Step
	host    Host
	led     *ledger
	ranking *rank.Queue // shared with the owners on this machine

	jobs    map[raygo.JobID]*Job
	workers map[msg.WorkerID]*worker
	order   []*worker  // by age, so that no choice depends on the order of a map
	actors  []*worker  // by age; they are not in order
	resume  []*attempt // were blocked, and wait for their CPU

	groups      map[raygo.TaskID]*group
	bundles     []*bundle  // by age, with closed ones in which something still runs
	requests    []*request // for bundles; they wait for tasks to end
	bundleShare rank.Share // counts bundles, which take no turns

	claims   []*claim // the oldest first, but see claimMet
	leased   []*Class // have leases; at most maxLeased
	bidding  []*Class // owe a Bid at the end of the step
	standing []*Class // owe a Stand

	faults []fault // by age; at most maxFaults

	childUntil time.Time // no worker's childUntil is later
	childAlarm time.Time // a timer is set for then

	spare    []*attempt // records to be used again
	executes slab.Of[msg.Execute]
	records  slab.Of[msg.Ended]

	nextWorker   msg.WorkerID
	guests       int // attempts of other peers that are not reported yet
	storeWaiters int // workers that wait for room in the object store
	oomKills     int
	storeUsed    float64
	draining     bool
}

// New makes an executor without jobs or workers.
func New(cfg msg.Config, step *msg.Step, ranking *rank.Queue, host Host) *Executor {
	return &Executor{
		cfg: cfg, step: step, ranking: ranking, host: host, led: newLedger(cfg.Resources),
		jobs: map[raygo.JobID]*Job{}, workers: map[msg.WorkerID]*worker{}, groups: map[raygo.TaskID]*group{},
	}
}

// Handle takes an event about this machine, and reports false for any other. An event about
// something unknown or outdated changes nothing.
func (x *Executor) Handle(ev msg.Event) bool {
	if len(x.actors) > 0 && x.handleForActor(ev) {
		return true
	}
	switch e := ev.(type) {
	case *msg.Result:
		x.result(e)
	case *msg.Yield:
		x.yield(e)
	case *msg.Started:
		x.started(e)
	case *msg.Printed:
		x.printed(e)
	case *msg.Blocked:
		x.blocked(e)
	case *msg.Unblocked:
		x.unblocked(e)
	case *msg.Returned:
		x.returned(e)
	case *msg.ArgsReady:
		x.argsReady(e)
	case *msg.ArgsWait:
		x.argsWait(e)
	case *msg.ArgsFailed:
		x.argsFailed(e)
	case *msg.WorkerStarted:
		x.workerStarted(e)
	case *msg.WorkerFailed:
		x.workerFailed(e)
	case *msg.WorkerGone:
		x.workerGone(e)
	case *msg.KillForMemory:
		x.killForMemory(e)
	case *msg.StoreUsed:
		x.storeUsed = e.Used
	case *msg.ProgramHere:
		if j := x.jobs[e.Job]; j != nil {
			j.program = true
		}
	default:
		return false
	}
	return true
}

// Drain ends all offers, hands back what has not begun, and takes no more from other peers.
func (x *Executor) Drain() {
	x.draining = true
	for _, w := range x.order {
		w.sawDrain = true
	}
	byID := func(a, b *Job) int { return slices.Compare(a.id[:], b.id[:]) }
	for _, j := range slices.SortedFunc(maps.Values(x.jobs), byID) {
		for _, cl := range j.classes {
			cl.dismissOwner()
			cl.handBack(cl.queue.Len())
		}
	}
}

// without removes v from s, if it is there.
func without[T comparable](s []T, v T) []T {
	if i := slices.Index(s, v); i >= 0 {
		return slices.Delete(s, i, i+1)
	}
	return s
}

// setCounted sets or clears one of the flags that n counts.
func setCounted(flag *bool, n *int, on bool) {
	switch {
	case on && !*flag:
		*n++
	case !on && *flag:
		*n--
	}
	*flag = on
}
