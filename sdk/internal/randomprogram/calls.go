package main

import (
	"context"
	"iter"
	"os"

	raygo "github.com/raygo/raygo/sdk"
)

// calls has the remote functions for values of one type.
type calls[T any] struct {
	produce *raygo.Task2[[]spec, bool, []T]
	items   *raygo.Generator2[[]spec, bool, T]
	echo    *raygo.Task2[T, bool, T]
	echoAll *raygo.Task1[[]T, []T]
	fetch   *raygo.Task1[[]raygo.Ref[T], []T]
	peek    *raygo.Task1[raygo.Shared[T], T]
	newBox  *raygo.Constructor1[*box[T], T]
	swap    *raygo.ActorMethod1[*box[T], T, T]
}

// kinds has a type for each encoding. An instance of a generic function cannot be registered in generic code.
var kinds = []interface {
	check(context.Context, draw, []spec) error
}{
	calls[string]{
		raygo.Func2(produce[string]), raygo.Gen2(items[string]), raygo.Func2(echo[string]),
		raygo.Func1(echoAll[string]), raygo.Func1(fetch[string]), raygo.Func1(peek[string]),
		raygo.Actor1(newBox[string]), raygo.Method1(swap[string]),
	},
	calls[[]float64]{
		raygo.Func2(produce[[]float64]), raygo.Gen2(items[[]float64]), raygo.Func2(echo[[]float64]),
		raygo.Func1(echoAll[[]float64]), raygo.Func1(fetch[[]float64]), raygo.Func1(peek[[]float64]),
		raygo.Actor1(newBox[[]float64]), raygo.Method1(swap[[]float64]),
	},
	calls[map[int][]byte]{
		raygo.Func2(produce[map[int][]byte]), raygo.Gen2(items[map[int][]byte]), raygo.Func2(echo[map[int][]byte]),
		raygo.Func1(echoAll[map[int][]byte]), raygo.Func1(fetch[map[int][]byte]), raygo.Func1(peek[map[int][]byte]),
		raygo.Actor1(newBox[map[int][]byte]), raygo.Method1(swap[map[int][]byte]),
	},
	calls[record]{
		raygo.Func2(produce[record]), raygo.Gen2(items[record]), raygo.Func2(echo[record]),
		raygo.Func1(echoAll[record]), raygo.Func1(fetch[record]), raygo.Func1(peek[record]),
		raygo.Actor1(newBox[record]), raygo.Method1(swap[record]),
	},
	calls[envelope]{
		raygo.Func2(produce[envelope]), raygo.Gen2(items[envelope]), raygo.Func2(echo[envelope]),
		raygo.Func1(echoAll[envelope]), raygo.Func1(fetch[envelope]), raygo.Func1(peek[envelope]),
		raygo.Actor1(newBox[envelope]), raygo.Method1(swap[envelope]),
	},
}

// crashIf ends the worker in a task's first attempt.
func crashIf(ctx context.Context, crashes bool) {
	if crashes && raygo.Info(ctx).Attempt == 0 {
		os.Exit(1)
	}
}

func valuesOf[T any](specs []spec) []T {
	values := make([]T, len(specs))
	for i, s := range specs {
		values[i] = valueOf[T](s)
	}
	return values
}

func produce[T any](ctx context.Context, specs []spec, crashes bool) ([]T, error) {
	crashIf(ctx, crashes)
	return valuesOf[T](specs), nil
}

func items[T any](ctx context.Context, specs []spec, crashes bool) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for i, s := range specs {
			if !yield(valueOf[T](s), nil) {
				return
			}
			crashIf(ctx, crashes && i == len(specs)/2)
		}
	}
}

func echo[T any](ctx context.Context, v T, crashes bool) (T, error) {
	crashIf(ctx, crashes)
	return v, nil
}

func echoAll[T any](_ context.Context, values []T) ([]T, error) { return values, nil }
func fetch[T any](ctx context.Context, refs []raygo.Ref[T]) ([]T, error) {
	return raygo.GetAll(ctx, refs)
}
func peek[T any](_ context.Context, v raygo.Shared[T]) (T, error) { return v.Value, nil }

type box[T any] struct{ held T }

func newBox[T any](_ context.Context, v T) (*box[T], error) { return &box[T]{v}, nil }

func swap[T any](b *box[T], _ context.Context, v T) (T, error) { //nolint:revive // A method's state comes first.
	b.held, v = v, b.held
	return v, nil
}
