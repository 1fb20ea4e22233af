package peertest

import (
	"context"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

// Eventually waits until ok holds, and fails the test after a minute. what says what ok looks for.
func Eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !ok(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("not within a minute: %s", what)
		}
	}
}

// Await waits until the refs are ready. It leaves their bytes where they are.
func Await[T any](ctx context.Context, t testing.TB, refs ...raygo.Ref[T]) {
	t.Helper()
	if _, _, err := raygo.Wait(ctx, refs, len(refs), raygo.FetchLocal(false)); err != nil {
		t.Fatal(err)
	}
}

// FollowedOwner asks the peer who owns a job, once n followers have what the owner knows.
func (p *Process) FollowedOwner(job string, n int) (owner string) {
	p.c.t.Helper()
	Eventually(p.c.t, "the job has an owner, and followers that have its records", func() bool {
		var rows ipc.Rows[ipc.JobRow]
		p.Ask(&ipc.Query{Op: ipc.QueryJobs}, &rows)
		for _, r := range rows.Rows {
			if r.JobID == job && len(r.Followers) == n {
				owner = r.PeerID
			}
		}
		return owner != ""
	})
	return owner
}
