package dashboard_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// fake is a Source without a cluster: all that runs in it is planned when it is made, and
// answers tell how far it is.
type fake struct {
	name    string
	origin  time.Time // when the cluster began
	peers   []ipc.NodeRow
	cpus    int // of each peer
	jobs    []fakeJob
	runs    []run
	demands []ipc.Demand // that no peer can meet
}

// scenarios are the clusters to look at.
var scenarios = []string{"empty", "three", "sixty", "busy", "broken"}

// newFake makes one of the scenarios, which is as old as age.
func newFake(name string, age time.Duration) (*fake, error) {
	f := &fake{name: name, origin: time.Now().Add(-age)}
	switch name {
	case "empty":
		f.cpus, f.peers = 4, makePeers(1, 4, f.origin)
	case "three":
		f.cpus, f.peers, f.jobs = 4, makePeers(3, 4, f.origin), append(smallJobs(), indexJob(40*time.Second, 12))
	case "sixty":
		f.cpus, f.peers, f.jobs = 16, makePeers(60, 16, f.origin), append(smallJobs(), indexJob(20*time.Second, 400),
			renderJob(50*time.Second))
	case "busy":
		f.cpus, f.peers = 16, makePeers(60, 16, f.origin)
		for i := range 5 {
			f.jobs = append(f.jobs, sweepJob(i))
		}
	case "broken":
		f.cpus, f.peers, f.jobs = 4, makePeers(3, 4, f.origin), []fakeJob{brokenJob(), indexJob(20*time.Second, 10)}
		f.peers[2].Alive, f.peers[2].State, f.peers[2].Hostname = false, "UNREACHABLE", ""
		f.peers[1].State = "SUSPECTED"
		f.peers[0].Unhealthy = []ipc.Fault{{
			JobID: f.jobs[0].id.String(), What: "workers do not start", Since: f.origin,
			Reason: "write <b>/var/lib/raygo/programs/" + strings.Repeat("bafy", 15) + ": no space left on device",
		}}
		f.demands = []ipc.Demand{
			{
				Shape: map[string]float64{"CPU": 1, "GPU": 4}, FuncName: "main.train", Count: 12,
				Infeasible: "needs 4 GPUs, and no peer has any",
			},
			{
				Shape: map[string]float64{"CPU": 1}, FuncName: "main.load", Count: 31,
				Waits: "free space in the object store: other tasks of its job are already waiting for it",
			},
		}
	default:
		return nil, fmt.Errorf("there is no scenario %q, but %s", name, strings.Join(scenarios, ", "))
	}
	f.runs = plan(f.jobs, f.workers())
	return f, nil
}

func smallJobs() []fakeJob {
	return []fakeJob{
		{
			name: "hello", begins: 2 * time.Second, state: ipc.JobFinished,
			funcs: []fakeFunc{{name: "main.square", n: 4, mean: 3 * time.Millisecond}},
		},
		{
			name: "basics", begins: 9 * time.Second, state: ipc.JobFailed, reason: "exit status 1: the deadline passed",
			funcs: []fakeFunc{
				{
					name: "main.slow", n: 6, mean: 2 * time.Second, fails: 2, failures: []model.Failure{
						{Code: model.CodeTaskTimeout, Message: "it ran longer than its Timeout of 2s"},
					},
				},
			},
		},
	}
}

func indexJob(begins time.Duration, size int) fakeJob {
	return fakeJob{name: "index", begins: begins, span: 4 * time.Minute, state: ipc.JobFinished, funcs: []fakeFunc{
		{name: "main.readBatch", n: 90 * size, mean: 600 * time.Millisecond, to: 0.3},
		{
			name: "main.countWords", n: 120 * size, mean: 1100 * time.Millisecond, from: 0.05, to: 0.8, fails: 450,
			failures: []model.Failure{
				{Code: model.CodeApp, Message: "read src/unicode/tables.go: line 8123 is longer than 65536 bytes"},
			},
		},
		{name: "main.merge", n: 30 * size, mean: 400 * time.Millisecond, from: 0.2, to: 1},
	}}
}

func renderJob(begins time.Duration) fakeJob {
	return fakeJob{name: "render", begins: begins, span: 5 * time.Minute, state: ipc.JobFinished, funcs: []fakeFunc{
		{name: "scene.Load", n: 60, mean: 4 * time.Second, to: 0.1},
		{
			name: "scene.Frame", n: 24000, mean: 9 * time.Second, from: 0.05, to: 0.5,
			resources: map[string]float64{"CPU": 2, "memory": gib},
		},
		{
			name: "scene.Encode", n: 800, mean: 3 * time.Second, from: 0.2, to: 1,
			resources: map[string]float64{"CPU": 1, "GPU": 1},
		},
	}}
}

