package drill

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/model"
	raygo "github.com/raygo/raygo/sdk"
)

// The uses that restrict where and when the scheduler may start work.

// callLimit is how many calls of limited may run at once in the job.
const callLimit = 2

var errSick = errors.New("the mount of this machine is stale")

var (
	readMount  = raygo.Func2(readMountFn, light, spread, raygo.RetryExceptions(true))
	limited    = raygo.Func1(limitedFn, light, spread, raygo.MaxConcurrentCalls(callLimit))
	newReplica = raygo.Actor0(newReplicaFn, raygo.Env(map[string]string{model.PerPeerVariable: "1 replicas"}))
	serve      = raygo.Method1((*replica).serve)
)

func readMountFn(ctx context.Context, p Program, n int) (int, error) {
	if raygo.Info(ctx).Peer == p.Sick {
		return 0, errSick
	}
	return squareFn(ctx, p, n)
}

// useSickHost runs tasks that fail at once at one peer. Their retries have to find the others.
func useSickHost(ctx context.Context, p Program) (call, error) {
	return func(round int) answer { return get(ctx, readMount.Remote(ctx, p, round)) }, nil
}

// A stay is a time for which a task or an actor has counted against a limit. Stays with the same Scope share the limit.
type stay struct {
	Scope    string
	From, To int64 // Unix nanoseconds
}

func limitedFn(ctx context.Context, p Program) (stay, error) {
	from := time.Now().UnixNano()
	err := sleep(ctx, p.Pace/2)
	return stay{"the job", from, time.Now().UnixNano()}, err
}

func useCallLimit(ctx context.Context, p Program) (call, error) {
	return exceeding(ctx, callLimit, func() raygo.Ref[stay] { return limited.Remote(ctx, p) }), nil
}

// replica is an actor of which each peer may run only one, as under Serve's max_replicas_per_node.
type replica struct{ started time.Time }

func newReplicaFn(context.Context) (*replica, error) { return &replica{time.Now()}, nil }

func (r *replica) serve(ctx context.Context, p Program) (stay, error) {
	err := sleep(ctx, p.Pace/4)
	return stay{"peer " + raygo.Info(ctx).Peer, r.started.UnixNano(), time.Now().UnixNano()}, err
}

// usePeerLimit starts replicas that all prefer the host, and end after one call.
func usePeerLimit(ctx context.Context, p Program) (call, error) {
	return exceeding(ctx, 1, func() raygo.Ref[stay] {
		a := newReplica.Options(p.atHost(), raygo.MaxRestarts(p.Retries)).Remote(ctx)
		defer raygo.Release(a)
		return serve.Options(raygo.MaxRetries(p.Retries)).Remote(ctx, a, p)
	}), nil
}

// exceeding asks in each round for one stay more than a limit allows, and fails if too many stays overlap. It sees
// only the attempts whose results count: one on an unreachable peer may run on beside its retry.
func exceeding(ctx context.Context, limit int, ask func() raygo.Ref[stay]) call {
	var all []stay
	return func(int) answer {
		var refs []raygo.Ref[stay]
		for range limit + 1 {
			refs = append(refs, ask())
		}
		return func() (any, error) {
			stays, err := raygo.GetAll(ctx, refs)
			if err != nil {
				return nil, err
			}
			all = append(all, stays...)
			return len(stays), checkOverlap(all, limit)
		}
	}
}

func checkOverlap(stays []stay, limit int) error {
	for _, s := range stays {
		running := 0
		for _, other := range stays {
			if other.Scope == s.Scope && other.From <= s.From && s.From < other.To {
				running++
			}
		}
		if running > limit {
			return fmt.Errorf("%d ran at once in %s, and the limit is %d", running, s.Scope, limit)
		}
	}
	return nil
}
