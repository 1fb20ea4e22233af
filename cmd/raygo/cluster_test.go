package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/fleet"
	raygo "github.com/raygo/raygo/sdk"
)

// peersElsewhere are processes that this test is no part of, reached by the
// multiaddr of the first alone.
func peersElsewhere(t *testing.T, n int) *fleet.Fleet {
	t.Helper()
	home(t)
	f, err := fleet.Start(t.Context(), fleet.Options{Peers: n, CPUs: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.Stop(); err != nil {
			t.Error(err)
		}
	})
	t.Setenv("XDG_RUNTIME_DIR", f.Dir()) // the key of this user's peers is there
	return f
}

// untilExplained waits until one of the tasks is explained so.
func (s *seen) untilExplained(refs []raygo.Ref[int], want string) {
	s.t.Helper()
	s.until("an explanation: "+want, func() bool {
		return slices.ContainsFunc(refs, func(r raygo.Ref[int]) bool {
			return strings.Contains(s.command("explain", taskOf(r), "--format", "json"), want)
		})
	})
}
