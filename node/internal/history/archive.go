package history

import (
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// The archive keeps the history of a peer's jobs on disk. The history outlives the peers that
// ran the tasks, and a restart of this one.
//
// Each job has its own files, called segments, named by a rising number and the job's ID. A segment
// is a list of records. Each has a checksum, and its length at both ends. OpenFiles cuts off a damaged
// or half-written end. When the archive exceeds its limit, one job loses its oldest segment: see package eviction.
//
// Writes are not synced. They survive the end of the process, but a power cut may lose the latest.
//
// The history is written about once a second, so a killed peer may lose its last second. A job that
// was running then is listed as failed, with the reason. Its unfinished tasks count as failed, and
// those that had run for a second are listed. Its actors are listed as dead, unless another peer can
// take the job over. If tasks end faster than the disk can record them, raygo_history_missed_total
// counts the missing ones.

// Archive stores ended attempts and keeps them, in order, across restarts. When it is full it drops
// the oldest, and Read reports how many are missing. One goroutine may write while others read.
type Archive interface {
	// Job records a job's state. Call it before adding the job's attempts, and again when the job
	// has ended, then with its counts.
	Job(row *ipc.JobRow, counts ...Count) error
	// Add records ended attempts of a job. lost counts earlier attempts that could not be recorded.
	Add(job model.JobID, ended []ArchivedAttempt, lost int) error
	// Jobs returns the last state of each job, oldest first. A job that was still running when its
	// peer stopped has no end time.
	Jobs() []ipc.JobRow
	// Read calls f with the attempts of a job, in the order in which they ended, and says
	// how many are missing. f may not keep the ArchivedAttempt.
	Read(job model.JobID, f func(*ArchivedAttempt)) (missing int, err error)
	// Counts returns the counts from the last call of Job.
	Counts(job model.JobID) ([]Count, error)
	// Runs replaces the snapshot of unfinished tasks, and Ran reads it back.
	Runs(*Running) error
	Ran() Running
}

// ArchivedAttempt is one execution that ended. Times are in Unix nanoseconds, 0 for never.
type ArchivedAttempt struct {
	Task, Parent model.TaskID
	Class        *ArchivedClass
	Peer         string // that ran it; "" for this peer
	PID          int    // of its worker
	Number       uint32 // of the attempt
	Depth        int
	State        model.TaskState
	Failure      *Failure // nil for none
	Created      int64
	Started      int64
	Ended        int64
	// These are as in an ipc.TaskRow. Releases up to 0.7.0 have set neither.
	Retried, Rerun bool
}

// ArchivedClass is what tasks of one kind have in common.
type ArchivedClass struct {
	Function  string // or the name that the calls were given
	Original  string // the function, if they were given a name
	Resources map[string]float64
	Actor     model.TaskID // that they create or call; zero for none
	Group     model.TaskID // their placement group; zero for none
}

// Failure is why an attempt failed.
type Failure struct {
	Code    model.Code
	Message string
	Stack   string
	// The task that failed first, if that is another one, and its function.
	Cause, CauseFunction string
}

// Bounds of a Failure's texts, in bytes; the rest is cut off.
const (
	MaxMessage = 4 << 10
	MaxStack   = 16 << 10
)
