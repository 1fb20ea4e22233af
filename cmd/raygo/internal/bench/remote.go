package bench

import (
	"context"
	"fmt"

	raygo "github.com/raygo/raygo/sdk"
)

// clusterWorkloads returns the workloads for up to the given number of peers. They are ordered by
// size, so that each cluster is started once.
func clusterWorkloads(peers int, o *Options) []workload {
	two := []workload{
		{
			name: "remote_task_sync", what: "one call bound to a peer elsewhere and Get of its result, one at a time",
			unit: "µs", target: target{ratio: 3}, beside: "echo of the same bytes over a bare libp2p stream",
			run: remoteSync, floor: streamSync,
		},
		remoteRate(2),
		ownerOfActors(2),
	}
	if o.Quick {
		two = append(two, transfer(16<<20, 0))
	} else {
		two = append(two, transfer(64<<20, 0), transfer(1<<30, 3))
	}
	two = append(two, joinWorkload(), failoverWorkload())
	two = append(two, detachedWorkloads()...)
	all := append(two, broadcast(2, o)...)
	if peers >= 4 {
		all = append(append(all, remoteRate(4), grainWorkload("metg_4_peers", 4, 200)), broadcast(4, o)...)
	}
	if peers >= 8 {
		all = append(all, broadcast(8, o)...)
	}
	return all
}

// remoteSync calls a function on one peer while the driver is at another.
func remoteSync(ctx context.Context, st *stage) (float64, error) {
	w, err := st.world(ctx, 2)
	if err != nil {
		return 0, err
	}
	n, m := st.size(2000, 300), newMessage(0)
	f := returnFunc.Options(on(w.peers[0]))
	return micros(n, func() error {
		for i := range n {
			m.Count = int64(i)
			if got, err := raygo.Get(w.ctx, f.Remote(w.ctx, m)); err != nil || got.Count != int64(i) {
				return wrong(err)
			}
		}
		return nil
	})
}

// streamSync is the floor of remoteSync: the microseconds of one round trip over a bare libp2p stream.
func streamSync(ctx context.Context, st *stage) (float64, error) {
	s, err := st.bare(ctx)
	if err != nil {
		return 0, err
	}
	n := st.size(4000, 1000)
	return micros(n, func() error { return s.echo(ctx, n, 1) })
}

// remoteRate measures one driver's tasks per second on n remote peers.
func remoteRate(n int) workload {
	const window = 2000
	return workload{
		name: fmt.Sprintf("remote_tasks_%d_peers", n), what: "calls with 2,000 in flight, all run by peers elsewhere",
		unit: "tasks/s", higher: true,
		beside: "pipelined echo over a bare libp2p stream",
		run: func(ctx context.Context, st *stage) (float64, error) {
			w, err := st.world(ctx, n)
			if err != nil {
				return 0, err
			}
			k := st.size(30_000, 4000)
			return rate(k, func() error { return taskCalls(w.ctx, k, window) })
		},
		floor: func(ctx context.Context, st *stage) (float64, error) {
			s, err := st.bare(ctx)
			if err != nil {
				return 0, err
			}
			k := st.size(100_000, 20_000)
			return rate(k, func() error { return s.echo(ctx, k, window) })
		},
	}
}

// transfer measures moving an argument of size bytes from the driver's peer to a task on another peer. most caps the
// number of runs, unless it is 0.
func transfer(size, most int) workload {
	return workload{
		name: "transfer_" + mib(size), what: "an argument on one peer, fetched by a task on another",
		unit: "GB/s", higher: true, most: most, target: target{ratio: 0.9},
		beside: "copy of as much over a plain TLS socket",
		run: func(ctx context.Context, st *stage) (float64, error) {
			w, err := st.world(ctx, 2)
			if err != nil {
				return 0, err
			}
			ref, err := raygo.Put(w.ctx, uniqueBytes(size))
			if err != nil {
				return 0, err
			}
			defer raygo.Release(ref)
			return gbPerSecond(size, func() error {
				got, err := raygo.Get(w.ctx, sizeFunc.Options(on(w.peers[0])).RemoteArgs(w.ctx, raygo.AsView(ref)))
				if err != nil || got != size {
					return wrong(err)
				}
				return nil
			})
		},
		floor: func(ctx context.Context, st *stage) (float64, error) { return st.bareCopy(ctx, size) },
	}
}

// sizeFunc is a task that does not read its argument, so that only the transfer is timed.
var sizeFunc = raygo.Func1(sizeOf)

func sizeOf(_ context.Context, b raygo.View[byte]) (int, error) { return len(b), nil }

// gbPerSecond times do, which moves size bytes, and returns GB/s.
func gbPerSecond(size int, do func() error) (float64, error) {
	r, err := rate(size, do)
	return r / 1e9, err
}
