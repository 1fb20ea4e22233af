package ipc

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/raygo/raygo/internal/model"
)

// Role says what a process is.
type Role string

// The roles of a process.
const (
	RoleDriver  Role = "driver"
	RoleWorker  Role = "worker"
	RoleCommand Role = "command" // asks questions only: no job
)

// Hello is the body of a process's first frame. It says what the process is. A driver also
// describes its program, from which the peer makes a job.
type Hello struct {
	Role Role `cbor:"1,keyasint"`
	PID  int  `cbor:"2,keyasint,omitempty"`
	// Program is the base name of the executable. The peer reads the file's bytes through the
	// process.
	Program string `cbor:"3,keyasint,omitempty"`
	OS      string `cbor:"4,keyasint,omitempty"`
	Arch    string `cbor:"5,keyasint,omitempty"`
	JobName string `cbor:"6,keyasint,omitempty"`
	// Functions maps each registered function's name to the hash of its
	// signature; a worker's must contain what its driver's does.
	Functions map[string]string `cbor:"7,keyasint,omitempty"`
	// LogToDriver asks for the output of the job's tasks, in Log frames.
	LogToDriver bool `cbor:"8,keyasint,omitempty"`
	// Detached asks for a job that outlives this driver.
	Detached bool `cbor:"9,keyasint,omitempty"`
	// Attach is the ID of a detached job that the driver joins, instead of starting a new one.
	Attach string `cbor:"10,keyasint,omitempty"`
	// Binaries has the paths of the program's builds for other platforms, by "os/arch".
	Binaries map[string]string `cbor:"11,keyasint,omitempty"`

	// Args, Dir and Env are a driver's command line, working directory and environment, which its
	// workers get. Each element of Env is KEY=value.
	Args []string `cbor:"12,keyasint,omitempty"`
	Dir  string   `cbor:"13,keyasint,omitempty"`
	Env  []string `cbor:"14,keyasint,omitempty"`
	// Private has the patterns of the variables that were left out of Env. Workers do not get them from peers either.
	Private []string `cbor:"70,keyasint,omitempty"`

	// Cleanup is how long running tasks get to clean up when the job ends. See [CleanupOf].
	Cleanup time.Duration `cbor:"15,keyasint,omitempty"`
	// Expire is how long an unused detached job is kept; 0 means for ever.
	Expire time.Duration `cbor:"16,keyasint,omitempty"`
	// Python is set by a driver whose program has Python code.
	Python *Python `cbor:"17,keyasint,omitempty"`
	// WorkingDir is set by a driver whose Go workers run in a copy of a directory.
	WorkingDir *WorkingDir `cbor:"90,keyasint,omitempty"`
	// Inventory is set by a Python worker whose packages may differ from its driver's.
	Inventory *Inventory `cbor:"71,keyasint,omitempty"`
	// Spool is set by a worker that wants a spool for its unsent results. See the package comment.
	Spool bool `cbor:"18,keyasint,omitempty"`
	// Waits says that the driver asks again when it is refused with CodeNotKnownYet.
	Waits bool `cbor:"23,keyasint,omitempty"`
	// Overflow says that the process can use the job's overflow: see [Conn.Overflow].
	Overflow bool `cbor:"60,keyasint,omitempty"`
	// Parts says that the process reads Part frames. [Conn.Handshake] sets it.
	Parts bool `cbor:"61,keyasint,omitempty"`
	// Dumps is set by a worker that wants the socket that [Stack] describes.
	Dumps bool `cbor:"24,keyasint,omitempty"`
	// Script is set by a driver that submits its program: see ScriptName. The job must be Detached.
	Script *Script `cbor:"30,keyasint,omitempty"`

	// MapsRefs says that the program can read values from another job as they are: it turns each
	// ref inside into the ID of that ref's copy. Without it, the peer rewrites those IDs. See
	// actor.go.
	MapsRefs bool `cbor:"45,keyasint,omitempty"`
	// TellsLoading says that a worker answers Stack.AsksLoading.
	TellsLoading bool `cbor:"75,keyasint,omitempty"`
}

