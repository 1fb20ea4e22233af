package ipc

import (
	"math"
	"math/bits"
	"time"
)

// Functions is the answer to QueryFunctions: task statistics for each function.
type Functions struct {
	Time  time.Time     `cbor:"1,keyasint" json:"time"`
	Rows  []FunctionRow `cbor:"2,keyasint" json:"functions"`
	Total int           `cbor:"3,keyasint" json:"total"` // functions; Rows may have fewer
	Peers Asked         `cbor:"4,keyasint" json:"peers"`
	// All has the sum of all functions' counts, without their times and failures.
	All FunctionRow `cbor:"5,keyasint" json:"all"`
}

// Names of the groups that collect whatever exceeds the limits.
const (
	OtherFunctions = "(other functions)"
	OtherFailures  = "OTHERS"
)

// FunctionRow counts the tasks of one function in one job. States has each task once, however many
// attempts it took.
type FunctionRow struct {
	// JobID is "" for the jobs that ended so long ago that they are counted together.
	JobID string `cbor:"1,keyasint" json:"job_id"`

	FuncName string         `cbor:"2,keyasint" json:"func_name"`
	States   map[string]int `cbor:"3,keyasint" json:"state_counts"`
	Rate     float64        `cbor:"4,keyasint,omitempty" json:"per_second"` // ended per second, over the last 10 s
	Run      Histogram      `cbor:"5,keyasint" json:"run"`                  // how long attempts ran
	Wait     Histogram      `cbor:"6,keyasint" json:"wait"`                 // from submission to the first start
	Failures []FailureGroup `cbor:"7,keyasint,omitempty" json:"failures,omitempty"`
	// Ran is the total run time so far of the running attempts.
	Ran time.Duration `cbor:"8,keyasint,omitempty" json:"running_ns"`
	// Retries counts the failed attempts that another followed.
	Retries int `cbor:"9,keyasint,omitempty" json:"retries"`
	// Stopped counts the FAILED tasks that were unfinished when their job ended.
	Stopped int `cbor:"10,keyasint,omitempty" json:"stopped"`
	// Reruns counts how often a task has run again for a lost result, and Rerunning the tasks that are to do so now.
	Reruns    int `cbor:"11,keyasint,omitempty" json:"reruns"`
	Rerunning int `cbor:"12,keyasint,omitempty" json:"rerunning"`
	// Dependents counts the FAILED tasks that failed only because an argument did.
	Dependents int `cbor:"13,keyasint,omitempty" json:"failed_by_argument"`
}

// AddCounts adds the counts of another row, but not its histograms and failures.
func (r *FunctionRow) AddCounts(o *FunctionRow) {
	if r.States == nil {
		r.States = map[string]int{}
	}
	for state, tasks := range o.States {
		r.States[state] += tasks
	}
	r.Rate += o.Rate
	r.Ran += o.Ran
	r.Retries += o.Retries
	r.Stopped += o.Stopped
	r.Reruns += o.Reruns
	r.Rerunning += o.Rerunning
	r.Dependents += o.Dependents
}

// FailureGroup is a set of failures whose messages differ only in numbers.
type FailureGroup struct {
	// Type is the kind of error, or OtherFailures for the group that takes all beyond those that
	// are kept. Message is that of the first failure, or "" if the asker may not see it.
	Type    string `cbor:"1,keyasint" json:"error_type"`
	Message string `cbor:"2,keyasint" json:"error_message"`

	Count  int       `cbor:"3,keyasint" json:"count"`
	TaskID string    `cbor:"4,keyasint" json:"task_id"` // the first one
	First  time.Time `cbor:"5,keyasint" json:"first"`
	Last   time.Time `cbor:"6,keyasint" json:"last"`
	// The task that failed first, if those of this group only failed because an argument did.
	CauseTaskID   string `cbor:"7,keyasint,omitempty" json:"cause_task_id,omitempty"`
	CauseFuncName string `cbor:"8,keyasint,omitempty" json:"cause_func_name,omitempty"`
	// These are as in a TaskRow. A group with neither is of tasks that have failed.
	Retried bool `cbor:"9,keyasint,omitempty" json:"retried"`
	Rerun   bool `cbor:"10,keyasint,omitempty" json:"rerun"`
}

