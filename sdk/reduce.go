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
	var merges []Ref[T]
	for len(refs) > reduceFanIn {
		level := len(merges)
		for group := range slices.Chunk(refs, reduceFanIn) {
			merges = append(merges, merge.RemoteArgs(ctx, All(group)))
		}
		refs = merges[level:]
	}
	root := merge.RemoteArgs(ctx, All(refs))
	watchProgress(ctx, append(merges, root), func(merged Ref[T]) {
		if merged.h != root.h {
			Release(merged) // The task that reads it keeps it for as long as necessary.
		}
	})
	return root
}
