package main

import (
	"context"
	"fmt"
	"os"

	raygo "github.com/raygo/raygo/sdk"
)

func init() { commands["memoize"], commands["sell"], commands["upgrade"] = memoize, sell, sell }

// price is set by the linker in a second build.
var price = "1"

var (
	Blank   = raygo.Func1(blank, raygo.NumCPUs(0), raygo.MemoizeVersion("v1"))
	NewTill = raygo.Actor0(newTill, raygo.NumCPUs(0), raygo.Checkpoint(0))
	Sell    = raygo.Method0((*till).sell)
)

func blank(_ context.Context, size int) ([]byte, error) { return make([]byte, size), nil }

// memoize leaves a small and a large result in the cache.
func memoize(ctx context.Context) error {
	_, err := raygo.GetAll(ctx, []raygo.Ref[[]byte]{Blank.Remote(ctx, 100), Blank.Remote(ctx, 1<<20)})
	return err
}

type till struct{ sales string }

func newTill(context.Context) (*till, error) { return &till{}, nil }

func (t *till) sell(context.Context) (string, error) {
	t.sales += price
	return t.sales, nil
}

func (t *till) MarshalBinary() ([]byte, error) { return []byte(t.sales), nil }

func (t *till) UnmarshalBinary(b []byte) error {
	t.sales = string(b)
	return nil
}

// sell has a detached actor sell once, and prints the prices of all its sales. As the command upgrade, it first moves
// the actor to this build.
func sell(ctx context.Context) error {
	actor := NewTill.Options(raygo.Named("till"), raygo.KeepAlive(), raygo.GetIfExists()).Remote(ctx)
	if os.Args[1] == "upgrade" {
		if err := raygo.Upgrade(ctx, actor); err != nil {
			return err
		}
	}
	sales, err := raygo.Get(ctx, Sell.Remote(ctx, actor))
	fmt.Println(sales)
	return err
}
