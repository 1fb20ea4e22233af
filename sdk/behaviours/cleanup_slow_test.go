//go:build slow

package behaviours

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/sdk/ipc"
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
