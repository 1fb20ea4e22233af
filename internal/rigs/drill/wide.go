package drill

import (
	"bytes"
	"context"
	"hash/crc32"

	raygo "github.com/raygo/raygo/sdk"
)

// A wide call has so many small arguments that its owner encodes it only when the link has room.
const (
	wideCount = 140
	wideSize  = 8000
)

var (
	makeParts = raygo.Func1(makePartsFn, light, raygo.NumReturns(wideCount))
	joinParts = raygo.Func2(joinPartsFn, light, spread)
)

func makePartsFn(_ context.Context, size int) ([][]byte, error) {
	parts := make([][]byte, wideCount)
	for i := range parts {
		parts[i] = bytes.Repeat([]byte{byte(i)}, size)
	}
	return parts, nil
}

func joinPartsFn(_ context.Context, parts [][]byte, round int) (uint32, error) {
	return crc32.ChecksumIEEE(bytes.Join(parts, []byte{byte(round)})), nil
}

// useWideCalls passes the same parts to a task in every round.
func useWideCalls(ctx context.Context, _ Program) (call, error) {
	parts := raygo.Unpack(makeParts.Remote(ctx, wideSize))
	return func(round int) answer {
		return get(ctx, joinParts.RemoteArgs(ctx, raygo.All(parts), raygo.Val(round)))
	}, nil
}
