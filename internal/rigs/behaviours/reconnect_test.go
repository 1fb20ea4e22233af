package behaviours

import (
	"bytes"
	"context"
	"errors"
	"runtime/pprof"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// died reports whether an error is that of something whose peer died.
func died(err error) bool { return errors.Is(err, raygo.ErrPeerDied) }

// works waits until calls of ctx are answered again; until then they say that the peer died.
func works(ctx context.Context, t *testing.T) {
	t.Helper()
	eventually(t, "calls are answered again", func() bool {
		n, err := raygo.Get(ctx, square.Remote(ctx, 7))
		if err != nil && !died(err) || err == nil && n != 49 {
			t.Fatalf("a call after the peer's end: %d, %v", n, err)
		}
		return err == nil
	})
}

// noRoutines waits until no goroutine of a session is left.
func noRoutines(t *testing.T) {
	t.Helper()
	eventually(t, "no goroutine of a session is left", func() bool {
		var b bytes.Buffer
		_ = pprof.Lookup("goroutine").WriteTo(&b, 2)
		return !strings.Contains(b.String(), "sdk.(*attachment)") && !strings.Contains(b.String(), "sdk.(*Session)")
	})
}

// A session is over for good when its peer stays away, and when somebody ends its job.
func TestASessionIsOver(t *testing.T) {
	c := peertest.Cluster(t, 1)
	p := c.Peer(0)
	ctx, s := p.Session(t)
	var report ipc.CancelReport
	p.Ask(&ipc.Query{Op: ipc.QueryCancel, ID: s.JobID()}, &report)
	<-s.Done()
	if _, err := raygo.Get(ctx, square.Remote(ctx, 2)); died(err) || err == nil || died(s.Err()) {
		t.Errorf("after the end of its job: a call gives %v, the session says %v", err, s.Err())
	}

	ctx, s = p.Session(t, raygo.Reconnect(100*time.Millisecond))
	_, at := p.Session(t, raygo.Reconnect(0))
	_, closed := p.Session(t)
	p.Kill()
	<-s.Done()
	<-at.Done()
	if _, err := raygo.Get(ctx, square.Remote(ctx, 2)); !died(err) || !died(s.Err()) || !died(at.Err()) {
		t.Errorf("its peer stays away: a call gives %v, the sessions say %v, %v", err, s.Err(), at.Err())
	}
	if err := closed.Close(); err != nil { // while it looks for its peer
		t.Error(err)
	}
}
