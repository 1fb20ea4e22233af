package msg

import (
	"time"

	"github.com/raygo/raygo/internal/model"
)

// Effect is something that the core wants its caller to do. Carrying it out must not block.
type Effect interface{ effect() }

// StartWorker starts a worker process; the answer is WorkerStarted or
// WorkerFailed, later WorkerGone.
type StartWorker struct {
	Worker WorkerID
	Job    model.JobID
	Env    map[string]string
	GPUs   []string
	// Accelerators has the IDs of its other devices, by resource.
	Accelerators map[string][]string
	// Memory is the limit of the process in bytes, or 0 for no limit.
	Memory int64
}

// StopWorker ends a worker: at once if Kill is set, and otherwise when it is idle. If the worker's
// job has ended, Over has the reason, and a running task first gets a moment to clean up.
type StopWorker struct {
	Worker WorkerID
	Kill   bool
	Over   string
}

// Execute hands a task to a worker. Most of its fields are copied from the task's [Assigned].
type Execute struct {
	Worker  WorkerID
	Task    model.TaskID
	Attempt uint32
	Award   uint32
	Class   ClassID
	Args    []byte
	Values  []Resolved
	From    uint32
	Taken   uint32
	Stream  bool
}

// Fetch brings the bytes of stored objects here and pins them; the answer is
// ArgsReady or ArgsFailed.
type Fetch struct {
	Task    model.TaskID
	Award   uint32
	Objects []model.ObjectID
	// Sources say where to find those of the Objects whose bytes may not be on this peer.
	Sources []Source
}

// Prefetch says that a task which waits for a slot will need these objects. It may be ignored.
type Prefetch struct {
	Task    model.TaskID
	Sources []Source
	// Awaited asks for Copied or Evicted about each object, also if it was not fetched.
	Awaited bool
}

// Unpin releases the objects of a Fetch, whether or not that has been answered.
type Unpin struct {
	Task    model.TaskID
	Award   uint32
	Objects []model.ObjectID
}

// Resume gives a blocked task its CPU back.
type Resume OnWorker

// Recall asks a worker to give back the tasks that it has not begun. The answer is Returned.
type Recall struct{ Worker WorkerID }

// Stop cancels the context of an attempt, or keeps it from starting.
type Stop OnWorker

// Notify tells a process that an object is ready.
type Notify struct {
	Proc   model.ProcID   `cbor:"1,keyasint"`
	Object model.ObjectID `cbor:"2,keyasint"`
	Value  Value          `cbor:"3,keyasint,omitempty"`
	// Wanted says that this answers a Want of the process, whose mode is in Mode. Otherwise the
	// process is told without having asked, as the submitter of a task is.
	Wanted bool           `cbor:"4,keyasint,omitempty"`
	Mode   model.WantMode `cbor:"5,keyasint,omitempty"`
	// Source says where to fetch a stored value. It is nil if the bytes are certain to be at the
	// process's peer.
	Source *Source `cbor:"6,keyasint,omitempty"`

	// Nested lists the refs inside the value. It is set only in a job that has actors.
	Nested []model.ObjectID `cbor:"7,keyasint,omitempty"`
}

// StreamState tells a consumer how many items a generator has produced, and whether it has ended.
// Failure is set if it has ended with one.
type StreamState struct {
	Proc     model.ProcID `cbor:"1,keyasint"`
	Task     model.TaskID `cbor:"2,keyasint"`
	Produced uint32       `cbor:"3,keyasint,omitempty"`
	Ended    bool         `cbor:"4,keyasint,omitempty"`
	Failure  Value        `cbor:"5,keyasint,omitempty"`
}

// Credit tells a generator's worker how many items were taken.
type Credit struct {
	Worker WorkerID
	Task   model.TaskID
	N      uint32
}

// Cancelled answers a Cancel.
type Cancelled struct {
	Proc    model.ProcID        `cbor:"1,keyasint"`
	Request uint32              `cbor:"2,keyasint,omitempty"`
	Outcome model.CancelOutcome `cbor:"3,keyasint,omitempty"`
}

