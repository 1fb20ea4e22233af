//go:build slow

package sitetest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/testmode"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// holds fails the test unless one peer lists another with this presence and proof.
func (s *site) holds(at, about, presence, proof string) {
	s.T.Helper()
	var nodes ipc.Rows[ipc.NodeRow]
	s.ask(at, ipc.Query{Op: ipc.QueryNodes, Filters: []string{"peer_id=" + s.id(about)}}, &nodes)
	if len(nodes.Rows) != 1 || nodes.Rows[0].Presence != presence || nodes.Rows[0].Proof != proof {
		s.T.Errorf("%s should list %s as %s by %q: %+v", at, about, presence, proof, nodes.Rows)
	}
}

// provide says at a peer, as the autoscaler does, that machines have ended.
func (s *site) provide(at string, ended ...string) error {
	q := ipc.Query{Op: ipc.QueryRecover, ID: ipc.RecoverEnded}
	for _, name := range ended {
		q.Filters = append(q.Filters, s.id(name))
	}
	return s.asked(at, q, new([]ipc.WaitingJob))
}

func TestTheProvidersWordReachesEveryPeer(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.found("b", "away", "lost")
		s.Partition([]string{"away"})
		s.Crash("lost")
		time.Sleep(20 * time.Second)
		if s.provide("b", "lost") == nil {
			s.T.Error("a peer without the key speaks for the provider")
		}
		s.holds("b", "lost", "silent", "")
		s.check(s.provide("first", "lost", "b"))
		s.holds("b", "lost", "left", "provider")
		s.holds("first", "b", "linked", "")

		// Only b's disk has the word when the other returns.
		time.Sleep(5 * time.Second)
		s.Crash("first")
		s.Crash("b")
		s.start("b", node.Config{})
		s.misses("b", "first", "away")
		s.Heal()
		s.whole()
		time.Sleep(5 * time.Second)
		s.holds("away", "lost", "left", "provider")
	})
}

func TestAClientCannotGiveAPeerUp(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.found("lost")
		var invite ipc.Invite
		s.ask("first", ipc.Query{Op: ipc.QueryInvite, ID: "client"}, &invite)
		s.start("laptop", node.Config{Client: true, Join: invite.Text})
		s.Crash("lost")
		time.Sleep(20 * time.Second)
		q := ipc.Query{Op: ipc.QueryRecover, ID: s.id("lost")}
		if s.asked("laptop", q, new([]ipc.WaitingJob)) == nil {
			s.T.Error("the client was not refused")
		}
		s.holds("first", "lost", "silent", "")
		s.ask("first", q, new([]ipc.WaitingJob))
		s.holds("laptop", "lost", "given up", "person")
	})
}

func TestAWordThatWasProvedWrongDoesNotComeBack(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.found("b", "c")
		s.Partition([]string{"b"})
		time.Sleep(20 * time.Second)
		s.ask("b", ipc.Query{Op: ipc.QueryRecover, ID: s.id("c")}, new([]ipc.WaitingJob))
		time.Sleep(time.Minute)
		s.Crash("c")
		s.Heal()
		s.whole()
		time.Sleep(30 * time.Second)
		s.misses("first", "c")
	})
}

func TestOnePeerSetsTheGracePeriodForAll(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.found()
		for name, grace := range map[string]time.Duration{"long": 3 * time.Minute, "short": 10 * time.Second} {
			cfg := s.invite("first")
			cfg.GracePeriod = grace
			s.start(name, cfg)
		}
		s.whole()
		time.Sleep(time.Second)
		s.warns("first", "--grace-period is 10s", "3m0s", "[short]")
		s.exit["short"]()
		time.Sleep(time.Second)
		s.exit["long"]()
		s.start("late", s.invite("first"))
		s.start("laptop", node.Config{Client: true, ClusterKeyFile: s.key, Bootstrap: []string{s.addr("late")}})
		s.whole()
		time.Sleep(time.Second)
		if all := s.warnings("late"); strings.Contains(all, "grace") {
			s.T.Errorf("nobody disagrees, but: %s", all)
		}
		s.Crash("first")
		time.Sleep(3 * time.Minute)
		s.holds("late", "first", "silent", "")
		s.holds("laptop", "first", "silent", "")
		time.Sleep(time.Minute)
		s.holds("late", "first", "given up", "grace period")
	})
}

