//go:build slow

package behaviours

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// What a task writes reaches the program that is attached
// elsewhere than at the owner, before the result, and that of the owner's program.
func TestOutputReachesEveryDriver(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 3, peertest.Options{CPUs: 2})
	_, s := c.Peer(0).Session(t, raygo.Detached())
	for i, id := range c.IDs() {
		cmd := exec.Command(platform.Self())
		cmd.Env = append(os.Environ(), roleEnv+"=reader", "BEHAVIOURS_PEER="+id,
			"RAYGO_ADDRESS=unix://"+c.Peer(2).Ready.Socket, "BEHAVIOURS_JOB="+s.JobID())
		var stderr bytes.Buffer
		cmd.Stderr = &stderr
		if err := cmd.Run(); err != nil {
			t.Fatalf("the program: %v\n%s", err, &stderr)
		}
		for _, line := range []string{"word 0", "word 1", "word 2", "word on stderr"} {
			if n := strings.Count(stderr.String(), "peer="+id[len(id)-8:]+") "+line+"\n"); n != 1 {
				t.Errorf("%q of a task at peer %d was shown %d times:\n%s", line, i, n, &stderr)
			}
		}
	}
}

// Programs attach to a job at any peer while its owner lives.
func TestAttachAnywhere(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 3, peertest.Options{CPUs: 2})
	ctx, s := c.Peer(0).Session(t, raygo.Detached())
	blob, err := raygo.Put(ctx, bytes.Repeat([]byte{6}, 1<<20))
	if err != nil {
		t.Fatal(err)
	}
	small := square.Remote(ctx, 6)
	peertest.Await(ctx, t, small)
	bctx, _ := c.Peer(2).Session(t, raygo.Attach(s.JobID()))
	same := raygo.RefOf[[]byte](bctx, blob.ID())
	if v, err := raygo.Get(bctx, same); err != nil || len(v) != 1<<20 || v[0] != 6 {
		t.Fatalf("%d bytes, %v", len(v), err)
	}
	if v, err := raygo.Get(bctx, raygo.RefOf[int](bctx, small.ID())); err != nil || v != 36 {
		t.Fatalf("%d, %v", v, err)
	}
	mine, err := raygo.Put(bctx, bytes.Repeat([]byte{7}, 1<<20))
	if err != nil {
		t.Fatal(err)
	}
	if n, err := raygo.Get(bctx, length.RemoteArgs(bctx, mine)); err != nil || n != 1<<20 {
		t.Fatalf("%d, %v", n, err)
	}
	_, _, err = raygo.Init(t.Context(), raygo.Address("unix://"+c.Peer(2).Ready.Socket),
		raygo.Attach("0123456789abcdef"))
	if err == nil {
		t.Fatal("attached to a job that there never was")
	}
	own, o := c.Peer(1).Session(t)
	if v, err := raygo.Get(own, square.Remote(own, 2)); err != nil || v != 4 {
		t.Fatalf("%d, %v", v, err)
	}
	_, _, err = raygo.Init(t.Context(), raygo.Address("unix://"+c.Peer(2).Ready.Socket), raygo.Attach(o.JobID()))
	if err == nil {
		t.Fatal("attached to a job that is not detached")
	}
}
