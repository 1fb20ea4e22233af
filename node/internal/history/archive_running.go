package history

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// Running is a snapshot of unfinished tasks. It is rewritten regularly, so the last one shows what
// a killed peer was doing.
type Running struct {
	Time  time.Time
	Jobs  map[string]Unfinished // by ID
	Peers map[string]uint64     // incarnations of the others
	// Open has the jobs whose end is not archived yet. Any other job without an end has lost it. It is
	// nil in the archives of 0.1.0.
	Open []string
}

// Unfinished are the tasks of a job that have not ended.
type Unfinished struct {
	Tasks map[string]int    // by function, without those in Begun
	Begun []ArchivedAttempt // the oldest running attempts
	Types map[string]string // of the functions that create or call actors
}

// Count is what became of the tasks of one function that one peer ran.
type Count struct {
	Peer string // "" for this peer
	Run  uint64 // that peer's incarnation at the time
	Row  ipc.FunctionRow
	Type string // of the tasks; "" in the archives of 0.1.0
	// OfTasks says that Row counts each task once. Up to 0.7.0 its States had all attempts, and its Retries those
	// that were not a task's first.
	OfTasks bool
}

func (a *Files) running() string { return filepath.Join(a.dir, "running") }

// Runs implements Archive.
func (a *Files) Runs(r *Running) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.backlog.running = ipc.Marshal(r)
	return a.writeRunning()
}

// writeRunning writes the last Running, unless that is done. mu is held.
func (a *Files) writeRunning() error {
	if a.backlog.running == nil {
		return nil
	}
	fresh := a.running() + ".new" // a peer may be killed at any time
	err := os.WriteFile(fresh, a.backlog.running, 0o600)
	if err == nil {
		err = os.Rename(fresh, a.running())
	}
	if err != nil {
		return fmt.Errorf("write the list of running tasks: %w", err)
	}
	a.backlog.running = nil
	return nil
}

// Ran implements Archive.
func (a *Files) Ran() (r Running) {
	b, err := os.ReadFile(a.running())
	if err != nil || ipc.Unmarshal(b, &r) != nil {
		return Running{}
	}
	return r
}

// Counts implements Archive.
func (a *Files) Counts(job model.JobID) ([]Count, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	k := a.jobs[job]
	if k == nil || len(k.segments) == 0 {
		return nil, fmt.Errorf("there is no history of job %s: %w", job, fs.ErrNotExist)
	}
	last := k.segments[len(k.segments)-1]
	f, err := os.Open(a.path(last))
	if err != nil {
		return nil, fmt.Errorf("read the history of job %s: %w", job, err)
	}
	defer f.Close()
	var st state
	kind, body, err := lastRecord(f, last.size)
	if err == nil && kind == kindState {
		err = ipc.Unmarshal(body, &st)
	}
	if err != nil && !errors.Is(err, errRecord) {
		return nil, fmt.Errorf("read the history of job %s: %w", job, err)
	}
	return st.Counts, nil
}
