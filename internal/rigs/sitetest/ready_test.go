//go:build slow

package sitetest

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/node"
)

// pod is the configuration that deploy/kubernetes gives to all its peers: one token, and the addresses of all.
func (s *site) pod(key string, all ...string) node.Config {
	s.T.Helper()
	authority, _, err := member.LoadGivenAuthority(key)
	s.check(err)
	token, err := authority.NewToken(member.ClusterUser, member.RolePeer, 90*day, time.Now(), nil)
	s.check(err)
	cfg := node.Config{Join: token.String()}
	for _, name := range all {
		cfg.Bootstrap = append(cfg.Bootstrap, s.Peer(name).Addr().String())
	}
	return cfg
}

func (s *site) startAll(cfg node.Config, names ...string) {
	s.T.Helper()
	for _, name := range names {
		s.start(name, cfg)
	}
}

func (s *site) isReady(name string) {
	s.T.Helper()
	s.ask(name, ipc.Query{Op: ipc.QueryReady}, &struct{}{})
}

func (s *site) isNotReady(name, why string) {
	s.T.Helper()
	err := s.asked(name, ipc.Query{Op: ipc.QueryReady}, &struct{}{})
	if err == nil || !strings.Contains(err.Error(), why) {
		s.T.Errorf("is %s ready? It answers %v, want %q", name, err, why)
	}
}

func TestAPeerWithoutALinkIsReadyOnlyIfItIsTheWholeCluster(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.start("untold", node.Config{ClusterKeyFile: s.key})
		s.isReady("untold")
		s.start("sole", s.pod(s.key, "sole"))
		s.isReady("sole")

		pod := s.pod(s.key, "a", "b", "late", "later")
		s.start("a", pod)
		s.isNotReady("a", "has not met its cluster")
		s.start("b", pod)
		s.whole("a", "b")
		s.isReady("a")

		s.Partition([]string{"a"}, []string{"b"})
		time.Sleep(20 * time.Second)
		s.isNotReady("a", "has not met its cluster")
	})
}

func TestPeersWithAWrongTokenDoNotMakeEachOtherReady(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		otherKey, _, err := node.CreateCluster(filepath.Join(s.dir, "other.key"))
		s.check(err)
		all := []string{"a", "b", "c", "x", "y"}
		s.startAll(s.pod(s.key, all...), "a", "b", "c")
		s.startAll(s.pod(otherKey, all...), "x", "y")
		s.whole("a", "b", "c")
		s.whole("x", "y")
		s.isReady("a")
		s.isNotReady("x", "no link with 3 of the 5 peers")
	})
}

func TestRenewalsKeepPodsThatNeverHadTheKey(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		pod := s.pod(s.key, "a", "b")
		for range 5 { // beyond the token, and the 90 days that its members get after it
			s.startAll(pod, "a", "b")
			s.whole()
			s.isReady("b")
			s.withKey("a", ipc.Query{Op: ipc.QueryRenew}, &ipc.Rows[ipc.MemberRow]{})
			s.powerCut(70 * day)
		}
	})
}
