package drill

import (
	"context"
	"slices"

	raygo "github.com/raygo/raygo/sdk"
)

// The uses of the SDK's helpers: Shuffle, Reduce, Each, Pool and Shared.

var (
	splitRows = raygo.Func2(splitRowsFn, light, spread)
	sumRows   = raygo.Func2(sumRowsFn, light, spread)
	concat    = raygo.Func1(concatFn, light)
)

// splitRowsFn splits the numbers from first on into pieces that go through the object store.
func splitRowsFn(_ context.Context, first int64, n int) ([][]int64, error) {
	rows := make([]int64, n*mediumSize/8)
	for i := range rows {
		rows[i] = first + int64(i)
	}
	return raygo.SplitByKey(rows, n, func(row int64) int64 { return row })
}

func sumRowsFn(ctx context.Context, p Program, pieces [][]int64) ([]int64, error) {
	var sum int64
	for _, row := range slices.Concat(pieces...) {
		sum += row
	}
	return []int64{sum}, sleep(ctx, p.Pace/4)
}

func concatFn(_ context.Context, sums [][]int64) ([]int64, error) { return slices.Concat(sums...), nil }

// useShuffle reads in each round what the round before has shuffled, so that a fault finds pieces
// that nobody has read.
func useShuffle(ctx context.Context, p Program) (call, error) {
	var partitions []raygo.Partition[[]int64]
	return func(round int) answer {
		var sums []raygo.Ref[[]int64]
		for _, partition := range partitions {
			sums = append(sums, sumRows.RemoteArgs(ctx, raygo.Val(p), partition))
		}
		partitions = raygo.Shuffle(ctx, splitRows, []int64{0, int64(round)}, 2)
		return get(ctx, raygo.Reduce(ctx, concat, sums))
	}, nil
}

var doubleIt = raygo.Method2((*counter).double)

func (*counter) double(ctx context.Context, p Program, n int) (int, error) {
	return 2 * n, sleep(ctx, p.Pace/4)
}

// usePool maps more inputs over a pool than it has actors.
func usePool(ctx context.Context, p Program) (call, error) {
	pool, err := raygo.NewPool(ctx, 2, func(ctx context.Context) raygo.Actor[*counter] { return p.counter(ctx) })
	double := func(ctx context.Context, n int) raygo.Ref[int] {
		return doubleIt.Options(raygo.MaxRetries(p.Retries)).On(pool)(ctx, p, n)
	}
	return func(round int) answer {
		return func() (any, error) {
			var doubles []int
			for r, err := range raygo.Each(ctx, double, []int{round, round + 1, round + 2}) {
				if err != nil {
					return nil, err
				}
				doubles = append(doubles, r.Value)
			}
			return doubles, nil
		}
	}, err
}

var (
	makeTable = raygo.Func0(makeTableFn, light, spread)
	lookUp    = raygo.Func3(lookUpFn, light, spread)
)

func makeTableFn(context.Context) (map[int][]byte, error) {
	table := map[int][]byte{}
	for round := range rounds {
		table[round] = make([]byte, largeSize/rounds+round)
	}
	return table, nil
}

func lookUpFn(ctx context.Context, p Program, table raygo.Shared[map[int][]byte], round int) (int, error) {
	return len(table.Value[round]), sleep(ctx, p.Pace)
}

// useSharedValue has every round read one table, which a worker may have decoded before a fault.
func useSharedValue(ctx context.Context, p Program) (call, error) {
	table := raygo.AsShared(makeTable.Remote(ctx))
	return func(round int) answer {
		return get(ctx, lookUp.RemoteArgs(ctx, raygo.Val(p), table, raygo.Val(round)))
	}, nil
}
