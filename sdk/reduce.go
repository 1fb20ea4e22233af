package raygo

import (
	"context"
	"slices"
)

// reduceFanIn is how many values one task of Reduce merges.
const reduceFanIn = 8

// Reduce merges the values of refs into one, in a tree of tasks, and returns its ref without
// waiting. No partial result passes through the caller.
//
// Each call of merge gets up to eight neighbouring values in their order, so merge must be
// associative, but need not be commutative. With no refs, merge is called once with an empty slice.
// If one of refs fails, the result fails with the same error.
func Reduce[T any](ctx context.Context, merge *Task1[[]T, T], refs []Ref[T]) Ref[T] {
	if len(refs) <= reduceFanIn {
		return merge.RemoteArgs(ctx, All(refs))
	}
	var partials []Ref[T]
	for group := range slices.Chunk(refs, reduceFanIn) {
		partials = append(partials, merge.RemoteArgs(ctx, All(group)))
	}
	root := Reduce(ctx, merge, partials)
	for _, partial := range partials {
		Release(partial) // The task that reads it keeps it for as long as necessary.
	}
	return root
}
