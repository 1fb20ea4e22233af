//go:build slow

package sitetest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/testmode"
	raygo "github.com/raygo/raygo/sdk"
)

// batch is a program that sleeps, and then waits for some tasks of one second.
type batch struct {
	Sleep time.Duration
	Tasks int
	// Hold is how long it sleeps before that wait. A real program keeps its CPU while it waits, but here
	// it is a task, which does not.
	Hold time.Duration
}

func runBatchFn(ctx context.Context, b batch) (bool, error) {
	if _, err := toilFn(ctx, b.Sleep); err != nil {
		return false, err
	}
	var refs []raygo.Ref[bool]
	for range b.Tasks {
		refs = append(refs, toil.Remote(ctx, time.Second))
	}
	if _, err := toilFn(ctx, b.Hold); err != nil {
		return false, err
	}
	_, err := raygo.GetAll(ctx, refs)
	return true, err
}

var runBatch = raygo.Func1(runBatchFn)

// submitBatch does what raygo submit does, and returns the job's ID.
func (s *site) submitBatch(at string, script ipc.Script, b batch) string {
	s.T.Helper()
	ctx, session, err := raygo.Init(context.Background(),
		s.asScript(at, &script), raygo.Detached(), raygo.LogToDriver(false))
	s.check(err)
	program := runBatch.Options(raygo.Name(ipc.ScriptName), raygo.NumCPUs(0), raygo.MaxCalls(1),
		raygo.Env(map[string]string{ipc.ScriptVariable: "1"}))
	_ = program.Remote(ctx, b).ID() // so the job keeps the result
	s.check(session.Close())
	return session.JobID()
}

// jobsByEnd waits until all jobs have ended, and returns them in that order.
func (s *site) jobsByEnd() []ipc.JobRow {
	var jobs ipc.Rows[ipc.JobRow]
	s.Eventually("all jobs have ended", 5*time.Minute, func() bool {
		time.Sleep(10 * time.Second)
		jobs.Rows = nil
		s.ask("first", ipc.Query{Op: ipc.QueryJobs}, &jobs)
		return !slices.ContainsFunc(jobs.Rows, func(j ipc.JobRow) bool { return j.Ended.IsZero() })
	})
	slices.SortFunc(jobs.Rows, func(a, b ipc.JobRow) int { return a.Ended.Compare(b.Ended) })
	return jobs.Rows
}

func TestQueuedJobsStartByPriorityAndThenInOrderOfArrival(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster("second", "third", "fourth")
		runners := fmt.Sprintf("%s in (%s,%s)", msg.PeerLabel, s.id("third"), s.id("fourth"))
		// The first two take both peers. All run equally long, so they end in the order of their start.
		for i, priority := range []int{0, 0, -1, 0, 2, 0, 1, 2, 0, 3} {
			script := ipc.Script{Name: string(rune('a' + i)), CPU: model.Unit, Priority: priority, Selector: runners}
			s.submitBatch([]string{"first", "second"}[i%2], script, batch{Sleep: 30 * time.Second})
			time.Sleep(2 * time.Second)
		}
		order := ""
		for _, j := range s.jobsByEnd() {
			order += j.Name
		}
		if want := "abjehgdfic"; order != want {
			t.Errorf("the order is %s, want %s", order, want)
		}
	})
}

func TestTheTasksOfAnUrgentJobGoFirst(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster("second", "third")
		s.submitBatch("first", ipc.Script{Name: "usual"}, batch{Tasks: 30})
		time.Sleep(5 * time.Second)
		s.submitBatch("second", ipc.Script{Name: "urgent", Priority: 1}, batch{Tasks: 60})
		if first := s.jobsByEnd()[0]; first.Name != "urgent" {
			t.Errorf("the %s job has ended first", first.Name)
		}
	})
}

