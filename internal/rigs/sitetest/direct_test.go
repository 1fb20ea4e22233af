//go:build slow

package sitetest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

// In these tests the job's owner is "first", a talker runs on "second", and the tally that it calls on "third".

type talker struct {
	callee raygo.Actor[*tally]
	held   []raygo.Ref[int]
}

// talked is what a talker has seen of its calls.
type talked struct {
	Calls        int
	LongestPause time.Duration
}

var (
	newTalker   = raygo.Actor0(newTalkerFn)
	talkerTalk  = raygo.Method2((*talker).talk)
	talkerBegin = raygo.Method2((*talker).begin)
	talkerAwait = raygo.Method0((*talker).await)
	talkerKill  = raygo.Method0((*talker).kill)
	talkerLend  = raygo.Method1((*talker).lend)
	talkerKeep  = raygo.Method1((*talker).keep)
	tallyDoze   = raygo.Method1((*tally).doze)
	dozer       = raygo.Func1(doze)
)

func newTalkerFn(context.Context) (*talker, error) { return &talker{}, nil }

func (*tally) doze(ctx context.Context, d time.Duration) (int, error) { return doze(ctx, d) }

func doze(ctx context.Context, d time.Duration) (int, error) {
	select {
	case <-time.After(d):
		return 7, nil
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

// talk repeats one kind of work for a while.
func (t *talker) talk(ctx context.Context, kind string, lasts time.Duration) (seen talked, err error) {
	for end := time.Now().Add(lasts); err == nil && time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		began := time.Now()
		err = t.once(ctx, kind)
		seen.Calls++
		seen.LongestPause = max(seen.LongestPause, time.Since(began))
	}
	return seen, err
}

func (t *talker) once(ctx context.Context, kind string) (err error) {
	switch kind {
	case "call":
		_, err = raygo.Get(ctx, tallyNext.Remote(ctx, t.callee))
	case "chain":
		first, _ := raygo.Put(ctx, []byte("x"))
		_, err = raygo.Get(ctx, tallyEcho.RemoteArgs(ctx, t.callee, tallyEcho.RemoteArgs(ctx, t.callee, first)))
	case "stream":
		for _, failure := range tallyItems.Remote(ctx, t.callee, 3).Refs(ctx) {
			err = errors.Join(err, failure)
		}
	case "task":
		_, err = raygo.Get(ctx, dozer.Remote(ctx, 0))
	}
	return err
}

// begin makes a call that takes a while, holds its ref, and returns that as text.
func (t *talker) begin(ctx context.Context, kind string, d time.Duration) (string, error) {
	var ref raygo.Ref[int]
	var err error
	switch kind {
	case "call":
		ref = tallyDoze.Remote(ctx, t.callee, d)
	case "task":
		ref = dozer.Remote(ctx, d)
	case "put":
		ref, err = raygo.Put(ctx, 7)
	}
	t.held = append(t.held, ref)
	return ref.ID(), err
}

func (t *talker) await(ctx context.Context) (int, error) {
	return raygo.Get(ctx, t.held[len(t.held)-1])
}

// kill reports whether a call fails that follows the kill of its actor.
func (t *talker) kill(ctx context.Context) (bool, error) {
	if err := errors.Join(t.once(ctx, "call"), raygo.Kill(ctx, t.callee)); err != nil {
		return false, err
	}
	return errors.Is(t.once(ctx, "call"), raygo.ErrActorDied), nil
}

// lend passes the only handle of its callee on.
func (t *talker) lend(ctx context.Context, to raygo.Actor[*talker]) (int, error) {
	ref := talkerKeep.Remote(ctx, to, t.callee)
	raygo.Release(raygo.Ref[*tally](t.callee), raygo.Ref[*talker](to))
	return raygo.Get(ctx, ref)
}

func (t *talker) keep(_ context.Context, a raygo.Actor[*tally]) (int, error) {
	t.callee = a
	return 0, nil
}

func (s *site) on(name string) raygo.Option {
	return raygo.Strategy(raygo.NodeAffinity(s.id(name), false))
}

// runTalk runs a test whose talker has made its first calls.
func runTalk(t *testing.T, f func(context.Context, *site, *raygo.Session, raygo.Actor[*talker])) {
	t.Helper()
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster("second", "third")
		ctx, driver := s.mustSession("first")
		callee := newTally.Options(s.on("third")).Remote(ctx)
		a := newTalker.Options(s.on("second")).Remote(ctx)
		talkerKeep.Remote(ctx, a, callee)
		_, err := raygo.Get(ctx, talkerTalk.Remote(ctx, a, "call", time.Second))
		s.check(err)
		raygo.Release(raygo.Ref[*tally](callee))
		f(ctx, s, driver, a)
	})
}

