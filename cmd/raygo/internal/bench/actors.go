package bench

import (
	"context"
	"errors"
	"time"

	"github.com/raygo/raygo/internal/platform/meter"
	raygo "github.com/raygo/raygo/sdk"
)

// mirror is the actor that is measured. Its method does what returnFunc does.
type mirror struct{}

func newMirror(context.Context) (*mirror, error) { return &mirror{}, nil }

func (*mirror) reflect(_ context.Context, m Message) (Message, error) { return m, nil }

var (
	mirrorActor  = raygo.Actor0(newMirror)
	mirrorMethod = raygo.Method1((*mirror).reflect)
	callerFunc   = raygo.Func2(callMirror)
)

// actorWindow is how many actor calls the asynchronous workloads keep in flight.
const actorWindow = 1000

// actorWorkloads measure actors and placement groups on a single peer.
func actorWorkloads() []workload {
	const beside = "the same with tasks"
	single := func(st *stage) int { return st.size(4000, 1000) }
	return []workload{
		{
			name: "actor_calls_sync", what: "one call of an actor and Get of its result, one at a time", unit: "µs",
			target: target{ratio: 1}, beside: beside,
			run: actorCalls(micros, 1, 1, single), floor: syncCalls,
		},
		{
			name: "actor_calls_async", what: "calls of one actor with 1,000 under way", unit: "calls/s", higher: true,
			target: target{ratio: 1}, beside: beside,
			run: actorCalls(rate, 1, actorWindow, asyncCalls), floor: asyncWorkload("", actorWindow).run,
		},
		{
			name: "actor_calls_4_actors", what: "calls of four actors with 1,000 under way", unit: "calls/s",
			higher: true, target: target{ratio: 1}, beside: beside,
			run: actorCalls(rate, 4, actorWindow, asyncCalls), floor: asyncWorkload("", actorWindow).run,
		},
		{
			name: "actors_started", what: "actors made and called once, 20 at a time", unit: "actors/s", higher: true,
			run: actorsStarted,
		},
		{
			name: "actors_idle", what: "CPU time of a peer and its 1,000 idle actors", unit: "ms/s", most: 1,
			run: actorsIdle,
		},
		{
			name: "groups", what: "placement groups made, ready and removed, one at a time", unit: "groups/s",
			higher: true, run: groupsMade,
		},
	}
}

// ownerOfActors measures at what rate of calls from tasks to actors a job's owner would become the limit. On one
// machine the other processes take most of the CPUs, so the figure is calls per second of the owner's CPU time. The
// kernel counts that in ticks of 10 ms, and direct calls may need less than one, so the figure is only rough.
func ownerOfActors(peers int) workload {
	return workload{
		name: "actor_calls_owner",
		what: "direct calls for each second of the owner's CPU time, of which 10 ms are assumed at least",
		unit: "calls/s", higher: true,
		run: func(ctx context.Context, st *stage) (_ float64, err error) {
			w, err := st.world(ctx, peers)
			if err != nil {
				return 0, err
			}
			var mirrors []raygo.Actor[*mirror]
			for _, p := range w.peers {
				mirrors = append(mirrors, mirrorActor.Options(on(p)).Remote(w.ctx))
			}
			defer func() { err = errors.Join(err, killAll(w.ctx, mirrors)) }()
			if err := callsOfMirrors(w.ctx, mirrors, peers, peers); err != nil {
				return 0, err
			}
			owner, each := w.fleet.Peers()[0].PID(), st.size(30_000, 4000)
			before, err := meter.CPUTime(owner)
			if err != nil {
				return 0, err
			}
			var callers []raygo.Ref[int]
			for i, p := range w.peers {
				callers = append(callers, callerFunc.Options(on(p)).Remote(w.ctx, mirrors[(i+1)%peers], each))
			}
			if _, err := raygo.GetAll(w.ctx, callers); err != nil {
				return 0, err
			}
			after, err := meter.CPUTime(owner)
			return float64(each*peers) / max(after-before, 10*time.Millisecond).Seconds(), err
		},
	}
}

