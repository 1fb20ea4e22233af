package sitetest

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/node"
	"github.com/raygo/raygo/sdk/ipc"
	"github.com/raygo/raygo/simnet/hosts"
)

var (
	fullMesh  = flag.Int("full-mesh", 0, "the FullMesh of peers that set none; 2 lets small clusters rest their links")
	manyPeers = flag.Int("many", 12, "the peers of TestLinksRest")
)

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

// In a cluster beyond the full mesh, only neighbours stay connected. All peers still answer, learn of deaths, and
// find each other after a partition.
func TestLinksRest(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.Link{Latency: time.Millisecond}}, func(s *site) {
		n, cfg := *manyPeers, node.Config{ClusterKeyFile: s.key, FullMesh: max(*fullMesh, 2)}
		perPeer := min(max(cfg.FullMesh/4, 1), 8)
		for i := range n {
			s.start(fmt.Sprint("p", i), cfg)
			cfg.Bootstrap = []string{s.addr("p0")}
			time.Sleep(100 * time.Millisecond)
		}
		s.Eventually("all have met", time.Minute, func() bool { return s.allLink(n - 1) })
		few := func() bool {
			time.Sleep(5 * time.Second)
			return s.connections() <= n*perPeer
		}
		s.Eventually("only neighbours are connected", 4*time.Minute, few)
		t.Logf("%d peers have %d connections", n, s.connections())

		var status ipc.ClusterStatus
		s.ask("p1", ipc.Query{Op: ipc.QueryStatus}, &status)
		if got := status.Nodes.Peers; got.Answered != n || len(got.Missing) > 0 {
			t.Errorf("status of %d peers: %+v", n, got)
		}
		s.Eventually("the links of the question rest again", 4*time.Minute, few)
		if !s.allLink(n - 1) {
			t.Error("a link has ended by resting")
		}

		dead := max(n/10, 1)
		for _, name := range s.names()[2 : 2+dead] {
			s.Kill(name)
		}
		n -= dead
		took := s.Eventually("all know of the deaths", 2*time.Minute, func() bool { return s.allLink(n - 1) })
		t.Logf("all know of %d deaths after %s", dead, took)

		half := n / 2
		s.Partition(s.names()[:half])
		s.Eventually("the halves have given each other up", 3*time.Minute, func() bool {
			return !slices.ContainsFunc(s.names(), func(name string) bool {
				return len(s.running[name].Linked()) >= n-half
			})
		})
		s.Heal()
		took = s.Eventually("the halves have met", 2*time.Minute, func() bool { return s.allLink(n - 1) })
		t.Logf("whole again after %s", took)
	})
}
