//go:build slow

package behaviours

import (
	"context"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// behaviours 134, 142: what a detached job's programs and tasks gave the IDs of is
// there until Release, wherever it was made; what they did not goes with them.
func TestADetachedJobKeepsWhatWasNamed(t *testing.T) {
	c := peertest.Cluster(t, 2, peertest.Options{CPUs: 2})
	first, s := c.Peer(0).Session(t, raygo.Detached())
	job := s.JobID()
	var named []string
	dropped := func(ctx context.Context, x int) string { // the ref is no one's when it returns
		r := square.Remote(ctx, x)
		peertest.Await(ctx, t, r)
		return r.ID()
	}
	named = append(named, dropped(first, 5))
	func() {
		r := square.Remote(first, 6)
		peertest.Await(first, t, r) // and nobody is told of its ID
	}()
	for _, peer := range c.IDs() {
		id, err := raygo.Get(first, putNamed.Options(peertest.On(peer)).Remote(first, 25))
		if err != nil {
			t.Fatal(err)
		}
		named = append(named, id)
	}
	gone := func(what string, ids []string) {
		t.Helper()
		slices.Sort(ids)
		eventually(t, what, func() bool {
			runtime.GC()
			return slices.Equal(objects(c.Peer(0), job), ids)
		})
	}
	gone("the collector has run, and what was named is left", slices.Clone(named))

	unnamed := square.Remote(first, 7)
	peertest.Await(first, t, unnamed)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	gone("a program's end takes what it never named", slices.Clone(named))
	runtime.KeepAlive(unnamed)

	second, s2 := c.Peer(1).Session(t, raygo.Attach(job))
	named = append(named, dropped(second, 5))
	if err := s2.Close(); err != nil {
		t.Fatal(err)
	}
	gone("a program that went on with it named more", slices.Clone(named))

	third, _ := c.Peer(0).Session(t, raygo.Attach(job))
	for _, id := range named {
		r := raygo.RefOf[int](third, id)
		if v, err := raygo.Get(third, r); err != nil || v != 25 {
			t.Fatalf("%s: %d, %v", id, v, err)
		}
		raygo.Release(r)
	}
	gone("Release frees it", nil)
}

// A detached job ends when its program says so, at any peer, or when nobody
// has used it for as long as that said.
func TestTheEndOfADetachedJob(t *testing.T) {
	c := peertest.Cluster(t, 2)
	state := func(job string) (r ipc.JobRow) {
		var rows ipc.Rows[ipc.JobRow]
		c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryJobs, Filters: []string{"job_id=" + job}, Limit: 10}, &rows)
		if len(rows.Rows) == 1 {
			r = rows.Rows[0]
		}
		return r
	}
	var kept, unused string
	for _, job := range []*string{&kept, &unused} {
		var opts []raygo.InitOption
		if job == &unused {
			opts = append(opts, raygo.ExpireAfter(300*time.Millisecond))
		}
		ctx, s := c.Peer(0).Session(t, append(opts, raygo.Detached())...)
		ref := square.Remote(ctx, 5)
		peertest.Await(ctx, t, ref)
		*job = s.JobID()
		if ref.ID() == "" {
			t.Fatal("no ID")
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, "the job that nobody uses has ended", func() bool { return state(unused).State == ipc.JobFinished })
	if r := state(unused); !strings.Contains(r.Reason, "300ms") {
		t.Errorf("its reason is %q", r.Reason)
	}
	if r := state(kept); r.State != ipc.JobDetached {
		t.Errorf("the other is %s", r.State)
	}
	ctx, s := c.Peer(1).Session(t, raygo.Attach(kept))
	if err := s.EndJob(ctx); err != nil {
		t.Error(err)
	}
	eventually(t, "the job that was ended is over", func() bool {
		return state(kept).State == ipc.JobStopped && len(objects(c.Peer(0), kept)) == 0
	})
}
