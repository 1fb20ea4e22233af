package behaviours

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

var (
	fanOut      *raygo.Task2[int, int, int]
	onceThere   = raygo.Func1(onceThereFn)
	bothLengths = raygo.Func2(bothLengthsFn)
)

func init() { fanOut = raygo.Func2(fanOutFn) }

// fanOutFn has n calls made by each of its calls, down to a depth, and counts them.
func fanOutFn(ctx context.Context, n, depth int) (int, error) {
	if depth == 0 {
		return 1, nil
	}
	var refs []raygo.Ref[int]
	for range n {
		refs = append(refs, fanOut.Remote(ctx, n, depth-1))
	}
	got, err := raygo.GetAll(ctx, refs)
	sum := 1
	for _, k := range got {
		sum += k
	}
	return sum, err
}

// onceThereFn ends when a file is there.
func onceThereFn(ctx context.Context, path string) ([]byte, error) {
	for ctx.Err() == nil {
		if _, err := os.Stat(path); err == nil {
			return nil, nil
		}
		time.Sleep(5 * time.Millisecond)
	}
	return nil, ctx.Err()
}

func bothLengthsFn(_ context.Context, a, b []byte) (int, error) { return len(a) + len(b), nil }

// A job that makes more calls than its peer takes is held back, not refused: in its
// driver, and in tasks, whose own calls go on.
func TestMoreCallsThanThePeerTakes(t *testing.T) {
	ctx := peertest.Run(t, node.Config{CPUs: 2, MaxTasks: 300})
	var refs []raygo.Ref[int]
	for i := range 3000 {
		refs = append(refs, square.Remote(ctx, i))
	}
	got, err := raygo.GetAll(ctx, refs)
	if err != nil || got[2999] != 2999*2999 {
		t.Fatalf("%v, %v", got[len(got)-1], err)
	}
	if n, err := raygo.Get(ctx, fanOut.Remote(ctx, 30, 2)); err != nil || n != 1+30+900 {
		t.Fatalf("nested calls: %d, %v", n, err)
	}
}

func asAny[T any](refs []raygo.Ref[T]) (all []raygo.AnyRef) {
	for _, r := range refs {
		all = append(all, r)
	}
	return all
}
