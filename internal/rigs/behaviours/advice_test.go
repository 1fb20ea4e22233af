package behaviours

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

var (
	readNamed    = raygo.Func1(readNamedFn)
	addAll       = raygo.Func1(addAllFn)
	reduceWithin = raygo.Func1(reduceWithinFn)
	blobAfter    = raygo.Func1(blobAfterFn)
	mapWithin    = raygo.Func1(mapWithinFn)
)

func readNamedFn(_ context.Context, name string) ([]byte, error) { return os.ReadFile(name) }

func addAllFn(_ context.Context, values []time.Duration) (sum time.Duration, err error) {
	for _, v := range values {
		sum += v
	}
	return sum, nil
}

// reduceWithinFn ends only when it is cancelled, so that its progress can be read.
func reduceWithinFn(ctx context.Context, n int) (bool, error) {
	naps := raygo.Map(ctx, sleep, make([]time.Duration, n))
	if _, err := raygo.Get(ctx, raygo.Reduce(raygo.WithProgress(ctx, "adding"), addAll, naps)); err != nil {
		return false, err
	}
	<-ctx.Done()
	return true, nil
}

func blobAfterFn(ctx context.Context, d time.Duration) ([]byte, error) {
	_, err := sleepFn(ctx, d)
	return make([]byte, 1<<20), err
}

// mapWithinFn drops the refs of three calls that take d, and of one that does not end. It ends only when it is
// cancelled.
func mapWithinFn(ctx context.Context, d time.Duration) (bool, error) {
	raygo.Map(raygo.WithProgress(ctx, "making"), blobAfter, []time.Duration{d, d, d, time.Hour})
	<-ctx.Done()
	return true, nil
}

func TestAMissingFileThatTheDriverHasNamesWorkingDir(t *testing.T) {
	ctx := peertest.Start(t, node.Config{}).Driver(raygo.WorkingDir(t.TempDir()))
	for name, isAdvised := range map[string]bool{"advice_test.go": true, "actors/new.csv": true, "nowhere.csv": false} {
		_, err := raygo.Get(ctx, readNamed.Remote(ctx, name))
		if !errors.Is(err, fs.ErrNotExist) || strings.Contains(err.Error(), "raygo.WorkingDir") != isAdvised {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestReduceInATaskReportsItsProgress(t *testing.T) {
	p := peertest.Start(t, node.Config{})
	ctx := p.Driver()
	task := reduceWithin.Remote(ctx, 20) // three merges, and that of their results
	defer raygo.Release(task)
	// The test lists tasks, because a query for one fails until the peer has received the call.
	eventually(t, "the task reports 4/4", func() bool {
		var tasks ipc.Rows[ipc.TaskRow]
		p.Ask(t, &ipc.Query{Op: ipc.QueryTasks}, &tasks)
		for _, row := range tasks.Rows {
			if row.ErrorType != "" {
				t.Fatal(row.ErrorMessage)
			}
			if row.Progress == "4/4" {
				return true
			}
		}
		return false
	})
}

func TestAProgressBarKeepsNoResultThatItHasCounted(t *testing.T) {
	p := peertest.Start(t, node.Config{CPUs: 5})
	const late = 4 * time.Second // after the collections that follow the making of refs
	defer raygo.Release(mapWithin.Remote(p.Driver(), late))
	eventually(t, "the results are made", func() bool {
		var tasks ipc.Rows[ipc.TaskRow]
		p.Ask(t, &ipc.Query{Op: ipc.QueryTasks, Filters: []string{"state=FINISHED"}}, &tasks)
		return len(tasks.Rows) == 3
	})
	eventually(t, "they are freed", func() bool { return p.Account().Store.Objects == 0 })
}
