package drill

import (
	"bytes"
	"context"
	"hash/crc32"

	raygo "github.com/raygo/raygo/sdk"
)

var (
	loadBlock = raygo.Func1(loadBlockFn, light, raygo.MaxConcurrentCalls(3))
	mixBlocks = raygo.Func2(mixBlocksFn, light)
)

func loadBlockFn(_ context.Context, n int) ([]byte, error) {
	return bytes.Repeat([]byte{byte(n)}, largeSize), nil
}

func mixBlocksFn(_ context.Context, a, b []byte) ([]byte, error) {
	return bytes.Repeat([]byte{3*a[0] + b[len(b)-1]}, largeSize), nil
}

// useGraph reduces a tree of large values, and leaves the places to the scheduler. So tasks wait for their
// data, and have it prefetched. The loads have a limit of concurrent calls.
func useGraph(ctx context.Context, _ Program) (call, error) {
	return func(round int) answer {
		blocks := []raygo.Ref[[]byte]{loadBlock.Options(spread).Remote(ctx, round)}
		for i := range 3 {
			blocks = append(blocks, loadBlock.Remote(ctx, round+i+1))
		}
		for len(blocks) > 1 {
			blocks = append(blocks[2:], mixBlocks.RemoteArgs(ctx, blocks[0], blocks[1]))
		}
		return func() (any, error) {
			value, err := raygo.Get(ctx, blocks[0])
			return crc32.ChecksumIEEE(value), err
		}
	}, nil
}
