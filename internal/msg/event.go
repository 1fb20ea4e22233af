package msg

import (
	"time"

	"github.com/raygo/raygo/internal/model"
)

// ClassID names a class on this peer.
type ClassID uint32

// WorkerID names a worker process of this peer, for its whole life.
type WorkerID uint32

// Event is something that has happened at a peer. The core's caller passes each one to Step.
type Event interface{ event() }

// JobStarted says that a driver attached with a job of its own. Info is what
// other peers are told of it.
type JobStarted struct {
	Job      model.JobID
	Driver   model.ProcID
	Detached bool
	// Expire is how long a detached job is kept while nobody uses it. 0 means for ever.
	Expire time.Duration
	Info   []byte
	// Platforms lists the platforms for which the program has a build. An empty list means all.
	Platforms []string
}

// JobAttached says that another driver goes on with a detached job.
type JobAttached struct {
	Job    model.JobID
	Driver model.ProcID
}

// JobEnded ends a job: its driver is gone, or somebody cancelled it.
type JobEnded struct {
	Job    model.JobID
	Reason string
	// Force says that the job's tasks get no time to clean up.
	Force bool
}

// ProcGone says that a driver's connection ended. Workers end by WorkerGone.
type ProcGone struct{ Proc model.ProcID }

// ClassDefined makes a class known.
type ClassDefined ClassOf

// Submit asks the owner of a job to run a task. The process has chosen the task's ID itself.
type Submit struct {
	Task   model.TaskID `cbor:"1,keyasint"`
	Class  ClassID      `cbor:"2,keyasint,omitempty"`
	Proc   model.ProcID `cbor:"3,keyasint"`
	Parent model.TaskID `cbor:"4,keyasint,omitempty"`
	// Args is the encoded argument section. The core passes it on without reading it.
	Args []byte `cbor:"5,keyasint,omitempty"`
	// Deps are the objects whose values the function needs. The task is not ready until all have
	// one.
	Deps []model.ObjectID `cbor:"6,keyasint,omitempty"`
	// Nested are the refs inside the arguments. The task keeps them alive, and does not wait for
	// them.
	Nested []model.ObjectID `cbor:"7,keyasint,omitempty"`
	// Streams are the generators whose streams are passed as arguments.
	Streams []model.TaskID `cbor:"8,keyasint,omitempty"`

	// The process's peer sets the rest. Published is nil unless the call has been private.
	Detour    Detour     `cbor:"9,keyasint,omitempty" joblog:"-"`
	Published *Published `cbor:"10,keyasint,omitempty" joblog:"-"`
	// Host is the actor that runs Parent, if that is a direct call of which the owner may not know.
	Host *model.TaskID `cbor:"11,keyasint,omitempty" joblog:"-"`
}

// Put is a value that a process stored.
type Put struct {
	Object model.ObjectID   `cbor:"1,keyasint"`
	Proc   model.ProcID     `cbor:"2,keyasint"`
	Value  Value            `cbor:"3,keyasint,omitempty"`
	Nested []model.ObjectID `cbor:"4,keyasint,omitempty"`

	// WasPrivate says that the process's peer publishes the object, which may be any result of a call. Stream goes
	// with the handle of a stream that has ended.
	WasPrivate bool            `cbor:"5,keyasint,omitempty" joblog:"-"`
	Stream     *StreamPosition `cbor:"6,keyasint,omitempty" joblog:"-"`
}

// Want asks to be told when objects are ready.
type Want struct {
	Proc model.ProcID `cbor:"1,keyasint"`

	// Mode says what counts as ready. The core only repeats it in each Notify.
	Mode model.WantMode `cbor:"2,keyasint,omitempty"`

	Objects []model.ObjectID `cbor:"3,keyasint,omitempty"`

	// Results goes with WantSafe. It describes values that the attempt with that Award has yet to report. Objects
	// then has only the first of them, and its answer holds for all.
	Results []Source `cbor:"4,keyasint,omitempty" joblog:"-"`
	Award   uint32   `cbor:"5,keyasint,omitempty" joblog:"-"`
}

