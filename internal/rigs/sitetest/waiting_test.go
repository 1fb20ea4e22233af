//go:build slow

package sitetest

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

func TestAnActorKeepsItsStateWhileThePeersWithItsLogAreOff(t *testing.T) {
	for name, off := range map[string][]string{
		"the other of two":        {"first"},
		"all three that have one": {"first", "b", "c"},
	} {
		t.Run(name, func(t *testing.T) {
			runSite(t, hosts.Config{}, func(s *site) {
				s.cluster(off[1:]...)
				ctx, creator := s.mustSession("first", inShop, raygo.Detached())
				time.Sleep(5 * time.Second)
				s.peer("healthy")
				s.whole()
				s.makeTally(ctx, "healthy", raygo.KeepAlive(), raygo.MaxRestarts(-1))
				s.check(creator.Close())
				time.Sleep(10 * time.Second)
				s.Partition(off)
				for _, name := range off {
					s.Crash(name)
				}
				time.Sleep(4 * time.Minute)
				s.Heal()
				for _, name := range off {
					s.peer(name)
				}
				s.whole()
				time.Sleep(10 * time.Second)
				ctx, a := s.findTally("healthy")
				s.counts(ctx, a, 2)
			})
		})
	}
}

func TestAProgramThatSleptTooLongIsToldSoWhenItWakes(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("b", "c")
		s.laptop("laptop")
		ctx, _ := s.mustSession("laptop")
		ref := pause.Remote(ctx, time.Hour)
		time.Sleep(10 * time.Second)
		s.Partition([]string{"laptop"})
		time.Sleep(85 * time.Second)
		s.Heal()
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		_, err := raygo.Get(ctx, ref)
		if err == nil || !strings.Contains(err.Error(), "this machine was unreachable") {
			t.Errorf("the program is told: %v", err)
		}
	})
}

func TestALaptopGetsItsCopyOfALogBack(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.start("first", node.Config{ClusterKeyFile: s.key, Transient: true, CPUs: -1})
		for _, name := range []string{"b", "c", "d"} {
			s.peer(name)
		}
		s.whole()
		_, session := s.mustSession("b", raygo.Detached())
		time.Sleep(5 * time.Second)
		wantCopy := func(want bool) {
			followers := s.jobRow("b", session.JobID()).Followers
			if len(followers) != 2 || slices.Contains(followers, s.id("first")) != want {
				t.Fatalf("the followers are %v; should the laptop %s be one: %t", followers, s.id("first"), want)
			}
		}
		s.outOfReach("first", 0, func() {
			time.Sleep(30 * time.Second)
			wantCopy(false)
		})
		wantCopy(true)
	})
}
