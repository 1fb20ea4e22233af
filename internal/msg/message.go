package msg

import (
	"time"

	"github.com/raygo/raygo/internal/model"
)

// Message is what one core sends to another. The transport must deliver the messages between two
// cores in order and without loss, or else report PeerDown to both. The CBOR keys in the struct
// tags are the wire format: add new ones, and never use one again.
type Message interface{ message() }

// JobOpen is an owner's first message to an executor about a job.
type JobOpen struct {
	Job model.JobID `cbor:"1,keyasint"`
	// Info tells the receiving peer where to get the job's program. The cores pass it on unread.
	Info []byte `cbor:"2,keyasint,omitempty"`
	// Detached says that the job has a log, and so can outlive its owner.
	Detached bool `cbor:"3,keyasint,omitempty"`
}

// JobOver goes from a job's owner to its executors, and ends the job there. In the other direction
// it refuses a JobOpen.
type JobOver struct {
	Job    model.JobID `cbor:"1,keyasint"`
	Reason string      `cbor:"2,keyasint,omitempty"`
	// Full is set in a refusal. The executor already has as many of this owner's jobs open as it
	// may.
	Full bool `cbor:"3,keyasint,omitempty"`
	// Force says that running tasks get no time to clean up.
	Force bool `cbor:"4,keyasint,omitempty"`

	// Session is 0, or repeats that of the [Rejoin] which this answers. An executor begins a new session each time
	// that it opens the job. If Session is set, the job ends only in that session, so a late answer does no harm.
	Session uint64 `cbor:"5,keyasint,omitempty"`
}

// ClassOf defines a class before the sender's first message about it. Each peer numbers classes by
// itself, so Class is the sender's number, and the receiver keeps a table from that to its own.
type ClassOf struct {
	Class    ClassID       `cbor:"1,keyasint"`
	Job      model.JobID   `cbor:"2,keyasint"`
	Function string        `cbor:"3,keyasint"`
	Options  model.Options `cbor:"4,keyasint"`
	// Def is the class as the program encoded it. The core only compares it, to find equal classes.
	Def []byte `cbor:"5,keyasint,omitempty"`
}

// Call is an owner's request for bids: it has Want ready tasks of a class. The executor keeps the
// call, and offers slots as they become free, until it has offered Want of them or StandFor has
// passed. A later Call for the same class replaces it, and Free ends it.
type Call struct {
	// Round numbers the owner's round of calls. Every Bid repeats it.
	Round uint64  `cbor:"1,keyasint"`
	Class ClassID `cbor:"2,keyasint"`
	Want  int     `cbor:"3,keyasint"`
	// Depth is how deeply the first waiting task is nested: 0 for a driver's task, 1 for its children, and so on.
	Depth int32 `cbor:"4,keyasint,omitempty"`
	// Quiet asks the executor not to answer until it has a slot, unless it can never offer one.
	Quiet bool `cbor:"5,keyasint,omitempty"`
	// Brief makes the call last for BriefFor instead of StandFor.
	Brief bool `cbor:"6,keyasint,omitempty"`
	// Reads says that the first waiting task has arguments in an object store. An executor whose store is full
	// admits more such tasks than others, because their end can free room.
	Reads bool `cbor:"7,keyasint,omitempty"`
	// Excluded counts the peers that could run an ordinary task, and cannot run these. Within a job, the
	// class with the higher count gets a slot first.
	Excluded int `cbor:"10,keyasint,omitempty"`

	// Overdue says that the tasks have waited too long: what falls free is to be set aside until one
	// slot can be offered. An executor that skips this still offers what happens to be free.
	Overdue bool `cbor:"8,keyasint,omitempty"`

	// ChildrenRun says that the calls which the job's running tasks of this Depth have made stand in no
	// queue. An executor at which many such tasks are blocked then soon admits more.
	ChildrenRun bool `cbor:"9,keyasint,omitempty"`

	// Runs goes with Overdue. It says that other calls of the function run, so the job does not starve.
	Runs bool `cbor:"12,keyasint,omitempty"`

	// Unawaited is that field of the first waiting task's NextTask.
	Unawaited bool `cbor:"13,keyasint,omitempty"`
}

