//go:build slow

package peertest_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// told is what a peer tells of one job.
type told struct {
	Job       ipc.JobRow
	Tasks     []ipc.TaskRow
	Explained map[string]ipc.TaskRow
	Children  map[string]int // by the parent's ID
	Summary   map[string]map[string]int
	Functions []ipc.FunctionRow
	Bars      map[string]int // of the timeline, by function
	Output    []string
}

func tell(t *testing.T, p *peertest.Process, job string) (all told) {
	t.Helper()
	of := []string{"job_id=" + job}
	var jobs ipc.Rows[ipc.JobRow]
	p.Ask(&ipc.Query{Op: ipc.QueryJobs, Filters: of}, &jobs)
	if len(jobs.Rows) != 1 {
		t.Fatalf("job %s is listed %d times", job, len(jobs.Rows))
	}
	all.Job = jobs.Rows[0]
	var tasks ipc.Rows[ipc.TaskRow]
	p.Ask(&ipc.Query{Op: ipc.QueryTasks, Filters: of}, &tasks)
	all.Tasks = tasks.Rows
	if tasks.Total != len(tasks.Rows) {
		t.Errorf("%d rows of %d tasks", len(tasks.Rows), tasks.Total)
	}
	all.Explained, all.Children = map[string]ipc.TaskRow{}, map[string]int{}
	for _, r := range tasks.Rows {
		var x ipc.Explanation
		p.Ask(&ipc.Query{Op: ipc.QueryExplain, ID: r.TaskID, Detail: true}, &x)
		if !strings.Contains(strings.Join(x.Decisions, "\n"), r.State) {
			t.Errorf("task %s is explained by %q", r.TaskID, x.Decisions)
		}
		all.Explained[r.TaskID], all.Children[r.TaskID] = x.Task, x.Detail.ChildrenN
	}
	var sum ipc.Summary
	p.Ask(&ipc.Query{Op: ipc.QuerySummary, ID: "tasks", Filters: of}, &sum)
	all.Summary = map[string]map[string]int{}
	for _, g := range sum.Groups {
		all.Summary[g.FuncName] = g.States
	}
	var functions ipc.Functions
	p.Ask(&ipc.Query{Op: ipc.QueryFunctions, ID: job}, &functions)
	for _, r := range functions.Rows {
		for i := range r.Failures {
			r.Failures[i].First, r.Failures[i].Last = time.Time{}, time.Time{}
		}
		all.Functions = append(all.Functions,
			ipc.FunctionRow{JobID: r.JobID, FuncName: r.FuncName, States: r.States, Failures: r.Failures})
	}
	all.Bars = map[string]int{}
	err := p.Parts(&ipc.Query{Op: ipc.QueryTimeline, Filters: of}, func(b []byte, _ bool) error {
		var part ipc.Timeline
		err := ipc.Unmarshal(b, &part)
		for _, e := range part.Events {
			if e.Cat == "task" {
				all.Bars[e.Name]++
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	logs := p.Logs(job)
	slices.Sort(logs.Lines)
	all.Output = logs.Lines
	return all
}

// ran has tasks of some kinds run on all peers, and returns the job that they were of,
// which is over.
func ran(t *testing.T, c *peertest.Processes) string {
	t.Helper()
	ctx, s, err := raygo.Init(t.Context(), raygo.Address("unix://"+c.Peer(0).Ready.Socket), raygo.LogToDriver(false),
		raygo.JobName("long ago"))
	if err != nil {
		t.Fatal(err)
	}
	var refs []raygo.Ref[string]
	for _, id := range c.IDs() {
		refs = append(refs, rest.Options(on(id)).Remote(ctx, 20*time.Millisecond), whereAmI.Options(on(id)).Remote(ctx))
	}
	refs = append(refs, spread.Options(on(c.IDs()[1])).Remote(ctx, c.IDs()))
	if _, err := raygo.GetAll(ctx, refs); err != nil {
		t.Fatal(err)
	}
	if _, err := raygo.Get(ctx, failAway.Options(on(c.IDs()[1])).Remote(ctx)); err == nil {
		t.Fatal("a task that fails did not")
	}
	for _, line := range []string{"one", "two"} {
		if _, err := raygo.Get(ctx, say.Options(on(c.IDs()[0])).Remote(ctx, line)); err != nil {
			t.Fatal(err)
		}
	}
	job := raygo.Info(ctx).JobID
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "the job is over", func() bool {
		var jobs ipc.Rows[ipc.JobRow]
		c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryJobs, Filters: []string{"job_id=" + job, "state=" + ipc.JobFinished}},
			&jobs)
		return len(jobs.Rows) == 1
	})
	return job
}

// A job can be looked at when the peers that ran its tasks are gone and its own was
// started again: it did what it did before.
func TestAJobIsSeenAfterItsPeersAreGone(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 2)
	job := ran(t, c)
	before := tell(t, c.Peer(0), job)
	if len(before.Tasks) != 10 || before.Job.Tasks != 10 || !slices.Equal(before.Output, []string{"one", "two"}) ||
		before.Job.Past {
		t.Fatalf("%d tasks of %+v", len(before.Tasks), before.Job)
	}
	same := func(when string, after told) {
		t.Helper()
		opts := []cmp.Option{
			// of an attempt elsewhere, they are by the owner's clock
			cmpopts.IgnoreFields(ipc.TaskRow{}, "Created", "Started", "Ended", "IsCopy"),
			cmpopts.SortSlices(func(a, b ipc.TaskRow) bool { return a.TaskID < b.TaskID }),
			cmpopts.SortSlices(func(a, b ipc.FunctionRow) bool { return a.FuncName < b.FuncName }),
		}
		if d := cmp.Diff(before, after, opts...); d != "" {
			t.Errorf("%s it is told of otherwise than before: %s", when, d)
		}
	}
	c.Peer(1).Kill()
	waitFor(t, "the dead peer is missed", func() bool {
		var nodes ipc.Rows[ipc.NodeRow]
		c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryNodes}, &nodes)
		return nodes.Peers.Answered == 1 &&
			slices.ContainsFunc(nodes.Rows, func(r ipc.NodeRow) bool { return !r.Alive })
	})
	same("when a peer is dead", tell(t, c.Peer(0), job))
	c.Peer(1).Start() // it knows nothing of the job
	c.Meet()
	same("when that runs again", tell(t, c.Peer(0), job))
	c.Peer(1).Kill()
	c.Peer(0).Drain()
	c.Peer(0).Start()
	check := func(when string, p *peertest.Process) {
		t.Helper()
		after := tell(t, p, job)
		if !after.Job.Past {
			t.Errorf("%s: the job's row does not say that it is past", when)
		}
		after.Job.Past = false
		same(when, after)
		for _, r := range after.Tasks {
			if lines := p.Logs(r.TaskID).Lines; len(lines) > 1 ||
				(len(lines) == 1) != strings.HasSuffix(r.FuncName, "sayIt") {
				t.Errorf("%s: %s wrote %q", when, r.FuncName, lines)
			}
			if took := r.Ended.Sub(r.Started); strings.HasSuffix(r.FuncName, "restFor") && took < 20*time.Millisecond {
				t.Errorf("%s: a task of 20 ms took %s", when, took)
			}
		}
	}
	check("after the restart", c.Peer(0))
	c.Peer(1).Start()
	c.Meet()
	check("asked of another peer", c.Peer(1))
}

