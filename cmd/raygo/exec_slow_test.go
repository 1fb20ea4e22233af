//go:build slow

package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
)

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
