package a

import (
	"context"

	raygo "github.com/raygo/raygo/sdk"
)

// Counter never travels, so its fields need not be exported.
type Counter struct{ n int }

type Step struct{ by int }

var (
	NewCounter = raygo.Actor1(newCounter)
	NewStepper = raygo.Actor1(newStepper) // want `field by of Step is not exported`
	Add        = raygo.Method1((*Counter).Add)
	Take       = raygo.Method1((*Counter).Take) // want `field by of Step is not exported`
)

func newCounter(ctx context.Context, n int) (*Counter, error) {
	go println(n)
	return &Counter{n}, nil
}

func newStepper(ctx context.Context, s Step) (*Counter, error) { return &Counter{s.by}, nil }

func (c *Counter) Add(ctx context.Context, d int) (int, error) { return c.n + d, nil }

func (c *Counter) Take(ctx context.Context, s Step) (int, error) { return c.n + s.by, nil }

func stepByStep(ctx context.Context, c raygo.Actor[*Counter]) {
	for i := range 10 {
		_, _ = raygo.Get(ctx, Add.Remote(ctx, c, i))
	}
}
