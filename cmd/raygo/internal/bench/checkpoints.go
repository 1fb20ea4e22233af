package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

// slate is an actor whose state is a byte slice of a chosen size, which its checkpoints save. Each call of mark
// increments the first byte.
type slate struct{ bytes []byte }

func newSlate(_ context.Context, size int) (*slate, error) { return &slate{make([]byte, size)}, nil }

func (s *slate) mark(_ context.Context, m Message) (Message, error) {
	s.bytes[0]++
	return m, nil
}

// crashOnce kills the actor's process, unless the actor was restored from a checkpoint. The repeated call then returns
// the number of marks.
func (s *slate) crashOnce(ctx context.Context) (byte, error) {
	if !raygo.Info(ctx).Restored {
		os.Exit(1)
	}
	return s.bytes[0], nil
}

// sighting says where a slate runs, and how often it was marked.
type sighting struct {
	Peer  string
	Marks byte
}

func (s *slate) sight(ctx context.Context) (sighting, error) {
	return sighting{Peer: raygo.Info(ctx).Peer, Marks: s.bytes[0]}, nil
}

// put stores the state as an object. It moves as many bytes as a checkpoint, and so is the floor for one.
func (s *slate) put(ctx context.Context, m Message) (Message, error) {
	ref, err := raygo.Put(ctx, s.bytes)
	raygo.Release(ref)
	return m, err
}

// MarshalBinary returns the state.
func (s *slate) MarshalBinary() ([]byte, error) { return s.bytes, nil }

// UnmarshalBinary takes the state.
func (s *slate) UnmarshalBinary(b []byte) error {
	s.bytes = append([]byte(nil), b...)
	return nil
}

var (
	slateActor = raygo.Actor1(newSlate, raygo.Checkpoint(0))
	markSlate  = raygo.Method1((*slate).mark)
	putSlate   = raygo.Method1((*slate).put, raygo.ReadOnly())
	crashSlate = raygo.Method0((*slate).crashOnce)
	sightSlate = raygo.Method0((*slate).sight, raygo.ReadOnly())
)

// smallState is the size, in bytes, of the state in all workloads but checkpoint_large.
const smallState = 64

// checkpointWorkloads measure what checkpoints add to an actor's calls, and how long a restart from one takes.
func checkpointWorkloads() []workload {
	const beside = "the same without checkpoints"
	single := func(st *stage) int { return st.size(4000, 1000) }
	return []workload{
		{
			name: "checkpoint_calls_sync", what: "one call at a time, each with a checkpoint of 64 bytes", unit: "µs",
			target: target{ratio: 1.5}, beside: beside,
			run: slateCalls(micros, 1, single), floor: actorCalls(micros, 1, 1, single),
		},
		{
			name: "checkpoint_calls_async", what: "such calls with 1,000 under way", unit: "calls/s", higher: true,
			target: target{ratio: 0.5}, beside: beside,
			run: slateCalls(rate, actorWindow, asyncCalls), floor: actorCalls(rate, 1, actorWindow, asyncCalls),
		},
		{
			name: "checkpoint_large", what: "a call with a checkpoint of 256 MiB", unit: "µs",
			target: target{ratio: 2}, beside: "a call that puts as much",
			run: largeSlate(markSlate.Remote), floor: largeSlate(putSlate.Remote),
		},
		{name: "checkpoint_restart", what: "from an actor's crash to its next answer", unit: "ms", run: slateRestart},
	}
}

// withSlate starts a slate of size bytes and marks it once. It returns what measure finds, and kills the actor.
func withSlate(
	ctx context.Context, st *stage, size int, measure func(context.Context, raygo.Actor[*slate]) (float64, error),
) (float64, error) {
	ctx, err := st.driver(ctx)
	if err != nil {
		return 0, err
	}
	a := slateActor.Remote(ctx, size)
	if _, err := raygo.Get(ctx, markSlate.Remote(ctx, a, Message{})); err != nil {
		return 0, err
	}
	figure, err := measure(ctx, a)
	return figure, errors.Join(err, raygo.Kill(ctx, a), st.settle())
}

