//go:build slow

package main

import (
	"testing"
)

func TestRunEndsWithTheProgramsExitCode(t *testing.T) {
	dir := home(t)
	for arg, code := range map[string]int{"7": 7, "0": 0, "fail": 1} {
		c := raygoRun(t, "", arg)
		_ = c.Run()
		if c.ProcessState.ExitCode() != code {
			t.Errorf("%s: exit code %d, want %d", arg, c.ProcessState.ExitCode(), code)
		}
	}
	leavesNothing(t, dir)
}
