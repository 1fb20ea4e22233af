//go:build slow

package peertest_test

import (
	"bytes"
	"context"
	"math/rand/v2"
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

func sevensFn(_ context.Context, size int) ([]byte, error) { return bytes.Repeat([]byte{7}, size), nil }

func countSevensFn(_ context.Context, b []byte) (int, error) { return bytes.Count(b, []byte{7}), nil }

func drawForFn(context.Context, []byte) (uint64, error) { return rand.Uint64(), nil }

var (
	sevens      = raygo.Func1(sevensFn)
	countSevens = raygo.Func1(countSevensFn)
	drawFor     = raygo.Func1(drawForFn, raygo.Memoize())
)

// One of the two has dialled their link, and has to dial for the other too.
func TestObjectsTravelUnhashedOnConnectionsOfTheirOwn(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 2, peertest.Options{Args: []string{"--http", "127.0.0.1:0"}})
	ctx := c.Peer(0).DriverFor(t)
	move := func(from, to, size int) {
		t.Helper()
		made := sevens.Options(on(c.IDs()[from])).Remote(ctx, size)
		n, err := raygo.Get(ctx, countSevens.Options(on(c.IDs()[to])).RemoteArgs(ctx, made))
		if err != nil || n != size {
			t.Fatalf("%d of %d bytes went from peer %d to %d: %v", n, size, from, to, err)
		}
	}
	move(0, 1, 1) // brings the program
	for to := range 2 {
		before, _ := counted(t, c.Peer(to), "raygo_object_checked_bytes_total")
		move(1-to, to, 16<<20)
		if after, _ := counted(t, c.Peer(to), "raygo_object_checked_bytes_total"); after != before {
			t.Errorf("peer %d hashed %v bytes that came from their maker", to, after-before)
		}
		waitFor(t, "the reader has several connections", func() bool {
			n, _ := counted(t, c.Peer(to), "raygo_object_connections_total")
			return n > 1
		})
	}
}

func TestAMemoizedCallIsKnownWhereverItsArgumentIs(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 2, peertest.Options{})
	ctx := c.Peer(0).DriverFor(t)
	for _, size := range []int{40, 40_000, 3 << 20} {
		first, err := raygo.Get(ctx, drawFor.Remote(ctx, bytes.Repeat([]byte{7}, size)))
		if err != nil {
			t.Fatal(err)
		}
		elsewhere := sevens.Options(on(c.IDs()[1])).Remote(ctx, size)
		if again, err := raygo.Get(ctx, drawFor.RemoteArgs(ctx, elsewhere)); err != nil || again != first {
			t.Errorf("the call with %d bytes ran again: %v", size, err)
		}
	}
}
