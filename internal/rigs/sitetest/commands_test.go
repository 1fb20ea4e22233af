//go:build slow

package sitetest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

func (s *site) warnsOf(at, text string) {
	s.T.Helper()
	var status ipc.ClusterStatus
	s.ask(at, ipc.Query{Op: ipc.QueryStatus}, &status)
	if !strings.Contains(fmt.Sprint(status.Warnings), text) {
		s.T.Errorf("%s does not warn of %q: %v", at, text, status.Warnings)
	}
}

func TestALogIsFollowedUntilItsJobEnds(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("b", "c")
		job := s.submit(s.mustSession("first", raygo.Detached())).job
		s.laptop("laptop")
		ended := make(chan error, 1)
		go func() {
			ended <- s.asked("laptop", ipc.Query{Op: ipc.QueryLogs, ID: job, Follow: true}, new(ipc.LogChunk))
		}()
		lasts := func(through string, d time.Duration) {
			s.T.Helper()
			select {
			case err := <-ended:
				s.T.Fatalf("following has ended after %s: %v", through, err)
			case <-time.After(d):
			}
		}
		lasts("the longest time that a peer spends on a question", 11*time.Minute)
		s.Partition([]string{"laptop"})
		lasts("the laptop went offline", time.Minute)
		s.Heal()
		lasts("the laptop came back", time.Minute)
		s.Kill("first")
		lasts("the owner died", time.Minute)

		s.ask("b", ipc.Query{Op: ipc.QueryCancel, ID: job}, new(ipc.CancelReport))
		select {
		case err := <-ended:
			s.check(err)
		case <-time.After(time.Minute):
			s.T.Fatal("following outlasts the job")
		}
	})
}

func TestCommandsSayThatAJobIsOutOfReach(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("b", "c", "d")
		job := s.submit(s.mustSession("first", raygo.Detached())).job
		for _, at := range s.names() { // each has the job open, as one does that runs its tasks
			s.mustSession(at, raygo.Attach(job))
		}
		s.Partition([]string{"first"}, []string{"b"}, []string{"c"})
		time.Sleep(20 * time.Second)
		for _, at := range s.names() {
			err := s.asked(at, ipc.Query{Op: ipc.QueryCancel, ID: job}, new(ipc.CancelReport))
			if err == nil || !strings.Contains(err.Error(), "not known yet") {
				s.T.Errorf("cancel at %s: %v", at, err)
			}
			var output ipc.LogChunk
			err = s.asked(at, ipc.Query{Op: ipc.QueryLogs, ID: job}, &output)
			if err == nil && output.Missing == nil && at != "first" { // the owner knows where the tasks ran
				s.T.Errorf("%s does not say that output may be missing", at)
			}
		}
		s.warnsOf("first", "run raygo recover")
	})
}

func TestStatusNamesAJobLogOfANewerRelease(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster()
		job := s.submit(s.mustSession("first", raygo.Detached())).job
		s.Kill("first")
		s.check(os.WriteFile(filepath.Join(s.dir, "first", "detached", job+".log"), []byte("raygo job log 2\n"), 0o600))
		s.peer("first")
		s.warnsOf("first", job+".log was written by a newer release")
	})
}
