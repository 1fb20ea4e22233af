package wire

import (
	"bytes"
	"fmt"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/sched/msg"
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
	OpName                   // Body is a NameAsk; answered by a NameAnswer; needs msg.FeatureActors
	OpLost                   // Body is a LostAsk; answered by a LostAnswer
	OpLeave                  // Body is a LeaveAsk; the answer is empty
)

// Ask is a question to another peer. The asker waits Wait milliseconds for the answer.
type Ask struct {
	ID   uint32 `cbor:"1,keyasint"`
	Op   Op     `cbor:"2,keyasint"`
	Wait uint32 `cbor:"3,keyasint,omitempty"`
	Body []byte `cbor:"4,keyasint,omitempty"`
}

// Answer is a part of the answer to an Ask, the last one if More is not set.
type Answer struct {
	ID      uint32         `cbor:"1,keyasint"`
	Body    []byte         `cbor:"2,keyasint,omitempty"`
	Failure *raygo.Failure `cbor:"3,keyasint,omitempty"`
	More    bool           `cbor:"4,keyasint,omitempty"`
}

// ProgramAsk asks a job's owner for its program.
type ProgramAsk struct {
	Job      raygo.JobID `cbor:"1,keyasint"`
	Platform string      `cbor:"2,keyasint"` // os/arch
}

// ProgramAnswer names the program for the platform.
type ProgramAnswer struct {
	CID  string `cbor:"1,keyasint"`
	Size uint64 `cbor:"2,keyasint"`
}

// ShowAsk asks a job's owner to make the job known to the asker, where a program
// attaches to it.
type ShowAsk struct {
	Job    raygo.JobID `cbor:"1,keyasint"`
	Actors bool        `cbor:"2,keyasint,omitempty"` // only to call its actors, so it need not be detached

	// CopyOnly asks only how far the peer's copy of the log goes. Shown then says that it owns the job.
	CopyOnly bool `cbor:"9,keyasint,omitempty"`
}

// ShowAnswer answers a ShowAsk. Shown means success. Heard means that the peer knows the job, but
// another peer owns it or is taking it over.
type ShowAnswer struct {
	Shown bool `cbor:"1,keyasint,omitempty"`
	Heard bool `cbor:"2,keyasint,omitempty"`

	Why    string   `cbor:"3,keyasint,omitempty"` // with Heard: why the job has no owner, if that is known
	Last   string   `cbor:"4,keyasint,omitempty"` // the job was here: what to say if no other peer has it
	Absent []string `cbor:"5,keyasint,omitempty"` // some peers that the answering one knows and cannot reach

	// For CopyOnly, a voter says where its copy ends.
	LastTerm  uint64 `cbor:"9,keyasint,omitempty"`
	LastIndex uint64 `cbor:"10,keyasint,omitempty"`
}

// JobNews says how a detached job or its program ended. One of Driver and Row is set.
type JobNews struct {
	Job    raygo.JobID `cbor:"1,keyasint"`
	Driver []byte      `cbor:"2,keyasint,omitempty"` // an ipc.Goodbye
	Row    []byte      `cbor:"3,keyasint,omitempty"` // an ipc.JobRow
}

// SafeAsk asks the owner of a detached job whether a driver may leave.
type SafeAsk struct {
	Job  raygo.JobID  `cbor:"1,keyasint"`
	Proc raygo.ProcID `cbor:"2,keyasint"`
}

// SafeAnswer answers a SafeAsk.
type SafeAnswer struct {
	Lacks   string `cbor:"1,keyasint,omitempty"` // what the job could still lose; empty if the driver may leave
	Objects int    `cbor:"2,keyasint,omitempty"` // that remain to be saved
	Bytes   uint64 `cbor:"3,keyasint,omitempty"` // that remain to be moved
	Problem string `cbor:"4,keyasint,omitempty"` // the last failure to save, or a warning
}

// ClockAnswer is what time it is at a peer, in Unix nanoseconds.
type ClockAnswer struct {
	Now int64 `cbor:"1,keyasint"`
}

// LeaveAsk is the goodbye of a run of the asker.
type LeaveAsk struct {
	Incarnation uint64 `cbor:"1,keyasint"`
}

// LostAsk names the members that the asker has no link to, with their last incarnations. It may bring news.
type LostAsk struct {
	Peers map[string]uint64 `cbor:"1,keyasint,omitempty"`
	Gone  map[string]Word   `cbor:"2,keyasint,omitempty"`
}

// LostAnswer says which of those are not missed, and which members the peer misses itself. Those in Left have
// said goodbye, unless they are in Gone too.
type LostAnswer struct {
	Left []string        `cbor:"1,keyasint,omitempty"`
	Lost []string        `cbor:"2,keyasint,omitempty"`
	Gone map[string]Word `cbor:"3,keyasint,omitempty"`
}