// MaxInvocation bounds a Hello's Args and Env together, in bytes: they go to every
// peer that runs tasks of the job.
const MaxInvocation = 1 << 20

// CheckInvocation reports an error if a driver's Args and Env, or its Script, are too long.
func (h *Hello) CheckInvocation() error {
	n := 0
	for _, list := range [...][]string{h.Args, h.Env, h.Private} {
		for _, s := range list {
			n += len(s) + 1
		}
	}
	if n > MaxInvocation {
		return fmt.Errorf(
			"the program's arguments and environment have %d bytes, and tasks can be given %d: pass long "+
				"lists in a file, or keep variables from tasks with raygo.KeepPrivate or $RAYGO_PRIVATE_ENV",
			n, MaxInvocation)
	}
	if h.Script != nil {
		return h.Script.Check()
	}
	return nil
}

// The default and maximum time that running tasks get to clean up when their job ends.
const (
	DefaultCleanup = 1500 * time.Millisecond
	MaxCleanup     = time.Minute
)

// CleanupOf returns the cleanup time that Hello.Cleanup stands for: 0 means DefaultCleanup, and a
// negative value means none.
func CleanupOf(cleanup time.Duration) time.Duration {
	if cleanup == 0 {
		return DefaultCleanup
	}
	return min(max(cleanup, 0), MaxCleanup)
}

// Welcome is the peer's answer to a Hello that it accepts.
type Welcome struct {
	// Version is the version of the protocol that the peer has chosen.
	Version uint16      `cbor:"1,keyasint"`
	Job     model.JobID `cbor:"2,keyasint"`
	// Proc is the ID that the peer gives to this process. It is part of the IDs of its tasks.
	Proc model.ProcID `cbor:"3,keyasint"`

	// Peer is the peer's ID, and Socket the path of its socket.
	Peer   string `cbor:"4,keyasint"`
	Socket string `cbor:"5,keyasint,omitempty"`

	// ArenaSize is the length of the job's arena, the sparse file that comes with this frame.
	ArenaSize uint64 `cbor:"6,keyasint,omitempty"`
	// Overflow says that the job's overflow comes with this frame too.
	Overflow bool `cbor:"60,keyasint,omitempty"`

	// InlineLimit is the size up to which an encoded value travels inside a frame. A larger one
	// goes into the arena.
	InlineLimit int `cbor:"7,keyasint"`

	// GPUIDs are the GPUs that a worker may use.
	GPUIDs []string `cbor:"8,keyasint,omitempty"`
	// Accelerators has the other devices that it may use. Each resource that stands for devices is a key.
	Accelerators map[string][]string `cbor:"75,keyasint,omitempty"`
	// PID is a worker's process ID as the machine sees it, which may differ from what the worker
	// sees.
	PID int `cbor:"9,keyasint,omitempty"`

	// ViewBudget is how many bytes of the arena the process may keep pinned by values that point
	// into it. Beyond that it copies what it reads.
	ViewBudget uint64 `cbor:"10,keyasint,omitempty"`

	// FirstSeq is where the sequence numbers of the process's tasks begin.
	FirstSeq uint32 `cbor:"11,keyasint,omitempty"`

	// Cleanup tells a worker the Cleanup of its driver's Hello.
	Cleanup time.Duration `cbor:"13,keyasint,omitempty"`
	// Detached says that the job outlives its driver. The process must then send Keep for objects
	// whose IDs it gives away.
	Detached bool `cbor:"12,keyasint,omitempty"`

	// Reads says that the peer has the read-only role in its cluster.
	Reads bool `cbor:"14,keyasint,omitempty"`

	// Spans is set if the peer reports spans, so calls should carry a SpanContext. Sampled is the
	// share of new traces to report, from 0 to 1.
	Spans   bool    `cbor:"16,keyasint,omitempty"`
	Sampled float64 `cbor:"17,keyasint,omitempty"`

	// Namespace is the job's namespace for names of actors. See [NamespaceVariable].
	Namespace string `cbor:"19,keyasint,omitempty"`

	// A peer always sets these five. The SDKs in stored jobs, up to 0.7.0, check them before they use a feature.
	Actors       bool `cbor:"18,keyasint,omitempty"`
	LongLived    bool `cbor:"25,keyasint,omitempty"`
	Checkpoints  bool `cbor:"35,keyasint,omitempty"`
	Digests      bool `cbor:"36,keyasint,omitempty"`
	PacesStreams bool `cbor:"71,keyasint,omitempty"`

	// MemoNotes says that the peer reads a MemoNote.
	MemoNotes bool `cbor:"37,keyasint,omitempty"`
	// MapsRefs repeats that field of the Hello that began the job.
	MapsRefs bool `cbor:"45,keyasint,omitempty"`
	// Pairs says whether the job's programs read Go's own encoding. See govalues.go.
	Pairs Pairs `cbor:"57,keyasint,omitempty"`
}

