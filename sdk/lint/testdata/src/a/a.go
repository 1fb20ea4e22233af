package a

import (
	"context"
	"sync"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

var (
	Square = raygo.Func1(square)
	Stray  = raygo.Func1(stray)
	Tidy   = raygo.Func1(tidy)
	Chan   = raygo.Func1(byChannel)
	Lossy  = raygo.Func1(lossy) // want `order.Items.done: a chan int cannot` `order.once: a sync.Once cannot`
	Whole  = raygo.Func1(whole)
)

func square(_ context.Context, x int) (int, error) { return x * x, nil }

type item struct {
	Name   string
	weight int
	done   chan int
}

type order struct {
	Items []item
	When  time.Time
	mu    sync.Mutex
	once  sync.Once
	total struct{ sum, n int }
}

func lossy(_ context.Context, o order) (int, error) { return len(o.Items), nil }

type cached struct {
	Name string
	Made time.Time
	sum  int `cbor:"-"`
}

func whole(_ context.Context, c *cached) (raygo.Ref[int], error) { return raygo.Ref[int]{}, nil }

func stray(_ context.Context, x int) (int, error) {
	go func() { println(x) }() // want `this goroutine is not waited for`
	return x, nil
}

func tidy(_ context.Context, x int) (int, error) {
	var wg sync.WaitGroup
	wg.Add(1)
	go func() { defer wg.Done(); println(x) }()
	wg.Wait()
	return x, nil
}

func byChannel(_ context.Context, x int) (int, error) {
	c := make(chan int)
	go func() { c <- x }()
	return <-c, nil
}

// local is not a remote function: what it starts is its own business.
func local(x int) { go println(x) }

func serial(ctx context.Context) {
	for i := range 10 {
		_, _ = raygo.Get(ctx, Square.Remote(ctx, i)) // want `Get of a call made in the same loop iteration`
	}
	for i := 0; i < 10; i++ {
		r := Square.Remote(ctx, i)
		_, _ = raygo.Get(ctx, r) // want `Get of a call made in the same loop iteration`
	}
}

func together(ctx context.Context) {
	var refs []raygo.Ref[int]
	for i := range 10 {
		refs = append(refs, Square.Remote(ctx, i))
	}
	_, _ = raygo.GetAll(ctx, refs)
	for _, r := range refs {
		_, _ = raygo.Get(ctx, r) // want `results are read in the order of submission`
	}
	for _, r := range refs {
		go func() { _, _ = raygo.Get(ctx, r) }()
	}
}
