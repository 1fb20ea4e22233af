// Command shop is a user's program. It is built against 0.6.0 or later.
//
//	shop cached         prints a checksum of random results of three sizes, which are cached
//	shop sell           has a detached actor sell once, and prints the prices of all its sales
//	shop upgrade        moves that actor to this build first
//	shop direct PEER…   has a task at each peer call an actor at each peer
package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"hash/crc32"
	"os"

	raygo "github.com/raygo/raygo/sdk"
)

// price is set by the linker in a second build.
var price = "1"

var sizes = []int{100, 50 << 10, 1 << 20}

var (
	Draw    = raygo.Func1(draw, raygo.MemoizeVersion("v1"))
	Order   = raygo.Func1(order)
	NewTill = raygo.Actor0(newTill, raygo.NumCPUs(0))
	Sell    = raygo.Method0((*till).sell)
	Wrap    = raygo.Method1((*till).wrap)
)

func draw(_ context.Context, size int) ([]byte, error) {
	b := make([]byte, size)
	_, err := rand.Read(b)
	return b, err
}

type till struct{ sales string }

func newTill(context.Context) (*till, error) { return &till{}, nil }

func (t *till) sell(context.Context) (string, error) {
	t.sales += price
	return t.sales, nil
}

func (*till) wrap(_ context.Context, b []byte) ([]byte, error) { return make([]byte, len(b)+1), nil }

func (t *till) MarshalBinary() ([]byte, error) { return []byte(t.sales), nil }

func (t *till) UnmarshalBinary(b []byte) error {
	t.sales = string(b)
	return nil
}

// order passes results of each size on to further calls, and returns by how much they have grown.
func order(ctx context.Context, at raygo.Actor[*till]) (grown int, err error) {
	for _, size := range sizes {
		for range 5 {
			b, err := raygo.Get(ctx, Wrap.RemoteArgs(ctx, at, Wrap.Remote(ctx, at, make([]byte, size))))
			if err != nil {
				return 0, err
			}
			grown += len(b) - size
		}
	}
	return grown, nil
}

func main() {
	raygo.Main(func(ctx context.Context) error {
		switch os.Args[1] {
		case "cached":
			return cached(ctx)
		case "direct":
			return direct(ctx, os.Args[2:])
		}
		return sell(ctx, os.Args[1] == "upgrade")
	}, raygo.Namespace("shop"))
}

func cached(ctx context.Context) error {
	for _, size := range sizes {
		b, err := raygo.Get(ctx, Draw.Remote(ctx, size))
		if err != nil {
			return err
		}
		fmt.Println(len(b), crc32.ChecksumIEEE(b))
	}
	return nil
}

func sell(ctx context.Context, upgrades bool) error {
	lasting := NewTill.Options(raygo.Checkpoint(0), raygo.Named("till"), raygo.KeepAlive(), raygo.GetIfExists())
	actor := lasting.Remote(ctx)
	if upgrades {
		if err := raygo.Upgrade(ctx, actor); err != nil {
			return err
		}
	}
	sales, err := raygo.Get(ctx, Sell.Remote(ctx, actor))
	fmt.Println(sales)
	return err
}

func direct(ctx context.Context, peers []string) error {
	on := func(peer string) raygo.Option { return raygo.Strategy(raygo.NodeAffinity(peer, false)) }
	for _, home := range peers {
		actor := NewTill.Options(on(home)).Remote(ctx)
		for _, caller := range peers {
			fmt.Println(raygo.Get(ctx, Order.Options(on(caller)).Remote(ctx, actor)))
		}
	}
	return nil
}
