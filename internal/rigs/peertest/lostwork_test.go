//go:build slow

package peertest_test

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

var passOn = raygo.Func1(passIt, raygo.Name("passOn"))

func passIt(_ context.Context, n int) (int, error) { return n, nil }

// What ran at a peer until that was killed is seen in the stream, as failed.
func TestWorkOfALostPeerIsInTheStream(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 2)
	ctx, ids := c.Peer(0).Driver(raygo.LogToDriver(false)), c.IDs()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ref := rest.Options(on(ids[1]), raygo.MaxRetries(0)).Remote(ctx, time.Hour)
	waitFor(t, "the task runs", func() bool {
		var tasks ipc.Rows[ipc.TaskRow]
		c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryTasks, Filters: []string{"state=RUNNING", "peer_id=" + ids[1]}}, &tasks)
		return tasks.Total == 1
	})
	c.Peer(1).Kill()
	if _, err := raygo.Get(ctx, ref); err == nil {
		t.Fatal("a task whose peer is gone did not fail")
	}
	waitFor(t, "it is drawn", func() bool {
		var s ipc.Stream
		c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryStream, ID: raygo.Info(ctx).JobID}, &s)
		for _, l := range s.Lanes {
			if l.PeerID == ids[1] && l.PID != 0 && len(l.Bars) == 1 {
				b := l.Bars[0]
				return b.Kind == ipc.BarFailed && b.End > b.Start &&
					strings.HasSuffix(s.Functions[b.Function], "restFor")
			}
		}
		return false
	})
}

// A task that failed only because its argument did names the task that failed first, also
// when it is looked at after a restart.
func TestAFailureThatWasPassedOnNamesItsCause(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 1)
	p := c.Peer(0)
	ctx, s, err := raygo.Init(t.Context(), raygo.Address("unix://"+p.Ready.Socket), raygo.LogToDriver(false))
	if err != nil {
		t.Fatal(err)
	}
	job := raygo.Info(ctx).JobID
	if _, err := raygo.Get(ctx, passOn.RemoteArgs(ctx, failAway.Remote(ctx))); err == nil {
		t.Fatal("a task whose argument failed did not")
	}
	check := func() {
		t.Helper()
		var tasks ipc.Rows[ipc.TaskRow]
		p.Ask(&ipc.Query{Op: ipc.QueryTasks, Filters: []string{"job_id=" + job}}, &tasks)
		of := map[bool]ipc.TaskRow{}
		for _, r := range tasks.Rows {
			of[r.FuncName == "passOn"] = r
		}
		first, then := of[false], of[true]
		if then.CauseTaskID != first.TaskID || then.CauseFuncName != first.FuncName || first.CauseTaskID != "" ||
			len(tasks.Rows) != 2 {
			t.Errorf("%+v failed by %+v", then, first)
		}
		var x ipc.Explanation
		p.Ask(&ipc.Query{Op: ipc.QueryExplain, ID: then.TaskID}, &x)
		if text := strings.Join(x.Decisions, "\n"); !strings.Contains(text, first.TaskID) ||
			!strings.Contains(text, first.FuncName) {
			t.Errorf("it is explained by %q", text)
		}
		var functions ipc.Functions
		p.Ask(&ipc.Query{Op: ipc.QueryFunctions, ID: job}, &functions)
		i := slices.IndexFunc(functions.Rows, func(r ipc.FunctionRow) bool { return r.FuncName == "passOn" })
		if g := functions.Rows[i].Failures; len(g) != 1 || g[0].CauseTaskID != first.TaskID ||
			g[0].CauseFuncName != first.FuncName {
			t.Errorf("its failures are %+v", g)
		}
	}
	check()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	p.Drain()
	p.Start()
	check()
}

func TestAFollowerDropsTheLogOfAJobWhoseEndIsOnlyInTheOwnersHistory(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 2)
	owner, follower := c.Peer(0), c.Peer(1)
	_, s := owner.Session(t, raygo.Detached())
	job := s.JobID()
	copies := func() int {
		files, err := filepath.Glob(filepath.Join(c.Dir(), "*", "detached", job+".log"))
		if err != nil {
			t.Fatal(err)
		}
		return len(files)
	}
	owner.FollowedOwner(job, 1)
	peertest.Eventually(t, "both have the log", func() bool { return copies() == 2 })
	follower.Kill()
	owner.Ask(&ipc.Query{Op: ipc.QueryCancel, ID: job}, &ipc.CancelReport{})
	peertest.Eventually(t, "the owner deletes its log", func() bool { return copies() == 1 })
	owner.Drain()
	owner.Start()
	follower.Start()
	peertest.Eventually(t, "the follower deletes its log", func() bool { return copies() == 0 })
}
