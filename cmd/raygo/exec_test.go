package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
)

// raygoExec is raygo exec in a process of its own.
func raygoExec(t *testing.T, stdin string, args ...string) (code int, out, errOut string) {
	t.Helper()
	c := exec.CommandContext(t.Context(), "raygo", append([]string{"exec"}, args...)...)
	var o, e bytes.Buffer
	c.Stdin, c.Stdout, c.Stderr = strings.NewReader(stdin), &o, &e
	_ = c.Run()
	return c.ProcessState.ExitCode(), o.String(), e.String()
}

func TestExecUsage(t *testing.T) {
	home(t)
	for _, args := range [][]string{
		{}, {"--"}, {"--", ":::", "x"}, {"--as", "what", "--", "echo"}, {"--jobs", "many", "--", "echo"},
		{"--num-cpus", "NaN", "--", "echo"}, {"--max-output", "0", "--", "echo"},
		{"--resume", "--", "echo"}, {"--", "echo", "{2}", ":::", "x"}, {"--", "echo '{}", ":::", "x"},
		{"--", "echo {= s/a/b/ =}"}, {"--halt", "now,fail=1", "echo"}, {"--colsep", "|", "--", "echo"},
	} {
		if code, _, errOut := try(t, append([]string{"exec"}, args...)...); code != cli.ExitUsage {
			t.Errorf("%q: exit code %d: %s", args, code, errOut)
		}
	}
	if code, _, _ := try(t, "exec", "--address", "unix:///nowhere/at/all", "--", "echo"); code != cli.ExitNoPeer {
		t.Errorf("without a peer: exit code %d", code)
	}
}

// opensWhenRunning names a file that appears once n tasks run at the same time. Tasks of any user can
// see it.
func opensWhenRunning(t *testing.T, n int) (gate string) {
	t.Helper()
	gate = fmt.Sprint("/tmp/raygo-gate-", os.Getpid()) // this test's TMPDIR is private
	// Only a guard against a hang. It includes sending the executable to every peer, which can take
	// more than a minute under the race detector.
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	var watcher sync.WaitGroup
	t.Cleanup(func() { cancel(); watcher.Wait(); _ = os.Remove(gate) })
	watcher.Go(func() {
		for ; ctx.Err() == nil; pause(ctx) {
			if _, out, _ := try(t, "list", "tasks"); strings.Count(out, "RUNNING") >= n {
				break
			}
		}
		if err := errors.Join(ctx.Err(), os.WriteFile(gate, nil, 0o600)); err != nil {
			t.Errorf("wait until %d tasks run: %v", n, err)
		}
	})
	return gate
}

// Ctrl-C ends all that runs, what commands have started too.
func TestExecInterrupted(t *testing.T) {
	dir := home(t)
	c := exec.CommandContext(t.Context(), "raygo", "exec", "--", "sleep 3600 & echo $! {}; sleep 3600", ":::", "x")
	var errOut bytes.Buffer
	c.Stderr = &errOut
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	sleeps := func() int {
		n := 0
		all, _ := filepath.Glob("/proc/[0-9]*/environ")
		for _, path := range all {
			env, _ := os.ReadFile(path)
			line, _ := os.ReadFile(filepath.Join(filepath.Dir(path), "cmdline"))
			if bytes.Contains(env, []byte(dir)) && bytes.HasPrefix(line, []byte("sleep\x003600")) {
				n++
			}
		}
		return n
	}
	until := func(what string, n int) {
		t.Helper()
		for end := time.Now().Add(20 * time.Second); sleeps() != n; time.Sleep(20 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("not within 20 s: %s; %d run", what, sleeps())
			}
		}
	}
	until("the command runs", 2)
	if err := c.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	_ = c.Wait()
	if c.ProcessState.ExitCode() != cli.ExitFailed ||
		errOut.String() != "raygo: interrupted; running commands were stopped\n" {
		t.Errorf("it ended with %v: %s", c.ProcessState, &errOut)
	}
	until("nothing of it is left", 0)
	leavesNothing(t, dir)
}

// What a command has started dies with its worker. The next run waits for the lock that it held.
func TestExecWorkerDies(t *testing.T) {
	line := fmt.Sprintf("exec 9>%[1]s/lock; flock -w 60 9 || exit 1; [ -e %[1]s/once ] && exec echo {}; "+
		"touch %[1]s/once; sleep 3600 & kill -9 $PPID; wait", home(t))
	code, out, errOut := raygoExec(t, "", "--", line, ":::", "a")
	if code != cli.ExitDone || out != "a\n" {
		t.Errorf("it ended with %d: %s%s", code, out, errOut)
	}
}
