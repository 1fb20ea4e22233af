package lookcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/internal/ipc"
)

// causeNames are the causes of a breakdown in words.
var causeNames = map[string]string{
	ipc.CauseQueue: "in the queue", ipc.CauseStarting: "starting workers", ipc.CauseFetching: "fetching inputs",
	ipc.CauseSpilling: "on spilled data", ipc.CauseRunning: "running", ipc.CauseIdle: "CPUs idle",
}

// findJob returns the job that text names, with its breakdown. It returns nil if text may name something else.
func findJob(ctx context.Context, c *ask.Client, text string) (*ipc.JobRow, error) {
	if ids.Tasks.IsWhole(text) {
		return nil, nil
	}
	id, _ := ids.ResolveOrActor(ctx, c, text, ids.Jobs) // the search for a task reports what is wrong
	if !ids.Jobs.IsWhole(id) {
		return nil, nil
	}
	q := ipc.Query{Op: ipc.QueryJobs, Filters: []string{"job_id=" + id}, Detail: true}
	jobs, err := ask.List[ipc.JobRow](ctx, c, q)
	if err != nil {
		return nil, err
	}
	if len(jobs.Rows) == 0 {
		return nil, fmt.Errorf("no job %s is known (%s)", id, show.Answered(jobs.Peers))
	}
	return &jobs.Rows[0], nil
}

// jobExplanation is what raygo explain says about a job.
type jobExplanation struct {
	ipc.JobRow
	FirstFailure *firstFailure `json:"first_failure,omitempty"`
}

// print prints why a job has failed or waits, where its time went, and what to try.
func (x *jobExplanation) print(w io.Writer) {
	job := &x.JobRow
	say := func(format string, args ...any) {
		fmt.Fprintln(w, strings.Map(show.Printable, fmt.Sprintf(format, args...)))
	}
	say("Job %s (%s): %s after %s, %s, %s CPU seconds, %s GPU seconds", job.JobID, cmp.Or(job.Name, job.Program),
		jobState(*job), show.Duration(cmp.Or(job.Ended, time.Now()).Sub(job.Started)), show.Many(job.Tasks, "tasks"),
		secondsText(job.CPUSeconds), secondsText(job.GPUSeconds))
	if reason := jobReason(*job); reason != "" {
		say("Reason: %s", reason)
	}
	fmt.Fprintln(w)
	if x.FirstFailure != nil {
		x.FirstFailure.print(w, job.Stopped)
		if job.State == ipc.JobFailed {
			return
		}
		fmt.Fprintln(w)
	}
	defer printCallPaths(w, job.Calls)
	b := job.Breakdown
	if b == nil || b.Seconds <= 0 {
		say("Its time was not measured: it was too short, its peer was lost, or it ran before release 0.5.0.")
		return
	}
	if r := b.Running; r != nil {
		fmt.Fprintf(w, "Running tasks were loading %.0f%% of their time, computing %.0f%% and sleeping %.0f%%.\n\n",
			100*r["loading"], 100*r["computing"], 100*r["sleeping"])
	}
	for _, note := range b.Notes {
		say("%s", note)
	}
	if len(b.Notes) > 0 {
		fmt.Fprintln(w)
	}
	const barWidth = 20
	share := func(p ipc.TimePart) float64 { return min(max(p.Seconds/b.Seconds, 0), 1) }
	show.Rows(w, b.Parts, []show.Column[ipc.TimePart]{
		{Head: "time_went", Cell: func(p ipc.TimePart) string { return cmp.Or(causeNames[p.Cause], p.Cause) }},
		{Head: "seconds", Cell: func(p ipc.TimePart) string { return secondsText(p.Seconds) }},
		{Head: "share", Cell: func(p ipc.TimePart) string {
			bar := strings.Repeat("█", max(0, int(math.Round(barWidth*share(p)))))
			return fmt.Sprintf("%s %.0f%%", bar, 100*share(p))
		}},
		{Head: "function", Cell: func(p ipc.TimePart) string { return p.Function }},
		{Head: "host", Cell: func(p ipc.TimePart) string { return cmp.Or(p.Host, show.ID(p.PeerID)) }},
	}, false)
	fmt.Fprintln(w)
	say("Largest cause: %s. %s", cmp.Or(causeNames[b.Largest], b.Largest), b.Finding)
	say("Try: %s", strings.ReplaceAll(b.Advice, " JOB'", " "+job.JobID+"'"))
	for _, p := range b.Parts {
		if p.Finding != "" {
			fmt.Fprintln(w)
			say("Also: %s", p.Finding)
			say("Try: %s", p.Advice)
		}
	}
	if len(b.Missing) > 0 {
		say("These peers gave no recent figures, so their work may count as idle time: %s",
			strings.Join(b.Missing, ", "))
	}
}

// printCallPaths says what share of a job's calls has passed through its owner, and why. paths may be nil.
func printCallPaths(w io.Writer, paths *ipc.CallPaths) {
	if paths == nil {
		return
	}
	through := 0
	for _, d := range paths.ThroughOwner {
		through += d.Calls
	}
	all := float64(max(through+paths.Direct, 1))
	fmt.Fprintf(w, "\n%.0f%% of its calls passed through its owner (%s of %s).\n", 100*float64(through)/all,
		show.Count(int64(through)), show.Count(int64(all)))
	for _, d := range paths.ThroughOwner {
		fmt.Fprintf(w, "  %3.0f%%  %s\n", 100*float64(d.Calls)/all, strings.Map(show.Printable, d.Reason))
	}
}

// waitsShown is how many waiting jobs a list explains below its table.
const waitsShown = 5

// printWaits says why the jobs of a list wait.
func printWaits(w io.Writer, jobs []ipc.JobRow) {
	waiting := 0
	for i := range jobs {
		if jobs[i].Waiting == nil {
			continue
		}
		waiting++
		if waiting <= waitsShown {
			fmt.Fprintf(w, "Job %s is %s.\n", jobs[i].JobID, strings.Map(show.Printable, jobs[i].Waiting.Reason))
		}
	}
	if waiting > waitsShown {
		fmt.Fprintf(w, "%d more are waiting; 'raygo explain JOB' says why.\n", waiting-waitsShown)
	}
}

// secondsText formats seconds, with a decimal only if there are few.
func secondsText(seconds float64) string {
	if seconds > 0 && seconds < 100 {
		return fmt.Sprintf("%.1f", seconds)
	}
	return show.Count(int64(math.Round(seconds)))
}
