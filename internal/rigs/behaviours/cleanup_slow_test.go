//go:build slow

package behaviours

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// However a job ends, the contexts of its tasks end, and they have a moment to clean up.
func TestTasksCleanUpWhenTheirJobEnds(t *testing.T) {
	c := peertest.Cluster(t, 2, peertest.Options{CPUs: 2})
	address := raygo.AddressEnv + "=unix://" + c.Peer(0).Ready.Socket
	peers := "BEHAVIOURS_PEERS=" + strings.Join(c.IDs(), " ")
	signal := func(s syscall.Signal) func(*started) {
		return func(p *started) {
			if err := p.Process.Signal(s); err != nil {
				t.Fatal(err)
			}
		}
	}
	cancel := func(*started) {
		var jobs ipc.Rows[ipc.JobRow]
		c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryJobs, Filters: []string{"state=RUNNING"}}, &jobs)
		if len(jobs.Rows) != 1 {
			t.Fatalf("jobs: %+v", jobs.Rows)
		}
		c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryCancel, ID: jobs.Rows[0].JobID}, &ipc.CancelReport{})
	}
	for _, x := range []struct {
		name  string
		end   func(*started)
		env   []string
		tasks int
	}{
		{"interrupted", signal(syscall.SIGINT), []string{address, peers}, 3},
		{"killed", signal(syscall.SIGKILL), []string{address, peers}, 3},
		{"cancelled", cancel, []string{address, peers}, 3},
		{"returned", func(*started) {}, []string{address, peers, "BEHAVIOURS_RETURN=1"}, 3},
		{"interrupted with its own peer", signal(syscall.SIGINT), nil, 1},
		{"killed with its own peer", signal(syscall.SIGKILL), nil, 1},
	} {
		dir := t.TempDir()
		p := start(t, "tidy", append(x.env, "BEHAVIOURS_DIR="+dir)...)
		x.end(p)
		_ = p.Wait()
		eventually(t, x.name+": its tasks clean up", func() bool {
			tidied, _ := filepath.Glob(filepath.Join(dir, "*.tidied"))
			return len(tidied) == x.tasks
		})
	}
}

// A task with a long CleanupTime still cleans up after the tasks of two later jobs were killed: one
// had no time, and one the default. Those two share a CPU, which is free only after each kill.
func TestCleanupTimeSaysWhenTasksAreKilled(t *testing.T) {
	p := peertest.Cluster(t, 1, peertest.Options{CPUs: 2}).Peer(0)
	dir := t.TempDir()
	endJob := func(name string, opts ...raygo.InitOption) string {
		ctx, s := p.Session(t, opts...)
		path := filepath.Join(dir, name)
		slowTidy.Remote(context.WithoutCancel(ctx), path)
		eventually(t, name+": its task runs", func() bool { return fileExists(path) })
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		return path
	}
	long := endJob("long", raygo.CleanupTime(ipc.MaxCleanup))
	endJob("none", raygo.CleanupTime(0))
	endJob("default")
	ctx, _ := p.Session(t)
	peertest.Await(ctx, t, square.Remote(ctx, 2))
	if err := os.WriteFile(long+".go", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the task with more time cleans up", func() bool { return fileExists(long + ".tidied") })

	for _, d := range []time.Duration{-1, ipc.MaxCleanup + 1} {
		_, _, err := raygo.Init(t.Context(), raygo.CleanupTime(d))
		if err == nil || !strings.Contains(err.Error(), "want 0 to 1m") {
			t.Errorf("CleanupTime(%s): %v", d, err)
		}
	}
}
