package dashboard_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raygo/raygo/internal/dashboard"
	"github.com/raygo/raygo/internal/ipc"
)

// failedJob is a cluster with one job, which has failed. It counts the full lists.
type failedJob struct{ full atomic.Int32 }

func (f *failedJob) Ask(_ context.Context, q *ipc.Query, fn func([]byte) error) error {
	if q.Op != ipc.QueryJobs {
		return fn(ipc.Marshal(map[int]int{}))
	}
	row := ipc.JobRow{JobID: "j", State: ipc.JobFailed, Ended: time.Unix(1, 0)}
	if !q.Brief {
		f.full.Add(1)
		row.Reason = "out of coffee"
	}
	return fn(ipc.Marshal(ipc.Rows[ipc.JobRow]{Rows: []ipc.JobRow{row}, Total: 1}))
}

func TestWhyAJobEndedIsAskedForOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := &failedJob{}
		end := watch(t, dashboard.New(source, dashboard.Options{}), 1)
		time.Sleep(10*time.Second - time.Millisecond)
		told := end()[0]
		lists, reasons := strings.Count(told, "event: jobs\n"), strings.Count(told, "out of coffee")
		if lists != 10 || reasons != 10 || source.full.Load() != 1 {
			t.Errorf("%d of %d lists have the reason, by %d full lists", reasons, lists, source.full.Load())
		}
	})
}