// talksThrough returns what a talker sees while the owner is cut off for a time.
func (s *site) talksThrough(ctx context.Context, a raygo.Actor[*talker], kind string, outage time.Duration) talked {
	s.T.Helper()
	ref := talkerTalk.Remote(ctx, a, kind, outage+5*time.Second)
	time.Sleep(2 * time.Second)
	s.Partition([]string{"first"}, []string{"second", "third"})
	time.Sleep(outage)
	s.Heal()
	seen, err := raygo.Get(ctx, ref)
	s.check(err)
	return seen
}

func TestWorkersDoNotPauseWhileTheOwnerIsCutOff(t *testing.T) {
	for _, kind := range []string{"call", "chain", "stream", "task"} {
		t.Run(kind, func(t *testing.T) {
			runTalk(t, func(ctx context.Context, s *site, _ *raygo.Session, a raygo.Actor[*talker]) {
				if seen := s.talksThrough(ctx, a, kind, 40*time.Second); seen.LongestPause > time.Second {
					s.T.Errorf("%+v", seen)
				}
			})
		})
	}
}

func TestAPrivateRefThatLeavesAsTextCanBeRead(t *testing.T) {
	runTalk(t, func(ctx context.Context, s *site, _ *raygo.Session, a raygo.Actor[*talker]) {
		for _, kind := range []string{"call", "task", "put"} {
			for _, d := range []time.Duration{0, 10 * time.Second} {
				id, err := raygo.Get(ctx, talkerBegin.Remote(ctx, a, kind, d))
				s.check(err)
				if n, err := raygo.Get(ctx, raygo.RefOf[int](ctx, id)); n != 7 || err != nil {
					s.T.Errorf("a %s of %s gives %d, %v", kind, d, n, err)
				}
			}
		}
	})
}

func TestAnotherProcessCancelsAPrivateCall(t *testing.T) {
	runTalk(t, func(ctx context.Context, s *site, _ *raygo.Session, a raygo.Actor[*talker]) {
		for _, kind := range []string{"call", "task"} {
			id, err := raygo.Get(ctx, talkerBegin.Remote(ctx, a, kind, time.Hour))
			s.check(err)
			time.Sleep(time.Second)
			_, err = raygo.Cancel(ctx, raygo.RefOf[int](ctx, id))
			s.check(err)
			_, err = raygo.Get(ctx, talkerAwait.Remote(ctx, a))
			s.failsWith(err, raygo.ErrTaskCancelled)
		}
	})
}

func TestADirectCallDoesNotOvertakeTheKillOfItsActor(t *testing.T) {
	runTalk(t, func(ctx context.Context, s *site, _ *raygo.Session, a raygo.Actor[*talker]) {
		if failed, err := raygo.Get(ctx, talkerKill.Remote(ctx, a)); !failed || err != nil {
			s.T.Errorf("the call has failed: %t, %v", failed, err)
		}
	})
}

func TestAHandleInADirectCallKeepsItsActorAndNoLonger(t *testing.T) {
	runTalk(t, func(ctx context.Context, s *site, _ *raygo.Session, a raygo.Actor[*talker]) {
		heir := newTalker.Options(s.on("third")).Remote(ctx)
		_, err := raygo.Get(ctx, talkerLend.Remote(ctx, a, heir))
		s.check(err)
		time.Sleep(time.Minute)
		_, err = raygo.Get(ctx, talkerTalk.Remote(ctx, heir, "call", time.Second))
		s.check(err)

		raygo.Release(raygo.Ref[*talker](heir))
		s.Eventually("the tally has ended", time.Minute, func() bool {
			var actors ipc.Rows[ipc.ActorRow]
			s.ask("first", ipc.Query{Op: ipc.QueryActors, Filters: []string{"state=ALIVE"}}, &actors)
			return !slices.ContainsFunc(actors.Rows, func(r ipc.ActorRow) bool { return r.PeerID == s.id("third") })
		})
	})
}