func TestASilentPeerIsLinkedSoonAfterItsReturn(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.found()
		cfg := s.invite("first")
		cfg.GracePeriod = 3 * time.Minute
		s.start("b", cfg)
		s.start("laptop", node.Config{Client: true, ClusterKeyFile: s.key, Bootstrap: []string{s.addr("first")}})
		s.whole()
		for _, seconds := range []time.Duration{17, 52, 59, 101, 179} {
			time.Sleep(time.Second)
			s.Partition([]string{"b"})
			time.Sleep(seconds * time.Second)
			s.Heal()
			time.Sleep(3 * time.Second)
			for _, name := range []string{"first", "laptop"} {
				if !slices.Contains(s.running[name].Linked(), s.id("b")) {
					s.T.Fatalf("%s has no link 3 s after a cut of %d s", name, seconds)
				}
			}
		}
	})
}

// stateOf returns how a peer lists a job.
func (s *site) stateOf(at, job string) string {
	s.T.Helper()
	var jobs ipc.Rows[ipc.JobRow]
	s.ask(at, ipc.Query{Op: ipc.QueryJobs, Filters: []string{"job_id=" + job}}, &jobs)
	if len(jobs.Rows) != 1 {
		s.T.Fatalf("%s lists %+v", at, jobs.Rows)
	}
	return jobs.Rows[0].State + ": " + jobs.Rows[0].Reason
}

func TestAJobGoesOnByTheProvidersWord(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("b", "c")
		a := s.submit(s.mustSession("b", raygo.Detached()))
		s.Crash("b")
		s.Crash("c")
		time.Sleep(20 * time.Second)
		s.laptop("command")
		s.exit["command"]()
		s.check(s.provide("first", "b", "c"))
		time.Sleep(5 * time.Second)
		if state := s.stateOf("first", a.job); !strings.HasPrefix(state, ipc.JobDetached) {
			s.T.Errorf("the job is %s", state)
		}
	})
}

func TestAJobOfALargeClusterGoesOnThoughSomePeerIsAlwaysSilent(t *testing.T) {
	testmode.OnlyLong(t)
	runSite(t, hosts.Config{}, func(s *site) {
		s.fullMesh = 4
		s.cluster("b", "c", "d", "e", "f", "g", "h", "i", "j", "k")
		a := s.submit(s.mustSession("b", raygo.Detached()))
		time.Sleep(10 * time.Second)
		var jobs ipc.Rows[ipc.JobRow]
		s.ask("first", ipc.Query{Op: ipc.QueryJobs}, &jobs)
		follows := func(name string) bool { return slices.Contains(jobs.Rows[0].Followers, s.id(name)) }
		followers := slices.DeleteFunc(s.names(), func(name string) bool { return !follows(name) || name == "first" })
		others := slices.DeleteFunc(s.names(), func(name string) bool {
			return follows(name) || name == "first" || name == "b"
		})
		lost := []string{"b", followers[0]}
		for _, name := range lost {
			s.Crash(name)
		}
		s.Partition(others[:1])
		time.Sleep(20 * time.Second)
		s.check(s.provide("first", lost...))
		for i := 2; i <= 3; i++ {
			time.Sleep(30 * time.Second)
			s.Partition(others[:i])
		}
		time.Sleep(30 * time.Second)
		if state := s.stateOf("first", a.job); !strings.HasPrefix(state, ipc.JobDetached) {
			s.T.Errorf("the job is %s", state)
		}
	})
}

func TestAJobFailsWhenEveryCopyIsGoneForGood(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("b", "c", "d")
		s.laptop("laptop")
		a := s.submit(s.mustSession("laptop", raygo.Detached()))
		time.Sleep(10 * time.Second)
		var jobs ipc.Rows[ipc.JobRow]
		s.ask("first", ipc.Query{Op: ipc.QueryJobs}, &jobs)
		copies := append(jobs.Rows[0].Followers, jobs.Rows[0].PeerID)
		keepers := slices.DeleteFunc(s.names(), func(name string) bool { return !slices.Contains(copies, s.id(name)) })
		s.Partition(keepers)
		for _, name := range keepers {
			s.Crash(name)
		}
		time.Sleep(3 * time.Minute)
		s.check(s.provide("laptop", keepers[1:]...))
		if state := s.stateOf("laptop", a.job); !strings.HasPrefix(state, ipc.JobUnknown) {
			s.T.Errorf("one copy may return, but the job is %s", state)
		}
		s.check(s.provide("laptop", keepers[0]))
		for _, name := range s.names() {
			if state := s.stateOf(name, a.job); !strings.HasPrefix(state, "FAILED: every peer that had its log") {
				s.T.Errorf("at %s the job is %s", name, state)
			}
		}
	})
}
