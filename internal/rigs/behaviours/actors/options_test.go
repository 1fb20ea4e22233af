package actors

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/simnet"
)

func TestOptionsThatMakeNoSense(t *testing.T) {
	simulate(t, func(ctx context.Context, _ *simnet.Cluster, there raygo.Option) {
		for text, opt := range map[string]raygo.Option{
			"MaxRestarts restarts an actor":    raygo.MaxRetries(1),
			"MaxRestarts: -2":                  raygo.MaxRestarts(-2),
			"MaxConcurrency: 0":                raygo.MaxConcurrency(0),
			"the name is empty":                raygo.Named(""),
			"GetIfExists needs Named":          raygo.GetIfExists(),
			"Timeout: an actor has no timeout": raygo.Timeout(time.Second),
			"Memoize":                          raygo.Memoize(),
			"NumReturns":                       raygo.NumReturns(1),
			"RetryExceptions":                  raygo.RetryExceptions(true),
		} {
			fails(ctx, t, Add.Remote(ctx, NewCounter.Options(opt).Remote(ctx, 0), 1), nil, text)
		}
		c := NewCounter.Remote(ctx, 0)
		for text, opt := range map[string]raygo.Option{
			"NumCPUs":  raygo.NumCPUs(1),
			"Strategy": there,
			"Env":      raygo.Env(map[string]string{"A": "b"}),
			"Memoize":  raygo.Memoize(),
			"Priority": raygo.Priority(1),
			"Named is an option of an actor's constructor": raygo.Named("x"),
		} {
			fails(ctx, t, Add.Options(opt).Remote(ctx, c, 1), nil, text)
		}
		fails(ctx, t, later.Options(raygo.MaxRestarts(1)).Remote(ctx, 0, 0), nil, "is a remote function")
		fails(ctx, t, Add.Remote(ctx, raygo.Actor[*Counter]{}, 1), nil, "zero Actor")
		if _, _, err := raygo.Wait(ctx, []raygo.Actor[*Counter]{c}, 1); err == nil {
			t.Error("Wait took an actor")
		}
	})
}

// Box is generic, Store an interface, and Fixed has a value receiver: each names its methods differently.
type (
	Box[T any] struct{ v T }
	Store      interface {
		Load(context.Context) (int, error)
	}
	Fixed int
)

func (b *Box[T]) Load(context.Context) (T, error) { return b.v, nil }
func (f Fixed) Load(context.Context) (int, error) { return int(f), nil }

func newIntBox(context.Context) (*Box[int], error)     { return &Box[int]{1}, nil }
func newTextBox(context.Context) (*Box[string], error) { return &Box[string]{"2"}, nil }
func newStore(context.Context) (Store, error)          { return Fixed(3), nil }
func newFixed(context.Context) (Fixed, error)          { return 4, nil }

var (
	NewIntBox, LoadInt   = raygo.Actor0(newIntBox), raygo.Method0((*Box[int]).Load)
	NewTextBox, LoadText = raygo.Actor0(newTextBox), raygo.Method0((*Box[string]).Load)
	NewStore, LoadStore  = raygo.Actor0(newStore), raygo.Method0(Store.Load)
	NewFixed, LoadFixed  = raygo.Actor0(newFixed), raygo.Method0(Fixed.Load)
)

func TestKindsOfState(t *testing.T) {
	simulate(t, func(ctx context.Context, _ *simnet.Cluster, _ raygo.Option) {
		want(ctx, t, LoadInt.Remote(ctx, NewIntBox.Remote(ctx)), 1)
		want(ctx, t, LoadText.Remote(ctx, NewTextBox.Remote(ctx)), "2")
		want(ctx, t, LoadStore.Remote(ctx, NewStore.Remote(ctx)), 3)
		want(ctx, t, LoadFixed.Remote(ctx, NewFixed.Remote(ctx)), 4)
	})
}

func TestAClosureIsNoMethod(t *testing.T) {
	defer func() {
		if p := fmt.Sprint(recover()); !strings.Contains(p, "function literal") {
			t.Errorf("panic: %s", p)
		}
	}()
	raygo.Method0(func(c *Counter, _ context.Context) (int, error) { return c.n, nil })
}
