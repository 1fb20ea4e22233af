// Command randomprogram checks that random programs give the same values with raygo as without it. Tests in
// internal/rigs/behaviours run it on real peers.
//
// A program draws values, sends each along a random path of calls, and reads it in a random way. Every call returns
// what it was given, so the sequential result is the value that was drawn.
package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"

	raygo "github.com/raygo/raygo/sdk"
)

func main() {
	seed := flag.Uint64("seed", 0, "what decides the program")
	steps := flag.Int("steps", 20, "how many batches of values it sends")
	job := flag.String("job", "", `"namespaced" or "detached"; any other job needs no option`)
	flag.Parse()
	var options []raygo.InitOption
	switch *job {
	case "namespaced":
		options = append(options, raygo.Namespace("random"))
	case "detached":
		options = append(options, raygo.Detached())
	}
	raygo.Main(func(ctx context.Context) error { return run(ctx, *seed, *steps) }, options...)
}

func run(ctx context.Context, seed uint64, steps int) error {
	for step := range steps {
		d := draw{rand.New(rand.NewPCG(seed, uint64(step)))}
		specs := d.batch(step == steps-1)
		if err := oneOf(d, kinds...).check(ctx, d, specs); err != nil {
			return fmt.Errorf("seed %d, step %d: %w", seed, step, err)
		}
	}
	if err := checkKeys(ctx, seed); err != nil {
		return fmt.Errorf("seed %d: %w", seed, err)
	}
	fmt.Println("all values are right")
	return nil
}
