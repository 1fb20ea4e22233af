package bench

import (
	"context"
	"fmt"
	"math"
	"runtime"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

// The minimum effective task granularity, METG(50%), is the yardstick of Task Bench (Slaughter et
// al., SC 2020). Tasks are made shorter until only half of the CPUs' time goes into their work.
// The figure is the time that one task then takes of a CPU, overhead included: twice its work.
// The tasks here do not depend on each other.

var spinFunc = raygo.Func1(spin)

// spin computes for a number of rounds. It does not watch the clock: a worker that was kept from
// its CPU would count that time as work. Inlined, it would lose its work where the result is unused.
//
//go:noinline
func spin(_ context.Context, rounds int) (int, error) {
	x := uint64(rounds) | 1
	for range rounds {
		x ^= x << 13
		x ^= x >> 7
		x ^= x << 17
	}
	return int(x & 1), nil // or the compiler would drop the work
}

// grainWorkload measures METG on the given number of remote peers. With 0 it uses the driver's
// peer.
func grainWorkload(name string, peers int, aim float64) workload {
	return workload{
		name: name, what: "the shortest task that uses the CPUs at half efficiency, overhead included", unit: "µs",
		target: target{value: aim},
		run: func(ctx context.Context, st *stage) (float64, error) {
			each := time.Duration(st.size(150, 20)) * time.Millisecond
			if peers == 0 {
				ctx, err := st.driver(ctx)
				if err != nil {
					return 0, err
				}
				return halfEfficiency(efficiencyOf(ctx, runtime.NumCPU(), each))
			}
			w, err := st.world(ctx, peers)
			if err != nil {
				return 0, err
			}
			return halfEfficiency(efficiencyOf(w.ctx, min(peers, runtime.NumCPU()), each))
		},
	}
}

// efficiency runs tasks of work microseconds each, and returns the share of CPU time spent on that
// work.
type efficiency func(work float64) (float64, error)

func efficiencyOf(ctx context.Context, cpus int, each time.Duration) efficiency {
	const trial = 500_000
	perMicro := 0.0 // rounds, of the fastest trial: the others were disturbed
	for range 10 {
		r, _ := rate(trial, func() error { _, err := spin(ctx, trial); return err })
		perMicro = max(perMicro, r/1e6)
	}
	return func(work float64) (float64, error) {
		refs := make([]raygo.Ref[int], cpus*max(int(float64(each.Microseconds())/max(work, 8)), 4))
		took, err := micros(len(refs), func() error {
			for i := range refs {
				refs[i] = spinFunc.Remote(ctx, int(work*perMicro))
			}
			_, err := raygo.GetAll(ctx, refs)
			return err
		})
		return work / (took * float64(cpus)), err
	}
}

// longestGrain is the work of a task, in microseconds, at which the search gives up.
const longestGrain = 8192

// halfEfficiency doubles the work until half is reached, and interpolates between the last two
// figures. On a machine that is so busy that no task reaches half, it returns the longest tried.
func halfEfficiency(of efficiency) (float64, error) {
	last := 0.0
	for work := 1.0; work < longestGrain; work *= 2 {
		e, err := of(work)
		if err != nil {
			return 0, fmt.Errorf("tasks of %g µs: %w", work, err)
		}
		if e >= 0.5 {
			return work * math.Exp2((0.5-last)/(e-last)), nil
		}
		last = e
	}
	return longestGrain, nil
}