// sweepJob has twenty functions.
func sweepJob(i int) fakeJob {
	j := fakeJob{
		name: fmt.Sprintf("sweep-%c", 'a'+i), begins: time.Duration(i*7) * time.Second, span: 5 * time.Minute,
		state: ipc.JobFinished,
	}
	for k := range 20 {
		fn := fakeFunc{
			name: fmt.Sprintf("model%d.Step%02d", i+1, k+1), n: 4000,
			mean: time.Duration(300+id(i, k)%2500) * time.Millisecond, to: 0.9,
		}
		if k%7 == 3 {
			fn.fails, fn.failures = 900, []model.Failure{
				{Code: model.CodeApp, Message: fmt.Sprintf("the step did not converge after %d rounds", 100*k)},
			}
		}
		j.funcs = append(j.funcs, fn)
	}
	return j
}

// brokenJob fails in many ways. One of them would like to be a part of the page.
func brokenJob() fakeJob {
	return fakeJob{
		name: "ingest", begins: 5 * time.Second, span: 10 * time.Minute, state: ipc.JobFailed, reason: "exit status 1",
		funcs: []fakeFunc{
			{name: "main.fetch", n: 3000, mean: 900 * time.Millisecond, to: 0.9, fails: 5, failures: []model.Failure{
				{
					Code:    model.CodeApp,
					Message: `get "http://10.0.0.9/part-0812": dial tcp 10.0.0.9:80: connect: connection refused`,
				},
				{
					Code: model.CodeApp, Message: `parse: ` +
						`unexpected <img src=x onerror="document.title='owned'"><script>alert(1)</script>`,
				},
				{Code: model.CodePeerDied, Message: "peer 12D3KooWL… died while it ran; MaxRetries(3) is used up"},
			}},
			{name: "main.load", n: 400, mean: 2 * time.Second, from: 0.1, to: 1, fails: 3, failures: []model.Failure{
				{
					Code:    model.CodeOutOfMemory,
					Message: "killed for memory: 95.2 % of 16384 MiB are in use, the limit is 95.0 %",
				},
				{
					Code:     model.CodeApp,
					Message:  `get "http://10.0.0.9/part-0812": dial tcp 10.0.0.9:80: connect: connection refused`,
					Function: "main.fetch",
				},
			}},
		},
	}
}

// Ask answers as a peer does.
func (f *fake) Ask(ctx context.Context, q *ipc.Query, fn func([]byte) error) error {
	at := time.Since(f.origin)
	var v any
	var err error
	switch q.Op {
	case ipc.QueryStatus:
		v = f.status(at)
	case ipc.QueryNodes:
		v = f.nodes(at)
	case ipc.QueryFunctions:
		v = f.functions(q.ID, at)
	case ipc.QueryStream:
		v = f.stream(q, at)
	case ipc.QuerySeries:
		all := f.series(q.From, at)
		for _, row := range all.Rows { // some peers in each part, as a peer tells them
			if err := fn(ipc.Marshal(&ipc.Series{Rows: []ipc.PeerSeries{row}})); err != nil {
				return err
			}
		}
		v = &ipc.Series{Peers: all.Peers}
	case ipc.QueryJobs:
		v = f.jobRows(at)
	case ipc.QueryTasks:
		v, err = f.tasks(q, at)
	case ipc.QueryExplain:
		v, err = f.explain(q.ID, at)
	case ipc.QueryLogs:
		return f.logs(ctx, q.ID, q.Follow, fn)
	case ipc.QueryCancel:
		v = &ipc.CancelReport{NeverStarted: 40, Stopped: 3, AlreadyDone: 210}
	case ipc.QueryObjects, ipc.QueryObject:
		v = f.objects(at)
	case ipc.QueryMemory:
		objects := f.objects(at)
		slices.SortFunc(objects.Rows, func(a, b ipc.ObjectRow) int { return cmp.Compare(b.Size, a.Size) })
		v = &ipc.MemoryReport{
			Store: f.nodes(at).Rows[0].Store, Objects: *objects,
			Host: ipc.HostMemory{Total: 16 * gib, Available: 9 * gib},
		}
	case ipc.QuerySummary:
		v = f.holds(at)
	case ipc.QueryWorkers:
		v = f.workerRows(at)
	case ipc.QueryActors:
		v = f.actorRows(q)
	case ipc.QueryGroups:
		v = f.groupRows()
	case ipc.QueryTimeline:
		v = &ipc.Timeline{Events: []ipc.TraceEvent{{Name: "main.square", Phase: "X", TS: 1, Dur: 5}}}
	default:
		err = model.Fail(model.CodeRefused, "this peer does not know the question %q", q.Op)
	}
	if err != nil {
		return err
	}
	return fn(ipc.Marshal(v))
}

