package inspect

import (
	"strings"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/sched"
)

// mayUse returns an error unless the asker may see the job's data, and records a refusal for Asker.Denied. Every
// check of Book.MayUse in this package must go through it, or Denied would miss that refusal.
func (in *Inspector) mayUse(a *Asker, job model.JobID) error {
	if job == a.TaskOf && !job.IsZero() {
		return nil
	}
	err := in.book.MayUse(a.Caller, job)
	if err != nil {
		a.denied.Store(true)
	}
	return err
}

// seesInto returns a function that reports whether the asker may see a job's data. It caches mayUse for the many rows
// of a list. Call it only for a row that has something to hide: in a large cluster, a denial costs the asker a
// connection to this peer.
func (in *Inspector) seesInto(a *Asker) func(job string) bool {
	known := map[string]bool{}
	return func(job string) bool {
		if a.Caller.HasKey {
			return true
		}
		sees, ok := known[job]
		if !ok {
			id, err := model.ParseJobID(job)
			sees = in.mayUse(a, id) == nil && err == nil
			known[job] = sees
		}
		return sees
	}
}

// Every member may see lists, but not another identity's data. Error messages can contain data, and
// a CID gives a small value away. The functions below remove both.

func (in *Inspector) redactTasks(a *Asker) func(*ipc.TaskRow) {
	sees := in.seesInto(a)
	return func(r *ipc.TaskRow) {
		if (r.ErrorMessage != "" || r.ErrorStack != "") && !sees(r.JobID) {
			r.ErrorMessage, r.ErrorStack, r.Exception = "", "", ""
		}
		if reason, _, quotes := strings.Cut(r.Reason, sched.WhoRefused); quotes && !sees(r.JobID) {
			r.Reason = reason
		}
	}
}

func (in *Inspector) redactObjects(a *Asker) func(*ipc.ObjectRow) {
	sees := in.seesInto(a)
	return func(r *ipc.ObjectRow) {
		if r.CID != "" && !sees(r.JobID) {
			r.CID = ""
		}
	}
}

func (in *Inspector) redactWorkers(a *Asker) func(*ipc.WorkerRow) {
	sees := in.seesInto(a)
	return func(r *ipc.WorkerRow) {
		if r.Exit != "" && !sees(r.JobID) {
			r.Exit = ""
		}
	}
}

// redactJobs leaves the reason of an UNKNOWN job, which names only peers.
func (in *Inspector) redactJobs(a *Asker) func(*ipc.JobRow) {
	sees := in.seesInto(a)
	return func(r *ipc.JobRow) {
		hides := len(r.Command) > 0 || len(r.Metadata) > 0 || r.Reason != "" && r.State != ipc.JobUnknown
		// The book does not know a job whose log this peer only follows.
		if !hides || a.Caller.MayUse(r.BelongsTo) || sees(r.JobID) {
			return
		}
		r.Command, r.Metadata = nil, nil
		if r.State != ipc.JobUnknown {
			r.Reason = ""
		}
	}
}