func TestListsAndCountsShowPrivateCalls(t *testing.T) {
	runTalk(t, func(ctx context.Context, s *site, driver *raygo.Session, a raygo.Actor[*talker]) {
		seen, err := raygo.Get(ctx, talkerTalk.Remote(ctx, a, "task", 5*time.Second))
		s.check(err)
		_, err = raygo.Get(ctx, talkerBegin.Remote(ctx, a, "task", time.Hour))
		s.check(err)
		time.Sleep(5 * time.Second)

		ofJob := []string{"job_id=" + driver.JobID()}
		var tasks ipc.Rows[ipc.TaskRow]
		s.ask("third", ipc.Query{Op: ipc.QueryTasks, Filters: ofJob, Limit: 1000}, &tasks)
		states := map[string]int{}
		for _, r := range tasks.Rows {
			if strings.HasSuffix(r.FuncName, "doze") {
				states[r.State]++
			}
		}
		if want := map[string]int{"FINISHED": seen.Calls, "RUNNING": 1}; fmt.Sprint(states) != fmt.Sprint(want) {
			s.T.Errorf("the list has %v; want %v", states, want)
		}

		var jobs ipc.Rows[ipc.JobRow]
		s.ask("third", ipc.Query{Op: ipc.QueryJobs, Filters: ofJob, Detail: true}, &jobs)
		if paths := jobs.Rows[0].Calls; paths == nil || paths.Direct < seen.Calls || len(paths.ThroughOwner) == 0 {
			s.T.Errorf("after %d private tasks, the job's calls are %+v", seen.Calls, paths)
		}
	})
}

// The majority restarts the actor. If its old incarnation still answered, two would count at once.
func TestDirectCallsStopBeforeTheirActorRestartsElsewhere(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster("second", "third")
		ctx, _ := s.mustSession("first", raygo.Detached())
		nearSecond := raygo.Strategy(raygo.NodeAffinity(s.id("second"), true))
		callee := newTally.Options(nearSecond, raygo.MaxRestarts(1)).Remote(ctx)
		s.counts(ctx, callee, 1)
		lastAnswer.Store(nil)
		pesterer.Options(s.on("second")).Remote(ctx, callee)
		time.Sleep(5 * time.Second)

		s.Partition([]string{"second"}, []string{"first", "third"})
		cut := time.Now()
		for n := 0; n != 1; time.Sleep(time.Second) {
			n, _ = raygo.Get(ctx, tallyNext.Remote(ctx, callee))
		}
		restarted := time.Now()
		time.Sleep(time.Minute)
		last := *lastAnswer.Load()
		if last.Sub(cut) < 50*time.Second || last.After(restarted.Add(-2*time.Second)) {
			s.T.Errorf("one incarnation has answered for %s, the next after %s", last.Sub(cut), restarted.Sub(cut))
		}
	})
}

// lastAnswer is when pesterer has last had an answer. No call could report that from behind the partition.
var lastAnswer atomic.Pointer[time.Time]

var pesterer = raygo.Func1(pester, raygo.MaxRetries(0))

func pester(ctx context.Context, a raygo.Actor[*tally]) (int, error) {
	for ; ; time.Sleep(100 * time.Millisecond) {
		if _, err := raygo.Get(ctx, tallyNext.Remote(ctx, a)); err != nil {
			return 0, err
		}
		lastAnswer.Store(new(time.Now()))
	}
}

func TestADetachedJobIsCancelledWhileItsOwnerMakesDirectCalls(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster("second", "third")
		ctx, driver := s.mustSession("first", raygo.Detached())
		a := newTalker.Options(s.on("first")).Remote(ctx)
		_, err := raygo.Get(ctx, talkerKeep.Remote(ctx, a, newTally.Options(s.on("third")).Remote(ctx)))
		s.check(err)
		talking := talkerTalk.Remote(ctx, a, "call", time.Hour)
		time.Sleep(5500 * time.Millisecond)
		s.ask("second", ipc.Query{Op: ipc.QueryCancel, ID: driver.JobID()}, new(ipc.CancelReport))
		if _, err := raygo.Get(ctx, talking); err == nil {
			s.T.Error("the talker has outlived its job")
		}
		s.whole()
	})
}
