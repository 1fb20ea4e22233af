//go:build slow

package sitetest

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/testmode"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

var (
	fullMesh  = flag.Int("full-mesh", 0, "the FullMesh of peers that set none; 2 lets small clusters have idle links")
	manyPeers = flag.Int("many", 12, "the peers of the tests of large clusters")
)

var whereAfter = raygo.Func1(whereAfterFn)

func whereAfterFn(ctx context.Context, d time.Duration) (string, error) {
	_, err := pauseFn(ctx, d)
	return raygo.Info(ctx).Peer, err
}

// runLarge runs f at a site whose peers p0, p1 and so on are more than a full mesh, and have come to rest.
func runLarge(t *testing.T, f func(s *site)) {
	runSite(t, hosts.Config{Link: hosts.Link{Latency: time.Millisecond}}, func(s *site) {
		s.startLarge()
		f(s)
	})
}

func (s *site) startLarge() {
	for i := range *manyPeers {
		s.start(fmt.Sprint("p", i), s.large())
		time.Sleep(100 * time.Millisecond)
	}
	s.allMeet()
	s.rest()
}

// large is the configuration of one more peer of runLarge.
func (s *site) large() node.Config {
	cfg := node.Config{ClusterKeyFile: s.key, FullMesh: max(*fullMesh, 4)}
	if len(s.running) > 0 {
		cfg.Bootstrap = []string{s.addr("p0")}
	}
	return cfg
}

// neighbours is how many a peer of runLarge has at most.
func (s *site) neighbours() int { return 2 * min(s.large().FullMesh/4, 8) }

// rest waits until only neighbours are connected.
func (s *site) rest() {
	s.T.Helper()
	s.restBut(0)
}

// restBut is rest where so many other links may be in use.
func (s *site) restBut(inUse int) {
	s.T.Helper()
	s.Eventually("only neighbours are connected", 4*time.Minute, func() bool {
		time.Sleep(5 * time.Second)
		return s.connections() <= len(s.running)*s.neighbours()/2+inUse
	})
}

// allMeet waits until each peer has as many links as there are others, and returns how long that took.
func (s *site) allMeet() time.Duration {
	s.T.Helper()
	return s.Eventually("each peer has a link to all others", time.Minute, func() bool {
		time.Sleep(250 * time.Millisecond)
		return s.allLink(len(s.running) - 1)
	})
}

// handshakes counts the connections that all machines together have ever made.
func (s *site) handshakes() (n int) {
	for _, name := range s.Names() {
		n += s.Connections(name)
	}
	return n / 2
}

// connections counts the links that have a connection, by what the peers say of themselves.
func (s *site) connections() (n int) {
	for _, name := range s.names() {
		var row ipc.NodeRow
		s.ask(name, ipc.Query{Op: ipc.QueryResources}, &row)
		n += len(row.Links)
	}
	return n / 2
}

func (s *site) allLink(others int) bool {
	return !slices.ContainsFunc(s.names(), func(name string) bool { return len(s.running[name].Linked()) != others })
}

func TestTheHalvesOfALargeClusterFindEachOther(t *testing.T) {
	partAndHeal(t, 90*time.Second) // After that time only the search dials the other side.
}

// A peer lists the dead for ten minutes.
func TestHalvesThatNoLongerListEachOtherFindEachOther(t *testing.T) {
	testmode.OnlyLong(t)
	partAndHeal(t, 12*time.Minute)
}

// These partitions end while rumours are under way, and hit peers that hearsay has just revived.
func TestALargeClusterHealsAfterEachOfSeveralPartitions(t *testing.T) {
	testmode.OnlyLong(t)
	runLarge(t, func(s *site) {
		for i, seconds := range []int{12, 35, 20, 70, 28, 160} {
			side := s.names()[i : i+len(s.running)/(2+i%3)]
			s.Partition(side)
			time.Sleep(time.Duration(seconds) * time.Second)
			s.Heal()
			t.Logf("%d peers were apart for %d s, and all is whole again after %s", len(side), seconds, s.allMeet())
			time.Sleep(10 * time.Second)
		}
	})
}

// partAndHeal splits a large cluster in two, until some time after the halves have given each other up.
func partAndHeal(t *testing.T, apart time.Duration) {
	runLarge(t, func(s *site) {
		n := len(s.running)
		s.Partition(s.names()[:n/2])
		took := s.Eventually("the halves have given each other up", 5*time.Minute, func() bool {
			time.Sleep(time.Second)
			return !slices.ContainsFunc(s.names(), func(name string) bool {
				return len(s.running[name].Linked()) >= n-n/2
			})
		})
		time.Sleep(apart)
		before := s.handshakes()
		s.Heal()
		t.Logf("apart after %s, whole again after %s", took, s.allMeet())
		t.Logf("%d pairs were apart, and %d connections were made", n/2*(n-n/2), s.handshakes()-before)
	})
}

