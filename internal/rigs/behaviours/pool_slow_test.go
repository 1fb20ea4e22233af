//go:build slow

package behaviours

import (
	"bytes"
	"context"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/simnet"
)

// One actor never has a place, and another loses its place in the middle of a call.
func TestAPoolGoesOnWithTheActorsThatRun(t *testing.T) {
	for _, size := range []int{1, 200 << 10} {
		simnet.Run(t, simnet.Config{Peers: 3, CPUsPerPeer: 1}, func(c *simnet.Cluster) {
			ctx, cancel := context.WithTimeout(c.Driver(0), 10*time.Minute)
			defer cancel()
			pool, err := raygo.NewPool(ctx, 4, newScale.Remote)
			if err != nil {
				t.Fatal(err)
			}
			defer pool.Close()
			c.Advance(10 * time.Second)
			var buffer []byte
			var refs []raygo.Ref[[]byte]
			for i := range 6 {
				buffer = append(buffer[:0], bytes.Repeat([]byte{byte(i)}, size)...)
				refs = append(refs, carryLoad.On(pool)(ctx, buffer))
				if i == 2 {
					c.Advance(500 * time.Millisecond)
					c.Kill(2)
				}
			}
			if _, _, err := raygo.Wait(ctx, refs, len(refs)); err != nil {
				t.Fatal(err)
			}
			for i, ref := range refs {
				got, err := raygo.Get(ctx, ref)
				if err != nil || !bytes.Equal(got, bytes.Repeat([]byte{byte(i)}, size)) {
					t.Errorf("call %d of %d bytes: %.4x, %v", i, size, got, err)
				}
				if n, err := raygo.Get(ctx, length.Options(raygo.NumCPUs(0)).RemoteArgs(ctx, ref)); n != size {
					t.Errorf("call %d of %d bytes as an argument: %d, %v", i, size, n, err)
				}
			}
		})
	}
}

func TestAPoolStartsAgainAfterItsPeer(t *testing.T) {
	peer := peertest.Cluster(t, 1).Peer(0)
	ctx := peer.Driver()
	pool, err := raygo.NewPool(ctx, 2, newNapper.Remote)
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	answers := func() bool {
		_, err := raygo.Get(ctx, takeNap.On(pool)(ctx, 0))
		return err == nil
	}
	for range 2 {
		peertest.Eventually(t, "the pool answers", answers)
		peer.Kill()
		peer.Start()
	}
	peertest.Eventually(t, "the pool answers", answers)
}