// Class is a function with the options of its calls.
type Class struct {
	Function string `cbor:"1,keyasint"`

	// Signature is a hash of the function's types, by which two programs see that they mean the
	// same function. See also FromGo.
	Signature string `cbor:"2,keyasint"`

	Options model.Options `cbor:"3,keyasint"`

	// Caller is the file and line at which the function was registered, for messages.
	Caller string `cbor:"4,keyasint,omitempty"`

	// Code is a pickled Python function. For a Go function it says how to encode the results; without it they
	// are CBOR. Peers pass it on unread.
	Code []byte `cbor:"5,keyasint,omitempty"`

	// Build tells the builds of a Go program apart. It is set only for an actor that others may find.
	Build string `cbor:"6,keyasint,omitempty"`

	// Memo is set if the results are cached on disk. Stored jobs before 0.8.0 have another type under key 7.
	Memo *MemoClass `cbor:"8,keyasint,omitempty"`
}

// Note is what a worker reports about a running task: a named span of time, its progress, or what
// it waits for. There is no answer.
type Note struct {
	Task    model.TaskID `cbor:"1,keyasint"`
	Attempt uint32       `cbor:"2,keyasint,omitempty"`
	Span    string       `cbor:"3,keyasint,omitempty"`
	Start   time.Time    `cbor:"4,keyasint,omitempty"`
	End     time.Time    `cbor:"5,keyasint,omitempty"`
	// Done and Total are the task's progress, in units of its own choice.
	Done  int64 `cbor:"6,keyasint,omitempty"`
	Total int64 `cbor:"7,keyasint,omitempty"`
	// In is the span of the attempt, which becomes the parent of Span. It is set only if Span is to
	// be exported.
	In *SpanContext `cbor:"8,keyasint,omitempty"`

	// Awaits names up to MaxAwaits tasks without which the attempt's whole process cannot go on. An empty
	// list ends that wait.
	Awaits *[]model.TaskID `cbor:"9,keyasint,omitempty"`
}

// MaxAwaits bounds Note.Awaits. Further tasks are ignored.
const MaxAwaits = 16

// ContextOver says that the context of some calls has ended. The unfinished ones are cancelled, and
// fail with Why. There is no answer.
type ContextOver struct {
	// Calls lists ranges of sequence numbers, as pairs: the first, and one past the last.
	Calls []uint32       `cbor:"1,keyasint"`
	Why   *model.Failure `cbor:"2,keyasint"`
	// Proc is in the IDs of those calls; 0 stands for the process's own.
	Proc model.ProcID `cbor:"3,keyasint,omitempty"`
}

// MaxWhy limits the bytes of ContextOver.Why, because each call may keep a copy.
const MaxWhy = 4 << 10

