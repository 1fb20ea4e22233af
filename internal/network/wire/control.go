package wire

import (
	"bytes"
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/access"
)

// Op is what an Ask wants to know.
type Op uint8

// The questions of peers to each other.
const (
	OpQuery    Op = iota + 1 // Body is an ipc.Query; answered by what a command would be told
	OpProgram                // Body is a ProgramAsk; answered by a ProgramAnswer
	OpSole                   // Body is empty; answered by a SoleAnswer
	OpClock                  // Body is empty; answered by a ClockAnswer
	OpQueryAll               // as OpQuery, but the peer that is asked asks all others too
	OpShow                   // Body is a ShowAsk; answered by a ShowAnswer: a job is made known to the asker
	OpLook                   // as OpQuery, for a caller with no access to any job
	OpSafe                   // Body is a SafeAsk; answered by a SafeAnswer
	OpJobNews                // Body is a JobNews; the answer is empty
	OpName                   // Body is a NameAsk; answered by a NameAnswer
	OpLost                   // Body is a LostAsk; answered by a LostAnswer
	OpLeave                  // Body is a LeaveAsk; the answer is empty
)

// Ask is a question to another peer, on the control stream.
type Ask struct {
	// ID is chosen by the asker, and every Answer repeats it.
	ID uint32 `cbor:"1,keyasint"`
	Op Op     `cbor:"2,keyasint"`
	// Wait is how many milliseconds the asker waits for the answer.
	Wait uint32 `cbor:"3,keyasint,omitempty"`
	Body []byte `cbor:"4,keyasint,omitempty"`
}

// Answer is a part of the answer to an Ask, the last one if More is not set.
type Answer struct {
	ID      uint32         `cbor:"1,keyasint"`
	Body    []byte         `cbor:"2,keyasint,omitempty"`
	Failure *model.Failure `cbor:"3,keyasint,omitempty"`
	More    bool           `cbor:"4,keyasint,omitempty"`
}

// ProgramAsk asks a job's owner for its program.
type ProgramAsk struct {
	Job      model.JobID `cbor:"1,keyasint"`
	Platform string      `cbor:"2,keyasint"` // os/arch
	// Archive asks for the archive with this CID instead. Job is then zero.
	Archive string `cbor:"3,keyasint,omitempty"`
	// Keep names archives of the job. The peer fetches them, and refuses until it has them.
	Keep []string `cbor:"4,keyasint,omitempty"`
	// ByOwner says that Keep has all archives of the job's owner.
	ByOwner bool `cbor:"5,keyasint,omitempty"`
	// Release names an archive that the job no longer needs for new classes.
	Release string `cbor:"6,keyasint,omitempty"`
	// Adopt names one that it needs, even if it has released that before.
	Adopt string `cbor:"7,keyasint,omitempty"`
}

// ProgramAnswer names the program for the platform.
type ProgramAnswer struct {
	CID  string `cbor:"1,keyasint"`
	Size uint64 `cbor:"2,keyasint"`
	// Secrets has the driver's variables that JobInfo.Env lacks, if the asker is of the job's user.
	Secrets []string `cbor:"3,keyasint,omitempty"`
}

// ShowAsk asks a job's owner to open the job at the asker, because a program there wants to attach
// to it. A peer that does not own the job answers with what it knows.
type ShowAsk struct {
	Job model.JobID `cbor:"1,keyasint"`
	// Actors says that the asker only wants to call the job's actors, so the job need not be
	// detached.
	Actors bool `cbor:"2,keyasint,omitempty"`

	// CopyOnly asks only how far the peer's copy of the log goes. Shown then says that it owns the job.
	CopyOnly bool `cbor:"9,keyasint,omitempty"`
}

