//go:build slow

package main

import (
	"bufio"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/rigs/peertest"
)

// program returns a function that prepares the test program, which finds raygo-peer on its PATH.
func program(t *testing.T) func(arg string) *exec.Cmd {
	t.Helper()
	path := peertest.Program(t, "cmd/raygo/testdata/prog")
	t.Setenv("PATH", filepath.Dir(peertest.Command(t))+":"+os.Getenv("PATH"))
	return func(arg string) *exec.Cmd { return exec.CommandContext(t.Context(), path, arg) }
}

func wantIn(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("no %q in:\n%s", part, text)
		}
	}
}

func TestCommandsFindAProgramThatHasEnded(t *testing.T) {
	prog := program(t)
	dir := home(t)
	if code, _, errOut := try(t, "explain"); code != cli.ExitNoPeer {
		t.Errorf("before any program, exit code %d: %s", code, errOut)
	}
	if out, err := prog("word").CombinedOutput(); err != nil || strings.Contains(string(out), "(raygo)") {
		t.Fatalf("%v: %s", err, out)
	}
	if err := prog("fail").Run(); err == nil {
		t.Fatal("the program has not failed")
	}
	host, _ := os.Hostname()
	explained := succeeds(t, "explain")
	wantIn(t, explained, "main.lengthOf", "told to fail", host)
	task := regexp.MustCompile(`[0-9a-f]{40}`).FindString(explained)
	for _, args := range [][]string{{"logs"}, {"logs", "prog"}, {"logs", task}, {"logs", task[:len(task)-1]}} {
		if out := succeeds(t, args...); strings.Count(out, "a task says hello") != 1 {
			t.Errorf("raygo %v prints %q", args, out)
		}
	}
	wantIn(t, succeeds(t, "get", "job"), task[:16], "FAILED")
	wantIn(t, succeeds(t, "list", "jobs"), "prog  FINISHED", "prog  FAILED")
	wantIn(t, succeeds(t, "list", "tasks"), "main.lengthOf", "FAILED")
	wantIn(t, succeeds(t, "summary", "tasks"), "main.lengthOf")
	wantIn(t, succeeds(t, "timeline"), "lengthOf")
	if code, out, _ := try(t, "wait"); code != cli.ExitFailed || !strings.Contains(out, task[:16]) {
		t.Errorf("raygo wait: exit code %d: %s", code, out)
	}
	for _, args := range [][]string{{"status"}, {"wait", job1}} { // the history is no cluster
		if code, _, errOut := try(t, args...); code != cli.ExitNoPeer {
			t.Errorf("raygo %v: exit code %d: %s", args, code, errOut)
		}
	}
	leavesNothing(t, dir)

	past := filepath.Join(dir, "data", "raygo", "past")
	err := filepath.WalkDir(past, func(path string, e fs.DirEntry, err error) error {
		if info, statErr := os.Stat(path); statErr == nil && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has mode %v", path, info.Mode())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for range 16 {
		if err := prog("word").Run(); err != nil {
			t.Fatal(err)
		}
	}
	jobs := succeeds(t, "list", "jobs")
	if strings.Count(jobs, "prog  FINISHED") != 16 || strings.Contains(jobs, "prog  FAILED") {
		t.Errorf("the history does not have just the last 16 programs:\n%s", jobs)
	}
}

func TestTheLatestJobIsFoundBesideOneThatRuns(t *testing.T) {
	prog := program(t)
	home(t)
	t.Setenv("RAYGO_ADDRESS", "local")
	waiting := prog("wait")
	out, _ := waiting.StdoutPipe()
	if err := waiting.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = waiting.Process.Signal(syscall.SIGTERM)
		_ = waiting.Wait()
	}()
	if line, err := bufio.NewReader(out).ReadString('\n'); line != "waiting\n" {
		t.Fatalf("the program prints %q: %v", line, err)
	}
	succeeds(t, "status")
	wantIn(t, succeeds(t, "get", "job"), "RUNNING")
	_ = prog("fail").Run()
	wantIn(t, succeeds(t, "explain"), "told to fail")
	succeeds(t, "cancel")
	peertest.Eventually(t, "the running job has stopped", func() bool {
		_, jobs, _ := try(t, "list", "jobs")
		return strings.Contains(jobs, "STOPPED")
	})
}