// Goodbye is a driver's last frame, and says how its job ended. A connection that ends without it
// counts as lost.
type Goodbye struct {
	State  string `cbor:"1,keyasint"` // JobFinished, JobFailed or JobStopped
	Reason string `cbor:"2,keyasint,omitempty"`
}

// MaxReason bounds a Goodbye's reason, in bytes.
const MaxReason = 1 << 10

// Log carries lines of tasks' output to the driver.
type Log struct {
	Function string   `cbor:"1,keyasint,omitempty"`
	PID      int      `cbor:"2,keyasint,omitempty"`
	Peer     string   `cbor:"3,keyasint,omitempty"`
	Stderr   bool     `cbor:"4,keyasint,omitempty"`
	Lines    []string `cbor:"5,keyasint"`
	// Warning says that the lines are a warning from the peer, and not a task's output.
	Warning bool `cbor:"6,keyasint,omitempty"`
	// Hint says that they are the peer's advice on how the program is written.
	Hint bool `cbor:"7,keyasint,omitempty"`
	// Actor names the actor that wrote the lines: by what it calls itself, or else by its class.
	Actor string `cbor:"8,keyasint,omitempty"`
	// Task is the ID of the task that wrote them, if any, and Host names its machine.
	Task string `cbor:"11,keyasint,omitempty"`
	Host string `cbor:"12,keyasint,omitempty"`

	// Calls has one running call of that actor for each process that was calling it. Only peers
	// read it.
	Calls []model.TaskID `cbor:"9,keyasint,omitempty"`
	// ForCallers says that a warning also concerns other jobs that call this job's actors. Only peers read it.
	ForCallers bool `cbor:"10,keyasint,omitempty"`

	// Inventory is that of a worker which has just started. It comes as a Warning without lines.
	Inventory *Inventory `cbor:"70,keyasint,omitempty"`
	// Summary is a line that a driver shows at its end, in place of the last Summary. It comes as a Warning without
	// lines. If Lines repeats it, the driver shows it at once instead.
	Summary string `cbor:"71,keyasint,omitempty"`
}

// Query is a question about the state of a peer or its cluster.
type Query struct {
	Op      string   `cbor:"1,keyasint"` // one of the Query constants
	ID      string   `cbor:"2,keyasint,omitempty"`
	Filters []string `cbor:"3,keyasint,omitempty"`
	Limit   int      `cbor:"4,keyasint,omitempty"`
	Detail  bool     `cbor:"5,keyasint,omitempty"`
	Follow  bool     `cbor:"6,keyasint,omitempty"`
	Force   bool     `cbor:"7,keyasint,omitempty"`

	// Page continues a list of tasks, or output. It is Next of the previous answer.
	Page string `cbor:"8,keyasint,omitempty"`
	// Sort orders a list of tasks. It is SortByDuration, or empty for the latest submission first.
	Sort string `cbor:"14,keyasint,omitempty"`
	// From and To are the time range of a stream or a series. Width is the number of columns to
	// draw it in.
	From  time.Time `cbor:"9,keyasint,omitempty"`
	To    time.Time `cbor:"10,keyasint,omitempty"`
	Width int       `cbor:"11,keyasint,omitempty"`

	// Brief is for those who poll, and lets a peer leave out what is costly in a large cluster. Jobs may then lack
	// Command, Metadata and the Reason of their end. Nodes may lack Links, and may be a moment old in a large cluster.
	// A cancel waits only a moment for a submitted program to end.
	Brief bool `cbor:"12,keyasint,omitempty"`

	// TaskOf is the job of the task that asks, if a task does. Its peer sets it for the peers that it asks in turn.
	TaskOf string `cbor:"13,keyasint,omitempty"`

	// Client is the client that gathers the answer, if one does. It cannot ask other clients.
	Client string `cbor:"15,keyasint,omitempty"`

	// Drain is for QueryDrain.
	Drain *DrainRequest `cbor:"58,keyasint,omitempty"`

	// Seconds is the length of a QueryProfile.
	Seconds int `cbor:"70,keyasint,omitempty"`

	// Keys is set for QueryKeys, Debug for QueryDebug, and Folders for QueryFolders.
	Keys    *KeyRequest   `cbor:"40,keyasint,omitempty"`
	Debug   *DebugRequest `cbor:"16,keyasint,omitempty"`
	Folders *FolderAsk    `cbor:"31,keyasint,omitempty"`
	// Archive is for QueryArchive.
	Archive *ArchivePart `cbor:"32,keyasint,omitempty"`
	// Upgrade is for QueryUpgrade.
	Upgrade *Upgrade `cbor:"33,keyasint,omitempty"`
}

