//go:build slow

package behaviours

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// behaviour 174
func TestAContextCancelsADriversCallInADetachedJob(t *testing.T) {
	c := peertest.Cluster(t, 2, peertest.Options{CPUs: 1})
	first, s := c.Peer(0).Session(t, raygo.Detached())
	later, _ := c.Peer(1).Session(t, raygo.Attach(s.JobID()))
	for _, ctx := range []context.Context{first, later} {
		gate, why := filepath.Join(t.TempDir(), "gate"), errors.New("the client went away")
		short, cancel := context.WithCancelCause(ctx)
		unwanted, free := gated.Remote(short, gate), gated.Remote(context.WithoutCancel(short), gate)
		cancel(why)
		wantCancelled(ctx, t, unwanted, why)
		wantCancelled(ctx, t, gated.Remote(short, gate), why)
		timed, stop := context.WithTimeout(ctx, 50*time.Millisecond)
		wantCancelled(ctx, t, gated.Remote(timed, gate), context.DeadlineExceeded)
		stop()
		wantRunning(ctx, t, free, gate)
	}
}

// A deadline that has passed counts, however soon the program ends afterwards.
func TestADeadlineCountsAtTheEndOfADetachedDriver(t *testing.T) {
	p := peertest.Cluster(t, 1, peertest.Options{CPUs: 1}).Peer(0)
	for range 10 {
		ctx, s := p.Session(t, raygo.Detached())
		timed, stop := context.WithTimeout(ctx, 100*time.Millisecond)
		ref := gated.Options(raygo.Resource("that nobody has", 1)).Remote(timed, "")
		id, submitted := ref.ID(), timed.Err() == nil
		<-timed.Done()
		stop()
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		if submitted {
			ctx, _ = p.Session(t, raygo.Attach(s.JobID()))
			wantCancelled(ctx, t, raygo.RefOf[bool](ctx, id), context.DeadlineExceeded)
		}
	}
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
