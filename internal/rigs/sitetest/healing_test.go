//go:build slow

package sitetest

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/testmode"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

var (
	longestFault = flag.Duration("longest-fault", 3*time.Minute,
		"how long one fault of TestWholeAMinuteAfterTheFaultsStop may last while peers run")
	healingSeeds  = flag.Uint64("healing-seeds", 0, "seeds of TestWholeAMinuteAfterTheFaultsStop; 0: as usual")
	longPartition = flag.Duration("long-partition", 2*time.Hour,
		"how long TestAPartitionOfDaysHeals keeps running peers apart")
)

func TestAnOutageOfMinutesHeals(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.found("a", "b", "c")
		s.Crash("first") // all know its address, so it would bring them together
		s.Partition([]string{"a"}, []string{"b"}, []string{"c"})
		time.Sleep(12 * time.Minute)
		s.warns("a", "it is alone", "[a]")
		s.Heal()
		s.whole()
		if got := s.warnings("a"); got != "" {
			s.T.Errorf("after the outage: %s", got)
		}
	})
}

// Peers that run cost CPU time for each virtual second, so days need -long-partition. The key's
// holder is gone, and a detached job has its owner on the small side.
func TestAPartitionOfDaysHeals(t *testing.T) {
	testmode.OnlyLong(t)
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.found("a", "b", "c")
		s.Crash("first")
		job := s.submit(s.mustSession("a", raygo.Detached()))
		s.Partition([]string{"a"}, []string{"b", "c"})
		time.Sleep(*longPartition)
		s.warns("a", "it is alone", "[a]")
		s.Heal()
		s.whole()
		s.check(s.read("a", job, time.Minute))
		for _, at := range s.names() {
			s.listsTruly(at, job.job)
		}
	})
}

// The key's holder is gone for good. Machines are cut off, crash, come and go, and weeks pass.
func TestWholeAMinuteAfterTheFaultsStop(t *testing.T) {
	for seed := range cmp.Or(*healingSeeds, testmode.Seeds(2)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			runSite(t, hosts.Config{Link: hosts.LAN, Seed: int64(seed)}, func(s *site) {
				servers := []string{"a", "b", "c", "d"}
				s.found(servers...)
				token := s.token("first", 90*day)
				s.Crash("first")
				r := rand.New(rand.NewPCG(seed, 1))
				for round := range 3 {
					batch := fmt.Sprint("batch", round)
					s.start(batch, s.by(token, servers[r.IntN(len(servers))]))
					s.whole()
					time.Sleep(5 * time.Second) // until it is on everybody's disk
					for range 3 {
						s.fault(r)
					}
					s.Heal()
					if s.running[batch] != nil {
						s.Crash(batch)
					}
					for _, name := range servers {
						if s.running[name] == nil {
							s.start(name, node.Config{})
						}
					}
					s.whole()
				}
			})
		})
	}
}

// fault does one bad thing, and lets time pass.
func (s *site) fault(r *rand.Rand) {
	names := s.names()
	switch kind := r.IntN(4); kind {
	case 0:
		s.Crash(names[r.IntN(len(names))])
	case 1:
		s.powerCut(time.Duration(r.Int64N(int64(9*day))), names...)
	default:
		groups := make([][]string, kind+1)
		for _, name := range names {
			g := r.IntN(len(groups))
			groups[g] = append(groups[g], name)
		}
		s.Partition(slices.DeleteFunc(groups, func(g []string) bool { return len(g) == 0 })...)
	}
	time.Sleep(time.Duration(r.Int64N(int64(*longestFault))))
}

// Each side gains a member during a partition of weeks, and loses the one whom the other side knew best.
func TestSidesThatChangedApartFindEachOther(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.found("a", "b")
		token := s.token("first", 90*day)
		time.Sleep(5 * time.Second)
		s.Peer("x")
		s.Peer("y")
		s.Partition([]string{"a", "x"}, []string{"b", "y"})
		s.powerCut(20*day, "a", "b")
		s.start("x", s.by(token, "a"))
		s.start("y", s.by(token, "b"))
		time.Sleep(2 * time.Minute)
		s.whole("a", "x")
		s.Heal()
		s.whole()
	})
}

func TestLinksWithARoundTripOfASecondComeUp(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.Link{Latency: 500 * time.Millisecond}}, func(s *site) {
		s.found("a", "b")
		for range 30 {
			time.Sleep(time.Second)
			if linked := s.running["a"].Linked(); len(linked) != 2 {
				s.T.Fatalf("a has the links %v", linked)
			}
		}
		s.start("laptop", node.Config{Client: true, ClusterKeyFile: s.key, Bootstrap: []string{s.addr("a")}})
	})
}

func TestStatusSaysWhenPeersDisagree(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.noRelays = true
		s.found("a", "b")
		s.SetLink("a", "b", hosts.Link{Latency: time.Hour})
		time.Sleep(time.Minute)
		s.warns("first", "peers disagree", s.id("b"), "[a]")
		s.warns("first", "peers disagree", s.id("a"), "[b]")
		s.warns("a", "peers disagree", s.id("b"), "[a]")
	})
}
