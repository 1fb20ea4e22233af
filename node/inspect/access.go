package inspect

import (
	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/sdk/ipc"
)

// seesInto is mayUse for the rows of a list, where it is asked for many times.
func (in *Inspector) seesInto(w member.Caller) func(job string) bool {
	known := map[string]bool{}
	return func(job string) bool {
		if w.HasKey {
			return true
		}
		sees, ok := known[job]
		if !ok {
			id, err := raygo.ParseJobID(job)
			sees = err == nil && w.MayUse(in.book.IdentityOf(id))
			known[job] = sees
		}
		return sees
	}
}

// What lists show of jobs to all members says what is done, not with what: errors
// are in the words of the program, and a CID tells small values apart.

func (in *Inspector) redactTasks(a *Asker) func(*ipc.TaskRow) {
	sees := in.seesInto(a.Caller)
	return func(r *ipc.TaskRow) {
		if (r.ErrorMessage != "" || r.ErrorStack != "") && !sees(r.JobID) {
			r.ErrorMessage, r.ErrorStack = "", ""
		}
	}
}

func (in *Inspector) redactObjects(a *Asker) func(*ipc.ObjectRow) {
	sees := in.seesInto(a.Caller)
	return func(r *ipc.ObjectRow) {
		if r.CID != "" && !sees(r.JobID) {
			r.CID = ""
		}
	}
}

func (in *Inspector) redactJobs(a *Asker) func(*ipc.JobRow) {
	sees := in.seesInto(a.Caller)
	return func(r *ipc.JobRow) {
		if r.Reason != "" && !sees(r.JobID) {
			r.Reason = ""
		}
	}
}
