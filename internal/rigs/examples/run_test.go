//go:build slow

package examples

import (
	"bytes"
	"context"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var enabled = flag.Bool("examples", false, "build and run the examples")

const folder = "../../../sdk/examples"

// runTimeout is far more than any example takes; past it the test says what the
// example printed so far.
const runTimeout = 2 * time.Minute

// run builds an example, runs it with args, and returns what it wrote to stdout.
func run(t *testing.T, example string, args ...string) string {
	t.Helper()
	out, _ := execute(t, build(t, example), args...)
	return out
}

func build(t testing.TB, example string) (binary string) {
	t.Helper()
	if !*enabled {
		t.Skip("it links a whole peer: pass -examples, or run .ci/run examples")
	}
	binary = filepath.Join(t.TempDir(), "example")
	cmd := exec.Command("go", "build", "-ldflags=-s", "-o", binary, filepath.Join(folder, example))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	return binary
}

// execute runs a program, and returns its stdout and the CPU time of all its processes. It fails the
// test if the program fails, and if it leaves a process behind, or a file other than its history.
func execute(t testing.TB, binary string, args ...string) (stdout string, cpu time.Duration) {
	t.Helper()
	// Not t.TempDir: with the test's name in it, a socket's path grows too long.
	dir, err := os.MkdirTemp("", "rg")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	tmp := filepath.Join(dir, "tmp")
	if err := os.Mkdir(tmp, 0o700); err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), runTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Env = append(without(os.Environ(), "RAYGO_"), "TMPDIR="+tmp, "XDG_RUNTIME_DIR="+tmp, "XDG_DATA_HOME="+tmp)
	var out, logs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &logs
	cmd.WaitDelay = 5 * time.Second // a process that still holds the pipes has outlived the program
	if err := cmd.Run(); err != nil {
		t.Fatalf("run %s: %v\nstdout:\n%s\nstderr:\n%s", cmd, err, &out, &logs)
	}
	data := filepath.Join(tmp, "raygo")
	_ = os.RemoveAll(filepath.Join(data, "past"))
	_ = os.Remove(data) // It stays if it has anything else, and is reported below.
	if left, _ := filepath.Glob(filepath.Join(tmp, "*")); len(left) > 0 {
		t.Errorf("the program left behind: %s", strings.Join(left, " "))
	}
	return out.String(), cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

// wantLines fails the test for each line that the output does not have.
func wantLines(t *testing.T, output string, lines ...string) {
	t.Helper()
	have := "\n" + output
	for _, line := range lines {
		if !strings.Contains(have, "\n"+line+"\n") {
			t.Errorf("the output has no line %q:\n%s", line, output)
		}
	}
}

func without(env []string, prefix string) []string {
	var kept []string
	for _, kv := range env {
		if !strings.HasPrefix(kv, prefix) {
			kept = append(kept, kv)
		}
	}
	return kept
}