// Histogram counts durations in buckets that are a quarter of a power of two wide.
// Histograms of several peers are added up, so quantiles are right over all of them.
type Histogram struct {
	Counts []uint64      `cbor:"1,keyasint,omitempty" json:"counts,omitempty"` // by bucketOf
	Sum    time.Duration `cbor:"2,keyasint,omitempty" json:"sum_ns"`
	Count  uint64        `cbor:"3,keyasint,omitempty" json:"count"`
	P50    time.Duration `cbor:"4,keyasint,omitempty" json:"p50_ns"` // filled in by Close
	P99    time.Duration `cbor:"5,keyasint,omitempty" json:"p99_ns"`
	Min    time.Duration `cbor:"6,keyasint,omitempty" json:"min_ns"`
	Max    time.Duration `cbor:"7,keyasint,omitempty" json:"max_ns"`
}

// HistogramBuckets is enough for durations of up to 292 years.
const HistogramBuckets = 63 * 4

// bucketOf is the bucket of a duration: four for each power of two nanoseconds.
func bucketOf(d time.Duration) int {
	if d < 4 {
		return max(int(d), 0)
	}
	top := bits.Len64(uint64(d)) - 1 // 2 and more
	return top*4 + int(uint64(d)>>(top-2)&3) - 4
}

// bucketStart is the shortest duration of a bucket.
func bucketStart(i int) time.Duration {
	if i < 4 {
		return time.Duration(i)
	}
	i += 4
	if i/4 >= 63 {
		return math.MaxInt64
	}
	return time.Duration((4 + uint64(i%4)) << (i/4 - 2))
}

// Add counts one duration.
func (h *Histogram) Add(d time.Duration) {
	i := bucketOf(d)
	if i >= len(h.Counts) {
		more := make([]uint64, min(i+16, HistogramBuckets))
		copy(more, h.Counts)
		h.Counts = more
	}
	h.Counts[i]++
	h.within(max(d, 0), max(d, 0))
	h.Count++
	h.Sum += max(d, 0)
}

// within extends Min and Max. Call it before raising Count.
func (h *Histogram) within(shortest, longest time.Duration) {
	if h.Count == 0 {
		h.Min = shortest
	}
	h.Min, h.Max = min(h.Min, shortest), max(h.Max, longest)
}

// Below returns how many durations were shorter than 2^power nanoseconds.
func (h *Histogram) Below(power int) (n uint64) {
	for _, k := range h.Counts[:min(max(4*power-4, 0), len(h.Counts))] {
		n += k
	}
	return n
}

// Merge adds what another histogram counted.
func (h *Histogram) Merge(o *Histogram) {
	if n := min(len(o.Counts), HistogramBuckets); n > len(h.Counts) {
		h.Counts = append(make([]uint64, 0, n), h.Counts...)[:n]
	}
	for i := range min(len(o.Counts), len(h.Counts)) {
		h.Counts[i] += o.Counts[i]
	}
	if o.Count > 0 {
		h.within(o.Min, o.Max)
	}
	h.Count += o.Count
	h.Sum += o.Sum
}

// Quantile estimates the q-quantile, for q from 0 to 1. It interpolates within a bucket, and stays
// between Min and Max.
func (h *Histogram) Quantile(q float64) time.Duration {
	if h.Count == 0 {
		return 0
	}
	left := uint64(math.Ceil(q * float64(h.Count)))
	for i, k := range h.Counts {
		if k >= left {
			start, end := max(bucketStart(i), h.Min), min(bucketStart(i+1), h.Max)
			return start + time.Duration(float64(end-start)*(float64(left)-0.5)/float64(k))
		}
		left -= k
	}
	return 0
}

// Close fills in the quantiles.
func (h *Histogram) Close() { h.P50, h.P99 = h.Quantile(0.5), h.Quantile(0.99) }