func TestARevocationReachesEveryPeer(t *testing.T) {
	runLarge(t, func(s *site) {
		s.ask("p1", ipc.Query{Op: ipc.QueryRevoke, ID: s.id("p2")}, &ipc.Revoked{})
		others := slices.DeleteFunc(s.names(), func(name string) bool { return name == "p2" })
		s.whole(others...)
		s.whole("p2")
		for _, name := range others {
			var rows []ipc.NodeRow
			s.ask(name, ipc.Query{Op: ipc.QueryPresence, Filters: []string{s.id("p2")}}, &rows)
			if len(rows) != 1 || rows[0].State != "EXPELLED" {
				t.Errorf("%s lists the expelled peer as %+v", name, rows)
			}
		}
	})
}

// No member visits a holder of the key by itself here, because its certificate is far from its end.
func TestARenewalReachesPeersWithIdleLinks(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.start("p0", s.large())
		token := s.token("p0", day)
		for i := 1; i < *manyPeers; i++ {
			cfg := s.by(token, "p0")
			cfg.FullMesh = s.large().FullMesh
			s.start(fmt.Sprint("p", i), cfg)
		}
		s.allMeet()
		s.rest()

		// A key with a longer lifetime for certificates has something to give to every member.
		cfg := s.large()
		cfg.CertificateTTL = 300 * day
		s.start("holder", cfg)
		s.allMeet()
		s.rest()
		var rows ipc.Rows[ipc.MemberRow]
		s.ask("holder", ipc.Query{Op: ipc.QueryRenew}, &rows)
		if len(rows.Rows) != len(s.running) {
			t.Errorf("%d of %d members are listed", len(rows.Rows), len(s.running))
		}
		for _, row := range rows.Rows {
			if row.PeerID != s.id("p0") && time.Until(row.Until) < 299*day { // p0 has the key, and renews itself.
				t.Errorf("the membership of %s ends on %s", row.PeerID, row.Until)
			}
		}
		s.rest()
	})
}

func TestTheProvidersWordReachesPeersThatAreNoNeighbours(t *testing.T) {
	testmode.OnlyLong(t)
	runLarge(t, func(s *site) {
		s.Kill("p2")
		s.allMeet()
		s.rest()
		s.check(s.provide("p1", "p2"))
		time.Sleep(5 * time.Second)
		for _, name := range s.names() {
			var rows []ipc.NodeRow
			s.ask(name, ipc.Query{Op: ipc.QueryPresence, Filters: []string{s.id("p2")}}, &rows)
			if len(rows) != 1 || rows[0].Proof != "provider" {
				t.Errorf("%s lists the peer whose machine has ended as %+v", name, rows)
			}
		}
	})
}

func TestALongJobKeepsOnlyTheLinksThatItUses(t *testing.T) {
	testmode.OnlyLong(t)
	runLarge(t, func(s *site) {
		ctx, _ := s.mustSession("p0")
		s.usesEveryPeer(ctx, len(s.running))
		s.rest()
		host := s.idleLinksAt("p0")[0]
		there := raygo.Strategy(raygo.NodeAffinity(s.id(host), false))
		a := newTally.Options(there, raygo.NumCPUs(0)).Remote(ctx)
		s.counts(ctx, a, 1)
		time.Sleep(2 * time.Minute)
		s.restBut(1)
		if slices.Contains(s.idleLinksAt("p0"), host) {
			t.Error("the link to the actor's peer rests")
		}
		s.usesEveryPeer(ctx, len(s.running))
		s.counts(ctx, a, 2)
	})
}

func TestStatusSaysWhenNeighboursDisagree(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.noRelays = true
		s.startLarge()
		isFar := func(name string) bool { return name == "p1" || slices.Contains(s.idleLinksAt("p1"), name) }
		neighbour := slices.DeleteFunc(s.names(), isFar)[0]
		s.SetLink("p1", neighbour, hosts.Link{Latency: time.Hour})
		time.Sleep(time.Minute)
		s.warns("p1", "peers disagree", s.id(neighbour), "[p1]")
	})
}

// The cut peer has the job open, and nothing of it. Its owner ends their idle link on a rumour, and then the job.
func TestAnIdleExecutorThatWasCutOffLearnsOfTheJobsEnd(t *testing.T) {
	testmode.OnlyLong(t)
	runLarge(t, func(s *site) {
		ctx, session := s.mustSession("p0")
		s.usesEveryPeer(ctx, len(s.running))
		s.rest()
		far := s.idleLinksAt("p0")[0]
		s.Partition([]string{far})
		s.Eventually("the owner has no link to it", time.Minute, func() bool {
			return !slices.Contains(s.linkedTo(far), "p0")
		})
		s.check(session.Close())
		s.Heal()
		s.whole()
		time.Sleep(10 * time.Second)
		if jobs := s.running[far].Account().Jobs; jobs > 0 {
			t.Errorf("%d jobs are still open there", jobs)
		}
	})
}
