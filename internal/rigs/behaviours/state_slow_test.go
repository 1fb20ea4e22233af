//go:build slow

package behaviours

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// A list of tasks can be read to its end while they go on, over all peers.
func TestPagesOfTasks(t *testing.T) {
	c := peertest.Cluster(t, 3)
	ctx := c.Peer(0).Driver()
	var refs []raygo.Ref[int]
	for i := range 200 {
		refs = append(refs, square.Options(raygo.Strategy(raygo.Spread())).Remote(ctx, i))
	}
	if _, err := raygo.GetAll(ctx, refs); err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	q := ipc.Query{Op: ipc.QueryTasks, Limit: 30, Filters: []string{"state=FINISHED"}}
	for pages, last := 0, time.Now().Add(time.Hour); ; pages++ {
		var rows ipc.Rows[ipc.TaskRow]
		if err := c.Peer(1).Asked(&q, &rows); err != nil {
			t.Fatal(err)
		}
		for _, r := range rows.Rows {
			if seen[r.TaskID] || r.Created.After(last) {
				t.Fatalf("page %d has %+v, after one that was submitted at %s", pages, r, last)
			}
			seen[r.TaskID], last = true, r.Created
		}
		if rows.Total != 200+pages {
			t.Errorf("page %d is of %d rows", pages, rows.Total)
		}
		q.Page = rows.Next
		if q.Page == "" {
			break
		}
		if _, err := raygo.Get(ctx, square.Remote(ctx, pages)); err != nil { // which belongs on a page before
			t.Fatal(err)
		}
	}
	if len(seen) != 200 {
		t.Errorf("%d of 200 tasks were shown", len(seen))
	}
}
