//go:build slow

package sitetest

import (
	"sync"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

var sharedTally = newTally.Options(raygo.Named("tally"), raygo.KeepAlive(), raygo.GetIfExists())

// leaveTally leaves a detached actor that has counted to 1.
func (s *site) leaveTally(at string) {
	s.T.Helper()
	ctx, creator := s.mustSession(at, inShop)
	s.makeTally(ctx, at, raygo.KeepAlive(), raygo.MaxRestarts(-1))
	s.check(creator.Close())
}

func TestAPeerThatRestartsAloneMakesNoSecondActor(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		s.leaveTally("first")
		others := s.names()
		s.peer("fourth")
		s.whole()
		s.Partition([]string{"fourth"}, others)
		s.Kill("fourth")
		s.peer("fourth")
		s.Partition([]string{"fourth"}, others)
		ctx, _ := s.mustSession("fourth", inShop)
		s.failsWith(sharedTally.Remote(ctx).Err(), raygo.ErrNotKnownYet)
		s.Heal()
		s.counts(ctx, sharedTally.Remote(ctx), 2)
	})
}

func TestANameOutlivesARestartOfAllPeers(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		s.leaveTally("first")
		_, before := s.findTally("second")
		s.restartAll(day, s.names()...)
		ctx, _ := s.mustSession("third", inShop)
		if after := sharedTally.Remote(ctx); after.ID() != before.ID() {
			t.Fatalf("the name leads to %v: %v", after, after.Err())
		}
	})
}

func TestNamesDoNotWaitForAPeerThatHasNone(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		ctx, _ := s.mustSession("first", inShop)
		_, err := raygo.GetActor[*tally](ctx, "tally")
		s.failsWith(err, raygo.ErrNoActor)
		earlier, session := s.mustSession("third", inShop)
		s.makeTally(earlier, "third")
		s.check(session.Close())
		time.Sleep(time.Second)
		s.Crash("third")
		began := time.Now()
		for _, name := range []string{"fresh", "tally"} {
			s.check(newTally.Options(raygo.Named(name)).Remote(ctx).Err())
		}
		if took := time.Since(began); took > time.Second {
			t.Fatalf("two names took %s", took)
		}
	})
}

func TestANameHoldsWhileOnlyTheDirectorysLeaderLacksTheOwner(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.noRelays = true
		s.cluster("second", "third", "fourth")
		s.SetLink("first", "fourth", hosts.Link{Latency: time.Hour})
		time.Sleep(2 * time.Minute)
		_, creator := s.mustSession("fourth", inShop, raygo.Detached())
		time.Sleep(5 * time.Second)
		s.peer("late") // It has no copy of the job's log.
		time.Sleep(30 * time.Second)
		ctx, _ := s.mustSession("late", raygo.Attach(creator.JobID()))
		s.makeTally(ctx, "fourth")
		time.Sleep(5 * time.Second)
		ctx, found := s.findTally("late")
		s.counts(ctx, found, 2)
	})
}

func TestTheFollowerOfTwoGivesNamesOnceItsLeaderIsGivenUp(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second")
		founder, _ := s.mustSession("first", inShop)
		s.makeTally(founder, "first")
		ctx, _ := s.mustSession("second", inShop)
		s.Kill("first")
		s.failsWith(sharedTally.Remote(ctx).Err(), raygo.ErrNotKnownYet)
		s.warns("second", "names", s.id("first"), "raygo recover names")
		s.ask("second", ipc.Query{Op: ipc.QueryRecover, ID: ipc.RecoverNames}, new([]ipc.WaitingJob))
		s.makeTally(ctx, "second")
	})
}

func TestNoNameIsGivenThatTheDiskHasNotStored(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster()
		ctx, _ := s.mustSession("first", inShop)
		for _, name := range []string{"founds the directory", "is appended"} {
			named := newTally.Options(raygo.Named(name))
			makeRoom := s.Peer("first").Disk.Fill()
			s.failsWith(named.Remote(ctx).Err(), raygo.ErrNotKnownYet)
			s.warns("first", "name registry")
			makeRoom()
			s.check(named.Remote(ctx).Err())
		}
	})
}

func TestAShortSilenceFailsNothingAboutNames(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		s.leaveTally("first")
		caller, a := s.findTally("third")
		finder, _ := s.mustSession("second", inShop)
		claimer, _ := s.mustSession("first", inShop)
		s.Partition([]string{"first"}, []string{"second", "third"})
		var programs sync.WaitGroup
		errs := make([]error, 3)
		programs.Go(func() { _, errs[0] = raygo.Get(caller, tallyNext.Remote(caller, a)) })
		programs.Go(func() { _, errs[1] = raygo.GetActor[*tally](finder, "tally") })
		programs.Go(func() { errs[2] = newTally.Options(raygo.Named("other")).Remote(claimer).Err() })
		time.Sleep(10 * time.Second)
		here := raygo.Strategy(raygo.NodeAffinity(s.id("first"), false))
		s.counts(claimer, newTally.Options(here).Remote(claimer), 1) // It does not wait behind the claim.
		time.Sleep(40 * time.Second)
		s.Heal()
		programs.Wait()
		for _, err := range errs {
			s.check(err)
		}
		s.counts(caller, a, 3)
	})
}

func TestOnePersonsMachinesHaveOneSetOfNames(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster()
		s.start("second", s.by(s.token("first", day), "first"))
		s.whole()
		for name, user := range map[string]string{"laptop": "cluster", "guest": ""} {
			var invite ipc.Invite
			s.ask("first", ipc.Query{Op: ipc.QueryInvite, ID: "client", Filters: []string{"user=" + user}}, &invite)
			s.start(name, node.Config{Client: true, Join: invite.Text})
		}
		for i, at := range []string{"second", "first", "laptop"} {
			ctx, _ := s.mustSession(at, inShop)
			s.counts(ctx, sharedTally.Remote(ctx), i+1)
		}
		guest, _ := s.mustSession("guest", inShop)
		_, err := raygo.GetActor[*tally](guest, "tally")
		s.failsWith(err, raygo.ErrNoActor)

		ctx, a := s.findTally("laptop")
		s.check(raygo.Kill(ctx, a))
		s.counts(ctx, sharedTally.Remote(ctx), 1)
		ctx, a = s.findTally("first")
		s.counts(ctx, a, 2)
	})
}
