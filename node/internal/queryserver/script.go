package queryserver

import (
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node/internal/inspect"
	"github.com/raygo/raygo/node/internal/jobs"
)

const (
	// scriptWait is how long a cancel waits for a script before it answers that the script still runs.
	scriptWait = inspect.CancelWait / 2
	// briefScriptWait takes its place for Ray's Jobs API, where KubeRay gives a request two seconds.
	briefScriptWait = time.Second
	// filesWait is what a script's peer gets beyond the stop timeout, to keep the script's files.
	filesWait = 30 * time.Second
)

// stopScript cancels a script before the rest of its job, whose actors and objects it may need to save its
// work. It reports whether the script has ended soon. If not, the job is ended when the script has.
func (s *Server) stopScript(j *jobs.Job, script model.TaskID, isBrief bool) bool {
	wait := scriptWait
	if isBrief {
		wait = briefScriptWait
	}
	ended := make(chan struct{})
	s.Loop.Go(func() {
		defer close(ended)
		s.cancelTask(s.Loop.Context(), &msg.Cancel{Task: script}, j.StopTimeout()+filesWait)
	})
	select {
	case <-ended:
		return true
	case <-time.After(wait):
	}
	s.Loop.Go(func() {
		<-ended
		s.Loop.Turn(func() {
			if j.IsOpen() && j.Owner() == "" && s.Loop.Context().Err() == nil {
				s.Loop.Step(&msg.JobEnded{Job: j.ID, Reason: "it was cancelled"})
			}
		})
	})
	return false
}
