//go:build slow

package faults

import (
	"context"
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/testmode"
	raygo "github.com/raygo/raygo/sdk"
)

func TestMain(m *testing.M) {
	if os.Getenv("RAYGO_WORKER_FD") != "" {
		_, _, err := raygo.Init(context.Background())
		panic(err) // a worker's Init does not return
	}
	testmode.MostlyWaits()
	os.Exit(m.Run())
}

var (
	square     = raygo.Func1(squareFn)
	whereAfter = raygo.Func1(whereAfterFn)
	seeded     = raygo.Func1(seededFn)
	whereBlob  = raygo.Func1(whereBlobFn)
	farBlobs   = raygo.Gen1(farBlobsFn)
	link       = raygo.Func1(linkFn)
	logRun     = raygo.Func2(logRunFn)
	addAll     = raygo.Func1(addAllFn)
)

func squareFn(_ context.Context, x int) (int, error) { return x * x, nil }

// whereAfterFn is the peer it ran on, after a while.
func whereAfterFn(ctx context.Context, d time.Duration) (string, error) {
	_, err := childOfFn(ctx, d)
	return raygo.Info(ctx).Peer, err
}

// seededSize is too large for a message, so such a value lies in a store.
const seededSize = 3 << 19

// seededFn returns bytes that depend on the seed alone.
func seededFn(_ context.Context, seed int) ([]byte, error) {
	b := make([]byte, seededSize)
	_, err := rand.NewChaCha8([32]byte{byte(seed)}).Read(b)
	return b, err
}

func whereBlobFn(ctx context.Context, b []byte) (string, error) {
	return fmt.Sprint(raygo.Info(ctx).Peer, " ", len(b)), nil
}

// farBlobsFn yields n large values.
func farBlobsFn(ctx context.Context, n int) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for i := range n {
			if !yield(seededFn(ctx, i)) {
				return
			}
		}
	}
}

// linkFn is the next of a chain of large values.
func linkFn(_ context.Context, b []byte) ([]byte, error) {
	out := make([]byte, len(b))
	for i := range b {
		out[i] = b[i] + 1
	}
	return out, nil
}

// logRunFn notes in a file that it ran. Its first attempt takes a while.
func logRunFn(ctx context.Context, path string, d time.Duration) (string, error) {
	f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o666)
	if err != nil {
		return "", err
	}
	fmt.Fprintln(f, raygo.Info(ctx).Peer)
	if err := f.Close(); err != nil {
		return "", err
	}
	if raygo.Info(ctx).Attempt > 0 {
		d = 0
	}
	return whereAfterFn(ctx, d)
}

func addAllFn(_ context.Context, xs []int) (int, error) {
	sum := 1
	for _, x := range xs {
		sum += x
	}
	return sum, nil
}
