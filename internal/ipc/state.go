package ipc

import "time"

// Rows is the answer to a list query. It also has the total number of rows, whether some were left
// out, and which peers answered.
type Rows[R any] struct {
	Rows      []R   `cbor:"1,keyasint" json:"rows"`
	Total     int   `cbor:"2,keyasint" json:"total"`
	Truncated bool  `cbor:"3,keyasint" json:"truncated"`
	Peers     Asked `cbor:"4,keyasint" json:"peers"`
	// Next is the Query.Page for the next page of tasks, or "" after the last.
	Next string `cbor:"5,keyasint,omitempty" json:"next,omitempty"`
	// Forgotten counts what has ended and is too old to have a row, in the filtered job or in all jobs.
	// Summaries still include such attempts.
	Forgotten int `cbor:"6,keyasint,omitempty" json:"forgotten,omitempty"`
}

// Asked counts the peers behind an answer.
type Asked struct {
	Asked    int `cbor:"1,keyasint" json:"asked"` // known peers, including dead ones, but not those that left
	Answered int `cbor:"2,keyasint" json:"answered"`
	// Missing are the IDs of those that did not answer, the first MaxMissing. Those that were taken to run come first.
	Missing []string `cbor:"3,keyasint,omitempty" json:"missing,omitempty"`
	// Kept is set if the answer came from the stored history of an ended job. It is then complete,
	// although only one peer gave it.
	Kept bool `cbor:"4,keyasint,omitempty" json:"kept,omitempty"`
	// Cut is set with Kept if a part of that history is missing.
	Cut bool `cbor:"5,keyasint,omitempty" json:"cut,omitempty"`
}

// MaxMissing bounds Asked's Missing.
const MaxMissing = 10

// TaskRow is one attempt of a task. The task's state is that of the attempt which is neither Retried nor a Rerun.
type TaskRow struct {
	TaskID       string             `cbor:"1,keyasint" json:"task_id"`
	Attempt      int                `cbor:"2,keyasint" json:"attempt"`
	FuncName     string             `cbor:"3,keyasint" json:"func_name"`
	State        string             `cbor:"4,keyasint" json:"state"`
	JobID        string             `cbor:"5,keyasint" json:"job_id"`
	ParentTaskID string             `cbor:"6,keyasint,omitempty" json:"parent_task_id"`
	PeerID       string             `cbor:"7,keyasint,omitempty" json:"peer_id"`
	WorkerPID    int                `cbor:"8,keyasint,omitempty" json:"worker_pid"`
	Type         string             `cbor:"9,keyasint,omitempty" json:"type"` // NormalTask or its kin
	Resources    map[string]float64 `cbor:"10,keyasint,omitempty" json:"required_resources,omitempty"`
	ErrorType    string             `cbor:"11,keyasint,omitempty" json:"error_type,omitempty"`
	ErrorMessage string             `cbor:"12,keyasint,omitempty" json:"error_message,omitempty"`
	Created      time.Time          `cbor:"13,keyasint,omitempty" json:"creation_time"`
	Started      time.Time          `cbor:"14,keyasint,omitempty" json:"start_time,omitzero"`
	Ended        time.Time          `cbor:"15,keyasint,omitempty" json:"end_time,omitzero"`
	Progress     string             `cbor:"16,keyasint,omitempty" json:"progress,omitempty"`
	Reason       string             `cbor:"17,keyasint,omitempty" json:"reason,omitempty"` // why it waits
	Depth        int                `cbor:"18,keyasint,omitempty" json:"depth"`
	// ErrorStack is the stack of a panic. It is set only when one task is queried.
	ErrorStack string `cbor:"19,keyasint,omitempty" json:"error_stack,omitempty"`
	// The task that failed first, if this one only failed because an argument of it did. In a chain of such tasks,
	// each names the one at its beginning.
	CauseTaskID   string `cbor:"20,keyasint,omitempty" json:"cause_task_id,omitempty"`
	CauseFuncName string `cbor:"21,keyasint,omitempty" json:"cause_func_name,omitempty"`
	// Number is the task's position among the calls of the process that submitted it.
	Number int `cbor:"22,keyasint,omitempty" json:"number"`
	// ActorID is the actor that it creates or calls.
	ActorID string `cbor:"23,keyasint,omitempty" json:"actor_id,omitempty"`
	// GroupID is the placement group in which it takes its resources.
	GroupID string `cbor:"24,keyasint,omitempty" json:"placement_group_id,omitempty"`
	// Retried says that the attempt has failed, and that another followed. Rerun says that the task had ended
	// before, and ran again for a lost result.
	Retried bool `cbor:"25,keyasint,omitempty" json:"retried"`
	Rerun   bool `cbor:"26,keyasint,omitempty" json:"rerun"`
	// Function is the name of the task's function. FuncName differs from it if the call has a name of its own.
	Function string `cbor:"27,keyasint,omitempty" json:"function"`
	// Exception is the class that begins ErrorMessage, such as ValueError, if a Python task has raised one.
	Exception string `cbor:"28,keyasint,omitempty" json:"exception,omitempty"`
	// IsCopy says that the row of another peer counts instead, if there is one.
	IsCopy bool `cbor:"29,keyasint,omitempty" json:"-"`
	// Awaits are some of the tasks that it has been waiting for in a get, if its worker says so.
	Awaits []string `cbor:"30,keyasint,omitempty" json:"awaits,omitempty"`
}

