package raygo

import (
	"context"
	"fmt"

	"github.com/raygo/raygo/internal/model"
)

// Partition is one output of [Shuffle]. It has one piece from each input, in the order of the
// inputs. As an argument of RemoteArgs it arrives as a []P.
type Partition[P any] []Ref[P]

func (p Partition[P]) argOf([]P)   {}
func (p Partition[P]) add(c *call) { All(p).add(c) }

// Shuffle redistributes data into n partitions, for a group-by or a join. It calls split(input, n)
// for each input. split returns n pieces, usually from [SplitByKey], and partition i consists of
// piece i of each call. Two shuffles with the same n put equal keys into the same partition:
//
//	orders := raygo.Shuffle(ctx, ReadOrders, orderFiles, n)
//	customers := raygo.Shuffle(ctx, ReadCustomers, customerFiles, n)
//	for i := range n {
//		joined = append(joined, Join.RemoteArgs(ctx, orders[i], customers[i]))
//	}
//
// Shuffle does not wait. If a call of split fails, the tasks that read the partitions fail with its
// error. A piece that is lost with its peer is computed again, so split must be deterministic.
//
// There are len(inputs) × n pieces, each an object, and a partition must fit in a worker's memory.
// Shuffle panics unless n is from 1 to 100,000.
func Shuffle[A, P any](ctx context.Context, split *Task2[A, int, []P], inputs []A, n int) []Partition[P] {
	split = split.Options(NumReturns(n))
	return shuffle(ctx, inputs, n, func(input A) Ref[[]P] { return split.Remote(ctx, input, n) })
}

// ShuffleRefs is [Shuffle] for inputs that are in the cluster already, such as the results of [Map].
func ShuffleRefs[A, P any](ctx context.Context, split *Task2[A, int, []P], inputs []Ref[A], n int) []Partition[P] {
	split = split.Options(NumReturns(n))
	return shuffle(ctx, inputs, n, func(input Ref[A]) Ref[[]P] { return split.RemoteArgs(ctx, input, Val(n)) })
}

func shuffle[A, P any](ctx context.Context, inputs []A, n int, split func(A) Ref[[]P]) []Partition[P] {
	if n < 1 || n > model.MaxReturns { // Without a partition, there is no ref to carry an error.
		panic(fmt.Sprintf("raygo: %s: shuffle into %d partitions: want 1 to %d", callerLine(), n, model.MaxReturns))
	}
	partitions := make([]Partition[P], n)
	for _, input := range inputs {
		whole := split(input)
		for i, piece := range partsOf(whole.h, n) {
			partitions[i] = append(partitions[i], Ref[P]{h: piece})
		}
		Release(whole) // so that each piece can be freed on its own
	}
	watchProgress(ctx, partitions[n-1], func(Ref[P]) {})
	return partitions
}

// SplitByKey divides rows into n pieces by a hash of their keys, and keeps their order within each
// piece. Equal keys go to the same piece in every process and on every platform.
//
// A key is a number, a string, a bool, a time.Time, or an array or a struct of those. A pointer or
// a channel is an error, because its address means nothing in another process.
func SplitByKey[T any, K comparable](rows []T, n int, key func(T) K) ([][]T, error) {
	if n < 1 || n > model.MaxReturns {
		return nil, fmt.Errorf("split into %d pieces: want 1 to %d", n, model.MaxReturns)
	}
	hash := keyHasher[K]()
	targets, sizes := make([]uint32, len(rows)), make([]int, n)
	for i, row := range rows {
		sum, err := hash(key(row))
		if err != nil {
			return nil, fmt.Errorf("split by key: row %d: %w", i, err)
		}
		targets[i] = uint32(sum % uint64(n))
		sizes[targets[i]]++
	}
	pieces := make([][]T, n)
	for i, size := range sizes {
		pieces[i] = make([]T, 0, size)
	}
	for i, target := range targets {
		pieces[target] = append(pieces[target], rows[i])
	}
	return pieces, nil
}
