//go:build slow

package sitetest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

// startClient starts a client at a site of runLarge.
func (s *site) startClient(name string) {
	s.T.Helper()
	cfg := s.large()
	cfg.Client = true
	s.start(name, cfg)
}

// linkedTo names the running members that have a link to one, with or without a connection.
func (s *site) linkedTo(name string) []string {
	return slices.DeleteFunc(s.names(), func(at string) bool {
		return !slices.Contains(s.running[at].Linked(), s.id(name))
	})
}

// failAtClient starts the client "laptop" with a job that has a failed task, and waits until its links are idle.
func (s *site) failAtClient() (far string) {
	s.T.Helper()
	s.startClient("laptop")
	ctx, _ := s.mustSession("laptop")
	if _, err := raygo.Get(ctx, confess.Remote(ctx, "swordfish")); err == nil {
		s.T.Fatal("the task has not failed")
	}
	s.whole()
	s.Eventually("links of the client rest", 4*time.Minute, func() bool { return len(s.idleLinksAt("laptop")) > 0 })
	return s.idleLinksAt("laptop")[0]
}

func TestAPeerReachesAClientThatIsNotConnectedToIt(t *testing.T) {
	runLarge(t, func(s *site) {
		far := s.failAtClient()
		for range 2 { // A link that has gone idle after a connection wakes in the same way.
			var jobs ipc.Rows[ipc.JobRow]
			s.ask(far, ipc.Query{Op: ipc.QueryJobs}, &jobs)
			if len(jobs.Rows) != 1 || jobs.Rows[0].State != ipc.JobRunning || len(jobs.Peers.Missing) > 0 {
				t.Fatalf("%s lists %+v", far, jobs)
			}
			var output ipc.LogChunk // is not for other peers to carry
			s.ask(far, ipc.Query{Op: ipc.QueryLogs, ID: jobs.Rows[0].JobID}, &output)
			if len(output.Missing) > 0 || slices.Contains(s.idleLinksAt("laptop"), far) {
				t.Errorf("the client has not called back: %+v", output)
			}
			s.Eventually("the link is idle again", 4*time.Minute, func() bool {
				return slices.Contains(s.idleLinksAt("laptop"), far)
			})
		}
		s.whole()
	})
}

func TestAllLearnThatAClientWithAJobIsGone(t *testing.T) {
	for how, end := range map[string]func(*site){
		"it leaves":    func(s *site) { s.exit["laptop"]() },
		"it is killed": func(s *site) { s.Kill("laptop") },
	} {
		t.Run(how, func(t *testing.T) {
			runLarge(t, func(s *site) {
				s.failAtClient()
				end(s)
				s.Eventually("no peer has a link to it", 15*time.Second, func() bool {
					return len(s.linkedTo("laptop")) == 0
				})
			})
		})
	}
}

func TestAClientThatWasCutOffComesBackToAllPeers(t *testing.T) {
	runLarge(t, func(s *site) {
		s.failAtClient()
		s.Partition([]string{"laptop"})
		time.Sleep(2 * time.Minute)
		if linked := s.linkedTo("laptop"); len(linked) > 0 {
			t.Errorf("%v still have a link to it", linked)
		}
		s.Heal()
		s.whole()
	})
}

func TestAClientsJobUsesEveryPeer(t *testing.T) {
	runLarge(t, func(s *site) {
		peers := len(s.running)
		s.startClient("laptop")
		ctx, _ := s.mustSession("laptop")
		s.usesEveryPeer(ctx, peers)
	})
}

// Only p0 has the key. The laptop is not told of it, and is gone before any timer could visit it.
func TestACommandConnectsToAPeerThatCanRenewIt(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.start("p0", s.large())
		token := s.token("p0", day)
		for i := 1; i < *manyPeers; i++ {
			cfg := s.by(token, "p0")
			cfg.FullMesh = s.large().FullMesh
			s.start(fmt.Sprint("p", i), cfg)
		}
		s.allMeet()
		var forClients ipc.Token
		s.ask("p0", ipc.Query{Op: ipc.QueryToken, ID: "client"}, &forClients)
		cfg := s.by(forClients, "p5")
		cfg.Client, cfg.FullMesh = true, s.large().FullMesh
		s.start("laptop", cfg)
		time.Sleep(time.Second)
		if slices.Contains(s.idleLinksAt("laptop"), "p0") {
			t.Error("it has no connection to the holder of the key")
		}
	})
}

func TestAClientIsReachedAfterItsAnchorsHaveDied(t *testing.T) {
	runLarge(t, func(s *site) {
		s.startClient("dashboard")
		time.Sleep(2 * time.Minute)
		far := append(s.idleLinksAt("dashboard"), "dashboard")
		for _, name := range s.names() {
			if !slices.Contains(far, name) {
				s.Kill(name)
			}
		}
		s.whole()
		time.Sleep(10 * time.Second)
		var status ipc.ClusterStatus
		s.ask(s.idleLinksAt("dashboard")[0], ipc.Query{Op: ipc.QueryStatus}, &status)
		if got := status.Nodes.Peers; got.Answered != len(s.running) {
			t.Errorf("of %d members: %+v", len(s.running), got)
		}
	})
}