// ObjectRow is one object.
type ObjectRow struct {
	ObjectID string `cbor:"1,keyasint" json:"object_id"`
	// State is PENDING, INLINE, IN_MEMORY, SPILLED or FAILED, or RELEASED for a task's argument
	// that is gone.
	State  string `cbor:"2,keyasint" json:"state"`
	Size   int64  `cbor:"3,keyasint" json:"size"`
	CID    string `cbor:"4,keyasint,omitempty" json:"cid"`
	JobID  string `cbor:"5,keyasint" json:"job_id"`
	TaskID string `cbor:"6,keyasint" json:"task_id"`
	PeerID string `cbor:"7,keyasint" json:"peer_id"` // one that has the value

	// These count what keeps the object. Refs counts the refs that processes hold, TaskPins the
	// unfinished tasks that need it, Contains the living objects that have a ref to it inside, and
	// Mapped the processes that map it now.
	Refs     int `cbor:"8,keyasint" json:"refs"`
	TaskPins int `cbor:"9,keyasint" json:"task_pins"`
	Contains int `cbor:"10,keyasint" json:"contained_in"`
	Mapped   int `cbor:"11,keyasint" json:"mapped"`

	FuncName string `cbor:"12,keyasint,omitempty" json:"func_name"`
	// Holders lists the peers with a copy.
	Holders []string `cbor:"13,keyasint,omitempty" json:"holders,omitempty"`
}

