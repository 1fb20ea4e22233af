// Command montecarlo estimates π from random points. Its tasks share a scarce resource, and some
// fail and are retried. The answer is still the same every time.
//
//	go run ./sdk/examples/montecarlo
package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"time"

	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/sdk/p2p"
)

// Sample needs one of two licences, a custom resource. So at most two of its tasks run at a time,
// however many cores there are. It is retried up to five times after errBusy, with growing pauses.
// Worker crashes are retried too, and counted separately.
var Sample = raygo.Func1(sample,
	raygo.NumCPUs(0.1),
	raygo.Resource("licence", 1),
	raygo.RetryOn(errBusy),
	raygo.MaxRetries(5),
	raygo.RetryBackoff(5*time.Millisecond, 100*time.Millisecond),
)

// errBusy stands for what fails now and then: a service, a network, a licence
// server.
var errBusy = raygo.RegisterSentinel("montecarlo.errBusy", errors.New("the licence server is busy"))

// Count is the outcome of one task.
type Count struct {
	Inside, Points int64
	Attempt        int // the one that succeeded; 0 is the first
}

// sample counts how many of n random points fall inside the circle. The seed is an argument, so a
// retry returns the same answer.
func sample(ctx context.Context, seed uint64) (Count, error) {
	const n int64 = 250_000
	attempt := raygo.Info(ctx).Attempt
	switch {
	case seed%5 == 0 && attempt < 2:
		return Count{}, fmt.Errorf("seed %d: %w", seed, errBusy)
	case seed == 7 && attempt == 0:
		os.Exit(3) // a crash: it takes this worker down, and nothing else
	}
	rng := rand.New(rand.NewPCG(seed, 0))
	c := Count{Points: n, Attempt: attempt}
	for i := range n {
		x, y := rng.Float64(), rng.Float64()
		if x*x+y*y < 1 {
			c.Inside++
		}
		if i%100_000 == 0 {
			raygo.Progress(ctx, i, n)
		}
	}
	return c, nil
}

func main() {
	// An embedded peer declares its resources here. For a shared one, run raygo-peer --resources
	// licence=2.
	raygo.Main(run, p2p.Embedded(p2p.Config{Resources: map[string]float64{"licence": 2}}))
}

func run(ctx context.Context) error {
	total, err := raygo.ClusterResources(ctx)
	if err != nil {
		return err
	}
	fmt.Printf("licences: %g\n", total["licence"])

	seeds := make([]uint64, 40)
	for i := range seeds {
		seeds[i] = uint64(i + 1)
	}
	sum, again := Count{}, 0
	for r, err := range raygo.Each(ctx, Sample.Remote, seeds, raygo.ShowProgress("sampling")) {
		if err != nil {
			return err
		}
		sum.Inside += r.Value.Inside
		sum.Points += r.Value.Points
		if r.Value.Attempt > 0 {
			again++
		}
	}
	pi := 4 * float64(sum.Inside) / float64(sum.Points)
	fmt.Printf("π is about %.4f, after %d points; off by %.4f\n", pi, sum.Points, math.Abs(pi-math.Pi))
	fmt.Printf("%d of %d tasks were tried again\n", again, len(seeds))
	return nil
}
