//go:build slow

package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
)

func TestASubmittedProgramEndsItsJob(t *testing.T) {
	servingPeer(t)
	for _, c := range []struct {
		arg, printed, end string
		code              int
	}{
		{"word", "a task says hello\n4 bytes\n", "FINISHED", 0},
		{"fail", "told to fail", "FAILED: the program ended with exit code 1: ", 1},
		{"7", "", "FAILED: the program ended with exit code 7", 7},
	} {
		job := strings.TrimSpace(succeeds(t, "submit", "--restarts", "1", "./testdata/prog", c.arg))
		if code, out, errOut := try(t, "wait", job); code != c.code || !strings.Contains(out, c.end) {
			t.Errorf("%s: exit code %d: %s%s", c.arg, code, out, errOut)
		}
		if out := succeeds(t, "logs", job, "--raw"); !strings.Contains(out, c.printed) {
			t.Errorf("%s: it printed %q", c.arg, out)
		}
		tasks := succeeds(t, "list", "tasks", "--filter", "job_id="+job)
		if strings.Count(tasks, ipc.ScriptName) != 1 {
			t.Errorf("%s: it did not run once:\n%s", c.arg, tasks)
		}
	}
	if code, _, errOut := try(t, "wait", job1); code != cli.ExitFailed || !strings.Contains(errOut, "no peer") {
		t.Errorf("a job that never was: exit code %d: %s", code, errOut)
	}
}

func TestADrainedProgramSavesItsWorkAndGoesOnElsewhere(t *testing.T) {
	home(t)
	c := peertest.Cluster(t, 2)
	t.Setenv("RAYGO_ADDRESS", "unix://"+c.Peer(0).Ready.Socket)
	saved := filepath.Join(t.TempDir(), "saved")
	job := strings.TrimSpace(succeeds(t, "submit", "--restarts=1", "--stop-timeout=2m", "./testdata/resumes", saved))
	printed := func(text string) bool { return strings.Contains(succeeds(t, "logs", job, "--raw"), text) }
	peertest.Eventually(t, "the program runs", func() bool { return printed("waiting") })
	succeeds(t, "drain", c.IDs()[1], "--timeout=1ms")
	peertest.Eventually(t, "the program resumes", func() bool { return printed("resumed from weights.zip") })
	succeeds(t, "wait", job)
}

func TestASubmittedProgramMayUseInitAndItsFolder(t *testing.T) {
	servingPeer(t)
	t.Chdir("testdata/submitted")
	job := strings.TrimSpace(succeeds(t, "submit", "."))
	if out := succeeds(t, "logs", job, "-f", "--raw"); out != "'of the folder' "+job+" <nil>\n" {
		t.Errorf("it printed %q", out)
	}
	succeeds(t, "wait", job)
}