// Bid is an executor's answer to a Call. One call may get several bids, as slots become free. The
// fields after Slots help the owner to estimate where a task would finish first. CBOR key 4 is
// retired.
type Bid struct {
	Round uint64 `cbor:"1,keyasint"`
	// Class is the owner's number for the class.
	Class ClassID `cbor:"2,keyasint"`
	// Slots is how many more slots the executor has reserved for the class. It holds them until
	// tasks are assigned to them, the owner sends Free, or the offer expires.
	Slots int `cbor:"3,keyasint,omitempty"`
	// Program says that the executor already has the job's program.
	Program bool `cbor:"5,keyasint,omitempty"`
	// Warm is the number of idle workers that could run the class.
	Warm int `cbor:"6,keyasint,omitempty"`
	// Used is the share of the executor's CPUs that is in use, from 0 to 1.
	Used float64 `cbor:"7,keyasint,omitempty"`
	// Stored is the share of its object store that is in use, from 0 to 1.
	Stored float64 `cbor:"8,keyasint,omitempty"`
	// Reason says why the executor will offer no slots. It is empty if the executor is only busy.
	Reason string `cbor:"9,keyasint,omitempty"`
	// FreeGPUs counts the GPUs that are free or kept for the class. It is set only if the class needs some.
	FreeGPUs model.Quantity `cbor:"10,keyasint,omitempty"`
}

// Assign hands tasks of one class from their owner to an executor. They take offered or leased
// slots, or wait there for room. The executor gives back those that it cannot start, with
// StatusNotStarted in a Done.
type Assign struct {
	Class ClassID    `cbor:"1,keyasint"`
	Tasks []Assigned `cbor:"2,keyasint"`
	// More says that further tasks wait at the owner, so its Call goes on. Otherwise the call ends.
	More bool `cbor:"3,keyasint,omitempty"`

	// Actor is empty for ordinary tasks. For calls of an actor, its one element is the incarnation
	// that they are meant for. It is not a pointer, because the generated codec leaves messages
	// with a pointer to the slow one.
	Actor []Mark `cbor:"4,keyasint,omitempty"`
}

// Assigned is one task in an Assign, with all that an executor needs to run it.
type Assigned struct {
	Task   model.TaskID `cbor:"1,keyasint"`
	Parent model.TaskID `cbor:"2,keyasint"`
	// Attempt counts the task's earlier attempts, so the first is 0.
	Attempt uint32 `cbor:"3,keyasint,omitempty"`
	// Award is the number of this placement. Every report repeats it, and the owner ignores reports
	// whose award is not the current one.
	Award uint32 `cbor:"4,keyasint"`
	// Depth is how deeply the task is nested, as in [Call].
	Depth int32 `cbor:"5,keyasint,omitempty"`
	// Args is the encoded argument section, as it was submitted.
	Args []byte `cbor:"6,keyasint,omitempty"`
	// Values has the values of the refs among the arguments.
	Values []Resolved `cbor:"7,keyasint,omitempty"`
	// Sources says where to fetch the values that are stored.
	Sources []Source `cbor:"8,keyasint,omitempty"`
	// From is the index of the first item that a generator is to send. The owner has those before
	// it from earlier attempts.
	From uint32 `cbor:"9,keyasint,omitempty"`
	// Taken is the generator's credit at its start. See [CreditTask].
	Taken uint32 `cbor:"10,keyasint,omitempty"`
	// Stream says that the task is a generator.
	Stream bool `cbor:"11,keyasint,omitempty"`
	// Created is when the task was submitted, in Unix nanoseconds.
	Created int64 `cbor:"12,keyasint,omitempty"`
	// Carry says that medium results are to come in the report, and not stay in the executor's store.
	Carry bool `cbor:"13,keyasint,omitempty"`

	// Pipeline names the caller of an actor whose calls are sent without waiting for [Fetched], or is 0.
	// The executor then keeps their order. If one lacks an argument, it hands back all later ones up to
	// the next without Follows, which is sent when the owner has them all back.
	Pipeline model.ProcID `cbor:"14,keyasint,omitempty"`
	Follows  bool         `cbor:"15,keyasint,omitempty"`

	// SlotOf names another class of the job with the same needs, or is 0. The task takes over a slot that
	// was offered or leased to that class. So the owner decides which of its tasks a free slot gets.
	SlotOf ClassID `cbor:"16,keyasint,omitempty"`

	// Rebuildable says that medium results need no second copy, so the executor reports them without asking.
	Rebuildable bool `cbor:"17,keyasint,omitempty"`

	// Unlogged says that the task must not start before a Proceed names it.
	Unlogged bool `cbor:"18,keyasint,omitempty"`

	// Claim says that the call may also have been sent on a route. It must run only once.
	Claim bool `cbor:"19,keyasint,omitempty"`

	// These serve only the executor's history, which is read once the owner has gone. Rerun is as in [Ended].
	// LastError and LastCrash say that earlier attempts have used up the retries for that cause.
	Rerun     bool `cbor:"20,keyasint,omitempty"`
	LastError bool `cbor:"21,keyasint,omitempty"`
	LastCrash bool `cbor:"22,keyasint,omitempty"`

	// NoReader is as in [CreditTask].
	NoReader bool `cbor:"23,keyasint,omitempty"`
}