// NodeRow is one peer.
type NodeRow struct {
	PeerID string `cbor:"1,keyasint" json:"peer_id"`
	Alive  bool   `cbor:"2,keyasint" json:"alive"`
	// State is ALIVE, DRAINING, SUSPECTED, UNREACHABLE, DEAD, LEFT or EXPELLED.
	State    string             `cbor:"3,keyasint" json:"state"`
	Addrs    []string           `cbor:"4,keyasint,omitempty" json:"addrs"`
	Total    map[string]float64 `cbor:"5,keyasint" json:"resources_total"`
	Free     map[string]float64 `cbor:"6,keyasint" json:"resources_free"`
	Labels   map[string]string  `cbor:"7,keyasint,omitempty" json:"labels"`
	Platform string             `cbor:"8,keyasint" json:"platform"`
	Version  string             `cbor:"9,keyasint" json:"version"`
	Tier     string             `cbor:"10,keyasint" json:"isolation_tier"`
	Workers  int                `cbor:"11,keyasint" json:"workers"`
	Pending  int                `cbor:"12,keyasint" json:"pending_tasks"`
	Running  int                `cbor:"13,keyasint" json:"running_tasks"`
	Store    StoreUsage         `cbor:"14,keyasint" json:"object_store"`
	Started  time.Time          `cbor:"15,keyasint" json:"start_time"`
	Hostname string             `cbor:"16,keyasint,omitempty" json:"hostname"`
	PID      int                `cbor:"17,keyasint,omitempty" json:"pid"`

	// IP is the address at which the other peers reach its machine. It is empty if the peer has only loopback, or does
	// not answer: see Host.
	IP string `cbor:"75,keyasint,omitempty" json:"ip,omitempty"`

	// Reach says whether others can dial the peer: public, private, unknown, local (loopback only)
	// or none (not listening). It is empty if the peer does not answer. Advice says what to change.
	Reach  string   `cbor:"18,keyasint,omitempty" json:"reachability"`
	Advice []string `cbor:"19,keyasint,omitempty" json:"reachability_advice,omitempty"`
	// Links are its links to other peers that have a connection. IdleLinks counts the others.
	Links     []LinkRow `cbor:"20,keyasint,omitempty" json:"links,omitempty"`
	IdleLinks int       `cbor:"60,keyasint,omitempty" json:"links_resting,omitempty"`
	// Lost names some of the peers that it has found dead by itself. It is set only if some of its links are idle.
	Lost []string `cbor:"61,keyasint,omitempty" json:"-"`
	// Ways lists the enabled kinds of NAT traversal: relay, hole-punch, port-map.
	Ways []string `cbor:"21,keyasint,omitempty" json:"reachability_by,omitempty"`
	// Pythons lists the Python versions that it offers to other peers.
	Pythons []string `cbor:"30,keyasint,omitempty" json:"pythons,omitempty"`
	// Use is what its machine and the peer itself use; nil if it does not answer.
	Use *MachineUse `cbor:"22,keyasint,omitempty" json:"use,omitempty"`
	// Unhealthy says why it cannot run tasks of some jobs, the oldest fault first.
	Unhealthy []Fault `cbor:"40,keyasint,omitempty" json:"unhealthy,omitempty"`
	// Bundles are the first raygo.MaxBundles of those that it holds, if the Query asked for detail.
	Bundles []HeldBundle `cbor:"41,keyasint,omitempty" json:"bundles,omitempty"`

	// Presence is linked, silent, left or given up, as the peer that was asked sees it. A silent peer is
	// waited for, also if its State is DEAD.
	Presence string `cbor:"50,keyasint,omitempty" json:"presence,omitempty"`
	// Proof says why it counts as gone: grace period, refusal, restart, goodbye, person or provider.
	Proof string `cbor:"51,keyasint,omitempty" json:"proof,omitempty"`
	// Evidence says in words why it has no link.
	Evidence    string    `cbor:"52,keyasint,omitempty" json:"evidence,omitempty"`
	AbsentSince time.Time `cbor:"53,keyasint,omitempty" json:"absent_since,omitzero"`
	// Awaited says that it is silent, and had a link to the peer that was asked. Programs take it for alive.
	Awaited bool `cbor:"54,keyasint,omitempty" json:"-"`

	// Transient says that its machine may go at any time.
	Transient bool `cbor:"55,keyasint,omitempty" json:"transient,omitempty"`
	// Owns says that it owns the job that the Query has as its ID.
	Owns bool `cbor:"56,keyasint,omitempty" json:"-"`
	// DrainEnds is when a peer that drains stops waiting for its tasks, in Unix milliseconds by its own clock.
	DrainEnds int64 `cbor:"57,keyasint,omitempty" json:"drain_deadline_ms,omitempty"`
	// DrainPhase is cordoned or evacuating while the State is DRAINING.
	DrainPhase string `cbor:"58,keyasint,omitempty" json:"drain_phase,omitempty"`
}

// QueryDrain drains the peer whose full ID is in the Query. The answer is its NodeRow. Only commands may ask.
const QueryDrain = "drain"

// DrainRequest is the body of a QueryDrain.
type DrainRequest struct {
	// Timeout is how long running tasks get from now on. With 0, a new drain has the peer's own timeout.
	Timeout time.Duration `cbor:"1,keyasint,omitempty"`
	// Undo returns a cordoned peer to service.
	Undo bool `cbor:"2,keyasint,omitempty"`
}