// Borrow adds one hold of a process on each of the objects. An object is not freed while it is
// held. Each hold needs a Release of its own.
type Borrow struct {
	Proc    model.ProcID     `cbor:"1,keyasint"`
	Objects []model.ObjectID `cbor:"2,keyasint,omitempty"`
	// ForJob makes a detached job itself the holder, so that the objects outlast the process. The
	// job holds an object once, however often it is asked to.
	ForJob bool `cbor:"3,keyasint,omitempty"`

	// Resumes is set instead of Objects by a driver that has attached again. It is about all that
	// the driver's earlier attachments held. An owner may ignore it.
	Resumes *Resumption `cbor:"4,keyasint,omitempty" joblog:"-"`
	// Visits is set instead of Objects by a proxy of another job. An owner may ignore it.
	Visits *ProxyAttach `cbor:"5,keyasint,omitempty" joblog:"-"`
}

// Release takes holds of a process away.
type Release struct {
	Proc    model.ProcID     `cbor:"1,keyasint"`
	Objects []model.ObjectID `cbor:"2,keyasint,omitempty"`
	// ForJob releases the job's own hold instead of the process's. See [Borrow].
	ForJob bool `cbor:"3,keyasint,omitempty"`
}

// Result is a worker's report that an attempt has ended.
type Result struct {
	Worker WorkerID
	Task   model.TaskID
	Award  uint32
	Status model.Status
	// Run is how long the attempt ran, as the worker has measured it, or 0.
	Run time.Duration
	// Items is how many items a generator has yielded in all.
	Items    uint32
	Outcomes []Outcome

	// Refusal is set if the attempt failed for want of something that other machines may have. Its
	// code is CodeSetup, since the function has not begun.
	Refusal *model.Failure
}

// Results are results that one worker sent in a row. The core schedules once for all of them, and an
// owner at another peer gets them in one message.
type Results struct{ List []Result }

// Submits are calls of one class that one process sent in a row. The core schedules once for all.
type Submits struct{ List []Submit }

// Yield is a worker's report of an item of a generator, or of an actor's checkpoint.
type Yield struct {
	Worker  WorkerID
	Task    model.TaskID
	Award   uint32
	Outcome Outcome
	// Digest and Lenient are as in [Yielded].
	Digest  uint64
	Lenient bool
}

// Report returns the message for the job's owner about the attempt with that award.
func (e *Yield) Report(award uint32) *Yielded {
	return &Yielded{Task: e.Task, Award: award, Outcome: e.Outcome, Digest: e.Digest, Lenient: e.Lenient}
}

// Started says that a worker has begun a task which was waiting in its queue.
type Started OnWorker

// Printed says that the task which a worker runs has written output.
type Printed struct{ Worker WorkerID }

// OnWorker names one attempt of a task at a worker.
type OnWorker struct {
	Worker WorkerID
	Task   model.TaskID
	Award  uint32
}

// Blocked says that a running task has begun to wait, so that its CPU can be lent to other tasks.
// If none of the flags is set, it is listed as waiting in a Get.
type Blocked struct {
	Worker WorkerID
	Task   model.TaskID
	Award  uint32
	// InWait says that it waits for some of several objects, as Wait does.
	InWait bool
	// InRoom says that it waits for room in the object store.
	InRoom bool
	// Paused says that it is a generator which is as far ahead of its consumer as its options
	// allow.
	Paused bool
	// Ahead says that it is a generator at its default limits, which give way to work that waits.
	Ahead bool
}

// Unblocked says that what a blocked task waited for is there.
type Unblocked OnWorker

// Returned gives back tasks that a worker had not begun.
type Returned struct {
	Worker WorkerID
	Tasks  []Mark
}

// Mark names one attempt of a task, by the award under which the owner placed it.
type Mark struct {
	Task  model.TaskID `cbor:"1,keyasint"`
	Award uint32       `cbor:"2,keyasint"`
}

// Cancel asks for a task to be cancelled. Request and Proc come back in
// Cancelled.
type Cancel struct {
	Request   uint32       `cbor:"1,keyasint,omitempty"`
	Proc      model.ProcID `cbor:"2,keyasint"`
	Task      model.TaskID `cbor:"3,keyasint"`
	Force     bool         `cbor:"4,keyasint,omitempty"`
	Recursive bool         `cbor:"5,keyasint,omitempty"`

	// Calls is set instead of Task to cancel the calls that Proc made with a context which has ended.
	// Why is then the reason, and there is no answer. If the IDs of those calls do not have Proc in
	// them, Task is an ID that begins as they do.
	Calls []Span         `cbor:"6,keyasint,omitempty"`
	Why   *model.Failure `cbor:"7,keyasint,omitempty"`

	// IfWaiting names a task to cancel only if it has not been given to an executor yet. Task is then the ID of no
	// task. So the answer is AlreadyDone if it is too late, and from an owner that does not know this field.
	IfWaiting *model.TaskID `cbor:"8,keyasint,omitempty" joblog:"-"`
}

