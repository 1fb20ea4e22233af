//go:build slow

package peertest_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// Attempts that failed can be told from tasks that did, wherever they ran, and what runs says
// for how long.
func TestFunctionsTellTasksFromAttempts(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 2)
	ctx, ids := c.Peer(0).Driver(raygo.LogToDriver(false)), c.IDs()
	again := failAway.Options(raygo.MaxRetries(2), raygo.RetryExceptions(true))
	for _, id := range ids {
		if _, err := raygo.Get(ctx, again.Options(on(id)).Remote(ctx)); err == nil {
			t.Fatal("a task that fails did not")
		}
	}
	long := rest.Options(on(ids[1])).Remote(ctx, time.Hour)
	defer raygo.Cancel(ctx, long)
	job := raygo.Info(ctx).JobID
	waitFor(t, "two tasks failed in six attempts, and one runs", func() bool {
		var f ipc.Functions
		c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryFunctions, ID: job}, &f)
		failed, retries, ran := 0, 0, time.Duration(0)
		for _, r := range f.Rows {
			failed, retries, ran = failed+r.States["FAILED"], retries+r.Retries, ran+r.Ran
		}
		return failed == 2 && retries == 4 && ran > 0
	})
	for number := 1; number <= 3; number++ {
		var tasks ipc.Rows[ipc.TaskRow]
		c.Peer(0).Ask(&ipc.Query{
			Op: ipc.QueryTasks, Filters: []string{"job_id=" + job, fmt.Sprintf("number=%d", number)},
		}, &tasks)
		if want := []int{3, 3, 1}[number-1]; tasks.Total != want {
			t.Errorf("%d attempts have the number %d, want %d", tasks.Total, number, want)
		}
	}
}