// LinkRow is one peer's link to another, as that one peer sees it.
type LinkRow struct {
	PeerID  string        `cbor:"1,keyasint" json:"peer_id"`
	Addr    string        `cbor:"2,keyasint,omitempty" json:"addr"`
	Relayed bool          `cbor:"3,keyasint,omitempty" json:"relayed"`
	RTT     time.Duration `cbor:"4,keyasint,omitempty" json:"rtt_ns"`
	// Fetched and Served are bytes of objects and programs, since the peer
	// started; Rate is what that link was seen to carry, in bytes per second.
	Fetched int64   `cbor:"5,keyasint,omitempty" json:"bytes_fetched"`
	Served  int64   `cbor:"6,keyasint,omitempty" json:"bytes_served"`
	Rate    float64 `cbor:"7,keyasint,omitempty" json:"bytes_per_second,omitempty"`
	// Via is the ID of the peer that relays the link, or "".
	Via string `cbor:"8,keyasint,omitempty" json:"via,omitempty"`
}

// StoreUsage is what an object store holds, in bytes and counts.
type StoreUsage struct {
	Limit   int64 `cbor:"1,keyasint" json:"limit"`
	Used    int64 `cbor:"2,keyasint" json:"used"` // bytes of objects in memory
	Pinned  int64 `cbor:"3,keyasint" json:"pinned"`
	Spilled int64 `cbor:"4,keyasint" json:"spilled"`
	Objects int   `cbor:"5,keyasint" json:"objects"`

	// SpilledEver and Restored count all bytes that were ever written to disk and read back.
	// Waiting counts the requests that wait for room now.
	SpilledEver int64 `cbor:"6,keyasint" json:"spilled_total"`
	Restored    int64 `cbor:"7,keyasint" json:"restored_total"`
	Waiting     int   `cbor:"8,keyasint" json:"waiting_puts"`

	// MostJob is the job with the most bytes that cannot be evicted. It is set only while something
	// waits for room.
	MostJob   string `cbor:"9,keyasint,omitempty" json:"most_job,omitempty"`
	MostBytes int64  `cbor:"10,keyasint,omitempty" json:"most_bytes,omitempty"`

	// Retained is the bytes of free memory that are kept a while for the next objects.
	Retained int64 `cbor:"11,keyasint,omitempty" json:"retained"`
}

// WorkerRow is one worker process.
type WorkerRow struct {
	WorkerID string    `cbor:"1,keyasint" json:"worker_id"`
	PID      int       `cbor:"2,keyasint" json:"pid"`
	State    string    `cbor:"3,keyasint" json:"state"` // STARTING, IDLE, BUSY, BLOCKED, STOPPING, DEAD
	JobID    string    `cbor:"4,keyasint" json:"job_id"`
	Program  string    `cbor:"5,keyasint" json:"program"`
	TaskID   string    `cbor:"6,keyasint,omitempty" json:"task_id"`
	FuncName string    `cbor:"7,keyasint,omitempty" json:"func_name"`
	PeerID   string    `cbor:"8,keyasint" json:"peer_id"`
	GPUIDs   []string  `cbor:"9,keyasint,omitempty" json:"gpu_ids,omitempty"`
	Started  time.Time `cbor:"10,keyasint" json:"start_time"`
	Calls    int       `cbor:"11,keyasint" json:"calls"`
	RSS      int64     `cbor:"12,keyasint" json:"rss"`
	// ActorID is set if the worker is the process of an actor.
	ActorID    string `cbor:"16,keyasint,omitempty" json:"actor_id,omitempty"`
	ActorClass string `cbor:"17,keyasint,omitempty" json:"actor_class,omitempty"`
	Hostname   string `cbor:"18,keyasint,omitempty" json:"hostname,omitempty"`
	// Use is nil if the worker has no process.
	Use *WorkerUse `cbor:"19,keyasint,omitempty" json:"use,omitempty"`

	// Only a dead worker has these. It has Crashed if its peer did not ask it to end. Exit is the exit
	// code or signal, and after a crash the last line on stderr.
	Ended   time.Time `cbor:"13,keyasint,omitempty" json:"end_time,omitzero"`
	Crashed bool      `cbor:"14,keyasint,omitempty" json:"crashed,omitempty"`
	Exit    string    `cbor:"15,keyasint,omitempty" json:"exit,omitempty"`
}

