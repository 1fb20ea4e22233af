package workers

import (
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/launch"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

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
	pool, script := w.pool, w.script.Load()
	if script == nil || exit.Code < 0 || exit.OutOfMemory || w.asked || pool.Loop.Stopped() {
		return
	}
	if task, _, _ := pool.Loop.Core().RunsNow(w.id); task != script.Task {
		return // it has sent its result
	}
	status, value := ipc.StatusOK, msg.Value{Kind: msg.Inline}
	if exit.Code != 0 {
		status, value = ipc.StatusFailed, msg.Fail(raygo.Fail(raygo.CodeApp, "%s", ipc.ScriptExited(exit.Code)))
	}
	pool.Loop.Step(&msg.Result{
		Worker: w.id, Task: script.Task, Award: script.Award, Status: status, Outcomes: []msg.Outcome{{Value: value}},
	})
}