func (f *fake) status(at time.Duration) *ipc.ClusterStatus {
	s := &ipc.ClusterStatus{
		Time: f.origin.Add(at), Nodes: *f.nodes(at), Demands: slices.Clone(f.demands), Jobs: len(f.jobs),
	}
	if f.name == "broken" {
		s.Warnings = []ipc.Warning{{Text: "membership ends on 2030-01-02 <b>", Peers: []string{f.peers[0].PeerID}}}
	}
	counts := map[[2]int32]int{}
	for i := range f.runs {
		if r := &f.runs[i]; at >= r.ready && at < r.start {
			counts[[2]int32{r.job, r.fn}]++
		}
	}
	for key, n := range counts {
		fn := &f.jobs[key[0]].funcs[key[1]]
		shape := fn.resources
		if shape == nil {
			shape = map[string]float64{"CPU": 1}
		}
		s.Demands = append(s.Demands, ipc.Demand{Shape: shape, FuncName: fn.name, Count: n})
	}
	return s
}

func (f *fake) jobRows(at time.Duration) *ipc.Rows[ipc.JobRow] {
	rows := &ipc.Rows[ipc.JobRow]{Rows: []ipc.JobRow{}, Peers: f.asked()}
	for i := range f.jobs {
		j := &f.jobs[i]
		if at < j.begins {
			continue
		}
		row := ipc.JobRow{
			JobID: j.id.String(), Name: j.name, State: ipc.JobRunning, Program: j.name, PID: 700 + i,
			Started: f.origin.Add(j.begins), PeerID: f.peers[0].PeerID, BelongsTo: "user ada",
		}
		last := j.begins
		for k := range f.runs {
			r := &f.runs[k]
			if int(r.job) != i {
				continue
			}
			row.Tasks++
			last = max(last, r.end)
			switch f.state(r, at) {
			case model.Finished:
				row.Finished++
			case model.Failed:
				row.Failed++
			}
		}
		if at > last {
			row.State, row.Reason, row.Ended = j.state, j.reason, f.origin.Add(last)
		}
		rows.Rows = append(rows.Rows, row)
	}
	slices.Reverse(rows.Rows)
	rows.Total = len(rows.Rows)
	return rows
}

// tasks lists those that meet all filters, the newest first; a Page is how many came before.
func (f *fake) tasks(q *ipc.Query, at time.Duration) (*ipc.Rows[ipc.TaskRow], error) {
	limit := q.Limit
	if limit == 0 {
		limit = 100
	}
	skip, _ := strconv.Atoi(q.Page)
	rows := &ipc.Rows[ipc.TaskRow]{Rows: []ipc.TaskRow{}, Peers: f.asked()}
	started := sort.Search(len(f.runs), func(i int) bool { return f.runs[i].start > at })
	for i := range f.runs {
		r := &f.runs[i] // those that wait come last
		if i < started {
			r = &f.runs[started-1-i]
		}
		if at < f.jobs[r.job].begins || !f.meets(r, at, q.Filters) {
			continue
		}
		rows.Total++
		if rows.Total > skip && len(rows.Rows) < limit {
			rows.Rows = append(rows.Rows, f.row(r, at))
		}
	}
	if rows.Total > skip+len(rows.Rows) {
		rows.Truncated, rows.Next = true, strconv.Itoa(skip+len(rows.Rows))
	}
	return rows, nil
}

// meets reports whether a task passes the filters, of which it knows the common ones.
func (f *fake) meets(r *run, at time.Duration, filters []string) bool {
	for _, filter := range filters {
		name, value, _ := strings.Cut(filter, "=")
		name, not := strings.CutSuffix(name, "!")
		has := ""
		switch name {
		case "job_id":
			has = f.jobs[r.job].id.String()
		case "func_name":
			has = f.jobs[r.job].funcs[r.fn].name
		case "state":
			has = f.state(r, at).String()
		case "peer_id":
			has = f.peerOf(r.worker)
		case "number":
			has = strconv.Itoa(int(r.seq))
		case "retried", "rerun":
			has = "false"
		case "task_id":
			has = f.taskID(r).String()
		}
		if (has == value) == not {
			return false
		}
	}
	return true
}