// What a job did until its peer was killed can be looked at, with what it had still to do,
// and the job says how it ended.
func TestAJobWhosePeerWasKilledIsSeen(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 1)
	p := c.Peer(0)
	ctx, s, err := raygo.Init(t.Context(), raygo.Address("unix://"+p.Ready.Socket), raygo.LogToDriver(false))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if _, err := raygo.Get(ctx, whereAmI.Remote(ctx)); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for range 3 { // one runs
		rest.Remote(ctx, time.Hour)
	}
	job := raygo.Info(ctx).JobID
	waitFor(t, "what it does is on disk", func() bool {
		b, _ := os.ReadFile(filepath.Join(c.Dir(), "0", "history", "running"))
		var r struct {
			Jobs map[string]struct{ Begun []struct{ PID int } }
		}
		return ipc.Unmarshal(b, &r) == nil && len(r.Jobs[job].Begun) == 1
	})
	killed := time.Now()
	p.Kill()
	p.Start()
	after := tell(t, p, job)
	want := map[string]map[string]int{"whereIRun": {"FINISHED": 1}, "restFor": {"FAILED": 3}}
	got := map[string]map[string]int{}
	for name, states := range after.Summary {
		got[name[strings.LastIndex(name, ".")+1:]] = states
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("its functions: %s", d)
	}
	r := after.Job
	if r.State != ipc.JobFailed || !strings.Contains(r.Reason, "killed") || r.Finished != 1 || r.Stopped != 3 ||
		r.Failed != 3 || r.Tasks != 4 || len(after.Tasks) != 2 {
		t.Errorf("%d tasks of %+v", len(after.Tasks), r)
	}
	if r.Ended.After(killed) || killed.Sub(r.Ended) > time.Minute {
		t.Errorf("it ended at %s, its peer was killed at %s", r.Ended, killed)
	}
	var all ipc.Summary
	p.Ask(&ipc.Query{Op: ipc.QuerySummary, ID: "tasks"}, &all)
	if all.Total != r.Tasks {
		t.Errorf("%d tasks of all jobs, %d of the only one", all.Total, r.Tasks)
	}
}
