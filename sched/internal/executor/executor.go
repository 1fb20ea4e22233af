package executor

import (
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/rank"
	"github.com/raygo/raygo/sched/internal/slab"
)

// Host connects an executor to the owners of its jobs.
type Host interface {
	// Report tells a task's owner how an attempt ended, once. It must not call the executor.
	Report(r msg.TaskResult)
	// Stand sends an owner at another peer the number of leases and tasks that a class has here.
	Stand(job model.JobID, s msg.Stand)
	// Send gives a job's owner a Bid or a Yielded.
	Send(job model.JobID, m msg.Message)
	// Discard takes the values of an attempt that no longer counts, so that stored ones are deleted.
	Discard(task model.TaskID, made []msg.Outcome)
	// Attach makes a worker a process of its job. It reports false if the ID is taken.
	Attach(job model.JobID, proc model.ProcID) bool
	// Detach says that such a process has ended.
	Detach(proc model.ProcID)
	// HoldsRefs reports whether the end of a process would drop refs.
	HoldsRefs(proc model.ProcID) bool
	// ChildrenRun is [msg.Call.ChildrenRun] for a job that this peer owns.
	ChildrenRun(job model.JobID, depth int32) bool
	// Runs is [msg.Call.Runs] for a class of a job that this peer owns.
	Runs(class msg.ClassID) bool
	// Peers counts the other peers.
	Peers() int
	// Vacated says that a job has ended and its last worker is gone.
	Vacated(job model.JobID)
}

// Executor is the state machine. It is not safe for concurrent use.
type Executor struct {
	cfg  msg.Config
	step *msg.Step
	host Host

	// led counts this machine's free resources. Each bundle has a ledger of its own besides.
	led *ledger

	// ranking decides which class gets the next turn. The owners on this machine share it.
	ranking *rank.Queue

	// jobs has the open jobs. One that has ended stays until its last worker is gone.
	jobs map[model.JobID]*Job

	// workers has every worker, from the order to start it until its process has ended. Each is
	// also in exactly one of two lists: order has the pool that runs tasks, and actors those that
	// have become actors. Both are sorted by age, so that no choice depends on the order of a map.
	workers map[msg.WorkerID]*worker
	order   []*worker
	actors  []*worker

	// byProc has the workers that have started, by their process.
	byProc map[model.ProcID]*worker

	// resume queues the attempts that were blocked and now wait to get their CPU back. While one
	// waits, no new task gets a CPU from the same ledger.
	resume []*attempt

	// paused has the generators that are blocked at their default limits: see streams.go.
	paused []*attempt

	// groups has the placement groups that have a bundle or a class here.
	groups map[model.TaskID]*placementGroup

	// bundles has the bundles that hold resources, oldest first. That includes closed ones in which
	// something still runs.
	bundles []*bundle

	// requests are the requests for bundles that wait for tasks to end, oldest first.
	requests []*request

	// longestStay is the longest life of an actor or a bundle that has ended here.
	longestStay time.Duration

	// claims are the classes' rights to resources that fall free. An earlier one goes first. They
	// are in the order of their making, except as claimMet changes it.
	claims []*claim

	// leased has exactly the classes that have leases, at most maxLeased.
	leased []*Class

	// bidding has the classes that owe their owner a Bid.
	bidding []*Class
	// reporting has the classes that owe their owner a Stand, the report of their leases and tasks. Flush
	// sends both kinds of message at the end of the step, and empties both lists.
	reporting []*Class

	// faults are the reasons why this machine cannot run some tasks, oldest first and at most
	// maxFaults.
	faults []fault

	// childUntil is the latest worker.childUntil, so that after it no worker needs to be checked.
	// childAlarm is the time for which delaysChild has set a timer.
	childUntil time.Time
	childAlarm time.Time

	// spare has records of attempts for reuse. executes and records allocate the two most frequent
	// effects in batches.
	spare    []*attempt
	executes slab.Of[msg.Execute]
	records  slab.Of[msg.Ended]

	// privateAttempts counts those, to tell their marks apart.
	privateAttempts uint16

	// lastWorker is the ID of the last worker that was started.
	lastWorker msg.WorkerID

	// guests counts the attempts whose guest is set, and storeWaiters the workers whose awaitsStore
	// is. setCounted keeps each in step with its flags.
	guests       int
	storeWaiters int

	// oomKills counts the workers that were killed for their memory, by this peer or by the kernel.
	oomKills int

	// storeUsed is how full the object store is, as last reported. Bids pass it on.
	storeUsed float64
}

// New makes an executor without jobs or workers.
func New(cfg msg.Config, step *msg.Step, ranking *rank.Queue, host Host) *Executor {
	ranking.SetMachine(cfg.Self, &cfg.Resources)
	return &Executor{
		cfg: cfg, step: step, ranking: ranking, host: host, led: newLedger(cfg.Resources),
		jobs: map[model.JobID]*Job{}, workers: map[msg.WorkerID]*worker{}, groups: map[model.TaskID]*placementGroup{},
		byProc: map[model.ProcID]*worker{},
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
	case *msg.PeerHoldings:
		x.ranking.SetHoldings(e)
	case *msg.MemoryUsed:
		x.noteMemory(e.Used)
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

func (x *Executor) phase() msg.DrainPhase { return x.step.Drains[x.cfg.Self] }

// evacuates reports whether the peer starts nothing more for the job. Until then it is the owner that
// keeps new work away. A submitted program may need tasks and actors to save its work.
func (j *Job) evacuates() bool { return j.x.phase() == msg.Evacuating && !j.HasScript() }

// Drain says that this peer's drain has begun or was undone. It ends all offers, and hands back what
// has not begun, so that the owners decide anew.
func (x *Executor) Drain() {
	for _, w := range x.order {
		w.sawDrain = x.phase() != msg.Serving
	}
	if x.phase() != msg.Serving {
		for _, a := range x.paused {
			a.goAhead()
		}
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
