package bench

import (
	"context"
	"errors"

	raygo "github.com/raygo/raygo/sdk"
)

// detachedWorkloads measure what a job pays for outliving its peers. All three peers that keep its
// log share this machine's CPUs, so the followers' work is in the figures too.
func detachedWorkloads() []workload {
	const beside = "the same in a job that is not detached"
	return []workload{
		{
			name: "detached_task_sync", what: "one call of a detached job and Get of its result", unit: "µs",
			beside: beside, run: jobCalls(micros, 1, raygo.Detached()), floor: jobCalls(micros, 1),
		},
		{
			name: "detached_tasks_async", what: "calls of a detached job with 2,000 in flight", unit: "tasks/s",
			higher: true, target: target{ratio: 0.85},
			beside: beside, run: jobCalls(rate, 2000, raygo.Detached()), floor: jobCalls(rate, 2000),
		},
	}
}

// jobCalls times calls in a new job that is started with opts, with up to window in flight. timed is rate or micros,
// and so decides the unit.
func jobCalls(timed func(int, func() error) (float64, error), window int, opts ...raygo.InitOption) sample {
	return func(ctx context.Context, st *stage) (_ float64, err error) {
		w, err := st.world(ctx, 2)
		if err != nil {
			return 0, err
		}
		at := []raygo.InitOption{raygo.Address(w.fleet.Peers()[0].Address), raygo.LogToDriver(false)}
		job, s, err := raygo.Init(ctx, append(at, opts...)...)
		if err != nil {
			return 0, err
		}
		defer func() { err = errors.Join(err, s.EndJob(ctx)) }()
		if err := errors.Join((&world{ctx: job, peers: w.peers}).warm(), warm(job)); err != nil {
			return 0, err
		}
		n := st.size(1000, 100) * min(window, 50)
		return timed(n, func() error { return taskCalls(job, n, window) })
	}
}
