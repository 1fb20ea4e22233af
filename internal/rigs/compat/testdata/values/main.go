// Command values is a user's program that is built against both a release and the checkout.
//
//	values call NAME    exchanges rows with the named actor, which it makes if there is none
//	values leave        leaves a row in a detached job, and prints the IDs of both
//	values take JOB ID  gets that row, and passes it through a task of the job
package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

type Row struct {
	When   time.Time
	Tags   map[string]any
	Values []float64
	// Secret arrives only between builds of 0.5.0 and later.
	Secret string `json:"-"`
}

type shelf struct{}

var (
	NewShelf = raygo.Actor0(newShelf, raygo.NumCPUs(0), raygo.KeepAlive(), raygo.GetIfExists())
	Return   = raygo.Method1((*shelf).giveBack)
	Store    = raygo.Method1((*shelf).store)
	Echo     = raygo.Func1(echo)
)

func newShelf(context.Context) (*shelf, error)                { return &shelf{}, nil }
func (*shelf) giveBack(_ context.Context, r Row) (Row, error) { return r, nil }
func echo(_ context.Context, r Row) (Row, error)              { return r, nil }

func (*shelf) store(ctx context.Context, n int) (raygo.Ref[Row], error) {
	return raygo.Put(ctx, rowOf(n))
}

func rowOf(n int) Row {
	return Row{time.Unix(1e9, 0).In(time.FixedZone("X", 3600)), map[string]any{"n": n}, make([]float64, n), "secret"}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// report prints whether all rows of n values are right, and the secrets that they have.
func report(ctx context.Context, n int, refs ...raygo.Ref[Row]) {
	var lines []string
	for _, r := range must(raygo.GetAll(ctx, refs)) {
		right := r.When.Unix() == 1e9 && fmt.Sprint(r.Tags["n"]) == fmt.Sprint(n) && len(r.Values) == n
		lines = append(lines, fmt.Sprintf("%t %q", right, r.Secret))
	}
	fmt.Print(slices.Compact(lines))
}

func call(ctx context.Context) error {
	actor := NewShelf.Options(raygo.Named(os.Args[2])).Remote(ctx)
	for _, n := range []int{1, 8_000, 50_000} {
		refs := []raygo.Ref[Row]{Return.Remote(ctx, actor, rowOf(n))}
		if !slices.Contains(os.Args, "by-value") {
			refs = append(refs, Return.RemoteArgs(ctx, actor, Echo.Remote(ctx, rowOf(n))),
				must(raygo.Get(ctx, Store.Remote(ctx, actor, n))))
		}
		report(ctx, n, refs...)
	}
	return nil
}

func leave(ctx context.Context) error {
	ref := Echo.Remote(ctx, rowOf(3))
	must(raygo.Get(ctx, ref))
	fmt.Println(raygo.Info(ctx).JobID, ref.ID())
	return nil
}

func take(ctx context.Context) error {
	report(ctx, 3, raygo.RefOf[Row](ctx, os.Args[3]), Echo.Remote(ctx, rowOf(3)),
		Echo.RemoteArgs(ctx, must(raygo.Put(ctx, rowOf(3)))))
	return nil
}

func main() {
	switch os.Args[1] {
	case "call":
		raygo.Main(call, raygo.Namespace("values"))
	case "leave":
		raygo.Main(leave, raygo.Detached())
	case "take":
		raygo.Main(take, raygo.Attach(os.Args[2]))
	}
}