// Stream is the answer to QueryStream: what each worker did over a period. Attempts narrower than
// one of the Query.Width columns are merged.
type Stream struct {
	From      time.Time `cbor:"1,keyasint" json:"from"`
	To        time.Time `cbor:"2,keyasint" json:"to"`
	Functions []string  `cbor:"3,keyasint" json:"functions"` // indexed by Bar.Function
	Lanes     []Lane    `cbor:"4,keyasint" json:"lanes"`
	Total     int       `cbor:"5,keyasint" json:"total"`          // lanes; Lanes may have fewer
	First     time.Time `cbor:"6,keyasint" json:"first,omitzero"` // the end of the oldest attempt that is known

	// Missing counts the attempts that are no longer known, if From is before First.
	Missing int `cbor:"7,keyasint,omitempty" json:"missing"`
	// Dropped counts the spans, waits and transfers that are no longer known, if some may have ended after From.
	Dropped Dropped `cbor:"9,keyasint,omitzero" json:"dropped,omitzero"`

	Peers Asked `cbor:"8,keyasint" json:"peers"`
}

// Lane has the bars of one worker, or the transfers to one peer.
type Lane struct {
	PeerID string `cbor:"1,keyasint" json:"peer_id"`
	// PID is the worker's process ID. It is 0 for transfers, and negative for a worker of a lost
	// peer, whose process is not known.
	PID  int   `cbor:"2,keyasint,omitempty" json:"pid"`
	Bars []Bar `cbor:"3,keyasint" json:"bars"`
}

// The kinds of a Bar.
const (
	BarRan      = "ran"      // ended with a value
	BarFailed   = "failed"   // failed; if merged, at least one did
	BarRunning  = "running"  // at the time of the answer
	BarWaited   = "waited"   // the task waited in a Get, or for a CPU after that, inside the bar of its run
	BarTransfer = "transfer" // an object on its way here
	BarSpan     = "span"     // a stretch that the task named
)

// Bar is one attempt, or several that are too narrow to be told apart.
type Bar struct {
	Start    int64  `cbor:"1,keyasint" json:"s"` // microseconds after the Stream's From; may be negative
	End      int64  `cbor:"2,keyasint" json:"e"`
	Kind     string `cbor:"3,keyasint" json:"k"`
	Function int    `cbor:"4,keyasint" json:"f"` // index in Functions; -1 for none
	Count    int    `cbor:"5,keyasint,omitempty" json:"n,omitempty"`
	// Busy is the share of a merged bar that its attempts fill.
	Busy    float64 `cbor:"6,keyasint,omitempty" json:"b,omitempty"`
	TaskID  string  `cbor:"7,keyasint,omitempty" json:"t,omitempty"` // if not merged
	Attempt int     `cbor:"8,keyasint,omitempty" json:"a,omitempty"`
	Bytes   int64   `cbor:"9,keyasint,omitempty" json:"bytes,omitempty"` // of a transfer
}

// Series is the answer to QuerySeries: figures of each peer over the last hour.
type Series struct {
	Rows  []PeerSeries `cbor:"1,keyasint" json:"series"`
	Peers Asked        `cbor:"2,keyasint" json:"peers"`
	// Width is set if the question had none, and the cluster is so large that each peer sent at most so many points.
	Width int `cbor:"3,keyasint,omitempty" json:"width,omitempty"`
}

// PeerSeries has one value of each figure for each point in time. A figure that this
// machine does not have is left out.
type PeerSeries struct {
	PeerID string               `cbor:"1,keyasint" json:"peer_id"`
	Times  []int64              `cbor:"2,keyasint" json:"times"`  // Unix milliseconds
	Values map[string][]float64 `cbor:"3,keyasint" json:"values"` // by the names of Figures
}

// Figures are the names in PeerSeries.Values, with their units.
var Figures = map[string]string{
	"cpu":          "share of the machine's CPUs that are busy, 0 to 1",
	"memory":       "bytes of the machine's memory in use",
	"store":        "bytes of objects in memory",
	"disk":         "bytes of objects on disk",
	"running":      "running tasks",
	"waiting":      "waiting tasks",
	"ended":        "ended tasks per second",
	"failed":       "failed tasks per second",
	"received":     "bytes per second of objects from other peers",
	"sent":         "bytes per second of objects to other peers",
	"raygo_cpu":    "CPUs that the peer's own process uses",
	"raygo_memory": "bytes of memory of the peer's own process",
	"gpu":          "share of the GPUs' time that is busy, 0 to 1",
	"gpu_memory":   "bytes of the GPUs' memory in use",
}

