package bench

import (
	"context"
	"strconv"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

// batchSize is how many calls a batch has, as in Ray's suite.
const batchSize = 1000

// callWorkloads measure the latency and the throughput of one driver's tasks on a single peer.
func callWorkloads() []workload {
	return []workload{
		{
			name: "single_client_tasks_sync", what: "one call and Get of its result, one at a time", unit: "µs",
			target: target{ratio: 2}, beside: "echo, one at a time",
			run: syncCalls, floor: syncEcho, ops: func(st *stage) int { return st.size(4000, 1000) },
		},
		asyncWorkload("single_client_tasks_async_1000", 1000),
		asyncWorkload("single_client_tasks_async_10000", 10_000),
		grainWorkload("metg", 0, 50),
		{
			name: "task_events", what: "calls with 10,000 in flight, with task events",
			unit: "tasks/s", higher: true, target: target{ratio: 0.95}, beside: "the same with EnableTaskEvents(false)",
			run: eventCalls(returnFunc), floor: eventCalls(returnFunc.Options(raygo.EnableTaskEvents(false))),
		},
		{
			name: "tasks_and_get_batch", what: "1,000 calls, then GetAll", unit: "batches/s", higher: true,
			target: target{ratio: 0.4}, beside: "echo of 1,000 at once",
			run: batchCalls, floor: batchEcho, ops: func(st *stage) int { return batchSize * st.size(40, 8) },
		},
	}
}

// asyncWorkload measures tasks per second, with up to window in flight.
func asyncWorkload(name string, window int) workload {
	return workload{
		name: name, what: "calls with " + strconv.Itoa(window) + " in flight", unit: "tasks/s", higher: true,
		target: target{ratio: 0.4}, beside: "pipelined echo", ops: asyncCalls,
		run: func(ctx context.Context, st *stage) (float64, error) {
			ctx, err := st.driver(ctx)
			if err != nil {
				return 0, err
			}
			n := asyncCalls(st)
			return rate(n, func() error { return taskCalls(ctx, n, window) })
		},
		floor: func(_ context.Context, st *stage) (float64, error) {
			if err := st.startEcho(); err != nil {
				return 0, err
			}
			n := st.size(100_000, 20_000)
			return rate(n, func() error { return st.client.calls(n, window) })
		},
	}
}

// eventCalls measures calls of f per second, to compare them with and without task events. It uses long runs, because
// the cost of events is smaller than the noise of short ones.
func eventCalls(f *raygo.Task1[Message, Message]) sample {
	return func(ctx context.Context, st *stage) (float64, error) {
		ctx, err := st.driver(ctx)
		if err != nil {
			return 0, err
		}
		n := st.size(300_000, 12_000)
		return rate(n, func() error { return callsOf(ctx, f, n, 10_000) })
	}
}

// asyncCalls returns how many calls one run of an asynchronous workload makes.
func asyncCalls(st *stage) int { return st.size(60_000, 12_000) }

// rate times do, which does n operations, and returns operations per second.
func rate(n int, do func() error) (float64, error) {
	start := time.Now()
	err := do()
	return float64(n) / time.Since(start).Seconds(), err
}

// micros is like rate, but returns microseconds per operation.
func micros(n int, do func() error) (float64, error) {
	r, err := rate(n, do)
	return 1e6 / r, err
}

// taskCalls makes n calls, with up to window in flight.
func taskCalls(ctx context.Context, n, window int) error { return callsOf(ctx, returnFunc, n, window) }

func callsOf(ctx context.Context, f *raygo.Task1[Message, Message], n, window int) error {
	return inFlight(ctx, n, window, func(m Message) raygo.Ref[Message] { return f.Remote(ctx, m) })
}

// inFlight makes n calls that return their argument, with up to window in flight, and checks the results.
func inFlight(ctx context.Context, n, window int, call func(Message) raygo.Ref[Message]) error {
	ring := make([]raygo.Ref[Message], window)
	m := newMessage(0)
	for i := range n + window {
		at := i % window
		if i >= window && i-window < n {
			got, err := raygo.Get(ctx, ring[at])
			if err != nil {
				return err
			}
			if got.Count != int64(i-window) {
				return errWrong
			}
		}
		if i < n {
			m.Count = int64(i)
			ring[at] = call(m)
		}
	}
	return nil
}

// syncCalls returns the microseconds that a call and the Get of its result take, one at a time.
func syncCalls(ctx context.Context, st *stage) (float64, error) {
	ctx, err := st.driver(ctx)
	if err != nil {
		return 0, err
	}
	n := st.size(4000, 1000)
	return micros(n, func() error { return taskCalls(ctx, n, 1) })
}

// syncEcho is the floor of syncCalls.
func syncEcho(_ context.Context, st *stage) (float64, error) {
	if err := st.startEcho(); err != nil {
		return 0, err
	}
	n := st.size(4000, 1000)
	return micros(n, func() error { return st.client.calls(n, 1) })
}

// batchCalls returns how many batches of calls per second are submitted and then awaited as a whole.
func batchCalls(ctx context.Context, st *stage) (float64, error) {
	ctx, err := st.driver(ctx)
	if err != nil {
		return 0, err
	}
	n := st.size(40, 8)
	return rate(n, func() error {
		refs := make([]raygo.Ref[Message], batchSize)
		m := newMessage(0)
		for range n {
			for i := range refs {
				m.Count = int64(i)
				refs[i] = returnFunc.Remote(ctx, m)
			}
			got, err := raygo.GetAll(ctx, refs)
			if err != nil {
				return err
			}
			if got[batchSize-1].Count != batchSize-1 {
				return errWrong
			}
		}
		return nil
	})
}

// batchEcho is the floor of batchCalls.
func batchEcho(_ context.Context, st *stage) (float64, error) {
	if err := st.startEcho(); err != nil {
		return 0, err
	}
	n := st.size(80, 8)
	return rate(n, func() error {
		for range n {
			if err := st.client.calls(batchSize, batchSize); err != nil {
				return err
			}
		}
		return nil
	})
}