// SortByDuration is the Sort that puts the longest attempt first.
const SortByDuration = "duration"

// The operations of a Query and what the Answer's body is.
const (
	QueryStatus    = "status"   // ClusterStatus
	QueryTasks     = "tasks"    // Rows[TaskRow]
	QueryObjects   = "objects"  // Rows[ObjectRow]
	QueryNodes     = "nodes"    // Rows[NodeRow]
	QueryWorkers   = "workers"  // Rows[WorkerRow]
	QueryJobs      = "jobs"     // Rows[JobRow]
	QuerySummary   = "summary"  // Summary; ID is "tasks" or "objects"
	QueryTask      = "task"     // Rows[TaskRow], every attempt of the task in ID
	QueryObject    = "object"   // Rows[ObjectRow]
	QueryExplain   = "explain"  // Explanation of the task in ID
	QueryLogs      = "logs"     // LogChunk, many when Follow; ID is a task or a job
	QueryCancel    = "cancel"   // CancelReport; ID is a task or a job
	QueryTimeline  = "timeline" // Timeline: Chrome trace events
	QueryMemory    = "memory"   // MemoryReport
	QueryReplay    = "replay"   // ReplaySpec of the task in ID
	QueryResources = "resources"
	QueryInvite    = "invite"  // Invite; ID is the role, Filters may have "ttl=1h"; from commands only
	QueryRevoke    = "revoke"  // Revoked; ID is a peer or a token; Filters may have "members"; from commands only
	QueryToken     = "token"   // Token; like QueryInvite
	QueryDial      = "dial"    // nothing, once there is a link to a multiaddr in Filters; from commands only
	QueryRenew     = "renew"   // Rows[MemberRow], once all that are connected are renewed; from commands only
	QueryMembers   = "members" // Rows[MemberRow]
	QueryRecover   = "recover" // []WaitingJob; the job in ID, if any, goes on; from commands only
	QuerySafe      = "safe"    // Safety of the asker's own detached job; from drivers only
	QueryHosts     = "hosts"   // map[string]string: host names by peer ID; empty if all peers share one host
	QueryHTTP      = "http"    // HTTPAccess; from commands only

	QueryFunctions = "functions" // Functions; of the job in ID, if any
	QueryStream    = "stream"    // Stream; of the job in ID, if any
	QueryLocations = "locations" // Rows[ObjectRow] with Holders, of the objects whose IDs are in Filters
	QuerySeries    = "series"    // Series; points after From; Filters may have "peer_id=ID"
)

// A QueryRecover with an ID says that peers are gone for good. The ID is that of a peer, or of a job that
// waits for them, or one of these. The answer has that ID, and the peers.
const (
	// RecoverPeers stands for all peers that are out of reach.
	RecoverPeers = "peers"
	// RecoverNames means the same as RecoverPeers.
	RecoverNames = "names"
	// RecoverEnded stands for the peers in Filters, whose provider says that their machines have
	// ended. Only a holder of the cluster's key may say so.
	RecoverEnded = "ended"
	// RecoverRegistry gives no peer up. Of two directories of names, it keeps the one whose ID is in Filters.
	RecoverRegistry = "directory"
)

// WaitingJob is a detached job that cannot go on until one of Peers is back.
type WaitingJob struct {
	JobID string   `cbor:"1,keyasint" json:"job_id"`
	Peers []string `cbor:"2,keyasint" json:"peers"`
}

