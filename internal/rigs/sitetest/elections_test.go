//go:build slow

package sitetest

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	raygo "github.com/raygo/raygo/sdk"
)

// countsWithin fails the test unless a call of the actor is answered in time.
func (s *site) countsWithin(ctx context.Context, limit time.Duration, a raygo.Actor[*tally], want int) {
	s.T.Helper()
	began := time.Now()
	s.counts(ctx, a, want)
	if took := time.Since(began); took > limit {
		s.T.Errorf("the call took %s", took)
	}
}

func TestANamedActorAnswersSoonAfterItsJobsOwnerLosesPower(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		ctx, creator := s.mustSession("first", inShop)
		s.makeTally(ctx, "second", raygo.KeepAlive())
		s.check(creator.Close())
		time.Sleep(5 * time.Second)
		ctx, a := s.findTally("third")
		before, err := raygo.Get(ctx, tallyNext.Remote(ctx, a))
		s.check(err)

		s.Crash("first")
		s.countsWithin(ctx, 10*time.Second, a, before+1)
	})
}

func TestALaptopsJobGoesOnSoonAfterItsOwnerLosesPower(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		s.laptop("laptop")
		ctx, _ := s.mustSession("laptop")
		tallies := map[string]raygo.Actor[*tally]{}
		servers := []string{"first", "second", "third"}
		for _, name := range servers {
			tallies[name] = newTally.Options(raygo.Strategy(raygo.NodeAffinity(s.id(name), false))).Remote(ctx)
			s.counts(ctx, tallies[name], 1)
		}
		time.Sleep(10 * time.Second)
		calls := map[string]int{"first": 1, "second": 1, "third": 1}
		for _, away := range servers { // One of them is the owner.
			s.Partition([]string{away}, slices.DeleteFunc(s.names(), func(name string) bool { return name == away }))
			for _, name := range servers {
				if name != away {
					calls[name]++
					s.countsWithin(ctx, 10*time.Second, tallies[name], calls[name])
				}
			}
			s.Heal()
			time.Sleep(time.Minute)
		}
		for _, a := range tallies {
			s.countsWithin(ctx, time.Second, a, 4)
		}
	})
}

func TestADeposedOwnerKeepsItsDriverAndItsActors(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		ctx, driver := s.mustSession("first", raygo.Detached())
		a := newTally.Options(raygo.Strategy(raygo.NodeAffinity(s.id("first"), false))).Remote(ctx)
		s.counts(ctx, a, 1)
		time.Sleep(time.Second)

		s.Partition([]string{"first"}, []string{"second", "third"})
		meanwhile := tallyNext.Remote(ctx, a)
		time.Sleep(10 * time.Second)
		other, _ := s.mustSession("second", raygo.Attach(driver.JobID()))
		s.countsWithin(other, 5*time.Second, newTally.Remote(other), 1)
		time.Sleep(20 * time.Second)
		s.Heal()

		if n, err := raygo.Get(ctx, meanwhile); n != 2 || err != nil {
			s.T.Errorf("the call during the outage counts %d, %v", n, err)
		}
		s.counts(ctx, a, 3)
	})
}

func TestStatusSaysThatAJobWaitsForItsOwner(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		ctx, driver := s.mustSession("first", inShop)
		s.makeTally(ctx, "second", raygo.KeepAlive())
		time.Sleep(10 * time.Second)
		s.Crash("first")
		time.Sleep(20 * time.Second)
		s.warns("third", "job "+driver.JobID()+" has no owner")
	})
}
