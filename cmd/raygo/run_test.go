package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// raygoRun is raygo run with a program of the tests, in a process of its own.
func raygoRun(t *testing.T, stdin string, args ...string) *exec.Cmd {
	t.Helper()
	c := exec.CommandContext(t.Context(), "raygo", append([]string{"run", "./testdata/prog"}, args...)...)
	c.Stdin = strings.NewReader(stdin)
	c.Cancel = func() error { return c.Process.Signal(syscall.SIGTERM) }
	c.WaitDelay = 20 * time.Second
	return c
}

func leavesNothing(t *testing.T, dir string) {
	t.Helper()
	if left, _ := os.ReadDir(filepath.Join(dir, "tmp")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}
