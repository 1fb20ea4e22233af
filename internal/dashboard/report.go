package dashboard

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// Bounds of a report.
const (
	reportTasks   = 10_000
	reportFailed  = 2_000 // of those, reserved for failed tasks
	reportSlowest = 500   // and for the slowest
	reportDetails = 200   // tasks with all that is known of them
	reportRows    = 1_000 // actors, and placement groups
	reportLines   = 5_000 // of output, as many as the page shows
	reportAnswer  = 12 << 20
	reportWait    = time.Minute // for one answer: there is a lot to look through
)

// reportWidths are the stream's widths to try, in columns. The first whose answer is small enough
// is used.
var reportWidths = []int{10_000, 3_000, 1_000}

// recorder gathers the answers of a report, by the paths at which the page asks for them.
type recorder struct {
	src     Source
	answers map[string]any
	// left holds a sentence for each thing that was left out of the report.
	left []string
}

// WriteReport writes the page for one job as a file that opens without a peer. job must be the full
// ID. It returns a sentence for each thing that was left out; the page shows these too.
func WriteReport(ctx context.Context, w io.Writer, src Source, job string, o Options) (left []string, err error) {
	r := &recorder{src: src, answers: map[string]any{}}
	if err := r.record(ctx, job); err != nil {
		return nil, err
	}
	r.answers["api/self"] = about{Version: o.Version, Peer: o.Peer, Report: true}
	r.answers["left_out"] = append([]string{}, r.left...)
	files := o.Files
	if files == nil {
		files, _ = fs.Sub(embedded, "page")
	}
	b, err := inline(files, r.answers)
	if err != nil {
		return nil, err
	}
	_, err = w.Write(b)
	return r.left, err
}

// lack notes something that was left out of the report.
func (r *recorder) lack(format string, args ...any) {
	r.left = append(r.left, fmt.Sprintf(format, args...))
}

// add records an answer. If it failed or is too large, add notes that it was left out.
func (r *recorder) add(path, what string, v any, err error) bool {
	if err != nil {
		r.lack("%s: no answer (%v)", what, err)
		return false
	}
	b, err := json.Marshal(v)
	if err != nil || len(b) > reportAnswer {
		r.lack("%s: too large (%d MB)", what, len(b)>>20)
		return false
	}
	r.answers[path] = json.RawMessage(b)
	return true
}

func (r *recorder) record(ctx context.Context, job string) error {
	of := []string{"job_id=" + job}
	jobs, err := rows[ipc.JobRow](ctx, r.src, &ipc.Query{Op: ipc.QueryJobs, Filters: of, Detail: true})
	if err != nil {
		return err
	}
	if len(jobs.Rows) == 0 && len(jobs.Peers.Missing) > 0 {
		return model.Fail(model.CodeRefused,
			"job %s is not known to the reachable peers, but these peers do not answer and may have it: %s",
			job, strings.Join(jobs.Peers.Missing, ", "))
	}
	if len(jobs.Rows) == 0 {
		return model.Fail(model.CodeRefused, "there is no job %s; 'raygo list jobs' shows the known jobs", job)
	}
	r.add("api/jobs", "the job", jobs, nil)
	r.add("api/job/"+job, "Where the time went", jobs, nil)
	if j := jobs.Rows[0]; j.Ended.IsZero() {
		r.lack("The job was still running, so later events are missing")
	}
	status, err := one[ipc.ClusterStatus](ctx, r.src, &ipc.Query{Op: ipc.QueryStatus})
	r.add("api/status", "Peers", status, err)
	nodes, err := rows[ipc.NodeRow](ctx, r.src, &ipc.Query{Op: ipc.QueryNodes, Limit: maxRows})
	r.add("api/nodes", "Links of peers", nodes, err)
	functions, err := one[ipc.Functions](ctx, r.src, &ipc.Query{Op: ipc.QueryFunctions, ID: job})
	r.add("api/functions", "Functions", functions, err)
	holds, err := one[ipc.Summary](ctx, r.src,
		&ipc.Query{Op: ipc.QuerySummary, ID: "objects", Detail: true, Filters: of})
	r.add("api/holds", "Memory by function", holds, err)
	memory, err := one[ipc.MemoryReport](ctx, r.src, &ipc.Query{Op: ipc.QueryMemory, Filters: of})
	r.add("api/memory", "Objects", memory, err)
	figures, err := series(ctx, r.src, &ipc.Query{Op: ipc.QuerySeries, From: jobs.Rows[0].Started})
	r.add("api/series", "Charts", figures, err)
	recordRows[ipc.ActorRow](ctx, r, ipc.QueryActors, "Actors", of)
	recordRows[ipc.GroupRow](ctx, r, ipc.QueryGroups, "Placement groups", of)
	r.stream(ctx, &jobs.Rows[0])
	r.logs(ctx, job)
	r.tasks(ctx, of, functions)
	return ctx.Err()
}

// recordRows records a list whose path is named as its question.
func recordRows[R any](ctx context.Context, r *recorder, op, what string, of []string) {
	all, err := rows[R](ctx, r.src, &ipc.Query{Op: op, Filters: of, Limit: reportRows})
	if r.add("api/"+op, what, all, err) && all.Truncated {
		r.lack("%s: %d of %d are included", what, len(all.Rows), all.Total)
	}
}