// Span is a range of the sequence numbers of one process's calls. It includes From and excludes To.
type Span struct {
	From uint32 `cbor:"1,keyasint"`
	To   uint32 `cbor:"2,keyasint"`
}

// StreamOpen subscribes a process to a stream.
type StreamOpen struct {
	Proc model.ProcID `cbor:"1,keyasint"`
	Task model.TaskID `cbor:"2,keyasint"`
}

// StreamTaken says that a consumer has taken the items below N.
type StreamTaken struct {
	Proc model.ProcID `cbor:"1,keyasint"`
	Task model.TaskID `cbor:"2,keyasint"`
	N    uint32       `cbor:"3,keyasint,omitempty"`
}

// StreamClose stops a producer and frees what was not consumed.
type StreamClose struct {
	Proc model.ProcID `cbor:"1,keyasint"`
	Task model.TaskID `cbor:"2,keyasint"`
}

// WorkerStarted says that a worker registered.
type WorkerStarted struct {
	Worker WorkerID
	Proc   model.ProcID
	PID    int
}

// WorkerFailed says that a worker could not be started.
type WorkerFailed struct {
	Worker WorkerID
	Reason string
}

// WorkerGone says that a worker process ended.
type WorkerGone struct {
	Worker WorkerID

	// Reason has the exit code or the signal, and the last lines of the worker's stderr.
	Reason string

	// OOM says why the worker was killed for its memory, if the core did not order that by
	// KillForMemory. Otherwise it is "".
	OOM string
}

// KillForMemory asks for a worker to be killed, since the machine is short of
// memory: the one that uses most beyond what its task asked for.
type KillForMemory struct {
	// Over is how many bytes more than the limit are in use.
	Over int64

	Reason string
	// Used has the bytes that each worker uses by itself. A worker that is not listed uses none.
	Used map[WorkerID]int64

	// ParkedOnly says that no task runs, so only the workers that have long been idle are to go.
	ParkedOnly bool
}

// MemoryUsed is a measurement of the workers, made while the core watches their memory.
type MemoryUsed struct {
	// Used is as in KillForMemory.
	Used map[WorkerID]int64
}

// ArgsReady says that the bytes of a task's stored arguments are here and
// pinned.
type ArgsReady Mark

// ArgsWait says that there is no room for a task's arguments yet.
type ArgsWait Mark

// ArgsFailed answers a Fetch: the task's stored arguments cannot be brought here now.
type ArgsFailed struct {
	Task    model.TaskID
	Award   uint32
	Failure *model.Failure
	// Missing and Denied are parallel lists: peer Denied[i] has said that it does not have object
	// Missing[i]. That may be this peer. An object that was not found, and that no peer has denied,
	// is listed once with an empty peer.
	Missing []model.ObjectID
	Denied  []string
}

// ObjectLost says that the bytes of a stored object are gone.
type ObjectLost struct {
	Object  model.ObjectID
	Failure *model.Failure
}

// PeerUp says that a peer can be reached, or that what is known of it changed.
type PeerUp struct {
	Peer string
	// Incarnation identifies the run of the peer's process. A new one means that the peer has
	// restarted, and has forgotten all that was in its memory.
	Incarnation uint64
	// Tag is the upper half of the IDs of the processes at that peer.
	Tag uint32
	// Totals are the resources that the peer offers. The map is nil for a client.
	Totals   map[string]model.Quantity
	Labels   map[string]string
	Platform string
	Tier     string
	Draining bool

	// Transient says that the peer's machine may go away at any time: see Config.Transient.
	Transient bool

	// IdleLink says that the link has no connection, so the first message costs a dial. It is a hint:
	// nothing is lost or reordered when it changes.
	IdleLink bool
	// Doubted says that gossip reports another peer to have found this one dead. It gets no tasks until
	// that is refuted.
	Doubted bool
}

// PeerDown says that a peer is dead, has left, or lost its link: all that was in
// flight with it is void.
type PeerDown struct {
	Peer   string
	Reason string
}

