package behaviours

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

var maxProcs = raygo.Func0(maxProcsFn, raygo.LimitGOMAXPROCS())

func maxProcsFn(context.Context) (int, error) { return runtime.GOMAXPROCS(0), nil }

func TestGOMAXPROCSFollowsNumCPUs(t *testing.T) {
	ctx := peertest.Run(t, node.Config{CPUs: 8})
	for cpus, want := range map[float64]int{0: 1, 1: 1, 6.5: 7} {
		task := maxProcs.Options(raygo.NumCPUs(cpus), raygo.Env(map[string]string{"A": "b"}))
		if got, err := raygo.Get(ctx, task.Remote(ctx)); got != want || err != nil {
			t.Errorf("NumCPUs(%g): GOMAXPROCS is %d, %v; want %d", cpus, got, err, want)
		}
	}
}

func TestAnErrorNamesAnotherHost(t *testing.T) {
	ctx := peertest.Run(t, node.Config{})
	_, err := raygo.Get(ctx, fail.Remote(ctx, "no such file"))
	host, _ := os.Hostname()
	var failure *raygo.TaskError
	if !errors.As(err, &failure) || failure.Host != host || !strings.HasSuffix(err.Error(), "no such file") {
		t.Fatalf("an error of this machine: %#v", err)
	}
	failure.Host = "far-away"
	if !strings.HasSuffix(failure.Error(), "no such file (on host far-away)") {
		t.Errorf("an error of another machine: %v", failure)
	}
}

// drainerRole makes calls after its signal, for longer than Main allows by default. Its exit code
// says that they have succeeded.
func drainerRole(ctx context.Context) error {
	fmt.Println("serving")
	<-ctx.Done()
	ctx = context.WithoutCancel(ctx)
	_, err := raygo.Get(ctx, sleep.Remote(ctx, 3500*time.Millisecond))
	if err == nil {
		os.Exit(0)
	}
	return err
}