// WorkerUse is what a worker uses together with its child processes.
type WorkerUse struct {
	// Memory is in bytes, without mapped files and the object store. A page that forks share is divided among them.
	Memory int64 `cbor:"1,keyasint" json:"memory"`
	// CPUs is how many it has kept busy lately.
	CPUs float64 `cbor:"2,keyasint" json:"cpus"`
}

// Memory is that of Use, or else the RSS.
func (r *WorkerRow) Memory() int64 {
	if r.Use == nil {
		return r.RSS
	}
	return r.Use.Memory
}

// WorkerDead is the state of a worker that has ended. A peer remembers the last 256, and lists them
// only for the filter state=DEAD.
const WorkerDead = "DEAD"

// Safety is the answer to QuerySafe: whether a detached job would lose nothing if its driver left. The
// peer answers within seconds, and with a failure once waiting has become hopeless.
type Safety struct {
	Safe bool `cbor:"1,keyasint,omitempty"`
	// Text says what is missing. With Safe it is a warning, if there is one.
	Text string `cbor:"2,keyasint,omitempty"`
}

// ClusterStatus is the answer to QueryStatus.
type ClusterStatus struct {
	Time    time.Time     `cbor:"1,keyasint" json:"time"`
	Nodes   Rows[NodeRow] `cbor:"2,keyasint" json:"nodes"`
	Demands []Demand      `cbor:"3,keyasint,omitempty" json:"demands"`
	Jobs    int           `cbor:"4,keyasint" json:"jobs"`
	// WaitingJobs counts those of the Jobs that stand still for lack of resources.
	WaitingJobs int `cbor:"70,keyasint,omitempty" json:"waiting_jobs,omitempty"`
	// Warnings are about membership and links: what ends soon, who is refused, who does not see whom.
	Warnings []Warning `cbor:"10,keyasint,omitempty" json:"warnings,omitempty"`
	// Requested is the size that programs have asked the autoscaler for, if any: the sum of Requests.
	Requested *Capacity `cbor:"30,keyasint,omitempty" json:"requested,omitempty"`
	// Requests are those that count. The peer that gathers needs them, since one job may have asked at two peers.
	Requests []Capacity `cbor:"31,keyasint,omitempty" json:"-"`
}

// Warning is something that an operator should know, and the peers that it is about.
type Warning struct {
	Text  string   `cbor:"1,keyasint" json:"text"`
	Peers []string `cbor:"2,keyasint" json:"peer_ids"`
}

// Demand is how many tasks of one shape wait for a place.
type Demand struct {
	Shape      map[string]float64 `cbor:"1,keyasint" json:"shape"`
	FuncName   string             `cbor:"2,keyasint" json:"func_name"`
	Count      int                `cbor:"3,keyasint" json:"count"`
	Infeasible string             `cbor:"4,keyasint,omitempty" json:"infeasible,omitempty"`
	// Waits is set if the tasks wait for something other than resources, and says for what.
	Waits string `cbor:"5,keyasint,omitempty" json:"waits_for,omitempty"`
	// Selector is what the labels of a peer must match. Others to fall back on follow after semicolons.
	Selector string `cbor:"6,keyasint,omitempty" json:"label_selector,omitempty"`
	// Apart says that these are bundles of a placement group, of which each needs a new peer of its
	// own.
	Apart bool `cbor:"7,keyasint,omitempty" json:"apart,omitempty"`
	// AwaitsInputs says that the inputs of the next tasks are on their way to a peer.
	AwaitsInputs bool `cbor:"71,keyasint,omitempty" json:"awaits_inputs,omitempty"`
	// JobID is the job of the tasks.
	JobID string `cbor:"70,keyasint,omitempty" json:"job_id,omitempty"`
}