// stream records what workers did from the job's beginning to its end, in as much detail as fits.
func (r *recorder) stream(ctx context.Context, j *ipc.JobRow) {
	to := j.Ended
	if to.IsZero() {
		to = time.Now()
	}
	for i, width := range reportWidths {
		s, err := one[ipc.Stream](ctx, r.src,
			&ipc.Query{Op: ipc.QueryStream, ID: j.JobID, From: j.Started, To: to, Width: width})
		if b, _ := json.Marshal(s); err == nil && len(b) > reportAnswer && i < len(reportWidths)-1 {
			continue
		}
		if !r.add("api/stream", "The stream", s, err) {
			return
		}
		joined := 0
		for _, l := range s.Lanes {
			for _, b := range l.Bars {
				if b.Count > 1 {
					joined += b.Count
				}
			}
		}
		if joined > 0 {
			r.lack("%d attempts that lasted less than %s are drawn together with others",
				joined, (to.Sub(j.Started) / time.Duration(width)).Round(time.Microsecond))
		}
		return
	}
}

// logs records the end of what the job wrote.
func (r *recorder) logs(ctx context.Context, job string) {
	ctx, cancel := context.WithTimeout(ctx, reportWait)
	defer cancel()
	var all ipc.LogChunk
	total := 0
	err := r.src.Ask(ctx, &ipc.Query{Op: ipc.QueryLogs, ID: job}, func(body []byte) error {
		var part ipc.LogChunk
		if err := ipc.Unmarshal(body, &part); err != nil {
			return err
		}
		total += len(part.Lines)
		all.Missing = append(all.Missing, part.Missing...)
		all.Lines = append(all.Lines, part.Lines...)
		if len(all.Lines) > 2*reportLines {
			all.Lines = slices.Clone(all.Lines[len(all.Lines)-reportLines:])
		}
		return nil
	})
	all.Lines = all.Lines[max(0, len(all.Lines)-reportLines):]
	if r.add("api/logs/"+job, "Output", &all, err) && total > len(all.Lines) {
		r.lack("Only the last %d of %d lines of output are included", len(all.Lines), total)
	}
}

// tasks records the newest tasks, some older failed and slow ones, and the details of a few.
func (r *recorder) tasks(ctx context.Context, of []string, functions *ipc.Functions) {
	all, err := rows[ipc.TaskRow](ctx, r.src,
		&ipc.Query{Op: ipc.QueryTasks, Filters: of, Limit: reportTasks - reportFailed - reportSlowest})
	if err == nil && all.Truncated {
		for _, q := range []*ipc.Query{
			{Op: ipc.QueryTasks, Filters: append(of, "state=FAILED", "retried=false"), Limit: reportFailed},
			{Op: ipc.QueryTasks, Filters: of, Sort: ipc.SortByDuration, Limit: reportSlowest},
		} {
			if more, err := rows[ipc.TaskRow](ctx, r.src, q); err == nil {
				all.Rows = append(all.Rows, others(more.Rows, all.Rows)...)
			}
		}
		slices.SortStableFunc(all.Rows, func(a, b ipc.TaskRow) int { return b.Created.Compare(a.Created) })
	}
	all.Truncated = all.Total > len(all.Rows)
	if !r.add("api/tasks", "Tasks", all, err) {
		return
	}
	if all.Truncated {
		r.lack("%d of %d tasks are included: the newest, the slowest, and up to %d failed ones",
			len(all.Rows), all.Total, reportFailed)
	}
	for _, id := range telling(all.Rows, functions) {
		if ctx.Err() != nil {
			return
		}
		x, err := one[ipc.Explanation](ctx, r.src, &ipc.Query{Op: ipc.QueryExplain, ID: id, Detail: true})
		if err == nil {
			r.answers["api/task/"+id] = x
		}
	}
}

// others returns the rows of more that are not in there.
func others(more, there []ipc.TaskRow) []ipc.TaskRow {
	type key struct {
		task    string
		attempt int
	}
	known := make(map[key]bool, len(there))
	for i := range there {
		known[key{there[i].TaskID, there[i].Attempt}] = true
	}
	return slices.DeleteFunc(more, func(r ipc.TaskRow) bool { return known[key{r.TaskID, r.Attempt}] })
}

// telling picks the tasks whose details are recorded. It takes the first of each kind of failure,
// then from each function in turn its failed and its slowest tasks.
func telling(tasks []ipc.TaskRow, functions *ipc.Functions) []string {
	var ids []string
	had := map[string]bool{}
	add := func(id string) {
		if id != "" && !had[id] && len(ids) < reportDetails {
			had[id] = true
			ids = append(ids, id)
		}
	}
	for i := range functions.Rows {
		for _, f := range functions.Rows[i].Failures {
			add(f.TaskID)
		}
	}
	sorted := slices.Clone(tasks)
	ran := func(r *ipc.TaskRow) time.Duration { return r.Ended.Sub(r.Started) }
	slices.SortStableFunc(sorted, func(a, b ipc.TaskRow) int {
		if a, b := a.State == "FAILED", b.State == "FAILED"; a != b {
			if a {
				return -1
			}
			return 1
		}
		return cmp.Compare(ran(&b), ran(&a))
	})
	each := map[string][]string{}
	for i := range sorted {
		each[sorted[i].FuncName] = append(each[sorted[i].FuncName], sorted[i].TaskID)
	}
	names := slices.Sorted(maps.Keys(each))
	for turn := range reportDetails {
		for _, f := range names {
			if turn < len(each[f]) {
				add(each[f][turn])
			}
		}
	}
	return ids
}
