//go:build slow

package sitetest

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/testmode"
	raygo "github.com/raygo/raygo/sdk"
)

func (*tally) nap(ctx context.Context) (int, error) {
	select {
	case <-ctx.Done():
	case <-time.After(time.Hour):
	}
	return 0, nil
}

var tallyNap = raygo.Method0((*tally).nap)

func TestPollingTheJobsWakesNoLink(t *testing.T) {
	testmode.OnlyLong(t)
	runRing(t, func(s *site) {
		owners := s.idleLinksAt("first")
		for _, at := range owners {
			s.mustSession(at)
		}
		poll := func(q ipc.Query) (jobs ipc.Rows[ipc.JobRow]) {
			s.Eventually("the owners' links rest, although their jobs are listed", 4*time.Minute, func() bool {
				s.ask("first", q, &jobs)
				// The directory or the DHT may keep one.
				return len(s.idleLinksAt("first")) >= len(owners)-1
			})
			if len(jobs.Rows) != len(owners) {
				t.Fatalf("%d peers have a job, and the list is %+v", len(owners), jobs)
			}
			return jobs
		}
		for _, job := range poll(ipc.Query{Op: ipc.QueryJobs}).Rows {
			s.ask("first", ipc.Query{Op: ipc.QueryCancel, ID: job.JobID}, new(ipc.CancelReport))
		}
		time.Sleep(time.Second)
		poll(ipc.Query{Op: ipc.QueryJobs, Brief: true})

		var full ipc.Rows[ipc.JobRow]
		s.ask("first", ipc.Query{Op: ipc.QueryJobs}, &full)
		if slices.ContainsFunc(full.Rows, func(r ipc.JobRow) bool { return r.Reason == "" }) {
			t.Errorf("the full list lacks a reason: %+v", full.Rows)
		}
	})
}

// The autoscaler lists the jobs so that its peer keeps their ends when the other machines have gone.
func TestABriefListRecordsTheEndOfAJob(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("b", "c", "home")
		job := s.submit(s.mustSession("home", raygo.Detached())).job
		s.Partition([]string{"home"})
		time.Sleep(3 * time.Minute)
		s.ask("first", ipc.Query{Op: ipc.QueryCancel, ID: job}, new(ipc.CancelReport))
		time.Sleep(time.Minute)
		s.Heal()
		s.whole()
		time.Sleep(2 * time.Minute) // The job leaves it meanwhile.
		s.ask("home", ipc.Query{Op: ipc.QueryJobs, Brief: true}, new(ipc.Rows[ipc.JobRow]))
		s.Partition([]string{"home"})
		if state := s.stateOf("home", job); state != "STOPPED: it was cancelled" {
			t.Errorf("alone, the first owner lists its job as %s", state)
		}
		s.Heal()
	})
}

func TestFollowedLogsLeaveRoomForOtherQuestions(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.found("other")
		_, session := s.mustSession("other")
		ctx, stop := context.WithCancel(s.T.Context())
		var following sync.WaitGroup
		defer following.Wait()
		defer stop()
		const room = 256
		ended := make(chan error, room+1)
		for range room + 1 {
			following.Go(func() {
				q := &ipc.Query{Op: ipc.QueryLogs, ID: session.JobID(), Follow: true}
				ended <- s.running["first"].Ask(ctx, q, func([]byte) error { return nil })
			})
			time.Sleep(7 * time.Millisecond)
		}
		time.Sleep(time.Second)

		var jobs ipc.Rows[ipc.JobRow]
		s.ask("first", ipc.Query{Op: ipc.QueryJobs}, &jobs)
		if len(jobs.Rows) != 1 {
			t.Errorf("while logs are followed, the jobs are %+v", jobs)
		}
		if len(ended) != 1 {
			t.Fatalf("%d of %d followers have ended, and there is room for all but one", len(ended), room+1)
		}
		if err := <-ended; err == nil || !strings.Contains(err.Error(), "follow output") {
			t.Errorf("the follower without room: %v", err)
		}
	})
}

// askedOfFew checks that a job's own peers get the rows that a question to all peers has, without asking all.
func askedOfFew[R any](s *site, q ipc.Query, rows int, stranger string, within ...string) {
	s.T.Helper()
	var want ipc.Rows[R]
	s.ask(stranger, q, &want)
	if want.Peers.Answered != ringPeers || len(want.Rows) != rows {
		s.T.Fatalf("%s %v at a peer without the job: %+v", q.Op, q.Filters, want)
	}
	for _, at := range within {
		var got ipc.Rows[R]
		s.ask(at, q, &got)
		if got.Peers.Asked > 3 || got.Total != want.Total || !reflect.DeepEqual(got.Rows, want.Rows) {
			s.T.Errorf("%s %v at %s:\n%+v\nwant from few peers:\n%+v", q.Op, q.Filters, at, got, want)
		}
	}
}