// ShowAnswer answers a ShowAsk.
type ShowAnswer struct {
	// Shown says that the peer owns the job, and is opening it at the asker.
	Shown bool `cbor:"1,keyasint,omitempty"`
	// Heard says that the peer has the job or its log, but cannot show it: another peer owns it, it
	// has no owner, or it is ending.
	Heard bool `cbor:"2,keyasint,omitempty"`

	// Why may come with Heard, and says why the job has no owner.
	Why string `cbor:"3,keyasint,omitempty"`
	// Last is set if the job was at this peer and has left. It is what to tell the program if no
	// other peer has the job.
	Last string `cbor:"4,keyasint,omitempty"`
	// Absent names some peers that this one knows and cannot reach. They may have the job.
	Absent []string `cbor:"5,keyasint,omitempty"`

	// LastTerm and LastIndex are the position of the last entry in the peer's copy of the log. A
	// voter sets them in its answer to CopyOnly.
	LastTerm  uint64 `cbor:"9,keyasint,omitempty"`
	LastIndex uint64 `cbor:"10,keyasint,omitempty"`
}

// JobNews says how a detached job or its program ended. One of Driver, Row and ShortLog is set.
type JobNews struct {
	Job model.JobID `cbor:"1,keyasint"`

	// Driver is the encoded ipc.Goodbye of a program that has ended. Row is the encoded ipc.JobRow
	// of a job that has ended.
	Driver []byte `cbor:"2,keyasint,omitempty"`
	Row    []byte `cbor:"3,keyasint,omitempty"`
	// ShortLog is that of ipc.JobRow, in Unix seconds.
	ShortLog int64 `cbor:"4,keyasint,omitempty"`
}

// SafeAsk asks the owner of a detached job whether a driver may leave.
type SafeAsk struct {
	Job  model.JobID  `cbor:"1,keyasint"`
	Proc model.ProcID `cbor:"2,keyasint"`
}

// SafeAnswer answers a SafeAsk.
type SafeAnswer struct {
	// Lacks says what the job could still lose. It is empty if the driver may leave.
	Lacks string `cbor:"1,keyasint,omitempty"`
	// Objects and Bytes are how much remains to be saved.
	Objects int    `cbor:"2,keyasint,omitempty"`
	Bytes   uint64 `cbor:"3,keyasint,omitempty"`
	Problem string `cbor:"4,keyasint,omitempty"` // the last failure to save, or a warning
	// Uploaded is how many bytes of the job's code the owner has sent.
	Uploaded uint64 `cbor:"5,keyasint,omitempty"`
}

// ClockAnswer is what time it is at a peer, in Unix nanoseconds.
type ClockAnswer struct {
	Now int64 `cbor:"1,keyasint"`
}

// LeaveAsk says goodbye: the asker's run with this Incarnation is stopping on purpose.
type LeaveAsk struct {
	Incarnation uint64 `cbor:"1,keyasint"`
}

// LostAsk asks another peer what became of absent members, or tells it that some are gone for good.
type LostAsk struct {
	// Peers are the members to which the asker has no link, each with its last known incarnation.
	Peers map[string]uint64 `cbor:"1,keyasint,omitempty"`
	// Gone brings the news that some members are gone for good.
	Gone map[string]DeathNotice `cbor:"2,keyasint,omitempty"`
}

// LostAnswer answers a LostAsk.
type LostAnswer struct {
	// Left are those of the asker's Peers that need not be waited for. They have said goodbye,
	// unless they are in Gone too.
	Left []string `cbor:"1,keyasint,omitempty"`
	// Lost are the members that the answering peer misses itself.
	Lost []string               `cbor:"2,keyasint,omitempty"`
	Gone map[string]DeathNotice `cbor:"3,keyasint,omitempty"`
}

// DeathNotice is a statement that a member is gone for good, with its disk.
type DeathNotice struct {
	// Provider says that the provider of the member's machine has made the statement. Otherwise a
	// person has.
	Provider bool `cbor:"1,keyasint,omitempty"`
	// Incarnation is the member's latest run that was known at that time.
	Incarnation uint64 `cbor:"2,keyasint,omitempty"`
	// Age is how long ago the statement was made.
	Age time.Duration `cbor:"3,keyasint,omitempty"`
}

