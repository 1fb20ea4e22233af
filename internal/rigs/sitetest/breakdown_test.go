//go:build slow

package sitetest

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

func toilFn(ctx context.Context, d time.Duration) (bool, error) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return true, nil
}

// toilAtLastFn fails in its first two attempts.
func toilAtLastFn(ctx context.Context, d time.Duration) (bool, error) {
	time.Sleep(d)
	if raygo.Info(ctx).Attempt < 2 {
		return false, errors.New("not yet")
	}
	return true, nil
}

func toilInTurnFn(ctx context.Context, calls int) (done bool, err error) {
	for i := 0; i < calls && err == nil; i++ {
		done, err = raygo.Get(ctx, toil.Remote(ctx, time.Second))
	}
	return done, err
}

func toilAfterFn(ctx context.Context, _ bool) (bool, error) { return toilFn(ctx, time.Second) }

func makeBlockFn(_ context.Context, size int) ([]byte, error) { return make([]byte, size), nil }

func readBlockFn(_ context.Context, b []byte) (int, error) { return len(b), nil }

var (
	toil       = raygo.Func1(toilFn)
	toilInTurn = raygo.Func1(toilInTurnFn)
	toilAfter  = raygo.Func1(toilAfterFn)
	toilAtLast = raygo.Func1(toilAtLastFn, raygo.RetryExceptions(true))
	makeBlock  = raygo.Func1(makeBlockFn)
	readBlock  = raygo.Func1(readBlockFn)
)

// explained returns a job's row with its breakdown, as a peer that is not its owner gives it.
func (s *site) explained(job string) ipc.JobRow {
	s.T.Helper()
	var rows ipc.Rows[ipc.JobRow]
	s.ask("third", ipc.Query{Op: ipc.QueryJobs, Filters: []string{"job_id=" + job}, Detail: true}, &rows)
	if len(rows.Rows) != 1 || rows.Rows[0].Breakdown == nil {
		s.T.Fatalf("job %s has no breakdown: %+v", job, rows)
	}
	return rows.Rows[0]
}

// toilTogether runs a task for each number of seconds.
func (s *site) toilTogether(ctx context.Context, seconds ...time.Duration) {
	var refs []raygo.Ref[bool]
	for _, n := range seconds {
		refs = append(refs, toil.Remote(ctx, n*time.Second))
	}
	_, err := raygo.GetAll(ctx, refs)
	s.check(err)
}

