//go:build slow

package sitetest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// jobRow returns what a peer lists of a job.
func (s *site) jobRow(at, job string) ipc.JobRow {
	s.T.Helper()
	var jobs ipc.Rows[ipc.JobRow]
	s.ask(at, ipc.Query{Op: ipc.QueryJobs, Filters: []string{"job_id=" + job}}, &jobs)
	if len(jobs.Rows) != 1 {
		s.T.Fatalf("%s lists job %s as %+v", at, job, jobs.Rows)
	}
	return jobs.Rows[0]
}

func TestADrainHandsOverWhileItsTasksRun(t *testing.T) {
	for name, c := range map[string]struct{ detached, inGroup bool }{
		"a detached job":      {detached: true},
		"a tied job":          {},
		"an actor in a group": {detached: true, inGroup: true},
	} {
		t.Run(name, func(t *testing.T) {
			runSite(t, hosts.Config{}, func(s *site) {
				s.start("first", node.Config{ClusterKeyFile: s.key, CPUs: 2, DrainTimeout: time.Hour})
				init := []raygo.InitOption{inShop}
				if c.detached {
					init = append(init, raygo.Detached())
				}
				ctx, session := s.mustSession("first", init...)
				class := newSavedTally
				if c.inGroup {
					class = class.Options(s.inNewGroup(ctx))
				}
				a := class.Remote(ctx)
				got(ctx, s, savedTallyNext.Remote(ctx, a))
				long := whereAfter.Options(raygo.MaxRetries(0)).Remote(ctx, 90*time.Second)
				s.peer("b")
				s.peer("c")
				s.whole()

				first := s.running["first"]
				drained := make(chan error, 1)
				go func() { drained <- first.Drain(s.T.Context()) }()
				time.Sleep(5 * time.Second)
				if s.jobRow("b", session.JobID()).PeerID == s.id("first") {
					t.Error("the peer that drains still owns its job")
				}
				soon, cancel := context.WithTimeout(ctx, 10*time.Second)
				defer cancel()
				if n := got(soon, s, savedTallyNext.Remote(ctx, a)); n != 2 {
					t.Errorf("the actor counts %d, want 2", n)
				}
				if len(drained) > 0 {
					t.Error("the drain has not waited for the task")
				}
				if at := got(ctx, s, long); at != s.id("first") {
					t.Errorf("the task ran again, at %s", at)
				}
				s.check(<-drained)
			})
		})
	}
}

// inNewGroup returns the option to run in a new placement group of one CPU.
func (s *site) inNewGroup(ctx context.Context) raygo.Option {
	g, err := raygo.GroupSpec{Bundles: []raygo.Bundle{{"CPU": 1}}}.Reserve(ctx)
	s.check(err)
	return raygo.InGroup(g, 0)
}

func TestADrainOutlastsItsTimeoutForTheLastCopyOfTheDirectory(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second")
		ctx, earlier := s.mustSession("second", inShop)
		s.makeTally(ctx, "second") // A directory that was never used is not waited for.
		s.check(earlier.Close())
		time.Sleep(time.Second)
		s.Crash("first")
		time.Sleep(2 * time.Minute)
		for _, name := range []string{"heir", "silent"} {
			s.start(name, node.Config{ClusterKeyFile: s.key, Bootstrap: []string{s.addr("second")}})
		}
		time.Sleep(10 * time.Second)
		s.Crash("silent") // It might have a newer copy, so the directory goes on only once it is given up.
		s.ask("second", ipc.Query{Op: ipc.QueryRecover, ID: ipc.RecoverNames}, new([]ipc.WaitingJob))

		s.check(s.running["second"].Drain(s.T.Context()))
		s.exit["second"]()
		ctx, _ = s.mustSession("heir", inShop)
		s.makeTally(ctx, "heir")
	})
}

func countLaterFn(ctx context.Context, d time.Duration) (byte, error) {
	time.Sleep(d)
	a, err := raygo.GetActor[*savedTally](ctx, "saved")
	if err != nil {
		return 0, err
	}
	return raygo.Get(ctx, savedTallyNext.Remote(ctx, a))
}

var countLater = raygo.Func1(countLaterFn, raygo.MaxRetries(0))

func TestATaskReachesAnotherJobsActorWhileItsPeerDrains(t *testing.T) {
	for _, others := range [][]string{{"b"}, {"b", "c", "d", "e"}} {
		t.Run(fmt.Sprint(1+len(others), " peers"), func(t *testing.T) {
			runSite(t, hosts.Config{}, func(s *site) {
				s.cluster(others...)
				s.leaveSavedTally()
				at := others[len(others)-1]
				ctx, _ := s.mustSession(at, inShop)
				here := raygo.Strategy(raygo.NodeAffinity(s.id(at), false))
				ref := countLater.Options(here).Remote(ctx, 10*time.Second)
				time.Sleep(5 * time.Second)
				s.check(s.running[at].Drain(s.T.Context()))
				if n := got(ctx, s, ref); n != 2 {
					t.Errorf("the actor counts %d, want 2", n)
				}
			})
		})
	}
}
