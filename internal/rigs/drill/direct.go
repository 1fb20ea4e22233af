package drill

import (
	"cmp"
	"context"
	"iter"

	raygo "github.com/raygo/raygo/sdk"
)

var (
	converse = raygo.Func3(converseFn, light, spread, raygo.MaxRetries(-1))
	double   = raygo.Method1((*counter).twice, raygo.MaxRetries(-1))
	spell    = raygo.GenMethod1((*counter).spell, raygo.MaxRetries(-1))
	negate   = raygo.Func1(negateFn, light)
)

func negateFn(_ context.Context, n int) (int, error) { return -n, nil }

func (*counter) twice(_ context.Context, n int) (int, error) { return 2 * n, nil }

func (*counter) spell(_ context.Context, n int) iter.Seq2[int, error] {
	return func(yield func(int, error) bool) {
		for i := range 3 {
			if !yield(n+i, nil) {
				return
			}
		}
	}
}

// converseFn does all that a task can without its job's owner: a put, a nested task, calls of an actor whose arguments
// are pending results, and a stream.
func converseFn(ctx context.Context, p Program, a raygo.Actor[*counter], round int) (int, error) {
	first, err := raygo.Put(ctx, round)
	if err != nil {
		return 0, err
	}
	doubled := double.RemoteArgs(ctx, a, negate.RemoteArgs(ctx, first))
	if err := sleep(ctx, p.Pace); err != nil {
		return 0, err
	}
	sum, err := raygo.Get(ctx, double.RemoteArgs(ctx, a, doubled))
	if err != nil {
		return 0, err
	}
	for ref, err := range spell.Remote(ctx, a, round).Refs(ctx) {
		if err != nil {
			return 0, err
		}
		n, err := raygo.Get(ctx, ref)
		if err != nil {
			return 0, err
		}
		sum += n
	}
	return sum, nil
}

// useDirectCalls has tasks at all peers call an actor at the host, which restarts as often as necessary.
func useDirectCalls(ctx context.Context, p Program) (call, error) {
	a := newCounter.Options(p.atHost(), raygo.MaxRestarts(-1)).Remote(ctx)
	_, err := raygo.Get(ctx, double.Remote(ctx, a, 0))
	return func(round int) answer { return get(ctx, converse.Remote(ctx, p, a, round)) }, cmp.Or(a.Err(), err)
}
