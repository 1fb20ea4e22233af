package jobs

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/wire"
)

// A job with detached actors stays as their host when its program has ended, and has a log as a detached
// job does. Programs cannot attach to it, and its processes take it for an ordinary job.

// HasLog reports whether the job has a log of its events, from which it can go on after its owner is lost.
func (j *Job) HasLog() bool { return j.Detached || j.logged.Load() }

// NeedsLog starts a log for a job of this peer, if there is a disk or another peer to keep it. The loop is held.
func (t *Table) NeedsLog(e *msg.JobNeedsLog) {
	j := t.running[e.Job]
	if j == nil || t.Mesh == nil && t.Private {
		return
	}
	info := j.JobInfo
	info.Detached, info.Hosts = true, true
	if info.Origin != nil {
		var err error
		if info.Origin, err = t.Self.SignOrigin(j.ID, true); err != nil {
			t.Warn(j.ID, fmt.Sprintf("no other peer can take this job over: sign the job: %v", err), false)
			return
		}
	}
	t.Loop.Later(&msg.StartLog{Job: j.ID, Info: wire.Encoded(&info)})
}

// Logged notes that a job has got a log. Its program is kept beside that. The loop is held.
func (t *Table) Logged(e *msg.JobLogged) {
	j := t.running[e.Job]
	if j == nil || t.Loop.Stopped() {
		return
	}
	j.logged.Store(true)
	archives := slices.Collect(maps.Keys(j.archives))
	t.Loop.Go(func() {
		if name := j.ProgramName(t.Loop.Context()); name != "" {
			t.JobLogs.NoteProgram(j.ID, name)
		}
		for _, name := range archives {
			if err := t.Programs.Sync(name); err != nil && !errors.Is(err, fs.ErrNotExist) { // or it is on its way
				t.Logger.Warn("sync an archive", "job", j.ID, "err", err)
			}
		}
	})
}

// programEnded records how the job's program has ended, and returns the event for the core. The core then ends the job,
// unless it hosts detached actors. The loop is held.
func (j *Job) programEnded(end ipc.Goodbye, exitCode *int) *msg.ProgramEnded {
	j.end, j.exitCode = &end, exitCode
	return &msg.ProgramEnded{Job: j.ID, State: end.State, Reason: end.Reason, Exit: exitCode}
}

// Hosts notes that a job of this peer goes on without its program. The loop is held.
func (t *Table) Hosts(e *msg.JobHosts) {
	j := t.running[e.Job]
	if j == nil {
		return
	}
	j.programEnd, j.exitCode = &ipc.Goodbye{State: cmp.Or(e.State, ipc.JobFinished), Reason: e.Reason}, e.Exit
	if j.end != nil && *j.end == *j.programEnd {
		j.end = nil
	}
}

// describeHost says in a job's row that its program has ended. Whoever waits for a submitted job waits for
// its program.
func (j *Job) describeHost(r *ipc.JobRow, keptAlive int) {
	end := j.programEnd
	if end == nil || keptAlive == 0 {
		return
	}
	stays := fmt.Sprintf("the job stays for its detached actors and placement groups: %d", keptAlive)
	how := "its program has ended as " + end.State
	if end.Reason != "" {
		how += " (" + end.Reason + ")"
	}
	r.State, r.Reason = ipc.JobDetached, how+"; "+stays
	r.ProgramState = end.State
	if r.Submitted {
		r.State, r.ExitCode = end.State, j.exitCode
	}
}

// ProgramHasEnded reports whether the job's owner knows how its program has ended. The loop is held.
func (j *Job) ProgramHasEnded() bool { return j.programEnd != nil }
