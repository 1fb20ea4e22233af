package drill

import (
	"bytes"
	"context"
	"hash/crc32"

	raygo "github.com/raygo/raygo/sdk"
)

var (
	cachedFill = raygo.Func1(cachedFillFn, light, spread, raygo.MemoizeVersion("1"), raygo.Inputs())
	cachedSum  = raygo.Func2(cachedSumFn, light, spread, raygo.MemoizeVersion("1"), raygo.Inputs())
)

func cachedFillFn(_ context.Context, kind int) ([]byte, error) {
	return bytes.Repeat([]byte{byte(kind)}, []int{1, mediumSize, largeSize}[kind]), nil
}

func cachedSumFn(_ context.Context, b []byte, add uint32) (uint32, error) {
	return crc32.ChecksumIEEE(b) + add, nil
}

// useCache repeats its calls in later rounds, so that a fault finds results on disks, and some on their way from there.
func useCache(ctx context.Context, _ Program) (call, error) {
	return func(round int) answer {
		fill := cachedFill
		if round%2 == 1 { // With an input, a worker has to confirm the result.
			fill = fill.Options(raygo.Inputs("no/such/file"))
		}
		return get(ctx, cachedSum.RemoteArgs(ctx, fill.Remote(ctx, round%3), raygo.Val(uint32(round/6))))
	}, nil
}
