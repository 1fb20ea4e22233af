package drill

import (
	"bytes"
	"context"
	"hash/crc32"

	raygo "github.com/raygo/raygo/sdk"
)

var (
	sumBoth    = raygo.Func2(sumBothFn, light, spread)
	passEquals = raygo.Func1(passEqualsFn, light)
)

func sumBothFn(_ context.Context, a, b []byte) (uint32, error) {
	return crc32.ChecksumIEEE(a) ^ crc32.ChecksumIEEE(b), nil
}

// passEqualsFn passes the same medium and large value to several calls.
func passEqualsFn(ctx context.Context, with byte) ([]uint32, error) {
	value := bytes.Repeat([]byte{with}, largeSize)
	var sums []raygo.Ref[uint32]
	for range 3 {
		sums = append(sums, sumBoth.Remote(ctx, value[:mediumSize], value))
	}
	return raygo.GetAll(ctx, sums)
}

// useEqualArguments repeats its values for several rounds, so that a fault finds a peer holding them.
func useEqualArguments(ctx context.Context, p Program) (call, error) {
	return func(round int) answer {
		return get(ctx, passEquals.Options(p.atHost()).Remote(ctx, byte(round/4)))
	}, nil
}
