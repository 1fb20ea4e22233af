package main

import (
	"strings"
	"testing"

	raygo "github.com/raygo/raygo/sdk"
)

// behaviour 98: whoever looks at a task that panicked sees where.
func TestTheStackOfAPanicIsShown(t *testing.T) {
	s := look(t)
	ref := panicTask.Remote(s.ctx, 3)
	if _, err := raygo.Get(s.ctx, ref); err == nil {
		t.Fatal("no error")
	}
	id := taskOf(ref)
	for _, args := range [][]string{
		{"get", "task", id}, {"explain", id}, {"logs", id}, {"logs", s.session.JobID(), "--raw"},
	} {
		out := s.command(args...)
		if !strings.Contains(out, "raygo.panicAt(…)\n\t") || !strings.Contains(out, "funcs_test.go:") {
			t.Errorf("raygo %s has no stack:\n%s", args[0], out)
		}
	}
}