// SoleAnswer counts the objects that the answering peer's jobs need, and that only the asker has. A draining peer waits
// until there are none.
type SoleAnswer struct {
	Objects int `cbor:"1,keyasint"`
}

// Log carries output of a job's workers to the job's owner, and from there to peers
// where drivers of the job are. Body is an ipc.Log.
type Log struct {
	Job  model.JobID `cbor:"1,keyasint"`
	Body []byte      `cbor:"2,keyasint"`
}

// ReadsLogs tells the owner of a job whether the sender has drivers that read its output.
type ReadsLogs struct {
	Job   model.JobID `cbor:"1,keyasint"`
	Reads bool        `cbor:"2,keyasint,omitempty"`
}

// PauseLogs asks an executor to let a job's tasks wait when they print, since a driver is behind. It
// lapses unless it is repeated. A peer that does not know it goes on, and the owner drops lines.
type PauseLogs struct {
	Job   model.JobID `cbor:"1,keyasint"`
	Pause bool        `cbor:"2,keyasint,omitempty"`
}

// JobInfo is what executors are told of a job: the Info of msg.JobOpen.
type JobInfo struct {
	Name   string `cbor:"1,keyasint,omitempty"`
	Binary string `cbor:"2,keyasint,omitempty"` // the program's name, for display
	// Functions has the hash of each registered function's signature, by name.
	Functions map[string]string `cbor:"3,keyasint,omitempty"`

	// Dir is the driver's working directory.
	Dir string `cbor:"4,keyasint,omitempty"`

	// Logs says that the job's drivers want the output of its tasks.
	Logs bool `cbor:"5,keyasint,omitempty"`

	// Platforms are those for which the program has a build, each as "os/arch".
	Platforms []string `cbor:"6,keyasint,omitempty"`

	// Started is when the job began, in Unix nanoseconds. PID is its driver's process ID.
	Started int64 `cbor:"7,keyasint,omitempty"`
	PID     int   `cbor:"8,keyasint,omitempty"`

	// Detached says that the job outlives its driver.
	Detached bool `cbor:"9,keyasint,omitempty"`

	// Args and Env are the driver's command line and environment, which workers get too. Env lacks the secrets.
	Args []string `cbor:"10,keyasint,omitempty"`
	Env  []string `cbor:"11,keyasint,omitempty"`
	// Ambient and Private say which variables of their own peers workers get: see launch.Spec.
	Ambient []string `cbor:"70,keyasint,omitempty"`
	Private []string `cbor:"71,keyasint,omitempty"`

	// BelongsTo names the identity that submitted the job. It is only a claim: Origin is the proof.
	BelongsTo string `cbor:"12,keyasint,omitempty"`
	// Login is the driver's account, as NAME@HOST. It is only shown.
	Login string `cbor:"80,keyasint,omitempty"`

	// Cleanup is how long running tasks get to clean up when the job ends, as in ipc.Hello.
	Cleanup time.Duration `cbor:"13,keyasint,omitempty"`

	// Python is the encoded ipc.Python of a program with Python code.
	Python []byte `cbor:"20,keyasint,omitempty"`

	// WorkingDir is the CID of the archive in which the workers of a Go program run, or empty. LeftBehind is the
	// encoded ipc.WorkingDir.LeftBehind.
	WorkingDir string `cbor:"90,keyasint,omitempty"`
	LeftBehind []byte `cbor:"91,keyasint,omitempty"`

	// Isolation is the weakest tier of isolation in which the job's workers may run.
	Isolation string `cbor:"24,keyasint,omitempty"`

	Origin *Origin `cbor:"25,keyasint,omitempty"`

	// Script is nil unless the job's program was submitted to run on the cluster.
	Script *Script `cbor:"30,keyasint,omitempty"`

	// Hosts says that the job has a log only for the sake of its detached actors. Detached is then
	// set too, although programs cannot attach to it.
	Hosts bool `cbor:"31,keyasint,omitempty"`
	// ByKey says that the submitter counts as a holder of the cluster's key. All of those are one
	// user, and so share their names of actors.
	ByKey bool `cbor:"32,keyasint,omitempty"`

	// MapsRefs repeats ipc.Hello.MapsRefs: the program translates refs from other jobs itself.
	MapsRefs bool `cbor:"45,keyasint,omitempty"`

	// FormerUser is the user that the submitter counted as under 0.2.0, if that differs.
	// The job can still find that user's names.
	FormerUser string `cbor:"46,keyasint,omitempty"`
}

