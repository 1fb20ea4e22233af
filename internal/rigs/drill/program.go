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

// Namespace is the option that gives all programs of a drill the same namespace for actors' names.
var Namespace = raygo.Namespace("drill")

// A Program is what a drill runs. It is a value, so that it can be submitted.
type Program struct {
	Journal Journal
	// Uses names the features that the program calls in each round. They are keys of uses.
	Uses []string
	// Pace is the time between two rounds, and about the length of a task.
	Pace time.Duration
	// Host is the ID of the peer that is preferred for its actors, its stream and its tasks without
	// retries.
	Host string
	// Runner is the ID of the peer that a simulated cluster prefers for the program itself, if that is submitted.
	Runner string
	// Sick is the ID of the peer at which the tasks of "sick-host" fail, or "" if there is only one peer.
	Sick string
	// Retries is how often its actors may restart and their calls be retried. It also limits the
	// restarts of the program itself, if that is submitted.
	Retries int
	// Archive is the CID of an archive that only one server has at first, if the program uses archives.
	Archive string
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

// collect waits for the answers of one use in the order of their rounds, and notes each in the
// journal.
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