// Summary is the answer to QuerySummary.
type Summary struct {
	Time   time.Time      `cbor:"1,keyasint" json:"time"`
	Groups []SummaryGroup `cbor:"2,keyasint" json:"groups"`
	Total  int            `cbor:"3,keyasint" json:"total"`
	Bytes  int64          `cbor:"4,keyasint,omitempty" json:"bytes,omitempty"`
	Peers  Asked          `cbor:"5,keyasint" json:"peers"`
	// Forgotten counts the dead actors that are too old to be in a summary of actors.
	Forgotten int `cbor:"6,keyasint,omitempty" json:"forgotten,omitempty"`
}

// SummaryGroup counts tasks of one function, or objects of one maker, by state.
type SummaryGroup struct {
	FuncName string         `cbor:"1,keyasint" json:"func_name"`
	States   map[string]int `cbor:"2,keyasint" json:"state_counts"`
	Type     string         `cbor:"3,keyasint,omitempty" json:"type"`
	Bytes    int64          `cbor:"4,keyasint,omitempty" json:"bytes,omitempty"`
	JobID    string         `cbor:"5,keyasint,omitempty" json:"job_id,omitempty"` // if the Query asks for detail
	// These are as in a FunctionRow.
	Retries    int `cbor:"6,keyasint,omitempty" json:"retries,omitempty"`
	Reruns     int `cbor:"7,keyasint,omitempty" json:"reruns,omitempty"`
	Dependents int `cbor:"8,keyasint,omitempty" json:"failed_by_argument,omitempty"`
}

// Explanation is the answer to QueryExplain: why a task is where it is, or why
// it waits.
type Explanation struct {
	Task      TaskRow  `cbor:"1,keyasint" json:"task"`
	Decisions []string `cbor:"2,keyasint" json:"decisions"`
	// Detail is there if the Query asked for it.
	Detail *TaskDetail `cbor:"3,keyasint,omitempty" json:"detail,omitempty"`
}

// LogChunk is a piece of a task's or a job's output. The last chunk also names the peers that have
// more.
type LogChunk struct {
	Lines []string `cbor:"1,keyasint" json:"lines"`
	// Ran lists the other peers that ran attempts. It is set in a single peer's answer.
	Ran []string `cbor:"2,keyasint,omitempty" json:"-"`
	// Missing lists the peers whose lines are missing because they did not answer.
	Missing []string `cbor:"3,keyasint,omitempty" json:"missing,omitempty"`
	// By has the source of each run of lines in a job's or an actor's output, in order.
	By []LogSource `cbor:"4,keyasint,omitempty" json:"by,omitempty"`
	// Next is where a page ends, for Query.Page. More says that the peer has further lines, or waits for
	// them. Both are set only in a single peer's answer to a question with a Page.
	Next string `cbor:"5,keyasint,omitempty" json:"-"`
	More bool   `cbor:"6,keyasint,omitempty" json:"-"`
}

// LogSource says who wrote a run of consecutive lines, and when the run began.
type LogSource struct {
	Lines int `cbor:"1,keyasint" json:"lines"`
	// Function is the function that wrote the lines. It is "" for lines written between tasks, or
	// before the peer was started.
	Function string    `cbor:"2,keyasint,omitempty" json:"func_name"`
	PID      int       `cbor:"3,keyasint,omitempty" json:"worker_pid"`
	Peer     string    `cbor:"4,keyasint" json:"peer_id"`
	Time     time.Time `cbor:"5,keyasint" json:"time"`
	// Unfinished says that the last of the lines goes on in the next run of the same process.
	Unfinished bool `cbor:"6,keyasint,omitempty" json:"unfinished,omitempty"`
}

// CancelReport is the answer to QueryCancel.
type CancelReport struct {
	NeverStarted int `cbor:"1,keyasint" json:"never_started"`
	Stopped      int `cbor:"2,keyasint" json:"stopped"`
	AlreadyDone  int `cbor:"3,keyasint" json:"already_done"`
	Unreachable  int `cbor:"4,keyasint" json:"unreachable"`
}

