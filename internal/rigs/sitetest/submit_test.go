//go:build slow

package sitetest

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/rigs/drill"
	raygo "github.com/raygo/raygo/sdk"
)

func TestAJobOfTheFirstMachineIsManagedFromItsUsersOthers(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.peer("first")
		users := map[string]string{
			"second": member.UserOf(s.id("first")), "third": member.UserOf(s.id("first")),
			"plain": "", "named": member.ClusterUser,
		}
		for _, name := range []string{"second", "third", "plain", "named"} {
			var token ipc.Token
			q := ipc.Query{Op: ipc.QueryToken, ID: "peer", Filters: []string{"user=" + users[name]}}
			s.ask("first", q, &token)
			s.start(name, s.by(token, "first"))
		}
		s.whole()
		job := s.submitBatch("first", ipc.Script{}, batch{Sleep: time.Hour})
		ctx, session := s.mustSession("first", raygo.Detached())
		result := toil.Remote(ctx, time.Second).ID()
		s.check(session.Close())
		time.Sleep(10 * time.Second)
		s.exit["first"]()
		time.Sleep(2 * time.Minute)

		cancel := ipc.Query{Op: ipc.QueryCancel, ID: job}
		advice := "raygo cluster token --user " + users["second"]
		for _, stranger := range []string{"plain", "named"} {
			err := s.asked(stranger, cancel, &ipc.CancelReport{})
			if err == nil || !strings.Contains(err.Error(), advice) {
				s.T.Errorf("%s cancels: %v", stranger, err)
			}
		}
		ctx, _ = s.mustSession("second", raygo.Attach(session.JobID()))
		got(ctx, s, raygo.RefOf[bool](ctx, result))
		s.ask("third", cancel, &ipc.CancelReport{})
	})
}

// safetyAt returns what a driver is told that leaves a new detached job at a peer.
func (s *site) safetyAt(at string) (job string, safety ipc.Safety) {
	s.T.Helper()
	theirs, conn := ipc.Pipe(0)
	s.T.Cleanup(func() { _ = conn.Close() })
	s.running[at].Attach(theirs)
	welcome, _, err := conn.Handshake(s.T.Context(), &ipc.Hello{Role: ipc.RoleDriver, PID: os.Getpid(), Detached: true})
	s.check(err)
	for !safety.Safe {
		s.check(drill.AskOn(conn, &ipc.Query{Op: ipc.QuerySafe}, &safety))
	}
	return welcome.Job.String(), safety
}

func TestAJobWithOneCopySaysSo(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.peer("first")
		if _, safety := s.safetyAt("first"); safety.Text != "" {
			s.T.Errorf("in a cluster of one: %s", safety.Text)
		}
		s.peer("second")
		s.peer("third")
		s.whole()
		for _, outage := range []time.Duration{0, 12 * time.Second, 10 * time.Minute} {
			s.Partition([]string{"first", "second"}, []string{"third"})
			time.Sleep(outage)
			job, safety := s.safetyAt("third")
			if !strings.Contains(safety.Text, "only one copy") {
				s.T.Errorf("after %s alone: %q", outage, safety.Text)
			}
			if _, safety := s.safetyAt("first"); safety.Text != "" {
				s.T.Errorf("with two peers: %s", safety.Text)
			}
			s.Heal()
			s.whole()
			s.Eventually("the job has followers", time.Minute, func() bool {
				return len(s.jobRow("first", job).Followers) == 2
			})
		}
	})
}

func TestAProgramThatWaitsToRestartIsShownAsWaiting(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third", "fourth")
		script := &ipc.Script{
			Restarts: 1, Selector: fmt.Sprintf("%s in (%s,%s)", msg.PeerLabel, s.id("second"), s.id("fourth")),
		}
		ctx, session, err := raygo.Init(context.Background(),
			s.asScript("first", script), raygo.Detached(), raygo.LogToDriver(false))
		s.check(err)
		program := runBatch.Options(raygo.Name(ipc.ScriptName), raygo.NumCPUs(0), raygo.MaxRetries(1),
			raygo.Env(map[string]string{ipc.ScriptVariable: "1"}))
		_ = program.Remote(ctx, batch{Sleep: time.Hour}).ID() // so the job keeps the result
		s.check(session.Close())
		job := session.JobID()
		time.Sleep(5 * time.Minute)

		lost := s.explained(job).PeerID
		for _, name := range []string{"second", "fourth"} {
			if s.id(name) == lost {
				s.Kill(name)
			}
		}
		time.Sleep(20 * time.Second)
		row := s.explained(job)
		if w := row.Waiting; w == nil || !strings.Contains(w.Reason, lost) || !strings.Contains(w.Reason, "restarts") {
			s.T.Fatalf("after the loss of peer %s the job waits for %+v", lost, w)
		}
		if b := row.Breakdown; !strings.Contains(b.Finding, "unreachable") {
			s.T.Errorf("its time is explained by %+v", b)
		}

		time.Sleep(2 * time.Minute)
		row = s.explained(job)
		notes := strings.Join(row.Breakdown.Notes, "\n")
		for _, words := range []string{"became unreachable", "restarted 1 time", "cover only"} {
			if row.Waiting != nil || !strings.Contains(notes, words) {
				s.T.Errorf("after the restart it waits for %+v, and its notes lack %q:\n%s", row.Waiting, words, notes)
			}
		}
	})
}
