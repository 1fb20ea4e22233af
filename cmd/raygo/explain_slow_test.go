//go:build slow

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/pprof/profile"

	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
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

func TestAProfileShowsTheJobsOwnCode(t *testing.T) {
	s := look(t)
	defer raygo.Release(burnTask.Remote(s.ctx))
	s.until("the task runs", func() bool { return len(s.tasks("state=RUNNING")) == 1 })
	file := filepath.Join(t.TempDir(), "cpu.pprof")
	if out := s.command("profile", s.session.JobID(), "--seconds=1", "-o", file); !strings.Contains(out, ".burn") {
		t.Errorf("the function is missing:\n%s", out)
	}
	written, _ := os.ReadFile(file)
	if _, err := profile.ParseData(written); err != nil {
		t.Error(err)
	}
}