// Timeline is the answer to QueryTimeline: events of the Chrome trace format.
type Timeline struct {
	Events []TraceEvent `cbor:"1,keyasint" json:"traceEvents"`
	// Peers is in the last part. Viewers keep a trace's other keys as its metadata.
	Peers Asked `cbor:"2,keyasint,omitzero" json:"peers,omitzero"`
	// Dropped is in the last part too.
	Dropped Dropped `cbor:"3,keyasint,omitzero" json:"dropped,omitzero"`
}

// Dropped counts the records that peers have dropped for newer ones, in the job that was asked for or in all jobs.
type Dropped struct {
	Attempts  int `cbor:"1,keyasint,omitempty" json:"attempts,omitempty"`
	Spans     int `cbor:"2,keyasint,omitempty" json:"spans,omitempty"`
	Waits     int `cbor:"3,keyasint,omitempty" json:"waits,omitempty"`
	Transfers int `cbor:"4,keyasint,omitempty" json:"transfers,omitempty"`
}

// Add adds the counts of another peer.
func (d *Dropped) Add(other Dropped) {
	d.Attempts += other.Attempts
	d.Spans += other.Spans
	d.Waits += other.Waits
	d.Transfers += other.Transfers
}

// TraceEvent is one event of the Chrome trace format.
type TraceEvent struct {
	Name  string            `cbor:"1,keyasint" json:"name"`
	Cat   string            `cbor:"2,keyasint,omitempty" json:"cat,omitempty"`
	Phase string            `cbor:"3,keyasint" json:"ph"`
	TS    float64           `cbor:"4,keyasint" json:"ts"` // microseconds
	Dur   float64           `cbor:"5,keyasint,omitempty" json:"dur,omitempty"`
	PID   int               `cbor:"6,keyasint" json:"pid"`
	TID   int               `cbor:"7,keyasint" json:"tid"`
	ID    string            `cbor:"8,keyasint,omitempty" json:"id,omitempty"`
	BP    string            `cbor:"9,keyasint,omitempty" json:"bp,omitempty"`
	Args  map[string]string `cbor:"10,keyasint,omitempty" json:"args,omitempty"`
}

// MemoryReport is the answer to QueryMemory.
type MemoryReport struct {
	Store   StoreUsage      `cbor:"1,keyasint" json:"object_store"`
	Objects Rows[ObjectRow] `cbor:"2,keyasint" json:"objects"`
	Workers []WorkerRow     `cbor:"3,keyasint" json:"workers"`
	Host    HostMemory      `cbor:"4,keyasint" json:"host"`
	// MoreWorkers counts those that Workers has no room for. It then has the largest.
	MoreWorkers int `cbor:"5,keyasint,omitempty" json:"more_workers,omitempty"`
}

// HostMemory is the machine's memory in bytes.
type HostMemory struct {
	Total     int64 `cbor:"1,keyasint" json:"total"`
	Available int64 `cbor:"2,keyasint" json:"available"`
	OOMKills  int   `cbor:"3,keyasint" json:"oom_kills"`
}

// ReplaySpec is what it takes to run an attempt again: the program's file, the
// class and the resolved arguments.
type ReplaySpec struct {
	Program string `cbor:"1,keyasint" json:"program"` // path of the kept executable
	CID     string `cbor:"2,keyasint" json:"program_cid"`
	Class   Class  `cbor:"3,keyasint" json:"class"`
	Task    string `cbor:"4,keyasint" json:"task_id"`
	Attempt uint32 `cbor:"5,keyasint" json:"attempt"`

	// Args is the call's encoded argument section. Values has each object that it names, by ID: one
	// byte for its format, and then its bytes.
	Args   []byte            `cbor:"6,keyasint" json:"args"`
	Values map[string][]byte `cbor:"7,keyasint" json:"values"`

	Env     map[string]string `cbor:"8,keyasint,omitempty" json:"env,omitempty"`
	Command []string          `cbor:"9,keyasint,omitempty" json:"command,omitempty"` // the driver's command line
	Python  *Python           `cbor:"10,keyasint,omitempty" json:"python,omitempty"` // if set, Program is a bundle
	// WorkingDir is the CID of the archive in which a Go task ran, or empty. Archives lie beside Program.
	WorkingDir string `cbor:"11,keyasint,omitempty" json:"working_dir_cid,omitempty"`
}