func TestABreakdownNamesTheLargestCause(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.found("second", "third")
		check := func(cause, words string, cpuSeconds float64, program func(context.Context)) ipc.JobRow {
			s.T.Helper()
			ctx, session := s.mustSession("first")
			program(ctx)
			during := s.explained(session.JobID())
			s.check(session.Close())
			time.Sleep(5 * time.Second)
			after := s.explained(session.JobID())
			for _, row := range []ipc.JobRow{during, after} {
				b := row.Breakdown
				if b.Largest != cause || !strings.Contains(b.Finding, words) || len(b.Missing) > 0 {
					s.T.Errorf("%s: want %s and %q, got %+v", row.State, cause, words, b)
				}
				if cpuSeconds > 0 && math.Abs(row.CPUSeconds/cpuSeconds-1) > 0.05 {
					s.T.Errorf("%s: %.2f CPU seconds, want %.0f", words, row.CPUSeconds, cpuSeconds)
				}
			}
			return after
		}
		healthy := check(ipc.CauseRunning, "toilFn", 30, func(ctx context.Context) {
			s.toilTogether(ctx, slices.Repeat([]time.Duration{1}, 30)...)
		})
		check(ipc.CauseIdle, "straggler", 28, func(ctx context.Context) {
			s.toilTogether(ctx, 1, 1, 1, 1, 1, 20, 1, 1, 1)
		})
		check(ipc.CauseIdle, "get in a loop", 10, func(ctx context.Context) {
			for range 10 {
				s.toilTogether(ctx, 1)
			}
		})
		check(ipc.CauseIdle, "get in a loop", 0, func(ctx context.Context) {
			got(ctx, s, toilInTurn.Options(s.onlyAt("second")).Remote(ctx, 10))
		})
		check(ipc.CauseIdle, "get in a loop", 0, func(ctx context.Context) {
			for range 5 {
				got(ctx, s, toilAfter.RemoteArgs(ctx, toil.Remote(ctx, time.Second)))
			}
		})
		check(ipc.CauseIdle, "too few tasks were ready", 0, func(ctx context.Context) {
			got(ctx, s, toilAtLast.Remote(ctx, 3*time.Second))
		})
		check(ipc.CauseIdle, "too few tasks were ready", 0, func(ctx context.Context) {
			chain := toil.Remote(ctx, time.Second)
			for range 10 {
				chain = toilAfter.RemoteArgs(ctx, chain)
			}
			got(ctx, s, chain)
		})
		check(ipc.CauseQueue, "toilFn", 0, func(ctx context.Context) {
			var refs []raygo.Ref[bool]
			for range 10 {
				refs = append(refs, toil.Options(raygo.MaxConcurrentCalls(1)).Remote(ctx, time.Second))
			}
			_, err := raygo.GetAll(ctx, refs)
			s.check(err)
		})
		check(ipc.CauseIdle, "no tasks", 0, func(ctx context.Context) {
			s.toilTogether(ctx, 1)
			time.Sleep(10 * time.Second)
		})
		s.SetLink("second", "third", hosts.Link{Bandwidth: 1 << 20})
		check(ipc.CauseFetching, s.id("second")[46:]+"), for ", 0, func(ctx context.Context) {
			block := makeBlock.Options(s.onlyAt("second")).Remote(ctx, 4<<20)
			got(ctx, s, readBlock.Options(s.onlyAt("third")).RemoteArgs(ctx, block))
		})

		s.exit["second"]()
		time.Sleep(time.Minute)
		if kept := s.explained(healthy.JobID); kept.CPUSeconds != healthy.CPUSeconds {
			s.T.Errorf("without one of its executors the job is %+v, and was %+v", kept, healthy)
		}

		s.exit["first"]() // so that the timeline has one part
		time.Sleep(time.Minute)
		var trace ipc.Timeline
		s.ask("third", ipc.Query{Op: ipc.QueryTimeline}, &trace)
		isSlowTransfer := func(e ipc.TraceEvent) bool { return e.Cat == "transfer" && e.Dur > 3e6 }
		if !slices.ContainsFunc(trace.Events, isSlowTransfer) {
			s.T.Error("the timeline lacks the transfer")
		}
	})
}

func TestAJobThatWaitsNamesWhoHoldsTheCPUs(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.found("second", "third")
		busy, holder := s.mustSession("first")
		for range 3 {
			defer raygo.Release(toil.Remote(busy, time.Hour))
		}
		time.Sleep(5 * time.Second)
		ctx, waiter := s.mustSession("second")
		ref := toil.Remote(ctx, time.Second)
		time.Sleep(5 * time.Second)
		row := s.explained(waiter.JobID())
		w := row.Waiting
		if w == nil || w.Deadlock || len(w.Holders) != 1 || w.Holders[0].JobID != holder.JobID() ||
			w.Holders[0].Holds["CPU"] != 3 || row.State != ipc.JobRunning || row.Breakdown.Largest != ipc.CauseQueue {
			s.T.Errorf("the job is %s with %+v and %+v", row.State, w, row.Breakdown)
		}
		if w := s.explained(holder.JobID()).Waiting; w != nil {
			s.T.Errorf("the job that runs waits: %+v", w)
		}
		s.check(holder.Close())
		got(ctx, s, ref)
		if w := s.explained(waiter.JobID()).Waiting; w != nil {
			s.T.Errorf("the job still waits: %+v", w)
		}
	})
}

func TestObjectsAreListedWhereTheyAre(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.found("second")
		ctx, _ := s.mustSession("first")
		for range 10 { // more than its store holds
			defer raygo.Release(makeBlock.Options(s.onlyAt("second")).Remote(ctx, 8<<20))
		}
		time.Sleep(10 * time.Second)
		count := func(state string) int {
			var rows ipc.Rows[ipc.ObjectRow]
			filters := []string{"peer_id=" + s.id("second"), "state=" + state}
			s.ask("first", ipc.Query{Op: ipc.QueryObjects, Filters: filters}, &rows)
			return rows.Total
		}
		if spilled, inMemory := count("SPILLED"), count("IN_MEMORY"); spilled < 2 || spilled+inMemory != 10 {
			s.T.Errorf("their maker is listed with %d on disk and %d in memory", spilled, inMemory)
		}
	})
}