// slateCalls times calls that each take a checkpoint, with up to window in flight. timed is rate or micros, and calls
// returns how many calls to make.
func slateCalls(timed func(int, func() error) (float64, error), window int, calls func(*stage) int) sample {
	return func(ctx context.Context, st *stage) (float64, error) {
		return withSlate(ctx, st, smallState, func(ctx context.Context, a raygo.Actor[*slate]) (float64, error) {
			mark := func(m Message) raygo.Ref[Message] { return markSlate.Remote(ctx, a, m) }
			if err := inFlight(ctx, 2000, 200, mark); err != nil {
				return 0, err
			}
			return timed(calls(st), func() error { return inFlight(ctx, calls(st), window, mark) })
		})
	}
}

// largeSlate measures the microseconds per call of method, on a slate of 256 MiB.
func largeSlate(method func(context.Context, raygo.Actor[*slate], Message) raygo.Ref[Message]) sample {
	return func(ctx context.Context, st *stage) (float64, error) {
		return withSlate(ctx, st, 256<<20, func(ctx context.Context, a raygo.Actor[*slate]) (float64, error) {
			calls := st.size(4, 1)
			return micros(calls, func() error {
				return inFlight(ctx, calls, 1, func(m Message) raygo.Ref[Message] { return method(ctx, a, m) })
			})
		})
	}
}

// slateRestart returns the milliseconds from a call that crashes the actor to the restored actor's answer.
func slateRestart(ctx context.Context, st *stage) (float64, error) {
	return withSlate(ctx, st, smallState, func(ctx context.Context, a raygo.Actor[*slate]) (float64, error) {
		began := time.Now()
		marks, err := raygo.Get(ctx, crashSlate.Remote(ctx, a))
		if err == nil && marks != 1 {
			err = fmt.Errorf("the restored actor has %d marks, want 1", marks)
		}
		return 1000 * time.Since(began).Seconds(), err
	})
}

// failoverWorkload kills the peer of an actor, and times the actor's next answer.
func failoverWorkload() workload {
	return workload{
		name: "checkpoint_failover", what: "from the kill of an actor's peer to its next answer, on another peer",
		unit: "ms", most: 5, run: slateFailover,
	}
}

// slateFailover adds a peer, starts a slate on it and kills the peer. It returns the milliseconds until the actor
// answers from another peer, with its state intact.
func slateFailover(ctx context.Context, st *stage) (float64, error) {
	w, err := st.world(ctx, 2)
	if err != nil {
		return 0, err
	}
	victim, err := w.fleet.Add(ctx)
	if err != nil {
		return 0, err
	}
	defer w.fleet.Remove(victim)
	if err := w.fleet.Meet(ctx); err != nil {
		return 0, err
	}

	// The affinity is soft, so that the next incarnation may run elsewhere.
	a := slateActor.Options(raygo.Strategy(raygo.NodeAffinity(victim.ID, true))).Remote(w.ctx, smallState)
	markSlate.Remote(w.ctx, a, Message{})
	before, err := raygo.Get(w.ctx, sightSlate.Remote(w.ctx, a))
	if err != nil {
		return 0, err
	}
	if before.Peer != victim.ID {
		return 0, fmt.Errorf("the actor runs on %s, want %s", before.Peer, victim.ID)
	}

	figure, err := millis(func() error {
		if err := victim.Kill(); err != nil {
			return err
		}
		after, err := raygo.Get(w.ctx, sightSlate.Remote(w.ctx, a))
		if err != nil || after.Peer == victim.ID || after.Marks != 1 {
			return wrong(err)
		}
		return nil
	})
	return figure, errors.Join(err, raygo.Kill(w.ctx, a))
}
