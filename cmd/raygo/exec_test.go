package main

import (
	"bytes"
	"context"
	"encoding/json"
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
	"github.com/raygo/raygo/sdk/ipc"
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

func TestExecWithAPeerOfItsOwn(t *testing.T) {
	files := t.TempDir()
	dir := home(t)
	odd := filepath.Join(files, "it's odd.txt")
	if err := os.WriteFile(odd, []byte("two\nlines\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		stdin string
		args  []string
		code  int
		out   string
		err   string
	}{
		"text, in order":    {args: []string{"--", "sleep 0.{}; echo {}"}, stdin: "3\n1\n2\n", out: "3\n1\n2\n"},
		"a line of several": {args: []string{"--", "echo $(({} * 2))", ":::", "4", "5"}, out: "8\n10\n"},
		"no braces":         {args: []string{"--", "echo", "a", ":::", "b c", "$HOME"}, out: "a b c\na $HOME\n"},
		"quoted for the shell": {
			args: []string{"--", "printf '%s|'", ":::", "b c", "$HOME", "it's", ""}, out: "b c|$HOME|it's||",
		},
		"a file":         {args: []string{"--", "wc -l < {}; basename {}", ":::", odd}, out: "2\nit's odd.txt\n"},
		"a file as text": {args: []string{"--as", "text", "--", "echo", ":::", odd}, out: odd + "\n"},
		"a file it is not": {
			args: []string{"--as", "file", "--", "echo", ":::", "/nowhere"}, code: cli.ExitFailed,
			err: "ship the input",
		},
		"several fail": {
			args: []string{"--", "echo {}; exit {}", ":::", "0", "7", "1"}, code: cli.ExitFailed, out: "0\n7\n1\n",
			err: "2 of 3 commands failed",
		},
		"exit code": {
			args: []string{"--", "exit {}", ":::", "7"}, code: cli.ExitFailed,
			err: "raygo: 7: exit code 7 on peer 12D3",
		},
		"a signal": {
			args: []string{"--", "kill -9 $$ {}", ":::", "0"}, code: cli.ExitFailed, err: "exit code 137",
		},
		"no such program": {
			args: []string{"--", "no-such-program", "x", ":::", "y"}, code: cli.ExitFailed,
			err: `"no-such-program" is not on that machine`,
		},
		"its errors": {args: []string{"--", "echo {} >&2", ":::", "oh"}, err: "oh\n"},
		"too much output": {
			args: []string{"--max-output", "5", "--", "echo 123456789 {}", ":::", "x"}, out: "12345",
			err: "output was cut off",
		},
		"time is up": {
			args: []string{"--timeout", "200ms", "--", "sleep 3600 & sleep {}", ":::", "3600"}, code: cli.ExitFailed,
			err: "timed out",
		},
		"halt": {
			args: []string{"--halt", "--jobs", "3", "--", "sleep {}; exit 1", ":::", "0", "3600", "3600"},
			code: cli.ExitFailed, err: "1 of 3 commands failed; 2 were cancelled",
		},
		"output before a timeout": {
			args: []string{"--timeout", "2", "--", "echo {}; sleep 3600", ":::", "early"}, code: cli.ExitFailed,
			out: "early\n", err: "timed out",
		},
		"NUL without -0": {args: []string{"--", "echo"}, stdin: "a\x00b\x00", code: cli.ExitFailed, err: "pass -0"},
		"NUL with -0":    {args: []string{"-0", "--", "echo"}, stdin: "a\nb\x00c\x00", out: "a\nb\nc\n"},
		"several lists": {
			args:  []string{"--tag", "--", "echo", "{#}", "{3}{-2}", ":::", "a", "b", ":::+", "1", "2", "::::", "-"},
			stdin: "\xff\n", out: "a 1 \xff\t1 \xff1\nb 2 \xff\t2 \xff2\n",
		},
		"an operator as an argument": {args: []string{"--", "echo", "|", ":::", "x"}, out: "| x\n", err: "one word"},
		"left in the background": {
			args: []string{"--", "sleep {} > /dev/null 2>&1 &", ":::", "3600"}, err: "in the background",
		},
		"nothing to do": {args: []string{"--", "echo"}},
	} {
		t.Run(name, func(t *testing.T) {
			code, out, errOut := raygoExec(t, c.stdin, c.args...)
			if code != c.code || out != c.out || !strings.Contains(errOut, c.err) || c.err == "" && errOut != "" {
				t.Errorf("exit code %d, want %d; wrote %q, want %q; said %q, want %q",
					code, c.code, out, c.out, errOut, c.err)
			}
		})
	}
	leavesNothing(t, dir)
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

// Over a cluster: commands run on all peers, files come along, and a failing one is
// run again as often as wanted.
func TestExecOverACluster(t *testing.T) {
	f := peersElsewhere(t, 3)
	t.Setenv("RAYGO_ADDRESS", f.Peers()[0].Address)
	dir := t.TempDir()
	var files []string
	for i := range 12 {
		files = append(files, filepath.Join(dir, fmt.Sprint("input", i)))
		if err := os.WriteFile(files[i], bytes.Repeat([]byte("x"), 200_000+i), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	// No command ends before three have begun, which takes the one CPU of each peer.
	command := fmt.Sprintf("until [ -e %s ]; do sleep 0.1; done; wc -c < {}", opensWhenRunning(t, 3))
	code, out, errOut := raygoExec(t, "", append([]string{"--format", "json", "--", command, ":::"}, files...)...)
	var rows ipc.Rows[struct {
		Input  string `json:"input"`
		PeerID string `json:"peer_id"`
		Stdout string `json:"stdout"`
	}]
	if err := json.Unmarshal([]byte(out), &rows); code != cli.ExitDone || err != nil || rows.Total != len(files) {
		t.Fatalf("exit code %d, %v: %s%s", code, err, out, errOut)
	}
	peers := map[string]bool{}
	for i, r := range rows.Rows {
		peers[r.PeerID] = true
		if r.Input != files[i] || strings.TrimSpace(r.Stdout) != fmt.Sprint(200_000+i) {
			t.Errorf("row %d: %+v", i, r)
		}
	}
	if len(peers) != 3 {
		t.Errorf("commands ran on %d of 3 peers", len(peers))
	}
	code, out, _ = raygoExec(t, "", "--retries", "2", "--format", "json", "--", "exit {}", ":::", "9")
	if code != cli.ExitFailed || !strings.Contains(out, `"tries": 3`) || !strings.Contains(out, `"exit_code": 9`) {
		t.Errorf("exit code %d: %s", code, out)
	}
}

func TestExecRetriesAvoidASickPeer(t *testing.T) {
	f := peersElsewhere(t, 2)
	t.Setenv("MOUNT_IS_STALE", "1")
	if _, err := f.Add(t.Context(), "sick"); err != nil {
		t.Fatal(err)
	}
	t.Setenv("MOUNT_IS_STALE", "")
	t.Setenv("RAYGO_ADDRESS", f.Peers()[0].Address)
	command := `: {}; [ -z "$MOUNT_IS_STALE" ] && sleep 0.2`
	code, out, errOut := raygoExec(t, strings.Repeat("x\n", 30), "--retries", "2", "--", command)
	if code != cli.ExitDone {
		t.Errorf("exit code %d: %s%s", code, out, errOut)
	}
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

// A command may signal its own process group, as scripts do to clean up.
func TestExecCommandKillsItsGroup(t *testing.T) {
	count := filepath.Join(home(t), "count")
	code, out, errOut := raygoExec(t, "", "--", "sh", "-c", "trap 'kill 0' EXIT; echo ran >>"+count+"; echo {}",
		":::", "a")
	runs, _ := os.ReadFile(count)
	if string(runs) != "ran\n" || out != "a\n" {
		t.Errorf("it wrote %q, and ended with %d: %s%s", runs, code, out, errOut)
	}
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