func TestAJobWaitsWhileItsParentTaskIsBlockedElsewhere(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.found("second", "third")
		busy, holder := s.mustSession("first")
		for range 3 {
			defer raygo.Release(toil.Remote(busy, time.Hour))
		}
		time.Sleep(5 * time.Second)
		ctx, waiter := s.mustSession("second")
		defer raygo.Release(toil.Remote(ctx, time.Second))
		parent := runBatch.Options(raygo.NumCPUs(0), s.onlyAt("third")).
			Remote(ctx, batch{Sleep: 10 * time.Second, Tasks: 1})
		time.Sleep(8 * time.Second)
		if w := s.explained(waiter.JobID()).Waiting; w != nil {
			t.Errorf("the job waits while the parent runs: %+v", w)
		}
		time.Sleep(10 * time.Second)
		if w := s.explained(waiter.JobID()).Waiting; w == nil || !strings.Contains(w.Reason, holder.JobID()) {
			t.Errorf("with a blocked parent, the job's wait is %+v", w)
		}
		s.check(holder.Close())
		got(ctx, s, parent)
	})
}

func TestATaskWhoseInputsTravelDoesNotWaitForACPU(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.found("second", "third")
		s.SetLink("second", "third", hosts.Link{Bandwidth: 1 << 20})
		ctx, session := s.mustSession("first")
		for range 3 {
			block := makeBlock.Options(s.onlyAt("second")).Remote(ctx, 4<<20)
			defer raygo.Release(readBlock.Options(s.onlyAt("third")).RemoteArgs(ctx, block))
		}
		time.Sleep(3 * time.Second)
		var status ipc.ClusterStatus
		s.ask("first", ipc.Query{Op: ipc.QueryStatus}, &status)
		if len(status.Demands) != 1 || !status.Demands[0].AwaitsInputs {
			t.Errorf("the demands are %+v", status.Demands)
		}
		if w := s.explained(session.JobID()).Waiting; w != nil {
			t.Errorf("the job is shown as waiting: %+v", w)
		}
	})
}

func loadBlockFn(ctx context.Context, size int) ([]byte, error) {
	_, err := toilFn(ctx, 200*time.Millisecond)
	return make([]byte, size), err
}

var loadBlock = raygo.Func1(loadBlockFn)

func TestPausedLoadsDoNotWaitForACPU(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.found("second", "third")
		s.SetLink("second", "third", hosts.Link{Bandwidth: 1 << 18})
		ctx, _ := s.mustSession("first")
		for range 30 {
			block := loadBlock.Options(s.onlyAt("second")).Remote(ctx, 4<<20)
			defer raygo.Release(readBlock.Options(s.onlyAt("third")).RemoteArgs(ctx, block))
		}
		s.Eventually("the loads wait for their readers", 10*time.Second, func() bool {
			var status ipc.ClusterStatus
			s.ask("first", ipc.Query{Op: ipc.QueryStatus}, &status)
			isPaused := func(d ipc.Demand) bool { return strings.Contains(d.Waits, "readers") }
			return slices.ContainsFunc(status.Demands, isPaused)
		})
	})
}

// In full, the cluster is larger than the sample of peers that an owner asks first.
func TestADeadlockOfProgramsIsReported(t *testing.T) {
	peers := testmode.Size(3, 67)
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		for i := range peers {
			cfg := s.large()
			if i > 2 {
				cfg.CPUs = -1 // none, so that three programs fill the cluster
			}
			s.start(fmt.Sprint("p", i), cfg)
			time.Sleep(100 * time.Millisecond)
		}
		s.allMeet()
		for _, name := range []string{"p0", "p1", "p2"} {
			script := ipc.Script{CPU: model.Unit, Selector: msg.PeerLabel + "=" + s.id(name)}
			s.submitBatch(name, script, batch{Sleep: 5 * time.Second, Tasks: 1, Hold: time.Hour})
		}
		s.Eventually("the status warns of a deadlock", time.Minute, func() bool {
			time.Sleep(10 * time.Second)
			return strings.Contains(s.warnings("p0"), "deadlock")
		})
	})
}
