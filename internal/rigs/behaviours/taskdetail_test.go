//go:build slow

package behaviours

import (
	"context"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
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
	d = detail("lengthFn")
	if len(d.Arguments) != 1 || d.Arguments[0].Size < 1<<20 ||
		!strings.HasPrefix(d.Replay, "raygo replay ") {
		t.Errorf("what it was given is %+v, replayed by %q", d.Arguments, d.Replay)
	}
	d = detail("flakyFn")
	if len(d.Attempts) != 2 || d.Attempts[0].ErrorType != "TASK_ERROR" ||
		d.Attempts[1].State != "FINISHED" || d.Attempts[1].WorkerPID == 0 {
		t.Errorf("its attempts are %+v", d.Attempts)
	}
	d = detail("fibFn")
	if d.ChildrenN != 2 || len(d.Children) != 2 ||
		!strings.HasSuffix(d.Children[0].FuncName, ".fibFn") {
		t.Errorf("its %d children are %+v", d.ChildrenN, d.Children)
	}
	runtime.KeepAlive(made) // or its bytes go
}

var scatter = raygo.Func1(scatterFn)

// scatterFn runs one child on each of the peers.
func scatterFn(ctx context.Context, peers []string) (int, error) {
	var children []raygo.Ref[int]
	for _, id := range peers {
		children = append(children, fib.Options(raygo.Strategy(raygo.NodeAffinity(id, false))).Remote(ctx, 1))
	}
	done, err := raygo.GetAll(ctx, children)
	return len(done), err
}

// A task's children are shown wherever they ran, also on a peer that never heard of the task.
func TestChildrenOnOtherPeersAreShown(t *testing.T) {
	t.Parallel()
	const each = 40 // on three peers, more than are listed
	c := peertest.Cluster(t, 3)
	ctx := c.Peer(0).Driver()
	ids := []string{c.Peer(0).Ready.ID, c.Peer(1).Ready.ID, c.Peer(2).Ready.ID}
	for home := range 2 { // the job's owner, and another
		parent := scatter.Options(raygo.Strategy(raygo.NodeAffinity(ids[home], false))).
			Remote(ctx, slices.Repeat(ids, each))
		if _, err := raygo.Get(ctx, parent); err != nil {
			t.Fatal(err)
		}
		result, err := model.ParseObjectID(parent.ID())
		if err != nil {
			t.Fatal(err)
		}
		for asked := range ids {
			var x ipc.Explanation
			c.Peer(asked).Ask(&ipc.Query{Op: ipc.QueryExplain, ID: result.Task().String(), Detail: true}, &x)
			ran := map[string]int{}
			for _, child := range x.Detail.Children {
				ran[child.PeerID]++
			}
			if d := x.Detail; d.ChildrenN != 3*each || len(d.Children) != 100 || len(ran) != 3 {
				t.Errorf("of a task on peer %d, peer %d lists %d of %d children, by peer %v; want 100 of %d, on three",
					home, asked, len(d.Children), d.ChildrenN, ran, 3*each)
			}
		}
	}
}
