//go:build slow

package main

import (
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// behaviour 144: of two peers the owner hangs. The other cannot know that it is gone, until a person says so.
func TestRecoverLetsTheLastPeerGoOn(t *testing.T) {
	c := peertest.Cluster(t, 2)
	t.Setenv("RAYGO_ADDRESS", "unix://"+c.Peer(1).Ready.Socket)
	s, other := &seen{t: t, ctx: c.Peer(0).Driver(raygo.Detached())}, c.IDs()[0]
	adds := func(ref raygo.Ref[int], want int) {
		t.Helper()
		if got, err := raygo.Get(s.ctx, ref); err != nil || got != want {
			t.Fatalf("got %d, %v; want %d", got, err, want)
		}
	}
	s.until("the follower", func() bool {
		return strings.Contains(s.command("list", "jobs", "--format", "json"), c.IDs()[1])
	})
	adds(addTask.Remote(s.ctx, 1, 2), 3)
	if out := s.command("recover"); !strings.Contains(out, "No job waits") {
		t.Fatalf("with both peers: %q", out)
	}

	// The other peer needs the program, which it has once it has run a task.
	var jobs ipc.Rows[ipc.JobRow]
	c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryJobs}, &jobs)
	s.ctx = c.Peer(1).Driver(raygo.Attach(jobs.Rows[0].JobID))
	adds(addTask.Options(raygo.Strategy(raygo.NodeAffinity(c.IDs()[1], false))).Remote(s.ctx, 2, 3), 5)
	c.Peer(0).Pause()
	defer c.Peer(0).Kill()
	waiting := addTask.Remote(s.ctx, 3, 4)
	var out string
	s.until("the job waits", func() bool {
		out = s.command("recover")
		return strings.Contains(out, "waits for "+other)
	})
	if out := s.command("recover", strings.Fields(out)[1]); !strings.Contains(out, "continues without "+other) {
		t.Errorf("recover says %q", out)
	}
	adds(waiting, 7)
}
