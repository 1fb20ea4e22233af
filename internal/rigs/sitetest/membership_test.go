//go:build slow

package sitetest

import (
	"errors"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/node"
)

func TestTheKeyLiesInASafeForMonths(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.found("a", "b")
		token := s.token("first", 365*day)
		time.Sleep(5 * time.Second)

		s.powerCut(55*day, "first", "a", "b") // the first machine too starts without the key
		s.start("c", s.by(token, "b"))
		s.whole()
		if got := s.warnings("a"); got != "" {
			s.T.Errorf("after 55 days: %s", got)
		}

		s.powerCut(10*day, "first", "a", "b", "c")
		s.whole()
		s.warns("c", "membership ends on", "raygo cluster renew", "[a b first]")
		s.withKey("c", ipc.Query{Op: ipc.QueryRenew}, &ipc.Rows[ipc.MemberRow]{})
		if got := s.warnings("a"); got != "" {
			s.T.Errorf("after the renewal: %s", got)
		}

		s.powerCut(85*day, "a", "c")
		s.whole()
		s.withKey("a", ipc.Query{Op: ipc.QueryRevoke, ID: s.id("first")}, &ipc.Revoked{})
		s.Crash("a")
		s.start("b", node.Config{}) // it was off, and learns of the revocation from c
		s.whole()
		s.start("first", node.Config{})
		time.Sleep(20 * time.Second)
		s.whole("b", "c")
		s.warns("first", "revoked", "[first]")
		s.warns("b", "refused", "revoked", "[first]")
	})
}

func TestLapsedMembersReturnWithTheKey(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.found("a", "b")
		time.Sleep(5 * time.Second)
		s.powerCut(member.DefaultTTL-time.Minute, "a", "b")
		time.Sleep(5 * time.Minute)
		s.warns("a", "membership expired", "[a]")
		s.start("first", node.Config{ClusterKeyFile: s.key})
		s.whole()

		s.powerCut(200 * day)
		s.start("first", node.Config{ClusterKeyFile: s.key})
		s.start("a", node.Config{})
		s.whole()
	})
}

func TestMembersOutlastTheirToken(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.found()
		token := s.token("first", time.Hour)
		s.start("a", s.by(token, "first"))
		s.whole()
		time.Sleep(time.Second)
		s.Crash("first")
		s.start("b", s.by(token, "c")) // before the only peer that it is told of
		s.start("c", s.by(token, "a"))
		s.whole()
		time.Sleep(5 * time.Second)

		s.powerCut(50*day, "a", "b")
		s.start("c", s.by(token, "a")) // the old token is still in its start script
		s.whole()
		if err := s.try("late", s.by(token, "a")); !errors.Is(err, member.ErrTokenExpired) {
			s.T.Errorf("a newcomer with the expired token: %v", err)
		}
	})
}

// The token is made before any peer runs, and no peer ever has the key.
func TestAClusterOfTokensAlone(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		key, err := member.LoadAuthority(s.key)
		s.check(err)
		made, err := key.NewToken("", member.RolePeer, 0, time.Now(), nil)
		s.check(err)
		token := ipc.Token{Text: made.String()}
		for _, name := range []string{"c", "b", "a"} {
			s.start(name, s.by(token, "a"))
		}
		s.whole()
		s.withKey("a", ipc.Query{Op: ipc.QueryRevoke, ID: made.ID()}, &ipc.Revoked{})
		time.Sleep(5 * time.Second)
		s.whole()
		if err := s.try("late", s.by(token, "b")); !errors.Is(err, member.ErrTokenRevoked) {
			s.T.Errorf("a newcomer with the revoked token: %v", err)
		}
	})
}

func TestATokenIsRevokedWithAllWhoJoinedByIt(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.found("a")
		bad, good := s.token("first", time.Hour), s.token("first", day)
		s.start("x", s.by(bad, "a"))
		s.start("y", s.by(bad, "a"))
		s.start("b", s.by(good, "a"))
		s.whole()
		time.Sleep(5 * time.Second)
		s.powerCut(10*day, "a", "b", "x", "y")
		s.whole()
		s.withKey("a", ipc.Query{Op: ipc.QueryRevoke, ID: bad.ID, Filters: []string{"members"}}, &ipc.Revoked{})
		time.Sleep(20 * time.Second)
		s.whole("a", "b")
		s.warns("x", "revoked", "[x y]")
		s.warns("a", "refused", bad.ID, "[x y]")

		s.Kill("x")
		var next ipc.Token
		s.withKey("a", ipc.Query{Op: ipc.QueryToken, ID: "peer"}, &next)
		s.Kill("y")
		s.start("x", s.by(next, "a"))
		s.whole()
	})
}

// No holder of the key is there to merge the two deny lists.
func TestRevocationsOnBothSidesOfAPartitionHold(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.found("a", "b", "x", "y")
		time.Sleep(5 * time.Second)
		s.powerCut(day, "a")
		s.withKey("a", ipc.Query{Op: ipc.QueryRevoke, ID: s.id("x")}, &ipc.Revoked{})
		s.powerCut(day, "b")
		s.withKey("b", ipc.Query{Op: ipc.QueryRevoke, ID: s.id("y")}, &ipc.Revoked{})
		s.start("a", node.Config{})
		s.whole()
		time.Sleep(5 * time.Second)
		for _, name := range []string{"a", "b"} {
			for _, revoked := range []string{"x", "y"} {
				s.powerCut(day, name, revoked)
				time.Sleep(5 * time.Second)
				s.whole(name)
			}
		}
	})
}
