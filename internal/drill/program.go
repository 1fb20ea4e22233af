package drill

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

// rounds is how often a program calls each of its uses.
const rounds = 20

// Namespace is that of all programs of a drill.
var Namespace = raygo.Namespace("drill")

// A Program is what a drill runs. It is a value, so that it can be submitted.
type Program struct {
	Journal Journal
	Uses    []string
	Pace    time.Duration // between rounds, and about the length of a task
	Host    string        // the peer for its actors, and for its tasks without retries
	Retries int           // of its actors, of their calls, and of itself if it is submitted
}

// Run runs the program, in a driver or as a submitted script.
func (p Program) Run(ctx context.Context) error {
	var beating, using sync.WaitGroup
	defer beating.Wait()
	ctx, cancel := context.WithCancel(context.WithValue(ctx, copyKey{}, rand.Uint64()))
	defer cancel()
	beating.Go(func() {
		for ctx.Err() == nil {
			p.Journal.write(ctx, note{About: noteAlive, Value: raygo.Info(ctx).JobID}, nil)
			_ = sleep(ctx, p.Pace/5)
		}
	})

	calls := map[string]call{}
	for _, name := range p.Uses {
		var err error
		calls[name], err = uses[name].begin(ctx, p)
		if err != nil {
			p.Journal.write(ctx, note{About: noteEnded}, fmt.Errorf("begin to use %s: %w", name, err))
			return err
		}
	}
	p.Journal.write(ctx, note{About: noteReady}, nil)
	for name, call := range calls {
		// Calls do not wait for answers, so they go on during a fault.
		answers := make(chan answer, rounds)
		using.Go(func() {
			defer close(answers)
			for round := 0; round < rounds && sleep(ctx, p.Pace) == nil; round++ {
				answers <- call(round)
			}
		})
		using.Go(func() { p.collect(ctx, name, answers) })
	}
	using.Wait()
	p.Journal.write(ctx, note{About: noteEnded}, nil)
	return ctx.Err()
}

func (p Program) collect(ctx context.Context, use string, answers <-chan answer) {
	round := 0
	for await := range answers {
		value, err := await()
		p.Journal.write(ctx, note{About: use, Round: round, Value: fmt.Sprint(value)}, err)
		round++
	}
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}