// MachineUse is what a peer's machine and the peer itself use now.
type MachineUse struct {
	CPUs        int      `cbor:"1,keyasint" json:"cpus"`
	CPU         float64  `cbor:"2,keyasint" json:"cpu"` // 0 to 1
	Memory      int64    `cbor:"3,keyasint" json:"memory_used"`
	MemoryTotal int64    `cbor:"4,keyasint" json:"memory_total"`
	Disk        int64    `cbor:"5,keyasint" json:"disk_used"` // of the disk that objects are written to
	DiskTotal   int64    `cbor:"6,keyasint" json:"disk_total"`
	OwnCPU      float64  `cbor:"7,keyasint" json:"raygo_cpu"` // CPUs that the peer's process uses
	OwnMemory   int64    `cbor:"8,keyasint" json:"raygo_memory"`
	GPUs        []GPUUse `cbor:"9,keyasint,omitempty" json:"gpus,omitempty"`
}

// GPUUse is what one GPU does now.
type GPUUse struct {
	ID          string  `cbor:"1,keyasint" json:"id"`
	Name        string  `cbor:"2,keyasint" json:"name"`
	Busy        float64 `cbor:"3,keyasint" json:"busy"` // 0 to 1
	Memory      int64   `cbor:"4,keyasint" json:"memory_used"`
	MemoryTotal int64   `cbor:"5,keyasint" json:"memory_total"`
}

// TaskDetail is the part of an Explanation that Query.Detail asks for.
type TaskDetail struct {
	Attempts  []TaskRow   `cbor:"1,keyasint" json:"attempts"` // oldest first
	Bids      []Bid       `cbor:"2,keyasint,omitempty" json:"bids,omitempty"`
	Arguments []ObjectRow `cbor:"3,keyasint,omitempty" json:"arguments,omitempty"` // those that are objects
	Results   []ObjectRow `cbor:"4,keyasint,omitempty" json:"results,omitempty"`
	Children  []TaskRow   `cbor:"5,keyasint,omitempty" json:"children,omitempty"` // the first 100
	ChildrenN int         `cbor:"6,keyasint,omitempty" json:"children_total"`
	Replay    string      `cbor:"7,keyasint,omitempty" json:"replay,omitempty"` // the command that runs it again

	// Fetched is how long its arguments were on their way to the peer that ran it, and FetchedBytes their size.
	Fetched      time.Duration `cbor:"8,keyasint,omitempty" json:"fetched_ns,omitempty"`
	FetchedBytes int64         `cbor:"9,keyasint,omitempty" json:"fetched_bytes,omitempty"`
	// Dropped counts the transfers that its job has lost, if its own may be among them.
	Dropped Dropped `cbor:"10,keyasint,omitzero" json:"dropped,omitzero"`
}

// Bid is a peer's estimated time for a task, as of its placement.
type Bid struct {
	PeerID  string        `cbor:"1,keyasint" json:"peer_id"`
	Won     bool          `cbor:"2,keyasint,omitempty" json:"won"`
	Total   time.Duration `cbor:"3,keyasint" json:"total_ns"` // the estimate that is compared
	Run     time.Duration `cbor:"4,keyasint,omitempty" json:"run_ns"`
	Program time.Duration `cbor:"5,keyasint,omitempty" json:"program_ns"` // to fetch the program
	Start   time.Duration `cbor:"6,keyasint,omitempty" json:"start_ns"`   // of a worker
	Move    time.Duration `cbor:"7,keyasint,omitempty" json:"move_ns"`    // of the arguments
	Load    time.Duration `cbor:"8,keyasint,omitempty" json:"load_ns"`
	Bytes   int64         `cbor:"9,keyasint,omitempty" json:"bytes"` // of arguments that it lacked
	Slots   int           `cbor:"10,keyasint,omitempty" json:"slots"`

	// Wait is the time until a busy peer would have room. Meet is the time to bring the result together
	// with the other arguments of its reader.
	Wait time.Duration `cbor:"11,keyasint,omitempty" json:"wait_ns"`
	Meet time.Duration `cbor:"12,keyasint,omitempty" json:"meet_ns"`
	// Reason says why the winner was chosen. Against says what counted against the peer.
	Reason  string `cbor:"13,keyasint,omitempty" json:"reason,omitempty"`
	Against string `cbor:"14,keyasint,omitempty" json:"against,omitempty"`
}
