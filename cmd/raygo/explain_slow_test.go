//go:build slow

package main

import (
	"strings"
	"testing"

	"github.com/raygo/raygo/sdk/ipc"
)

func TestADeadlockAndTheQueueBehindItAreShown(t *testing.T) {
	s := look(t)
	stuck := strings.TrimSpace(succeeds(t, "submit", "--num-cpus=2", "./testdata/prog", "word"))
	s.until("the deadlock is reported", func() bool { return strings.Contains(s.command("status"), "deadlock") })
	s.prints("explain "+stuck, "WAITING (deadlock)", "this job itself holds 2 CPU")

	queued := strings.TrimSpace(succeeds(t, "submit", "--num-cpus=2", "--priority=3", "--time-limit=1s",
		"--stop-timeout=0", "--restarts=2", "./testdata/prog", "word"))
	s.prints("list jobs --filter job_id="+queued, "WAITING")
	s.prints("list jobs --format=json --filter priority=3", `"RUNNING"`, `"waiting"`)
	s.until("the holder is named", func() bool { return strings.Contains(s.command("explain", queued), stuck) })
	s.prints("summary jobs", "CPU_SECONDS")

	succeeds(t, "cancel", "--force", stuck)
	if code, out, errOut := try(t, "wait", queued); code != 124 || !strings.Contains(out, "time limit of 1s") {
		t.Errorf("exit code %d: %s%s", code, out, errOut)
	}
	if attempts := s.tasks("job_id="+queued, "func_name="+ipc.ScriptName); len(attempts) != 1 {
		t.Errorf("it was started again: %+v", attempts)
	}
}