func TestAJobAsksOnlyItsOwnPeersAboutItself(t *testing.T) {
	testmode.OnlyLong(t)
	runRing(t, func(s *site) {
		// The key lets the peer without the job see as much as the job's own.
		far := s.idleLinksAt("first")
		owner, executor := far[0], far[1]
		ctx, session := s.mustSession(owner)
		actor := s.makeTally(ctx, executor)
		call := tallyNap.Remote(ctx, actor)
		time.Sleep(5 * time.Second)
		job, ofActor := "job_id="+session.JobID(), "actor_id="+actor.ID()
		about := func(op string, filters ...string) ipc.Query { return ipc.Query{Op: op, Filters: filters} }

		askedOfFew[ipc.JobRow](s, about(ipc.QueryJobs, job), 1, "first", owner, executor)
		askedOfFew[ipc.ObjectRow](s, about(ipc.QueryLocations, call.ID()), 1, "first", owner, executor)
		askedOfFew[ipc.ActorRow](s, about(ipc.QueryActors, ofActor), 1, "first", owner, executor)
		askedOfFew[ipc.ActorRow](s, about(ipc.QueryActors, job, "state!=DEAD"), 1, "first", owner, executor)
		askedOfFew[ipc.ActorRow](s, about(ipc.QueryActors, job, "state=RESTARTING"), 0, "first", owner, executor)
		running := about(ipc.QueryTasks, ofActor, "state=RUNNING")
		askedOfFew[ipc.TaskRow](s, running, 1, "first", owner, executor)
		var calls ipc.Rows[ipc.TaskRow]
		s.ask("first", running, &calls)
		askedOfFew[ipc.TaskRow](s, ipc.Query{Op: ipc.QueryTask, ID: calls.Rows[0].TaskID}, 1, "first", owner, executor)

		var actors ipc.Rows[ipc.ActorRow]
		s.ask(owner, about(ipc.QueryActors, job), &actors)
		if actors.Peers.Answered != ringPeers {
			t.Errorf("a former owner may know dead actors, but the question went to %+v", actors.Peers)
		}
		s.Partition([]string{owner})
		s.ask(executor, about(ipc.QueryActors, ofActor), &actors)
		if actors.Peers.Asked != ringPeers || !slices.Equal(actors.Peers.Missing, []string{s.id(owner)}) {
			t.Errorf("without the owner, the question went to %+v", actors.Peers)
		}
		s.Heal()
	})
}

func TestProgramsShareASurveyOfNodes(t *testing.T) {
	runRing(t, func(s *site) {
		nodes := func(brief bool) (took time.Duration) {
			var rows ipc.Rows[ipc.NodeRow]
			began := time.Now()
			s.ask("first", ipc.Query{Op: ipc.QueryNodes, Brief: brief}, &rows)
			hasLinks := slices.ContainsFunc(rows.Rows, func(r ipc.NodeRow) bool { return len(r.Links) > 0 })
			if len(rows.Rows) != ringPeers || rows.Peers.Answered != ringPeers || hasLinks == brief {
				t.Errorf("brief is %v, and the nodes are %+v", brief, rows)
			}
			return time.Since(began)
		}
		// Virtual time passes only while a question is on the network.
		const trip = 2 * time.Millisecond
		first, second, full := nodes(true), nodes(true), nodes(false)
		if first < trip || second >= trip || full < trip {
			t.Errorf("two brief lists took %s and %s, and a full one %s", first, second, full)
		}
		time.Sleep(time.Second)
		if nodes(true) < trip {
			t.Error("the list is still the old one after a second")
		}
	})
}

func TestTheSeriesOfOnePeerIsAskedOfItAlone(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.found("one", "other")
		var peers []string
		q := &ipc.Query{Op: ipc.QuerySeries, Filters: []string{"peer_id=" + s.id("one")}}
		var part ipc.Series
		s.check(s.running["first"].Ask(s.T.Context(), q, func(body []byte) error {
			err := ipc.Unmarshal(body, &part)
			for _, row := range part.Rows {
				peers = append(peers, row.PeerID)
			}
			return err
		}))
		if !slices.Equal(peers, []string{s.id("one")}) || part.Peers.Asked != 2 {
			t.Errorf("the series are of %v, and the question went to %+v", peers, part.Peers)
		}
	})
}
