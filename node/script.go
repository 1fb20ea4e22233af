package node

import (
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/launch"
	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// A submitted job is a detached job whose program runs as one of its tasks, the script. The core treats
// that task like any other: a restart is a retry. This file ends the job with it.

// scriptEnded ends a job that this peer owns, as its script did. The loop is held.
func (j *job) scriptEnded(result *msg.Value) {
	// A client is about to hand the job over, and what it recorded would leave with it.
	if j.owner() != "" || j.end != nil || j.n.cfg.Client || result.Code == raygo.CodeJobEnded {
		return
	}
	var failure *raygo.Failure
	if result.Kind == msg.Failed {
		failure = result.Failure
		if failure == nil && ipc.Unmarshal(result.Bytes, &failure) != nil || failure == nil {
			failure = raygo.Fail(result.Code, "its failure cannot be read")
		}
	}
	end, code := ipc.ScriptEnd(failure)
	j.end, j.exitCode = &end, code
	j.n.later(&msg.JobEnded{Job: j.id, Reason: "its program has ended"})
}

// endIfScriptEnded ends a job whose script ended under an earlier owner. The job keeps the script's
// result for this. The loop is held.
func (j *job) endIfScriptEnded() {
	if j.Script == nil {
		return
	}
	j.n.core.Objects(func(v *sched.ObjectView) bool {
		found := v.Function == ipc.ScriptName && v.ID.Job() == j.id
		if found && v.Value.Kind != msg.None {
			j.scriptEnded(&v.Value)
		}
		return !found
	})
}

// scriptExitWait is how long the script's process gets to exit after it has hung up.
const scriptExitWait = time.Second

// awaitScriptExit keeps a kill from replacing the exit code of a script.
func (w *worker) awaitScriptExit() {
	if w.script.Load() == nil {
		return
	}
	select {
	case <-w.process.Done():
	case <-time.After(scriptExitWait):
	}
}

// scriptExited makes the exit of a script's process the result of its task. Otherwise os.Exit would
// count as a crash, and start the script again. The loop is held.
func (w *worker) scriptExited(exit launch.Exit) {
	n, script := w.n, w.script.Load()
	if script == nil || exit.Code < 0 || exit.OutOfMemory || w.asked || n.stopped {
		return
	}
	if task, _, _ := n.core.RunsNow(w.id); task != script.Task {
		return // it has sent its result
	}
	status, value := ipc.StatusOK, msg.Value{Kind: msg.Inline}
	if exit.Code != 0 {
		status, value = ipc.StatusFailed, msg.Fail(raygo.Fail(raygo.CodeApp, "%s", ipc.ScriptExited(exit.Code)))
	}
	n.step(&msg.Result{
		Worker: w.id, Task: script.Task, Award: script.Award, Status: status, Outcomes: []msg.Outcome{{Value: value}},
	})
}
