//go:build slow

package behaviours

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

var crashIf = raygo.Func3(crashIfFn)

// crashIfFn returns size bytes at once, or leaves a file in dir and ends its process.
func crashIfFn(_ context.Context, crash bool, dir string, size int) ([]byte, error) {
	if crash {
		if _, err := os.CreateTemp(dir, "run-"); err != nil {
			return nil, err
		}
		os.Exit(7)
	}
	return make([]byte, size), nil
}

// Short tasks are sent to a worker ahead, and it returns their results in batches. A crash must not
// take the results before it along. The large ones fill the worker's socket. behaviour 103
func TestACrashIsChargedToItsOwnTask(t *testing.T) {
	for _, c := range []struct{ calls, size, retries int }{{8000, 1, 0}, {8000, 1, 2}, {800, 60_000, 0}} {
		t.Run(strconv.Itoa(c.size)+" bytes, "+strconv.Itoa(c.retries)+" retries", func(t *testing.T) {
			ctx := peertest.Run(t, node.Config{CPUs: 2})
			const crashers = 8
			dir, task := t.TempDir(), crashIf.Options(raygo.MaxRetries(c.retries))
			crashes := func(i int) bool { return (i+1)%(c.calls/crashers) == 0 }
			refs := make([]raygo.Ref[[]byte], c.calls)
			for i := range refs {
				refs[i] = task.Remote(ctx, crashes(i), dir, c.size)
			}
			for i, ref := range refs {
				_, err := raygo.Get(ctx, ref)
				if crashes(i) && !errors.Is(err, raygo.ErrWorkerCrashed) || !crashes(i) && err != nil {
					t.Errorf("call %d, which crashes: %t: %v", i, crashes(i), err)
				}
			}
			if got, want := runs(t, dir), crashers*(c.retries+1); got != want {
				t.Errorf("%d calls that crash ran %d times, want %d", crashers, got, want)
			}
		})
	}
}

var printNumber = raygo.Func1(printNumberFn)

func printNumberFn(ctx context.Context, n int) (string, error) {
	fmt.Println(n)
	return raygo.Info(ctx).TaskID, nil
}

var printAtTimes = raygo.Func1(printAtTimesFn)

// printAtTimesFn takes 2 ms. One call in a hundred prints as it begins and as it ends, and leaves that line unfinished.
func printAtTimesFn(ctx context.Context, n int) (string, error) {
	if n%100 == 99 {
		fmt.Println("begins", n)
		defer fmt.Print("ends ", n)
	}
	time.Sleep(2 * time.Millisecond)
	return raygo.Info(ctx).TaskID, nil
}

// A task that was sent ahead begins before the peer has read the result of the last one. behaviour 225
func TestLogsOfTasksThatWereSentAhead(t *testing.T) {
	p := peertest.Start(t, node.Config{CPUs: 1})
	ctx := p.Driver(raygo.LogToDriver(false))
	refs := make([]raygo.Ref[string], 600)
	for i := range refs {
		refs[i] = printAtTimes.Remote(ctx, i)
	}
	ids, err := raygo.GetAll(ctx, refs)
	if err != nil {
		t.Fatal(err)
	}
	for i := 99; i < len(ids); i += 100 {
		want := []string{fmt.Sprint("begins ", i), fmt.Sprint("ends ", i)}
		if lines := p.Logs(t, ids[i]).Lines; !slices.Equal(lines, want) {
			t.Errorf("the log of call %d is %q", i, lines)
		}
	}
}

// The peer files a line under the task that it believes to be running. behaviour 225
func TestLogsOfShortTasks(t *testing.T) {
	p := peertest.Start(t, node.Config{CPUs: 1})
	ctx := p.Driver(raygo.LogToDriver(false))
	refs := make([]raygo.Ref[string], 500)
	for i := range refs {
		refs[i] = printNumber.Remote(ctx, i)
	}
	ids, err := raygo.GetAll(ctx, refs)
	if err != nil {
		t.Fatal(err)
	}
	for i, id := range ids {
		if lines := p.Logs(t, id).Lines; !slices.Equal(lines, []string{strconv.Itoa(i)}) {
			t.Fatalf("the log of call %d is %q", i, lines)
		}
	}
}
