package sitetest

import (
	"slices"
	"testing"
	"time"

	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/sdk/ipc"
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

// failAtClient starts the client "laptop" with a job that has a failed task, and waits until its links rest.
func (s *site) failAtClient() (far string) {
	s.T.Helper()
	s.startClient("laptop")
	ctx, _ := s.mustSession("laptop")
	if _, err := raygo.Get(ctx, confess.Remote(ctx, "swordfish")); err == nil {
		s.T.Fatal("the task has not failed")
	}
	s.whole()
	s.Eventually("links of the client rest", 4*time.Minute, func() bool { return len(s.restingAt("laptop")) > 0 })
	return s.restingAt("laptop")[0]
}

func TestAPeerReachesAClientThatIsNotConnectedToIt(t *testing.T) {
	runLarge(t, func(s *site) {
		far := s.failAtClient()
		for range 2 { // A link that has rested after a connection wakes in the same way.
			var jobs ipc.Rows[ipc.JobRow]
			s.ask(far, ipc.Query{Op: ipc.QueryJobs}, &jobs)
			if len(jobs.Rows) != 1 || jobs.Rows[0].State != ipc.JobRunning || len(jobs.Peers.Missing) > 0 {
				t.Fatalf("%s lists %+v", far, jobs)
			}
			var output ipc.LogChunk // is not for other peers to carry
			s.ask(far, ipc.Query{Op: ipc.QueryLogs, ID: jobs.Rows[0].JobID}, &output)
			if len(output.Missing) > 0 || slices.Contains(s.restingAt("laptop"), far) {
				t.Errorf("the client has not called back: %+v", output)
			}
			s.Eventually("the link rests again", 4*time.Minute, func() bool {
				return slices.Contains(s.restingAt("laptop"), far)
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