// PeerDead is evidence about a peer without a link. With no proof set, it says only that the peer has missed
// the failure detector's deadline. See [Presence] for what follows.
type PeerDead struct {
	Peer   string
	Reason string

	// Exited says that the peer has said goodbye. Otherwise it may only be frozen or cut off.
	Exited bool

	// Refused says that its machine refuses connections, or that it was revoked. That proves nothing, since a
	// firewall refuses too. But such a peer is not waited for.
	Refused bool

	// Notice is evidence from outside. It is ProofProvider or ProofPerson if the machine's provider or an
	// operator says that the peer is gone for good, and ProofGoodbye for a goodbye that this process did
	// not hear itself.
	Notice Proof
	// Incarnation is the run of the peer that this is about, or 0 for its latest.
	Incarnation uint64
}

// JobShown asks this peer to make a job of its own known to a peer, so that a program there can attach to
// it or call its actors. The job must be detached, or have actors.
type JobShown struct {
	Job  model.JobID
	Peer string
}

// PeerStats is what was measured of the link to a peer: RTT is the round trip, and Rate the speed in
// bytes a second. A zero leaves the last measurement in force.
type PeerStats struct {
	Peer string
	RTT  time.Duration
	Rate float64
}

// Received is a message of another core.
type Received struct {
	From string
	Msg  Message
}

// ProgramHere says that a job's program can be started on this peer.
type ProgramHere struct{ Job model.JobID }

// StoreUsed says how full the object store is, 0 to 1.
type StoreUsed struct{ Used float64 }

// Copied says that this peer has got a copy of an object's bytes.
type Copied struct {
	Object model.ObjectID
	// More are other objects of the same job that came with it.
	More []model.ObjectID
}

// Evicted says that this peer's store has dropped its copy of an object.
type Evicted struct{ Object model.ObjectID }

// Named says that this peer has computed the content hash (CID) of an object.
type Named NamedAs

// FetchLost says that a process could not fetch an object that it was told of. Denied are the peers that
// said that they do not have it, this one too if its store has nothing. The process is told again when
// there is something to tell.
type FetchLost struct {
	Proc   model.ProcID   `cbor:"1,keyasint"`
	Object model.ObjectID `cbor:"2,keyasint"`
	Mode   model.WantMode `cbor:"3,keyasint,omitempty"`
	Denied []string       `cbor:"4,keyasint,omitempty"`
	// Failure is what the process is told if the fetches keep failing.
	Failure *model.Failure `cbor:"5,keyasint,omitempty"`
	// Unreadable says that the process was told that only its own peer has the bytes, and that they are
	// there but cannot be read.
	Unreadable bool `cbor:"6,keyasint,omitempty"`
}

// Replicate asks for an object to be kept at Copies peers in all.
type Replicate struct {
	Proc   model.ProcID   `cbor:"1,keyasint"`
	Object model.ObjectID `cbor:"2,keyasint"`
	Copies int            `cbor:"3,keyasint,omitempty"`
}

// Tick only lets time pass.
type Tick struct{}

func (*JobStarted) event()    {}
func (*JobAttached) event()   {}
func (*JobEnded) event()      {}
func (*ProcGone) event()      {}
func (*ClassDefined) event()  {}
func (*Submit) event()        {}
func (*Put) event()           {}
func (*Want) event()          {}
func (*Borrow) event()        {}
func (*Release) event()       {}
func (*Result) event()        {}
func (*Results) event()       {}
func (*Submits) event()       {}
func (*Yield) event()         {}
func (*Started) event()       {}
func (*Printed) event()       {}
func (*Blocked) event()       {}
func (*Unblocked) event()     {}
func (*Returned) event()      {}
func (*Cancel) event()        {}
func (*StreamOpen) event()    {}
func (*StreamTaken) event()   {}
func (*StreamClose) event()   {}
func (*WorkerStarted) event() {}
func (*WorkerFailed) event()  {}
func (*WorkerGone) event()    {}
func (*KillForMemory) event() {}
func (*MemoryUsed) event()    {}
func (*ArgsReady) event()     {}
func (*ArgsWait) event()      {}
func (*ArgsFailed) event()    {}
func (*MemoAnswer) event()    {}
func (*ObjectLost) event()    {}
func (*Drain) event()         {}
func (*Tick) event()          {}
func (*PeerUp) event()        {}
func (*PeerDown) event()      {}
func (*PeerDead) event()      {}
func (*JobShown) event()      {}
func (*PeerStats) event()     {}
func (*Received) event()      {}
func (*ProgramHere) event()   {}
func (*StoreUsed) event()     {}
func (*Copied) event()        {}
func (*Evicted) event()       {}
func (*Named) event()         {}
func (*FetchLost) event()     {}
func (*Replicate) event()     {}
