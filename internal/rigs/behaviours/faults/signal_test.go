//go:build slow

package faults

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// descendants lists the processes below one.
func descendants(pid int) (all []int) {
	for _, p := range platform.Processes().Below(pid) {
		all = append(all, p.PID)
	}
	return all
}

// Slurm and systemd signal all processes of a peer, in any order.
func TestATaskOutlivesSIGTERMToAllProcesses(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 2, peertest.Options{CPUs: 1, Args: []string{"--http", "127.0.0.1:0"}})
	ctx, leaving := c.Peer(0).Driver(), c.Peer(1)
	there := whereAfter.Options(peertest.On(c.IDs()[1]), raygo.MaxRetries(0))
	peertest.Await(ctx, t, there.Remote(ctx, 0)) // so that the worker has started
	ref := there.Remote(ctx, 3*time.Second)
	for !strings.Contains(leaving.Metrics(), `raygo_tasks{state="RUNNING"} 1`) && ctx.Err() == nil {
		time.Sleep(10 * time.Millisecond)
	}
	for _, pid := range descendants(leaving.PID()) {
		_ = syscall.Kill(pid, syscall.SIGTERM)
	}
	leaving.Drain()
	if at, err := raygo.Get(ctx, ref); err != nil || at != c.IDs()[1] {
		t.Errorf("it ended on %q: %v", at, err)
	}
}
