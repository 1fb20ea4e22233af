package a

import (
	"context"

	raygo "github.com/raygo/raygo/sdk"
)

// Counter never travels, so its fields can have any type.
type Counter struct {
	n    int
	wake chan int
}

type Step struct {
	by   int
	Done chan int
}

var (
	NewCounter = raygo.Actor1(newCounter)
	NewStepper = raygo.Actor1(newStepper) // want `Step.Done: a chan int cannot be sent`
	Add        = raygo.Method1((*Counter).Add)
	Take       = raygo.Method1((*Counter).Take) // want `Step.Done: a chan int cannot be sent`
)

func newCounter(ctx context.Context, n int) (*Counter, error) {
	go println(n)
	return &Counter{n: n}, nil
}

func newStepper(ctx context.Context, s Step) (*Counter, error) { return &Counter{n: s.by}, nil }

func (c *Counter) Add(ctx context.Context, d int) (int, error) { return c.n + d, nil }

func (c *Counter) Take(ctx context.Context, s Step) (int, error) { return c.n + s.by, nil }

func stepByStep(ctx context.Context, c raygo.Actor[*Counter]) {
	for i := range 10 {
		_, _ = raygo.Get(ctx, Add.Remote(ctx, c, i))
	}
}