// callMirror is a task that calls an actor n times, so that the calls come from a worker instead of the driver.
func callMirror(ctx context.Context, a raygo.Actor[*mirror], n int) (int, error) {
	return n, callsOfMirrors(ctx, []raygo.Actor[*mirror]{a}, n, actorWindow)
}

// callsOfMirrors makes n calls, of each actor in turn, with up to window in flight.
func callsOfMirrors(ctx context.Context, mirrors []raygo.Actor[*mirror], n, window int) error {
	return inFlight(ctx, n, window, func(m Message) raygo.Ref[Message] {
		return mirrorMethod.Remote(ctx, mirrors[int(m.Count)%len(mirrors)], m)
	})
}

// withMirrors starts n actors, runs do when all have answered, and kills them.
func withMirrors(ctx context.Context, n int, do func([]raygo.Actor[*mirror]) error) error {
	mirrors := make([]raygo.Actor[*mirror], n)
	for i := range mirrors {
		mirrors[i] = mirrorActor.Remote(ctx)
	}
	err := callsOfMirrors(ctx, mirrors, n, n)
	if err == nil {
		err = do(mirrors)
	}
	return errors.Join(err, killAll(ctx, mirrors))
}

func killAll(ctx context.Context, mirrors []raygo.Actor[*mirror]) error {
	for _, a := range mirrors {
		if err := raygo.Kill(ctx, a); err != nil {
			return err
		}
	}
	return nil
}

// actorCalls times calls of actors that have started and are warmed up, with up to window in flight. timed is rate or
// micros, and calls returns how many calls to make.
func actorCalls(timed func(int, func() error) (float64, error), actors, window int, calls func(*stage) int) sample {
	return func(ctx context.Context, st *stage) (figure float64, err error) {
		if ctx, err = st.driver(ctx); err != nil {
			return 0, err
		}
		err = withMirrors(ctx, actors, func(mirrors []raygo.Actor[*mirror]) error {
			if err := callsOfMirrors(ctx, mirrors, 2000, 200); err != nil {
				return err
			}
			n := calls(st)
			figure, err = timed(n, func() error { return callsOfMirrors(ctx, mirrors, n, window) })
			return err
		})
		return figure, errors.Join(err, st.settle())
	}
}

// actorsStarted returns how many actors per second are created, called once and killed.
func actorsStarted(ctx context.Context, st *stage) (float64, error) {
	ctx, err := st.driver(ctx)
	if err != nil {
		return 0, err
	}
	const atOnce = 20
	rounds := st.size(5, 1)
	return rate(rounds*atOnce, func() error {
		for range rounds {
			if err := withMirrors(ctx, atOnce, func([]raygo.Actor[*mirror]) error { return nil }); err != nil {
				return err
			}
		}
		return nil
	})
}

// actorsIdle returns the milliseconds of CPU time per second that a peer and its workers use while many actors wait for
// calls.
func actorsIdle(ctx context.Context, st *stage) (figure float64, err error) {
	if ctx, err = st.driver(ctx); err != nil {
		return 0, err
	}
	err = withMirrors(ctx, st.size(1000, 20), func([]raygo.Actor[*mirror]) error {
		if err := st.settle(); err != nil {
			return err
		}
		span := time.Duration(st.size(5000, 200)) * time.Millisecond
		before := st.cpuOfPeerAndWorkers()
		time.Sleep(span)
		used := time.Duration(max(st.cpuOfPeerAndWorkers()-before, 0)) // an idle worker of tasks may have ended
		figure = 1000 * used.Seconds() / span.Seconds()
		return nil
	})
	return figure, errors.Join(err, st.settle())
}

// groupsMade returns how many placement groups per second are reserved and removed, one at a time.
func groupsMade(ctx context.Context, st *stage) (float64, error) {
	ctx, err := st.driver(ctx)
	if err != nil {
		return 0, err
	}
	n := st.size(1000, 50)
	return rate(n, func() error {
		for range n {
			g, err := raygo.Reserve(ctx, raygo.GroupPack, raygo.Bundle{"CPU": 0.5}, raygo.Bundle{"CPU": 0.5})
			if err != nil {
				return err
			}
			if err := errors.Join(g.Ready(ctx), g.Remove(ctx)); err != nil {
				return err
			}
		}
		return nil
	})
}