// Answer is the reply to a Query. A query can have several; the last has More set to false.
type Answer struct {
	Failure *model.Failure  `cbor:"1,keyasint,omitempty"`
	Body    cbor.RawMessage `cbor:"2,keyasint,omitempty"`
	More    bool            `cbor:"3,keyasint,omitempty"`
}

// enc and dec are the CBOR modes of the protocol: times as RFC 3339 with
// nanoseconds, bounded decoding.
var (
	enc       = must(cbor.EncOptions{Time: cbor.TimeRFC3339Nano}.EncMode())
	sortedEnc = must(cbor.EncOptions{Time: cbor.TimeRFC3339Nano, Sort: cbor.SortCoreDeterministic}.EncMode())
	// Text may have any bytes, as paths, arguments and variables do.
	dec = must(cbor.DecOptions{
		MaxArrayElements: 1 << 20, MaxMapPairs: 1 << 20, MaxNestedLevels: 32, UTF8: cbor.UTF8DecodeInvalid,
	}.DecMode())
)

func must[M any](m M, err error) M {
	if err != nil {
		panic(err)
	}
	return m
}

// Marshal encodes a body of the protocol. It panics on a type that cannot be
// encoded: bodies are our own types.
func Marshal(v any) []byte {
	b, err := enc.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("ipc: encode %T: %v", v, err))
	}
	return b
}

// Canonical is [Marshal] with sorted maps, so that equal classes have equal bytes.
func (c *Class) Canonical() []byte { return must(sortedEnc.Marshal(c)) }

// Unmarshal decodes a body of the protocol.
func Unmarshal(b []byte, v any) error {
	if err := dec.Unmarshal(b, v); err != nil {
		return fmt.Errorf("%w: decode %T: %w", ErrFrame, v, err)
	}
	return nil
}

// AppendBody writes a frame of type t whose payload is v in CBOR.
func AppendBody(b []byte, t Type, v any) []byte {
	b, at := Begin(b, t)
	return End(append(b, Marshal(v)...), at)
}

// AppendNumbered writes a frame of type t whose payload is a number and v in
// CBOR: Class, Query, Answer.
func AppendNumbered(b []byte, t Type, n uint32, v any) []byte {
	b, at := Begin(b, t)
	b = u32(b, n)
	return End(append(b, Marshal(v)...), at)
}

// ParseNumbered reads what AppendNumbered wrote.
func ParseNumbered(p []byte, v any) (uint32, error) {
	if len(p) < 4 {
		return 0, fmt.Errorf("parse %T: %w: %d bytes", v, ErrFrame, len(p))
	}
	return binary.LittleEndian.Uint32(p), Unmarshal(p[4:], v)
}

const helloMagic = "raygo"

// AppendHello writes a Hello frame: magic, versions, CBOR.
func AppendHello(b []byte, h *Hello) []byte {
	b, at := Begin(b, TypeHello)
	b = append(b, helloMagic...)
	b = binary.LittleEndian.AppendUint16(b, MaxVersion)
	b = binary.LittleEndian.AppendUint16(b, MaxVersion)
	return End(append(b, Marshal(h)...), at)
}

// ParseHello reads a Hello payload and chooses the version. A process with
// which no version is shared gets an error that names both.
func ParseHello(p []byte) (h Hello, version uint16, err error) {
	if len(p) < len(helloMagic)+4 || string(p[:len(helloMagic)]) != helloMagic {
		return h, 0, fmt.Errorf("parse hello: %w: this is not a raygo program", ErrFrame)
	}
	p = p[len(helloMagic):]
	low, high := binary.LittleEndian.Uint16(p), binary.LittleEndian.Uint16(p[2:])
	version = min(high, MaxVersion)
	if version < low || version < MinVersion {
		return h, 0, OtherVersion(high, MaxVersion)
	}
	return h, version, Unmarshal(p[4:], &h)
}
