package drill

import (
	"bytes"
	"context"
	"hash/crc32"

	raygo "github.com/raygo/raygo/sdk"
)

var (
	cachedFill = raygo.Func2(cachedFillFn, light, spread, raygo.MemoizeVersion("1"))
	cachedSum  = raygo.Func2(cachedSumFn, light, spread, raygo.MemoizeVersion("1"))
)

func cachedFillFn(_ context.Context, kind int, _ string) ([]byte, error) {
	return bytes.Repeat([]byte{byte(kind)}, []int{1, mediumSize, largeSize}[kind]), nil
}

func cachedSumFn(_ context.Context, b []byte, add uint32) (uint32, error) {
	return crc32.ChecksumIEEE(b) + add, nil
}

// useCache repeats its calls in later rounds, so that a fault finds results on disks, and some on their way from there.
func useCache(ctx context.Context, _ Program) (call, error) {
	return func(round int) answer {
		path := []string{"", "no/such/file"}[round%2] // With a path, a worker has to confirm the result.
		return get(ctx, cachedSum.RemoteArgs(ctx, cachedFill.Remote(ctx, round%3, path), raygo.Val(uint32(round/6))))
	}, nil
}
