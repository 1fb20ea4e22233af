package jobs

import (
	"cmp"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/sched"
)

// A submitted job is a detached job whose program runs as one of its tasks, the script. The core treats
// that task like any other: a restart is a retry. This file ends the job with it.

// submitted marks a new job as a submitted one, with the settings of its script.
func (j *Job) submitted(s *ipc.Script) {
	j.Name = cmp.Or(s.Name, j.Name)
	j.Script = &wire.Script{Restarts: s.Restarts, StopTimeout: s.StopTimeout, Command: s.Command, Metadata: s.Metadata}
	j.Script.Priority, j.Script.TimeLimit = s.Priority, s.TimeLimit
	if len(s.LeftBehind) > 0 {
		j.Script.LeftBehind = ipc.Marshal(s.LeftBehind)
	}
	if !j.table.Client {
		j.Script.Submitter = j.table.Self.ID
	}
}

// StopTimeout is how long the job's script may run after a cancel.
func (j *Job) StopTimeout() time.Duration {
	return min(cmp.Or(j.Script.StopTimeout, ipc.DefaultStopTimeout), ipc.MaxStopTimeout)
}

// BareRow describes the job without its counts, which only its owner knows. The loop is held.
func (j *Job) BareRow() ipc.JobRow {
	r := j.table.RowOf(j.ID, &j.JobInfo, &sched.JobView{})
	r.ShortLog = j.shortLog
	return r
}

// scriptEnded ends a job that this peer owns, as its script did. The loop is held.
func (j *Job) scriptEnded(result *msg.Value) {
	// A client is about to hand the job over, and what it recorded would leave with it.
	if j.Owner() != "" || j.end != nil || j.programEnd != nil || j.table.Client || result.Code == model.CodeJobEnded {
		return
	}
	var failure *model.Failure
	if result.Kind == msg.Failed {
		failure = result.Failure
		if failure == nil && ipc.Unmarshal(result.Bytes, &failure) != nil || failure == nil {
			failure = model.Fail(result.Code, "its failure cannot be read")
		}
	}
	j.table.Loop.Later(j.programEnded(ipc.ScriptEnd(failure)))
}

// endIfScriptEnded ends a job whose script ended under an earlier owner. The job keeps the script's
// result for this. The loop is held.
func (j *Job) endIfScriptEnded() {
	if j.Script == nil {
		return
	}
	j.table.Loop.Core().Objects(func(v *sched.ObjectView) bool {
		found := v.Function == ipc.ScriptName && v.ID.Job() == j.ID
		if found && v.Value.Kind != msg.None {
			j.scriptEnded(&v.Value)
		}
		return !found
	})
}
