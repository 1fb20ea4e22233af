//go:build slow

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
)

// The machine of this test is a process on loopback, whose disk is a directory that goes when it is removed.
func TestDownSavesTheFilesOfAJobThatStillRuns(t *testing.T) {
	dir := home(t)
	t.Setenv("PATH", filepath.Dir(peertest.Command(t))+":"+os.Getenv("PATH"))
	raygo := func(args ...string) string {
		t.Helper()
		var notes strings.Builder
		cmd := exec.Command("raygo", args...)
		cmd.Dir = dir
		cmd.Stderr = &notes
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("raygo %s: %v: %s", args[0], err, &notes)
		}
		return strings.TrimSpace(string(out))
	}
	t.Cleanup(func() { raygo("down") })
	raygo("up", "--min=1", "--listen=127.0.0.1:0", "--peer-flag=--listen=127.0.0.1:0", "--peer-flag=--num-cpus=1",
		"--peer-flag=--http=off", `--add=mkdir disk; TMPDIR=$PWD/disk setsid sh "$RAYGO_SCRIPT" & echo $! >pid`,
		"--remove=kill -KILL -$(cat pid); rm -rf disk")
	t.Setenv("MODEL_TOKEN", "weights") // A secret reaches only the machines of its user, which these must be.
	job := raygo("submit", "--working-dir", t.TempDir(), "--", "sh", "-c",
		"trap 'echo saved >last; exit' TERM INT; echo $MODEL_TOKEN >model; echo began; sleep 600 & wait")
	peertest.Eventually(t, "the job has begun", func() bool { return strings.Contains(raygo("logs", job), "began") })
	raygo("down")
	raygo("fetch", job)
	for name, want := range map[string]string{"model": "weights\n", "last": "saved\n"} {
		if got, err := os.ReadFile(filepath.Join(dir, name)); string(got) != want {
			t.Errorf("%s has %q: %v", name, got, err)
		}
	}
}
