//go:build slow

package sitetest

import (
	"context"
	"errors"
	"fmt"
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

var confess = raygo.Func1(confessFn)

func confessFn(_ context.Context, secret string) (int, error) { return 0, errors.New(secret) }

const ringPeers = 12

// runRing runs a test on peers that each keep two neighbours. Only "first" has the cluster's key, so the others
// pass on questions whose answers they may not see.
func runRing(t *testing.T, f func(s *site)) {
	t.Helper()
	runSite(t, hosts.Config{Link: hosts.Link{Latency: time.Millisecond}}, func(s *site) {
		s.start("first", node.Config{ClusterKeyFile: s.key, FullMesh: 2})
		for i := 1; i < ringPeers; i++ {
			cfg := s.invite("first")
			cfg.FullMesh = 2
			s.start(fmt.Sprint("p", i), cfg)
		}
		s.whole()
		s.Eventually("most links of first rest", 4*time.Minute, func() bool { return len(s.idleLinksAt("first")) >= 3 })
		f(s)
	})
}

// idleLinksAt names the peers that have no connection to one.
func (s *site) idleLinksAt(at string) []string {
	time.Sleep(time.Second)
	var row ipc.NodeRow
	s.ask(at, ipc.Query{Op: ipc.QueryResources}, &row)
	return slices.DeleteFunc(s.names(), func(name string) bool {
		return name == at || slices.ContainsFunc(row.Links, func(l ipc.LinkRow) bool { return l.PeerID == s.id(name) })
	})
}

func TestQuestionsToAllWakeNoLink(t *testing.T) {
	runRing(t, func(s *site) {
		idle := s.idleLinksAt("first")
		var status ipc.ClusterStatus
		s.ask("first", ipc.Query{Op: ipc.QueryStatus}, &status)
		if got := status.Nodes.Peers; got.Answered != ringPeers || len(status.Nodes.Rows) != ringPeers {
			t.Errorf("the status has %d peers, and %+v", len(status.Nodes.Rows), got)
		}
		var members ipc.Rows[ipc.MemberRow]
		s.ask("first", ipc.Query{Op: ipc.QueryMembers}, &members)
		if len(members.Rows) != ringPeers {
			t.Errorf("the members are %+v", members.Rows)
		}
		var chunk ipc.LogChunk
		err := s.asked("first", ipc.Query{Op: ipc.QueryLogs, ID: "0123456789abcdef"}, &chunk)
		if err == nil || !strings.Contains(err.Error(), "there is no task or job") {
			t.Errorf("the output of a job that never was: %v", err)
		}

		// The directory or the DHT may dial one meanwhile.
		if after := s.idleLinksAt("first"); len(after) < len(idle)-1 {
			t.Errorf("the links to %v rested before the questions, and those to %v after them", idle, after)
		}
	})
}

// A peer that is cut off hides none of those that are reached through it.
func TestAQuestionToAllGoesAroundASilentPeer(t *testing.T) {
	testmode.OnlyLong(t)
	runRing(t, func(s *site) {
		for _, silent := range s.names()[1:] {
			s.Partition([]string{silent})
			var status ipc.ClusterStatus
			s.ask("first", ipc.Query{Op: ipc.QueryStatus}, &status)
			got := status.Nodes.Peers
			if got.Answered != ringPeers-1 || !slices.Equal(got.Missing, []string{s.id(silent)}) {
				t.Errorf("without %s, which is %s: %+v", silent, s.id(silent), got)
			}
			s.Heal()
			time.Sleep(10 * time.Second)
			s.whole()
		}
	})
}

// Those who may see a job's errors get them from a peer that they have no connection to. Others do not.
func TestAQuestionToAllKeepsTheAskersRights(t *testing.T) {
	runRing(t, func(s *site) {
		far := s.idleLinksAt("first")[0]
		ctx, _ := s.mustSession(far)
		here := raygo.Strategy(raygo.NodeAffinity(s.id(far), false))
		if _, err := raygo.Get(ctx, confess.Options(here).Remote(ctx, "swordfish")); err == nil {
			t.Fatal("the task has not failed")
		}
		for _, at := range s.names() {
			var tasks ipc.Rows[ipc.TaskRow]
			s.ask(at, ipc.Query{Op: ipc.QueryTasks}, &tasks)
			if len(tasks.Rows) != 1 {
				t.Fatalf("%s lists %+v", at, tasks)
			}
			sees, may := strings.Contains(tasks.Rows[0].ErrorMessage, "swordfish"), at == "first" || at == far
			if sees != may {
				t.Errorf("%s sees the error of a job of %s: %v", at, far, sees)
			}
		}
	})
}