// Proceed tells an executor that the job's log has committed the awards of tasks that were Unlogged. It is not
// repeated after a broken link: the executor then hands such tasks back.
type Proceed struct {
	Job   model.JobID `cbor:"1,keyasint"`
	Tasks []Mark      `cbor:"2,keyasint"`
}

// Bring asks an executor to prefetch the arguments of a task that it will probably be given. It answers
// with Holds or Drops for each object.
type Bring struct {
	Task    model.TaskID `cbor:"1,keyasint"`
	Sources []Source     `cbor:"2,keyasint"`
}

// Source says where the bytes of a stored object are.
type Source struct {
	Object model.ObjectID `cbor:"1,keyasint"`
	Size   uint64         `cbor:"2,keyasint"`
	Format model.Format   `cbor:"3,keyasint,omitempty"`

	// CID is the hash of the object's content, or "" until that is known.
	CID string `cbor:"4,keyasint,omitempty"`

	// Holders has the peer that made the bytes first, if that still has them.
	Holders []string `cbor:"5,keyasint,omitempty"`
	// Made goes with a CID. It says that the first holder is the maker, so its bytes need no check.
	Made bool `cbor:"6,keyasint,omitempty"`
	// Orphaned goes without a CID. It says that the first holder is not the maker.
	Orphaned bool `cbor:"7,keyasint,omitempty"`
}

// Free tells an executor that the owner has no use for the slots that were offered for a class. It
// also ends the owner's Call.
type Free struct {
	Class ClassID `cbor:"1,keyasint"`
	// Blame is empty, or says why the owner takes the executor to be unhealthy for the class.
	Blame string `cbor:"2,keyasint,omitempty"`
}

// Done is an executor's report to an owner. It has the attempts that have ended, and the state of
// each class whose slots have changed.
type Done struct {
	Results []TaskResult `cbor:"1,keyasint,omitempty"`
	Stands  []Stand      `cbor:"2,keyasint,omitempty"`
}

// Stand tells an owner how many slots and tasks of one class it has at an executor. Each one
// replaces the last.
type Stand struct {
	// Class is the owner's number for the class.
	Class ClassID `cbor:"1,keyasint"`
	// Slots is the number of leases: idle slots that are kept for the owner's next tasks, for
	// LeaseIdle. They are no promise, since they end when anybody else needs the room.
	Slots int `cbor:"2,keyasint,omitempty"`
	// Running counts the attempts that have a slot, or are queued at a worker behind one that has.
	Running int `cbor:"3,keyasint,omitempty"`
	// Seen counts all tasks of the class that have arrived from this owner. The owner compares it
	// with how many it has sent, because those still on their way will use up leases.
	Seen uint64 `cbor:"4,keyasint,omitempty"`
	// StoredPercent is how full the object store is. An owner that lives on leases gets no Bid to tell it.
	StoredPercent int `cbor:"5,keyasint,omitempty"`
}

// TaskResult says how one attempt has ended.
type TaskResult struct {
	Task   model.TaskID  `cbor:"1,keyasint"`
	Award  uint32        `cbor:"2,keyasint"`
	Status model.Status  `cbor:"3,keyasint,omitempty"`
	Run    time.Duration `cbor:"4,keyasint,omitempty"`
	// Items is how many items a generator has yielded in all.
	Items    uint32    `cbor:"5,keyasint,omitempty"`
	Outcomes []Outcome `cbor:"6,keyasint,omitempty"`
	// Failure is the cause of StatusDied. With another status it is the Refusal of the worker's [Result]: the attempt
	// lacked something that other machines may have.
	Failure *model.Failure `cbor:"7,keyasint,omitempty"`
	// Cancel is set with StatusCancelled, and says whether the attempt had begun.
	Cancel model.CancelOutcome `cbor:"8,keyasint,omitempty"`

	// Missing are the arguments that could not be fetched, and Denied the holders that answered
	// that they do not have them, as in [ArgsFailed].
	Missing []model.ObjectID `cbor:"9,keyasint,omitempty"`
	Denied  []string         `cbor:"10,keyasint,omitempty"`

	// PID is the process ID of the worker that had the attempt.
	PID int `cbor:"11,keyasint,omitempty"`

	// Only an owner on the executor's own machine is told these: the worker that had the attempt,
	// and when the attempt began, in Unix nanoseconds. Started is 0 if it never did.
	Worker  WorkerID `cbor:"-"`
	Started int64    `cbor:"-"`
}