// User returns the user under which the names of the job's actors are kept.
func (j *JobInfo) User() string { return access.Caller{Identity: j.BelongsTo, HasKey: j.ByKey}.User() }

// Script describes the program of a submitted job, which runs as one of its tasks.
type Script struct {
	Restarts    int               `cbor:"1,keyasint,omitempty"`
	StopTimeout time.Duration     `cbor:"2,keyasint,omitempty"`
	Command     []string          `cbor:"3,keyasint,omitempty"`
	Metadata    map[string]string `cbor:"4,keyasint,omitempty"`

	// Submitter is the peer at which the job was submitted. It is empty if that was a client.
	Submitter string `cbor:"5,keyasint,omitempty"`
	// Priority and TimeLimit are those of ipc.Script.
	Priority  int           `cbor:"30,keyasint,omitempty"`
	TimeLimit time.Duration `cbor:"31,keyasint,omitempty"`
	// LeftBehind is the encoded field of that name in ipc.Script.
	LeftBehind []byte `cbor:"20,keyasint,omitempty"`
}

// Memo tells a follower of a job that a task makes a memoized call. Without a Value its result is not
// known yet.
type Memo struct {
	Task  model.TaskID `cbor:"1,keyasint"`
	Key   [32]byte     `cbor:"2,keyasint"`
	Value msg.Value    `cbor:"3,keyasint"`
}

// Origin proves that the user of a peer submitted a job. It stays valid when the job gets another
// owner. BelongsTo is no such proof: whoever writes a JobInfo can name anybody there.
type Origin struct {
	// Peer is the ID of the submitter's peer, and Signature is by that peer's key. Certificate
	// proves its membership, and is empty if it is in no cluster.
	Peer        string `cbor:"1,keyasint"`
	Certificate []byte `cbor:"2,keyasint,omitempty"`
	Signature   []byte `cbor:"3,keyasint"`
}

// Encoded is a body of this file in CBOR. It panics on a type that cannot be
// encoded: bodies are our own types.
func Encoded(v any) []byte { return AppendEncoded(nil, v) }

// AppendEncoded is Encoded into the caller's buffer.
func AppendEncoded(b []byte, v any) []byte {
	buf := bytes.NewBuffer(b)
	if err := enc.MarshalToBuffer(v, buf); err != nil {
		panic(fmt.Sprintf("wire: encode %T: %v", v, err))
	}
	return buf.Bytes()
}

// Decoded reads what Encoded wrote.
func Decoded(body []byte, into any) error { return decode(body, into) }

// Frame encodes a frame that is not a core's message, such as Log, Ask or Answer.
func Frame(k Kind, v any) ([]byte, error) {
	b, err := frame(k, v)
	if err == nil && len(b) > MaxFrame {
		err = fmt.Errorf("%w: %d bytes of %T, a frame takes %d", ErrTooLarge, len(b), v, MaxFrame)
	}
	return b, err
}

// Gossip is a frame of the gossip package's bytes.
func Gossip(body []byte) []byte {
	return append([]byte{Version, byte(KindGossip)}, body...)
}
