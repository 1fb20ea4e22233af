//go:build slow

package sitetest

import (
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/node"
)

// misses fails the test unless a list at a peer names just these peers as missing.
func (s *site) misses(at string, names ...string) {
	s.T.Helper()
	var want []string
	for _, name := range names {
		want = append(want, s.id(name))
	}
	slices.Sort(want)
	var jobs ipc.Rows[ipc.JobRow]
	s.ask(at, ipc.Query{Op: ipc.QueryJobs}, &jobs)
	if p := jobs.Peers; !slices.Equal(p.Missing, want) || p.Asked-p.Answered != len(want) {
		s.T.Errorf("a list at %s should miss %v: %+v", at, names, p)
	}
}

func TestListsMissThePeersThatAreOnlyRemembered(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.found("b", "c", "leaver")
		s.exit["leaver"]()
		time.Sleep(time.Minute)
		s.Crash("b")
		s.Partition([]string{"first", "c"})
		s.start("b", node.Config{})
		s.misses("b", "first", "c")
		var trace ipc.Timeline
		s.ask("b", ipc.Query{Op: ipc.QueryTimeline}, &trace)
		if len(trace.Peers.Missing) != 2 {
			t.Errorf("the timeline's peers are %+v", trace.Peers)
		}

		s.start("laptop", node.Config{Client: true, ClusterKeyFile: s.key, Bootstrap: []string{s.addr("b")}})
		s.misses("laptop", "first", "c")
		s.Kill("laptop")

		s.ask("b", ipc.Query{Op: ipc.QueryRecover, ID: ipc.RecoverPeers}, new([]ipc.WaitingJob))
		s.misses("b")
		s.Heal()
		s.whole()
		s.Partition([]string{"b"})
		time.Sleep(12 * time.Minute)
		s.misses("b", "first", "c")
		var nodes ipc.Rows[ipc.NodeRow]
		s.ask("b", ipc.Query{Op: ipc.QueryNodes}, &nodes)
		if len(nodes.Rows) != 1 {
			t.Errorf("%d peers are listed, though all others have been dead for over ten minutes", len(nodes.Rows))
		}
	})
}

func TestAPeerLearnsOfAGoodbyeThatItMissed(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.found("b", "leaver")
		time.Sleep(time.Minute)
		s.Crash("b")
		s.exit["leaver"]()
		s.start("b", node.Config{})
		s.whole()
		time.Sleep(time.Minute)
		s.misses("first")
		s.misses("b")
	})
}

func TestThoseRevokedWithTheirTokenAreNotMissed(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.found()
		token := s.token("first", day)
		s.start("b", s.by(token, "first"))
		s.whole()
		s.ask("first", ipc.Query{Op: ipc.QueryRevoke, ID: token.ID, Filters: []string{"members"}}, new(ipc.Revoked))
		for range 2 {
			time.Sleep(2 * time.Minute)
			s.misses("first")
		}
	})
}
