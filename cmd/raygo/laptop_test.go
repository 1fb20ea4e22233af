package main

import (
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
)

// succeeds runs a command that must, and returns its output.
func succeeds(t *testing.T, args ...string) string {
	t.Helper()
	code, out, errOut := try(t, args...)
	if code != cli.ExitDone {
		t.Errorf("raygo %v: exit code %d: %s", args, code, errOut)
	}
	return out
}
