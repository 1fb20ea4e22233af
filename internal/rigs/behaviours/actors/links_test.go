package actors

import (
	"bytes"
	"context"
	"testing"
	"time"

	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/simnet"
)

var (
	AddTo = raygo.Method1((*Counter).AddTo)
	Bytes = raygo.Method1((*Counter).Bytes)
)

// AddTo adds to another counter, a second from now.
func (*Counter) AddTo(ctx context.Context, o Order) (int, error) {
	time.Sleep(time.Second)
	return addInTaskFn(ctx, o)
}

// Bytes returns a value that stays at the counter's peer, if n is large.
func (c *Counter) Bytes(_ context.Context, n int) ([]byte, error) {
	return bytes.Repeat([]byte{byte(c.n)}, n), nil
}

func TestAPartitionThatHealsCostsNoActorAndNoCall(t *testing.T) {
	for _, kind := range []raygo.InitOption{nil, raygo.Detached()} {
		simnet.Run(t, simnet.Config{Peers: 3}, func(c *simnet.Cluster) {
			ctx := c.Driver(0, kind)
			there := raygo.Strategy(raygo.NodeAffinity(c.ID(1), false))
			here := raygo.Strategy(raygo.NodeAffinity(c.ID(0), false))
			far, near := NewCounter.Options(there).Remote(ctx, 7), NewCounter.Options(here).Remote(ctx, 100)
			large := Bytes.Remote(ctx, far, 1<<20)
			want(ctx, t, Add.Remote(ctx, far, 0), 7)

			nested := AddTo.Remote(ctx, far, Order{To: near, By: 1})
			c.Advance(500 * time.Millisecond)
			adds := []raygo.Ref[int]{Add.Remote(ctx, far, 1)}
			c.Partition([]int{1})
			time.AfterFunc(45*time.Second, c.Heal)
			for range 10 {
				adds = append(adds, Add.Remote(ctx, far, 1))
				c.Advance(time.Second)
			}
			kept := Keep.RemoteArgs(ctx, near, large, raygo.Val(raygo.Ref[int]{}))
			if b := get(ctx, t, large); len(b) != 1<<20 || b[0] != 7 {
				t.Errorf("a result that was at the peer has %d bytes", len(b))
			}
			want(ctx, t, kept, true)
			want(ctx, t, nested, 101)
			for i, r := range adds {
				want(ctx, t, r, 8+i)
			}
		})
	}
}

func TestHowLongAnActorsPeerIsWaitedFor(t *testing.T) {
	for _, test := range []struct {
		fault       string
		do          func(c *simnet.Cluster, peer int)
		least, most time.Duration
	}{
		{"killed", (*simnet.Cluster).Kill, 0, 2 * time.Second},
		{"cut off", func(c *simnet.Cluster, peer int) { c.Partition([]int{peer}) }, time.Minute, 85 * time.Second},
		{"cut off, then killed", func(c *simnet.Cluster, peer int) {
			c.Partition([]int{peer})
			c.Advance(15 * time.Second)
			c.Kill(peer)
			c.Heal()
		}, 0, 35 * time.Second},
	} {
		for peer := range 2 { // which of the two has dialled makes a difference
			simnet.Run(t, simnet.Config{Peers: 2}, func(c *simnet.Cluster) {
				ctx, began := c.Driver(1-peer), time.Now()
				there := raygo.Strategy(raygo.NodeAffinity(c.ID(peer), true))
				counter := NewCounter.Options(there, raygo.MaxRestarts(1)).Remote(ctx, 0)
				want(ctx, t, Add.Remote(ctx, counter, 1), 1)
				test.do(c, peer)
				in := answer(ctx, t, counter)
				if took := time.Since(began); in.Restarts != 1 || took < test.least || took > test.most {
					t.Errorf("peer %d %s: %d restarts after %s", peer, test.fault, in.Restarts, took)
				}
			})
		}
	}
}