// Word says that a member is gone for good, with its disk.
type Word struct {
	Provider    bool          `cbor:"1,keyasint,omitempty"` // its machine's provider says so; else a person
	Incarnation uint64        `cbor:"2,keyasint,omitempty"` // its last run that was known then
	Age         time.Duration `cbor:"3,keyasint,omitempty"` // how long ago that was said
}

// SoleAnswer counts the objects that are needed and that only the asker has.
type SoleAnswer struct {
	Objects int `cbor:"1,keyasint"`
}

// Log carries output of a job's workers to the job's owner, and from there to peers
// where drivers of the job are. Body is an ipc.Log.
type Log struct {
	Job  raygo.JobID `cbor:"1,keyasint"`
	Body []byte      `cbor:"2,keyasint"`
}

// ReadsLogs tells the owner of a job whether the sender has drivers that read its output.
type ReadsLogs struct {
	Job   raygo.JobID `cbor:"1,keyasint"`
	Reads bool        `cbor:"2,keyasint,omitempty"`
}

// PauseLogs asks an executor to let a job's tasks wait when they print, since a driver is behind. It
// lapses unless it is repeated. A peer that does not know it goes on, and the owner drops lines.
type PauseLogs struct {
	Job   raygo.JobID `cbor:"1,keyasint"`
	Pause bool        `cbor:"2,keyasint,omitempty"`
}

// JobInfo is what executors are told of a job: the Info of msg.JobOpen.
type JobInfo struct {
	Name      string            `cbor:"1,keyasint,omitempty"`
	Binary    string            `cbor:"2,keyasint,omitempty"` // the program's name, for display
	Functions map[string]string `cbor:"3,keyasint,omitempty"`
	Dir       string            `cbor:"4,keyasint,omitempty"`
	Logs      bool              `cbor:"5,keyasint,omitempty"`
	Platforms []string          `cbor:"6,keyasint,omitempty"`  // os/arch of the builds that there are
	Started   int64             `cbor:"7,keyasint,omitempty"`  // Unix nanoseconds
	PID       int               `cbor:"8,keyasint,omitempty"`  // of the driver
	Detached  bool              `cbor:"9,keyasint,omitempty"`  // it outlives its driver
	Args      []string          `cbor:"10,keyasint,omitempty"` // its command line and environment, which workers get
	Env       []string          `cbor:"11,keyasint,omitempty"`
	BelongsTo string            `cbor:"12,keyasint,omitempty"` // the identity that submitted it
	Cleanup   time.Duration     `cbor:"13,keyasint,omitempty"` // as in the driver's Hello
	Python    []byte            `cbor:"20,keyasint,omitempty"` // likewise, in CBOR
	Isolation string            `cbor:"24,keyasint,omitempty"` // the weakest tier that it may run in
	Origin    *Origin           `cbor:"25,keyasint,omitempty"`
	Script    *Script           `cbor:"30,keyasint,omitempty"` // set if the job was submitted

	// Hosts says that the job is Detached only in that it has a log, for the sake of its detached actors.
	Hosts bool `cbor:"31,keyasint,omitempty"`
	ByKey bool `cbor:"32,keyasint,omitempty"` // its submitter has the names of the key's holders

	MapsRefs bool `cbor:"45,keyasint,omitempty"` // as in the driver's Hello

	// FormerUser is whose names its submitter had under the last release, if that was another user.
	FormerUser string `cbor:"46,keyasint,omitempty"`
}

// User is whose names the job's actors have.
func (j *JobInfo) User() string { return member.Caller{Identity: j.BelongsTo, HasKey: j.ByKey}.User() }

// Script describes the program of a submitted job, which runs as one of its tasks.
type Script struct {
	Restarts    int               `cbor:"1,keyasint,omitempty"`
	StopTimeout time.Duration     `cbor:"2,keyasint,omitempty"`
	Command     []string          `cbor:"3,keyasint,omitempty"`
	Metadata    map[string]string `cbor:"4,keyasint,omitempty"`
	Submitter   string            `cbor:"5,keyasint,omitempty"` // the peer where it began, unless that is a client
}

// Memo tells a follower of a job that a task makes a memoized call. Without a Value its result is not
// known yet.
type Memo struct {
	Task  raygo.TaskID `cbor:"1,keyasint"`
	Key   [32]byte     `cbor:"2,keyasint"`
	Value msg.Value    `cbor:"3,keyasint"`
}

// Origin proves that the user of a peer submitted a job. It stays valid when the job gets another
// owner. BelongsTo is no such proof: whoever writes a JobInfo can name anybody there.
type Origin struct {
	Peer        string `cbor:"1,keyasint"`
	Certificate []byte `cbor:"2,keyasint,omitempty"` // of its membership; none if it works alone
	Signature   []byte `cbor:"3,keyasint"`           // by the peer's key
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
