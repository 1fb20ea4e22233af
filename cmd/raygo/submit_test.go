package main

import (
	"os"
	"strings"
	"testing"

	"github.com/raygo/raygo/sdk/ipc"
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
	if code, _, errOut := try(t, "wait", job1); code != exitFailed || !strings.Contains(errOut, "no peer") {
		t.Errorf("a job that never was: exit code %d: %s", code, errOut)
	}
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

func TestAFolderTravelsWithoutSourcesAndHiddenFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"main.go", ".env", "data.txt"} {
		if err := os.WriteFile(name, []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	files, err := readFolder(t.Context(), ".", false)
	if err != nil || len(files) != 1 || string(files[0].Content) != "data.txt" {
		t.Errorf("%v: %v", err, files)
	}
}

func TestACommandIsToldFromAPackage(t *testing.T) {
	for line, want := range map[string]programKind{
		"train.py": pythonScript, ".": goPackage, "-- ./testdata/prog": goPackage, "main.go": goPackage,
		"-- example.com/mine/train": goPackage, "mine/train": goPackage, "./misspelt": goPackage,
		"sh": anyCommand, "testdata/submitted/data.txt": anyCommand, "-- only-there": anyCommand,
		"-- /opt/only/there": anyCommand, "-- ./in-working-dir.sh": anyCommand,
	} {
		if got := kindOf(strings.CutPrefix(line, "-- ")); got != want {
			t.Errorf("%s is of kind %d, not %d", line, got, want)
		}
	}
}

func TestSubmitRefusesFlagsThatMakeNoSense(t *testing.T) {
	for _, flag := range []string{
		"--num-cpus=-1", "--num-cpus=NaN", "--num-gpus=1.5", "--memory=1,5GB", "--resources=CPU=1", "--metadata=x",
		"--stop-timeout=2h", "--label-selector=(", "--tags=x", "--runtime-env=[]",
		"--name=" + strings.Repeat("x", ipc.MaxScript),
	} {
		if code, _, errOut := try(t, "submit", flag, "--", "true"); code != exitUsage {
			t.Errorf("%.30s: exit code %d: %s", flag, code, errOut)
		}
	}
}
