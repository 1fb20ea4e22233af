package behaviours

import (
	"runtime"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/peertest"
	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/sdk/ipc"
)

// What is shown of one task: its attempts, where it could have run, what it was given and
// made, and its children.
func TestATaskInDetail(t *testing.T) {
	c := peertest.Cluster(t, 2)
	ctx := c.Peer(0).Driver()
	elsewhere := raygo.Strategy(raygo.NodeAffinity(c.Peer(1).Ready.ID, false))
	made := bigBlob.Options(elsewhere).Remote(ctx, 1<<20)
	ref := length.Options(elsewhere).RemoteArgs(ctx, made)
	parent := fib.Remote(ctx, 5)
	for _, r := range []raygo.Ref[int]{ref, parent} {
		if _, err := raygo.Get(ctx, r); err != nil {
			t.Fatal(err)
		}
	}
	again := flaky.Options(raygo.RetryExceptions(true), elsewhere).Remote(ctx, t.TempDir(), 1, "")
	if _, err := raygo.Get(ctx, again); err != nil {
		t.Fatal(err)
	}
	detail := func(function string) ipc.TaskDetail {
		t.Helper()
		var rows ipc.Rows[ipc.TaskRow]
		c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryTasks, Filters: []string{"parent_task_id="}}, &rows)
		for _, r := range rows.Rows {
			if strings.HasSuffix(r.FuncName, "."+function) {
				var x ipc.Explanation
				c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryExplain, ID: r.TaskID, Detail: true}, &x)
				if x.Detail == nil {
					t.Fatalf("%s: there is no detail", function)
				}
				return *x.Detail
			}
		}
		t.Fatalf("there is no task of %s", function)
		return ipc.TaskDetail{}
	}
	d := detail("bigBlobFn")
	if len(d.Results) != 1 || d.Results[0].Size < 1<<20 || len(d.Results[0].Holders) != 1 ||
		d.Results[0].Holders[0] != c.Peer(1).Ready.ID {
		t.Errorf("what it made is %+v", d.Results)
	}
	if len(d.Bids) == 0 || d.Bids[0].PeerID != c.Peer(1).Ready.ID || !d.Bids[0].Won || d.Bids[0].Slots == 0 {
		t.Errorf("the bids are %+v", d.Bids)
	}
	if d = detail("lengthFn"); len(d.Arguments) != 1 || d.Arguments[0].Size < 1<<20 ||
		!strings.HasPrefix(d.Replay, "raygo replay ") {
		t.Errorf("what it was given is %+v, replayed by %q", d.Arguments, d.Replay)
	}
	if d = detail("flakyFn"); len(d.Attempts) != 2 || d.Attempts[0].ErrorType != "TASK_ERROR" ||
		d.Attempts[1].State != "FINISHED" || d.Attempts[1].WorkerPID == 0 {
		t.Errorf("its attempts are %+v", d.Attempts)
	}
	if d = detail("fibFn"); d.ChildrenN != 2 || len(d.Children) != 2 ||
		!strings.HasSuffix(d.Children[0].FuncName, ".fibFn") {
		t.Errorf("its %d children are %+v", d.ChildrenN, d.Children)
	}
	runtime.KeepAlive(made) // or its bytes go
}
