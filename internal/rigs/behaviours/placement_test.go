package behaviours

import (
	"context"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// where counts the places of tasks.
func where(ctx context.Context, t *testing.T, refs []raygo.Ref[string]) map[string]int {
	t.Helper()
	n := map[string]int{}
	for i, r := range refs {
		peer, err := raygo.Get(ctx, r)
		if err != nil {
			t.Fatalf("task %d of %d: %v", i, len(refs), err)
		}
		n[peer]++
	}
	return n
}

func soon(ctx context.Context, t *testing.T, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(ctx, d)
	t.Cleanup(cancel)
	return ctx
}

var packedAfter = raygo.Func2(packedAfterFn, raygo.Strategy(raygo.Pack()))

// packedAfterFn keeps its CPU until the test lets it go, however long other peers need for their first worker.
func packedAfterFn(ctx context.Context, path, _ string) (string, error) {
	_, err := atDesk(ctx, path, "packed")
	return raygo.Info(ctx).Peer, err
}

// isIdle reports whether a peer says that all its CPUs are free.
func isIdle(p *peertest.Process) bool {
	var rows ipc.Rows[ipc.NodeRow]
	p.Ask(&ipc.Query{Op: ipc.QueryNodes}, &rows)
	return slices.ContainsFunc(rows.Rows, func(r ipc.NodeRow) bool {
		return r.PeerID == p.Ready.ID && r.Free["CPU"] == r.Total["CPU"]
	})
}

var beginAndStay = raygo.Func1(beginAndStayFn)

// beginAndStayFn makes a file, and runs until it is cancelled.
func beginAndStayFn(ctx context.Context, path string) (bool, error) {
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return false, err
	}
	<-ctx.Done()
	return false, ctx.Err()
}

// runAt waits until n tasks run on a peer.
func runAt(t *testing.T, c *peertest.Processes, id string, n int) {
	t.Helper()
	eventually(t, "tasks run there", func() bool {
		var rows ipc.Rows[ipc.TaskRow]
		c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryTasks, Limit: 10_000}, &rows)
		running := 0
		for i := range rows.Rows {
			if rows.Rows[i].PeerID == id && rows.Rows[i].State == "RUNNING" {
				running++
			}
		}
		return running == n
	})
}
