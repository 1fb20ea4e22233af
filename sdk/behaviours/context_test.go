package behaviours

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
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

func TestTheEndOfADetachedDriverCancelsNothing(t *testing.T) {
	t.Parallel()
	p := peertest.Cluster(t, 1, peertest.Options{CPUs: 1}).Peer(0)
	for _, end := range []string{"return", "failure", "signal"} {
		t.Run(end, func(t *testing.T) {
			gate := filepath.Join(t.TempDir(), "gate")
			driver := start(t, "leaver", "RAYGO_ADDRESS=unix://"+p.Ready.Socket, gateEnv+"="+gate, endEnv+"="+end)
			if end == "signal" {
				if err := driver.Process.Signal(syscall.SIGTERM); err != nil {
					t.Fatal(err)
				}
			}
			_ = driver.Wait()
			job, id, _ := strings.Cut(driver.line, " ")
			ctx, _ := p.Session(t, raygo.Attach(job))
			wantRunning(ctx, t, raygo.RefOf[bool](ctx, id), gate)
		})
	}
}

// A program submits a detached job and leaves, and its machine is switched off at once.
func TestWhatWasSubmittedBeforeCloseOutlivesThePeer(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 3, peertest.Options{CPUs: 1})
	ctx, s := c.Peer(0).Session(t, raygo.Detached())
	last := gated.Options(raygo.Resource("that nobody has", 1))
	for range 2000 {
		last.Remote(ctx, "")
	}
	id := last.Remote(ctx, "").ID()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	c.Peer(0).Kill()
	ctx, _ = c.Peer(1).Session(t, raygo.Attach(s.JobID()))
	if outcome, err := raygo.Cancel(ctx, raygo.RefOf[bool](ctx, id)); err != nil || outcome == raygo.AlreadyDone {
		t.Fatalf("the last call should still wait: %v, %v", outcome, err)
	}
}

func TestCloseSaysWhenADetachedJobIsNotConfirmed(t *testing.T) {
	t.Parallel()
	p := peertest.Cluster(t, 1, peertest.Options{CPUs: 1}).Peer(0)
	ctx, s := p.Session(t, raygo.Detached())
	p.Pause()
	defer p.Resume()
	gated.Remote(ctx, "")
	if err := s.Close(); err == nil || !strings.Contains(err.Error(), s.JobID()) {
		t.Fatalf("Close at a frozen peer: %v", err)
	}
}
