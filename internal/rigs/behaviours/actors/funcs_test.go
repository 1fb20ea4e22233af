package actors

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

func TestMain(m *testing.M) {
	if os.Getenv("RAYGO_WORKER_FD") != "" {
		_, _, err := raygo.Init(context.Background())
		panic(err) // a worker's Init does not return
	}
	os.Exit(m.Run())
}

type Counter struct {
	n    int
	kept []byte
	ref  raygo.Ref[int]
}

var errNegative = raygo.RegisterSentinel("actors.errNegative", errors.New("a counter starts at 0 or more"))

func newCounter(_ context.Context, start int) (*Counter, error) {
	if start < 0 {
		return nil, errNegative
	}
	return &Counter{n: start}, nil
}

var (
	NewCounter = raygo.Actor1(newCounter)
	Add        = raygo.Method1((*Counter).Add)
	Where      = raygo.Method0((*Counter).Where)
	Sleep      = raygo.Method1((*Counter).Sleep)
	Misbehave  = raygo.Method1((*Counter).Misbehave)
	Keep       = raygo.Method2((*Counter).Keep)
	UseKept    = raygo.Method0((*Counter).UseKept)
	Count      = raygo.GenMethod1((*Counter).Count)
	Flood      = raygo.Method1(flood)

	later     = raygo.Func2(laterFn)
	addInTask = raygo.Func1(addInTaskFn)
	makeOne   = raygo.Func0(makeOneFn)
	addByName = raygo.Func1(addByNameFn)
)

func (c *Counter) Add(_ context.Context, d int) (int, error) {
	c.n += d
	return c.n, nil
}

func (c *Counter) Where(ctx context.Context) (raygo.TaskInfo, error) { return raygo.Info(ctx), nil }

func (c *Counter) Sleep(ctx context.Context, d time.Duration) (int, error) {
	fmt.Println("the counter sleeps")
	return laterFn(ctx, d, c.n)
}

func (c *Counter) Misbehave(_ context.Context, how string) (int, error) {
	switch how {
	case "panic":
		panic("out of order")
	case "goexit":
		runtime.Goexit()
	case "exit":
		os.Exit(7)
	}
	return 0, errNegative
}

func (c *Counter) Keep(_ context.Context, b []byte, r raygo.Ref[int]) (bool, error) {
	c.kept, c.ref = b, r
	return true, nil
}

// UseKept changes the bytes that it has kept, and adds their last one to the value of the ref.
func (c *Counter) UseKept(ctx context.Context) (int, error) {
	c.kept[len(c.kept)-1]++
	v, err := raygo.Get(ctx, c.ref)
	return v + int(c.kept[len(c.kept)-1]), err
}

func (c *Counter) Count(_ context.Context, n int) iter.Seq2[int, error] {
	return func(yield func(int, error) bool) {
		for range n {
			c.n++
			if !yield(c.n, nil) {
				return
			}
		}
	}
}

// ballast fills a mailbox sooner. It is small enough to stay out of the store.
var ballast = make([]byte, 900)

// flood calls its own actor until a call is refused.
func flood(_ *Counter, ctx context.Context, self raygo.Actor[*Counter]) (string, error) { //nolint:revive // a method
	for calls := 0; ; calls++ {
		r := Keep.Remote(ctx, self, ballast, raygo.Ref[int]{})
		if r.ID() == "" {
			_, err := raygo.Get(ctx, r)
			return err.Error(), nil
		}
		if calls%100 == 0 {
			time.Sleep(10 * time.Millisecond) // so that a simulated worker reads what the peer says
		}
	}
}

func laterFn(ctx context.Context, d time.Duration, v int) (int, error) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return v, ctx.Err()
}

type Order struct {
	To raygo.Actor[*Counter]
	By int
}

func addInTaskFn(ctx context.Context, o Order) (int, error) {
	return raygo.Get(ctx, Add.Remote(ctx, o.To, o.By))
}

func makeOneFn(ctx context.Context) (raygo.Actor[*Counter], error) {
	return NewCounter.Remote(ctx, 100), nil
}

func addByNameFn(ctx context.Context, name string) (int, error) {
	c, err := raygo.GetActor[*Counter](ctx, name)
	if err != nil {
		return 0, err
	}
	return raygo.Get(ctx, Add.Remote(ctx, c, 1))
}

// CallGauge counts how many calls are in it at once. When it is closed, it leaves a file.
type CallGauge struct {
	actorCtx context.Context
	closed   string

	mu        sync.Mutex
	now, most int
}

var (
	NewCallGauge = raygo.Actor1(newCallGauge)
	Stay         = raygo.Method1((*CallGauge).Stay)
)

func newCallGauge(ctx context.Context, closed string) (*CallGauge, error) {
	return &CallGauge{actorCtx: ctx, closed: closed}, nil
}

func (r *CallGauge) Stay(ctx context.Context, d time.Duration) (int, error) {
	r.mu.Lock()
	r.now++
	r.most = max(r.most, r.now)
	r.mu.Unlock()
	_, err := raygo.Get(ctx, later.Options(raygo.NumCPUs(0)).Remote(ctx, d, 0))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.now--
	return r.most, errors.Join(err, r.actorCtx.Err())
}

func (r *CallGauge) Close() error {
	<-r.actorCtx.Done()
	return os.WriteFile(r.closed, nil, 0o600)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func get[T any](ctx context.Context, t *testing.T, r raygo.Ref[T]) T {
	t.Helper()
	v, err := raygo.Get(ctx, r)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func want[T comparable](ctx context.Context, t *testing.T, r raygo.Ref[T], v T) {
	t.Helper()
	if got := get(ctx, t, r); got != v {
		t.Fatalf("got %v, want %v", got, v)
	}
}

// fails checks that the ref's error is of that kind, and has the texts.
func fails[T any](ctx context.Context, t *testing.T, r raygo.Ref[T], kind error, texts ...string) error {
	t.Helper()
	v, err := raygo.Get(ctx, r)
	if err == nil || kind != nil && !errors.Is(err, kind) {
		t.Fatalf("got %v, %v; want %v", v, err, kind)
	}
	for _, text := range texts {
		if !strings.Contains(err.Error(), text) {
			t.Errorf("the error lacks %q: %v", text, err)
		}
	}
	return err
}
