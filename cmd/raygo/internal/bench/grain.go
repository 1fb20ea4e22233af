package bench

import (
	"context"
	"fmt"
	"math"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

// The minimum effective task granularity, METG(50%), is the yardstick of Task Bench (Slaughter et
// al., SC 2020). Tasks are made shorter until only half of the CPUs' time goes into their work.
// The figure is the time that one task then takes of a CPU, overhead included: twice its work.
// Full efficiency is a bare loop on all CPUs, timed before each trial. The tasks here do not
// depend on each other.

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

// grainWorkload measures METG on the given number of remote peers. With 0 it uses the driver's peer. aim is the target,
// in microseconds.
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

// efficiencyOf returns a function that measures the efficiency of the session in ctx, which has cpus CPUs. each is
// roughly how much work a trial gives every CPU. It is less if the tasks are very short.
func efficiencyOf(ctx context.Context, cpus int, each time.Duration) efficiency {
	return func(work float64) (float64, error) {
		perMicro := peak(ctx, cpus, each/2)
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

// peak is how many rounds one CPU spins in a microsecond while all of them do. That is less than for
// one alone where CPUs share a core, and it changes by the second on a shared machine.
func peak(ctx context.Context, cpus int, each time.Duration) float64 {
	const step = 50_000
	var rounds atomic.Int64
	var spinners sync.WaitGroup
	start := time.Now()
	for range cpus {
		spinners.Go(func() {
			for time.Since(start) < each {
				_, _ = spin(ctx, step)
				rounds.Add(step)
			}
		})
	}
	spinners.Wait()
	return float64(max(rounds.Load(), step)) / float64(cpus) / float64(time.Since(start).Microseconds())
}

// longestGrain is the work of a task, in microseconds, at which the search gives up.
const longestGrain = 8192

// halfEfficiency returns METG in microseconds. It doubles the work per task until the efficiency reaches one half, and
// interpolates between the last two trials. On a machine that is so busy that none reaches it, the result is
// longestGrain.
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
