package model

import "fmt"

// Code classifies a failure so that it keeps its meaning across processes.
// Codes are only ever appended: they are on the wire.
type Code uint8

// The failure codes, each with the SDK error it becomes.
const (
	CodeNone             Code = iota
	CodeApp                   // *TaskError: the function returned an error or panicked
	CodeCancelled             // ErrTaskCancelled
	CodeTaskTimeout           // ErrTaskTimeout: Timeout ran out
	CodeUnschedulable         // ErrUnschedulable
	CodeWorkerCrashed         // ErrWorkerCrashed
	CodePeerDied              // ErrPeerDied
	CodeOwnerDied             // ErrOwnerDied
	CodeObjectLost            // ErrObjectLost
	CodeObjectFreed           // ErrObjectFreed
	CodeOutOfMemory           // ErrOutOfMemory
	CodeStoreFull             // ErrStoreFull
	CodeOutOfDisk             // ErrOutOfDisk
	CodeCountMismatch         // *CountMismatchError
	CodeSetup                 // the worker could not be started or lacks the function
	CodeRefused               // the request itself is not acceptable
	CodeQueueFull             // a bound was met; the message names it
	CodeJobEnded              // the job is over
	CodePendingTimeout        // PendingTimeout ran out: ErrTaskTimeout and ErrUnschedulable
	CodeNotYours              // the job belongs to somebody else
	CodeNotKnownYet           // ErrNotKnownYet: a detached job is out of reach, and may well go on
	CodeActorDied             // ErrActorDied: the actor is dead for good; the message has the cause
	CodeActorUnavailable      // ErrActorUnavailable: it restarts, and the call may or may not have run
	CodeNoActor               // ErrNoActor: no living actor has the name
	CodeNameTaken             // ErrNameTaken: a living actor has the name
	CodeGroupRemoved          // ErrGroupRemoved: the placement group was removed, or never was
)

var codeNames = [...]string{
	"NONE", "TASK_ERROR", "TASK_CANCELLED", "TASK_TIMEOUT", "UNSCHEDULABLE", "WORKER_DIED", "PEER_DIED", "OWNER_DIED",
	"OBJECT_LOST", "OBJECT_FREED", "OUT_OF_MEMORY", "STORE_FULL", "OUT_OF_DISK", "COUNT_MISMATCH", "SETUP_FAILED",
	"REFUSED", "QUEUE_FULL", "JOB_ENDED", "PENDING_TIMEOUT", "NOT_YOURS", "NOT_KNOWN_YET",
	"ACTOR_DIED", "ACTOR_UNAVAILABLE", "NO_ACTOR", "NAME_TAKEN", "GROUP_REMOVED",
}

// String is the code's name in lists and JSON.
func (c Code) String() string {
	if c.Known() {
		return codeNames[c]
	}
	return fmt.Sprintf("CODE_%d", uint8(c))
}

// Known reports whether this version has the code.
func (c Code) Known() bool { return int(c) < len(codeNames) }

// Retriable reports whether the failure is the system's, not the program's, so
// that it counts against MaxRetries.
func (c Code) Retriable() bool {
	return c == CodeWorkerCrashed || c == CodePeerDied || c == CodeObjectLost || c == CodeOutOfMemory
}

// Failure is an error of a task, an actor or an object, in the form in which it crosses processes. It is
// encoded once, where it arises. The peers between there and the reader pass the bytes on.
type Failure struct {
	Code     Code   `cbor:"1,keyasint"`
	Message  string `cbor:"2,keyasint,omitempty"`
	Function string `cbor:"3,keyasint,omitempty"`
	TaskID   string `cbor:"4,keyasint,omitempty"`
	Peer     string `cbor:"5,keyasint,omitempty"`
	Stack    string `cbor:"6,keyasint,omitempty"`
	Attempt  int    `cbor:"7,keyasint,omitempty"`
	PID      int    `cbor:"8,keyasint,omitempty"`
	// Want and Got are the expected and the actual number of results, with CodeCountMismatch.
	Want int `cbor:"9,keyasint,omitempty"`
	Got  int `cbor:"10,keyasint,omitempty"` // CodeCountMismatch
	// Causes are the user's registered errors in the chain, outermost first.
	Causes []Cause `cbor:"11,keyasint,omitempty"`
	// Actor is the ID of the actor that has died or restarts. Inner is the encoded failure that killed it, if
	// that came from a worker.
	Actor string `cbor:"12,keyasint,omitempty"`
	Inner []byte `cbor:"13,keyasint,omitempty"`
	// Reason refines Code, and Object is the ID of what was lost. Either may be missing: 0.2.0 knows
	// neither, and so a job's log has to leave them out.
	Reason Reason `cbor:"14,keyasint,omitempty" joblog:"-"`
	Object string `cbor:"15,keyasint,omitempty" joblog:"-"`
	// Host is the name of the worker's machine. Only workers set it, since 0.5.0.
	Host string `cbor:"16,keyasint,omitempty" joblog:"-"`
	// Missing is the topmost file or folder that the worker lacks of a path in the task's error.
	Missing string `cbor:"33,keyasint,omitempty" joblog:"-"`
	// The keys 30 and 31 are taken: see ipc.RefusalOf. So are 32 and 34, by Python.
}

// Cause is one registered error in a failure's chain: a sentinel has a name
// only, a registered type has its value too.
type Cause struct {
	Name  string `cbor:"1,keyasint"`
	Value []byte `cbor:"2,keyasint,omitempty"`
	Text  string `cbor:"3,keyasint,omitempty"`
}

// Error makes a Failure usable as a Go error inside a peer.
func (f *Failure) Error() string {
	if f.Function == "" {
		return f.Message
	}
	return f.Function + ": " + f.Message
}

// Fail makes a failure with a formatted message.
func Fail(code Code, format string, args ...any) *Failure {
	return &Failure{Code: code, Message: fmt.Sprintf(format, args...)}
}

// Reason tells failures of one Code apart, so that no program has to read a message. Reasons are only ever
// appended: they are on the wire.
type Reason uint8

// The reasons. Each death of an actor has one. Other failures have one where it is noted.
const (
	ReasonNone         Reason = iota
	ReasonKilled              // on request; also a task, for its timeout or with its placement group
	ReasonCrashed             // its process died
	ReasonPeerGone            // the peer that ran it is gone
	ReasonNoPlace             // no peer can run it, or none did in time
	ReasonAffinity            // the one peer that it may run at cannot; also of a task
	ReasonSetup               // no worker could be started for it
	ReasonConstructor         // its constructor failed, or an argument of that
	ReasonExited              // it ended itself
	ReasonUnwanted            // no handle to it was left
	ReasonCreatorEnded        // the actor, program or job that made it has ended
	ReasonGroupRemoved        // its placement group was removed
	ReasonDrained             // the peer that ran it was draining
	ReasonLogWaits            // of a job that is not known yet: a peer in reach has its log, and cannot go on from it
	ReasonNoPath              // of an object that is not lost: its reader's peer has no link to any holder
)

// For sets the failure's reason, and returns the failure.
func (f *Failure) For(reason Reason) *Failure {
	f.Reason = reason
	return f
}