// Limits is how a job's owner slows a process down. It holds until the next Limits.
type Limits struct {
	Proc model.ProcID `cbor:"1,keyasint"`
	// Halt forbids the process to submit tasks.
	Halt bool `cbor:"2,keyasint,omitempty"`
	// Inline is the size in bytes above which values should go to the object store. 0 stands for
	// model.InlineLimit.
	Inline uint32 `cbor:"3,keyasint,omitempty"`

	// Full lists the actors that the process must not call, because they have as many of its
	// unfinished calls as they may.
	Full []model.TaskID `cbor:"4,keyasint,omitempty"`

	// Publish is for the process's peer, which is to keep none of its new calls and puts private. The owner has no room
	// for their values, and could not refuse them later.
	Publish bool `cbor:"5,keyasint,omitempty"`
}

// Delete frees the bytes of a stored object in this peer's store.
type Delete struct{ Object model.ObjectID }

// Ended is the record of an attempt that is over.
type Ended struct {
	Task   model.TaskID
	Parent model.TaskID
	// Actor is the actor that the task creates or calls. It is zero for other tasks.
	Actor    model.TaskID
	Job      model.JobID
	Function string
	Class    ClassID
	Attempt  uint32
	Depth    int
	PID      int
	Worker   WorkerID
	// Peer is the peer that had the attempt. It is empty if that was this peer, or if none had it.
	Peer    string
	State   model.TaskState
	Failure Value
	Created time.Time
	Started time.Time
	Ended   time.Time
	// Final says that no further attempt of the task follows.
	Final bool
	// Retried says that the attempt has failed and that another follows. Rerun says that the task had ended before,
	// and ran again for a lost result. The attempt with neither gives the task its state.
	Retried, Rerun bool
	// Keeper is the other peer whose record of the attempt counts, if this one does not: the job's owner for what an
	// executor has run for it, and the executor for an attempt that began privately.
	Keeper string
	Args   []byte
	Values []Resolved
	// Needs is set, instead of Class, for a private call of another peer: see [Sample].
	Needs *model.Options
}

// JobDone says that nothing of a job is left at this peer: it has ended here, and its last worker
// is gone.
type JobDone struct {
	Job model.JobID
	// Finished and Failed count the job's tasks.
	Finished, Failed int
	// Stopped counts those of the failed tasks that were still unfinished when the job ended.
	Stopped int
	// Expired is the reason if the job ended by itself, and is empty otherwise.
	Expired string

	// Paths is set at the job's owner, unless that keeps nothing private and no other peer has.
	Paths *Paths
}

// Send sends a message to another peer's core.
type Send struct {
	To  string
	Msg Message
}

// JobOpened says that tasks of another peer's job will run here; JobDone ends
// it.
type JobOpened struct {
	Job   model.JobID
	Owner string
	Info  []byte
}

// ClassKnown tells the core's caller of a class that another peer has defined, and of this peer's number
// for it.
type ClassKnown struct {
	Class ClassID
	Job   model.JobID
	Def   []byte
}

// CopyHere asks for a copy of an object on this peer; the answer is Copied.
type CopyHere struct{ Source Source }

// Warn is a warning about a job, to be shown to its driver and written to the peer's log.
type Warn struct {
	Job  model.JobID
	Text string
	// Hint says that Text is advice on how the program is written, and not about a fault.
	Hint bool
}

// OOMKill records that the memory guard has killed a worker. Worker is zero if there was none to
// kill.
type OOMKill struct {
	Worker   WorkerID
	Task     model.TaskID
	Function string
	Reason   string
}

func (*StartWorker) effect() {}
func (*StopWorker) effect()  {}
func (*Execute) effect()     {}
func (*Fetch) effect()       {}
func (*Prefetch) effect()    {}
func (*Unpin) effect()       {}
func (*Memo) effect()        {}
func (*MemoKeep) effect()    {}
func (*Resume) effect()      {}
func (*Recall) effect()      {}
func (*Stop) effect()        {}
func (*Notify) effect()      {}
func (*StreamState) effect() {}
func (*Credit) effect()      {}
func (*Cancelled) effect()   {}
func (*Limits) effect()      {}
func (*Delete) effect()      {}
func (*Ended) effect()       {}
func (*JobDone) effect()     {}
func (*Warn) effect()        {}
func (*OOMKill) effect()     {}
func (*Send) effect()        {}
func (*JobOpened) effect()   {}
func (*ClassKnown) effect()  {}
func (*CopyHere) effect()    {}
