package ipc

import (
	"os"
	"time"
)

// Questions about running tasks. Only who may use a task's job gets an answer about it.
const (
	QueryStacks      = "stacks"      // Rows[StackRow]; of the tasks whose ID or job begins with ID
	QueryBreakpoints = "breakpoints" // Rows[StackRow] of those that wait in a debugger; ID likewise
	QueryDebug       = "debug"       // DebugState of the task in ID; see Query.Debug
)

// Stack is a worker's answer to an empty frame of TypeStack.
//
// A Python worker cannot answer while native code holds its interpreter. So a worker that sets
// Hello.Dumps gets a socket as the last descriptor of its Welcome. When a byte arrives there, it writes
// its stacks to that socket, from a signal handler. The socket also tells it that the peer knows
// TypeDebug.
type Stack struct {
	Task string `cbor:"1,keyasint,omitempty"` // the ID of the task that runs; "" if there is none
	Text string `cbor:"2,keyasint,omitempty"`
	// Profile is set instead of both in the answer to a ProfileRequest.
	Profile *Profile `cbor:"3,keyasint,omitempty"`
	// AsksLoading asks only whether the worker imports modules, decodes arguments or constructs an actor. The answer
	// has it too, with IsLoading.
	AsksLoading bool `cbor:"10,keyasint,omitempty"`
	IsLoading   bool `cbor:"11,keyasint,omitempty"`
}

// Debug is a frame of TypeDebug. A worker sends what its debugger prints, and then a Prompt. The peer
// answers a prompt with one Input.
type Debug struct {
	Task   string `cbor:"1,keyasint,omitempty"`
	Output string `cbor:"2,keyasint,omitempty"`
	Prompt string `cbor:"3,keyasint,omitempty"`

	// Where comes with a Prompt, and names the line at which the task has stopped.
	Where string `cbor:"4,keyasint,omitempty"`

	Input string `cbor:"5,keyasint,omitempty"` // one line
}

// StackRow says where a running task is.
type StackRow struct {
	TaskID    string    `cbor:"1,keyasint" json:"task_id"`
	FuncName  string    `cbor:"2,keyasint" json:"func_name"`
	JobID     string    `cbor:"3,keyasint" json:"job_id"`
	PeerID    string    `cbor:"4,keyasint" json:"peer_id"`
	WorkerPID int       `cbor:"5,keyasint" json:"worker_pid"`
	Started   time.Time `cbor:"6,keyasint" json:"start_time"`
	Stack     string    `cbor:"7,keyasint,omitempty" json:"stack"`
	Error     string    `cbor:"8,keyasint,omitempty" json:"error"` // why there is no stack
	ActorID   string    `cbor:"9,keyasint,omitempty" json:"actor_id,omitempty"`
	Idle      bool      `cbor:"10,keyasint,omitempty" json:"idle,omitempty"` // an actor that runs no call
}

// DebugRequest is a turn of a conversation with a debugger. The peer keeps no state about who asks, so
// a user may leave and come back.
type DebugRequest struct {
	// Peer is the peer that runs the task.
	Peer string `cbor:"1,keyasint"`

	// Offset is the DebugState.Offset of the last turn, so that no output is shown twice. It is
	// negative in the first turn.
	Offset int64 `cbor:"2,keyasint,omitempty"`

	// Input is one line for the debugger, with its newline. A turn without one only looks.
	Input string `cbor:"3,keyasint,omitempty"`
}

// DebugState is what has happened in a debugger since a DebugRequest's offset. If nothing has, the peer
// waits a moment before it answers.
type DebugState struct {
	Output string `cbor:"1,keyasint,omitempty"`
	Offset int64  `cbor:"2,keyasint,omitempty"`
	Prompt string `cbor:"3,keyasint,omitempty"` // "" while the task runs
	Ended  bool   `cbor:"4,keyasint,omitempty"` // the task runs no more
}

// PassWithWelcome has SendWelcome pass f as its last descriptor. The caller closes f afterwards.
func (n *Conn) PassWithWelcome(f *os.File) { n.passed = f }
