//go:build slow

package sitetest

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// startTold starts a peer that is given the HOST:PORT of some machines.
func (s *site) startTold(name string, of ...string) {
	s.T.Helper()
	cfg := node.Config{ClusterKeyFile: s.key}
	for _, other := range of {
		cfg.Bootstrap = append(cfg.Bootstrap, s.Peer(other).Addr().String())
	}
	s.start(name, cfg)
}

// shareTally fails the test unless programs at all peers get one new actor.
func (s *site) shareTally() {
	s.T.Helper()
	for i, at := range s.names() {
		ctx, _ := s.mustSession(at, inShop)
		s.counts(ctx, sharedTally.Remote(ctx), i+1)
	}
}

func TestPeersThatAreAllToldToJoinGetNames(t *testing.T) {
	for name, told := range map[string][2][]string{
		"one address":        {{"b"}, {"b"}},
		"one list":           {{"a", "b"}, {"a", "b"}},
		"a machine is late":  {{"a", "late"}, {"a", "late"}},
		"each has the other": {{"b"}, {"a"}},
	} {
		t.Run(name, func(t *testing.T) {
			runSite(t, hosts.Config{}, func(s *site) {
				s.startTold("a", told[0]...)
				s.startTold("b", told[1]...)
				s.shareTally()
			})
		})
	}
}

func TestNamesAreGivenAfterTheFirstPeerHasDiedWithoutUsingAny(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		time.Sleep(time.Second)
		s.Kill("first")
		s.shareTally()
	})
}

func TestAReinstalledFirstMachineRejoinsWithItsNames(t *testing.T) {
	for name, join := range map[string]func(s *site, name string){
		"by ID":      (*site).peer,
		"by address": func(s *site, name string) { s.startTold(name, "first") },
	} {
		t.Run(name, func(t *testing.T) {
			runSite(t, hosts.Config{}, func(s *site) {
				s.peer("first")
				join(s, "second")
				join(s, "third")
				s.whole()
				s.leaveTally("second")
				s.Kill("first")
				time.Sleep(100 * time.Second)
				s.check(os.RemoveAll(filepath.Join(s.dir, "first")))
				first, fresh := s.Peer("first"), s.Peer("fresh")
				first.Key, first.ID = fresh.Key, fresh.ID
				s.peer("first")
				ctx, _ := s.mustSession("first", inShop)
				s.counts(ctx, sharedTally.Remote(ctx), 2)
			})
		})
	}
}

func TestANewcomerThatIsCutOffMakesNoSecondActor(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster()
		s.leaveTally("first")
		s.Peer("new")
		s.Partition([]string{"new"}, s.names())
		s.startTold("new", "first", "new")
		ctx, _ := s.mustSession("new", inShop)
		s.failsWith(sharedTally.Remote(ctx).Err(), raygo.ErrNotKnownYet)
		s.Heal()
		s.counts(ctx, sharedTally.Remote(ctx), 2)
	})
}

func TestALaptopGivesNamesAfterAllItsMachinesHaveEnded(t *testing.T) {
	for _, machines := range [][]string{{"a"}, {"a", "b"}, {"a", "b", "c"}} {
		runSite(t, hosts.Config{}, func(s *site) {
			s.start("first", node.Config{ClusterKeyFile: s.key, Transient: true})
			for _, name := range machines {
				s.startTold(name, "first")
			}
			s.whole()
			time.Sleep(5 * time.Second)
			for _, name := range machines {
				s.Crash(name)
			}
			time.Sleep(20 * time.Second)
			s.startTold("next", "first")
			s.check(s.provide("first", machines...))
			s.shareTally()
		})
	}
}

func TestTwoClustersThatAreJoinedKeepTheirActorsUntilAPersonChooses(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		for _, name := range []string{"a", "b"} {
			s.startTold(name)
			s.leaveTally(name)
		}
		atA, a := s.findTally("a")
		atB, b := s.findTally("b")
		s.startTold("between", "a", "b")
		s.whole()
		s.failsWith(newTally.Options(raygo.Named("other")).Remote(atA).Err(), raygo.ErrNotKnownYet)
		s.counts(atA, a, 2)
		s.counts(atB, b, 2)

		warnings := s.warnings("a")
		id := regexp.MustCompile(`(\w{16}) at peers? ` + s.id("b")).FindStringSubmatch(warnings)
		if id == nil {
			t.Fatalf("the warnings are %s", warnings)
		}
		keep := func(id string) error {
			q := ipc.Query{Op: ipc.QueryRecover, ID: ipc.RecoverRegistry, Filters: []string{id}}
			return s.asked("a", q, new([]ipc.WaitingJob))
		}
		if keep("neither") == nil {
			t.Fatal("an unknown directory was kept")
		}
		s.check(keep(id[1]))
		time.Sleep(10 * time.Second)
		s.counts(atB, b, 3)
		s.counts(atA, sharedTally.Remote(atA), 4)
		if kept, _ := filepath.Glob(filepath.Join(s.dir, "a", "directory", "*", "02*.log.*")); len(kept) != 1 {
			t.Errorf("of the other directory these files are left: %v", kept)
		}
	})
}

func TestAPeerKeepsItsNamesWhenTheKeyIsPutAway(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster()
		token := s.token("first", day)
		s.start("second", s.by(token, "first"))
		s.start("third", s.by(token, "first"))
		s.whole()
		s.leaveTally("second")
		s.Kill("first")
		s.start("first", node.Config{})
		ctx, _ := s.mustSession("first", inShop)
		s.counts(ctx, sharedTally.Remote(ctx), 2)
	})
}