// Yielded takes one item of a generator from its executor to the owner. With index 0 for an actor's
// constructor, it says that the actor is ready for calls.
type Yielded struct {
	Task    model.TaskID `cbor:"1,keyasint"`
	Award   uint32       `cbor:"2,keyasint"`
	Outcome Outcome      `cbor:"3,keyasint"`
	// PID is set in that case only, and is the actor's process ID.
	PID int `cbor:"4,keyasint,omitempty"`

	// Digest covers the item and all before it, or is 0. If it differs from that of an earlier attempt, the owner
	// fails the task, or with Lenient warns.
	Digest  uint64 `cbor:"5,keyasint,omitempty" joblog:"-"`
	Lenient bool   `cbor:"6,keyasint,omitempty" joblog:"-"`
}

// Fetched tells an owner that a call of an actor, named by its task and award, has its stored arguments and is in the
// worker's queue. The owner can then send the same caller's later calls, which would have overtaken it. Fetched is not
// repeated after a broken link: if it is lost, those calls wait until this one has ended.
type Fetched Mark

// StopTask is an owner's order to cancel an attempt. With Force, the executor kills its worker.
type StopTask struct {
	Task  model.TaskID `cbor:"1,keyasint"`
	Award uint32       `cbor:"2,keyasint"`
	Force bool         `cbor:"3,keyasint,omitempty"`
}

// RecallTasks asks an executor to give back up to N assigned tasks of a class that have no slot
// yet. The owner sends it when another peer is idle. The answer is a Done with the class's Stand.
type RecallTasks struct {
	Class ClassID `cbor:"1,keyasint"`
	N     int     `cbor:"2,keyasint"`
}

// CreditTask tells a generator's executor that consumers have taken or asked for N items. A
// generator runs only so far ahead of that number as its options allow.
type CreditTask struct {
	Task model.TaskID `cbor:"1,keyasint"`
	N    uint32       `cbor:"2,keyasint"`
	// NoReader says that the stream's readers have left its detached job, whose calls must go on without them.
	NoReader bool `cbor:"3,keyasint,omitempty"`
}

// ProcJoined tells a job's owner that a process at the sender has attached to the job. It comes
// before that process's first request.
type ProcJoined struct {
	Proc model.ProcID `cbor:"1,keyasint"`
	Job  model.JobID  `cbor:"2,keyasint"`
}

// ProcLeft tells a job's owner that a process at the sender has ended. The owner releases all that
// the process held.
type ProcLeft struct {
	Proc model.ProcID `cbor:"1,keyasint"`

	// These say how the process has ended if it was the job's program: see ProgramEnded.
	State  string `cbor:"2,keyasint,omitempty"`
	Reason string `cbor:"3,keyasint,omitempty"`
}

// Holds tells a job's owner that the sender has got copies of some objects.
type Holds struct {
	Objects []model.ObjectID `cbor:"1,keyasint"`
}

// Drops tells a job's owner that the sender no longer has its copies of some objects.
type Drops struct {
	Objects []model.ObjectID `cbor:"1,keyasint"`
}

// NamedAs tells a job's owner the content hash (CID) of an object.
type NamedAs struct {
	Object model.ObjectID `cbor:"1,keyasint"`
	CID    string         `cbor:"2,keyasint"`
}

// FreeObjects tells a holder that objects are not needed any more.
type FreeObjects struct {
	Objects []model.ObjectID `cbor:"1,keyasint"`
}

// CopyObject asks a peer to hold a copy.
type CopyObject struct {
	Source Source `cbor:"1,keyasint"`
}

// Leaving says that the sender is draining. Owners place no new work there, and have the objects
// that only it holds copied elsewhere.
type Leaving struct {
	// Undone takes that back.
	Undone bool `cbor:"1,keyasint,omitempty"`
}

// RollCall is sent by an owner from time to time, to find tasks that an executor has lost without a
// report. The answer is a Present with the same Number, which is never 0.
type RollCall struct {
	Number uint64 `cbor:"1,keyasint"`
}

// Present answers a RollCall with all tasks of the asker's jobs that the executor still has.
type Present struct {
	Number uint64         `cbor:"1,keyasint"`
	Tasks  []model.TaskID `cbor:"2,keyasint,omitempty"`
}

func (*RollCall) message()    {}
func (*Present) message()     {}
func (*JobOpen) message()     {}
func (*JobOver) message()     {}
func (*ClassOf) message()     {}
func (*Call) message()        {}
func (*Bid) message()         {}
func (*Assign) message()      {}
func (*Bring) message()       {}
func (*Free) message()        {}
func (*Done) message()        {}
func (*Fetched) message()     {}
func (*Yielded) message()     {}
func (*StopTask) message()    {}
func (*RecallTasks) message() {}
func (*Proceed) message()     {}
func (*CreditTask) message()  {}
func (*ProcJoined) message()  {}
func (*ProcLeft) message()    {}
func (*Holds) message()       {}
func (*Drops) message()       {}
func (*NamedAs) message()     {}
func (*FreeObjects) message() {}
func (*CopyObject) message()  {}
func (*Leaving) message()     {}
