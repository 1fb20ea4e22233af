package msg

import (
	"time"

	raygo "github.com/raygo/raygo"
)

// Effect is something for the caller to do. None of them may block. The types
// are those of this file.
type Effect interface{ effect() }

// StartWorker starts a worker process; the answer is WorkerStarted or
// WorkerFailed, later WorkerGone.
type StartWorker struct {
	Worker WorkerID
	Job    raygo.JobID
	Env    map[string]string
	GPUs   []string
	Memory int64 // that it may use; 0: it is not held to any
}

// StopWorker ends a worker: politely (it ends when idle), or at once. If its job is
// over, Over says why, and the task that it runs first has a moment to clean up.
type StopWorker struct {
	Worker WorkerID
	Kill   bool
	Over   string
}

// Execute hands a task to a worker. From is the number of items that a
// generator's earlier attempts produced.
type Execute struct {
	Worker  WorkerID
	Task    raygo.TaskID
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
	Task    raygo.TaskID
	Award   uint32
	Objects []raygo.ObjectID
	Sources []Source // of those that may not be here
}

// Unpin undoes a Fetch, answered or not.
type Unpin struct {
	Task    raygo.TaskID
	Award   uint32
	Objects []raygo.ObjectID
}

// Memo asks whether a task's result is known; the answer is MemoAnswer.
type Memo struct {
	Task   raygo.TaskID
	Award  uint32
	Class  ClassID
	Args   []byte
	Values []Resolved
}

// MemoKeep offers the result of a task that Memo was asked about.
type MemoKeep struct {
	Task  raygo.TaskID
	Value Value
}

// Resume gives a blocked task its CPU back.
type Resume OnWorker

// Recall asks a worker for the tasks it has not begun.
type Recall struct{ Worker WorkerID }

// Stop cancels the context of an attempt, or keeps it from starting.
type Stop OnWorker

// Notify tells a process that an object is ready.
type Notify struct {
	Proc   raygo.ProcID   `cbor:"1,keyasint"`
	Object raygo.ObjectID `cbor:"2,keyasint"`
	Value  Value          `cbor:"3,keyasint,omitempty"`
	Wanted bool           `cbor:"4,keyasint,omitempty"`
	Mode   raygo.WantMode `cbor:"5,keyasint,omitempty"`
	Source *Source        `cbor:"6,keyasint,omitempty"` // set if the value is stored, and not surely here

	Nested []raygo.ObjectID `cbor:"7,keyasint,omitempty"` // the refs inside the value, in a job with actors
}

// StreamState tells a process how far a stream is.
type StreamState struct {
	Proc     raygo.ProcID `cbor:"1,keyasint"`
	Task     raygo.TaskID `cbor:"2,keyasint"`
	Produced uint32       `cbor:"3,keyasint,omitempty"`
	Ended    bool         `cbor:"4,keyasint,omitempty"`
	Failure  Value        `cbor:"5,keyasint,omitempty"`
}

// Credit tells a generator's worker how many items were taken.
type Credit struct {
	Worker WorkerID
	Task   raygo.TaskID
	N      uint32
}

// Cancelled answers a Cancel.
type Cancelled struct {
	Proc    raygo.ProcID        `cbor:"1,keyasint"`
	Request uint32              `cbor:"2,keyasint,omitempty"`
	Outcome raygo.CancelOutcome `cbor:"3,keyasint,omitempty"`
}

// Limits tells a process what it may send until it is told otherwise.
type Limits struct {
	Proc   raygo.ProcID `cbor:"1,keyasint"`
	Halt   bool         `cbor:"2,keyasint,omitempty"` // no calls
	Inline uint32       `cbor:"3,keyasint,omitempty"` // larger values go to the object store; 0: raygo.InlineLimit

	Full []raygo.TaskID `cbor:"4,keyasint,omitempty"` // actors that it is not to call
}

// Delete frees the bytes of a stored object.
type Delete struct{ Object raygo.ObjectID }

// Ended is the record of an attempt that is over.
type Ended struct {
	Task     raygo.TaskID
	Parent   raygo.TaskID
	Actor    raygo.TaskID // that it creates or calls; zero for other tasks
	Job      raygo.JobID
	Function string
	Class    ClassID
	Attempt  uint32
	Depth    int
	PID      int
	Worker   WorkerID
	Peer     string // that had it, "" for this one or none
	State    raygo.TaskState
	Failure  Value
	Created  time.Time
	Started  time.Time
	Ended    time.Time
	Final    bool
	Args     []byte
	Values   []Resolved
}

// JobDone says that nothing of a job is left.
type JobDone struct {
	Job              raygo.JobID
	Finished, Failed int    // its tasks
	Stopped          int    // of those that failed: they ended with it
	Expired          string // why it ended by itself, if it did
}

// Send says something to another peer's core.
type Send struct {
	To  string
	Msg Message
}

// JobOpened says that tasks of another peer's job will run here; JobDone ends
// it.
type JobOpened struct {
	Job   raygo.JobID
	Owner string
	Info  []byte
}

// ClassKnown tells the caller of a class that another peer defined.
type ClassKnown struct {
	Class ClassID
	Job   raygo.JobID
	Def   []byte
}

// CopyHere asks for a copy of an object on this peer; the answer is Copied.
type CopyHere struct{ Source Source }

// Warn is for the job's driver and the log.
type Warn struct {
	Job  raygo.JobID
	Text string
	Hint bool // advice on how the program is written, not a fault
}

// OOMKill records a kill by the memory guard; Victim is zero when there was
// nobody to kill.
type OOMKill struct {
	Worker   WorkerID
	Task     raygo.TaskID
	Function string
	Reason   string
}

func (*StartWorker) effect() {}
func (*StopWorker) effect()  {}
func (*Execute) effect()     {}
func (*Fetch) effect()       {}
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
