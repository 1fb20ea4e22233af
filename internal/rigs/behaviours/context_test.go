package behaviours

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

var gated = raygo.Func1(gatedFn, raygo.NumCPUs(0))

// gatedFn returns when the file is there, or fails when its context ends.
func gatedFn(ctx context.Context, path string) (bool, error) { return true, awaitPath(ctx, path) }

// wantCancelled checks that a call was cancelled, and that its error names the cause.
func wantCancelled(ctx context.Context, t *testing.T, ref raygo.Ref[bool], cause error) {
	t.Helper()
	_, err := raygo.Get(ctx, ref)
	if !errors.Is(err, raygo.ErrTaskCancelled) || !strings.Contains(err.Error(), cause.Error()) {
		t.Errorf("want a call that was cancelled with %q, got: %v", cause, err)
	}
}

// wantRunning opens the gate, and checks that the call finishes.
func wantRunning(ctx context.Context, t *testing.T, ref raygo.Ref[bool], gate string) {
	t.Helper()
	if err := os.WriteFile(gate, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := raygo.Get(ctx, ref); err != nil {
		t.Errorf("a call that should have run on: %v", err)
	}
}

const (
	gateEnv = "BEHAVIOURS_GATE"
	endEnv  = "BEHAVIOURS_END"
)

// leaverRole submits a call with a context of its own, tells the job and the ref, and ends.
func leaverRole(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()
	id := gated.Remote(ctx, os.Getenv(gateEnv)).ID()
	if _, err := raygo.Get(ctx, square.Remote(ctx, 2)); err != nil { // so the peer has the call
		return err
	}
	fmt.Println(raygo.Info(ctx).JobID, id)
	switch os.Getenv(endEnv) {
	case "failure":
		return errors.New("the driver fails")
	case "signal":
		<-ctx.Done()
		select {} // Main waits for this longer than a cancel is held back
	}
	return nil
}
