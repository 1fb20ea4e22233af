//go:build slow

package behaviours

import (
	"context"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

var firstHalf = raygo.Func1(firstHalfFn)

func firstHalfFn(_ context.Context, b []byte) ([]byte, error) { return slices.Clone(b[:len(b)/2]), nil }

// behaviour 134: what nobody needs is in no list, though others could be made again from
// it; what is there says which function made it, when that is long done, too.
func TestReleasedObjectsAreNotListed(t *testing.T) {
	c := peertest.Cluster(t, 2)
	ctx, s := c.Peer(0).Session(t)
	put, err := raygo.Put(ctx, 5)
	if err != nil {
		t.Fatal(err)
	}
	small := square.Remote(ctx, 5)
	want := []string{"behaviours.firstHalfFn", "behaviours.firstHalfFn", "behaviours.squareFn", "raygo.Put"}
	var halves []raygo.Ref[[]byte]
	for range 2 {
		whole := bigBlob.Remote(ctx, 1<<20)
		halves = append(halves, firstHalf.RemoteArgs(ctx, whole))
		peertest.Await(ctx, t, halves[len(halves)-1])
		raygo.Release(whole)
	}
	peertest.Await(ctx, t, small)
	for _, op := range []string{ipc.QueryObjects, ipc.QueryMemory} {
		var got []string
		eventually(t, op+" has what is needed and no more", func() bool {
			var rows ipc.Rows[ipc.ObjectRow]
			if op == ipc.QueryMemory {
				var m ipc.MemoryReport
				c.Peer(0).Ask(&ipc.Query{Op: op, Limit: 100}, &m)
				rows = m.Objects
			} else {
				c.Peer(0).Ask(&ipc.Query{Op: op, Filters: []string{"job_id=" + s.JobID()}, Limit: 100}, &rows)
			}
			got = nil
			for _, r := range rows.Rows {
				got = append(got, r.FuncName)
			}
			slices.Sort(got)
			time.Sleep(10 * time.Millisecond)
			return slices.Equal(got, want)
		})
	}
	runtime.KeepAlive([]any{put, small, halves})
}
