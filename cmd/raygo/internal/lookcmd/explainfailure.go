package lookcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// firstFailure is the first task of a job that has failed for good, and for a reason of its own.
type firstFailure struct {
	Function  string `json:"func_name"`
	TaskID    string `json:"task_id"`
	PeerID    string `json:"peer_id,omitempty"`
	Host      string `json:"host,omitempty"`
	Message   string `json:"error_message"`
	Traceback string `json:"error_stack,omitempty"`
	// Dependents counts the tasks that have failed because of it, and Others those that had reasons of their own.
	Dependents int `json:"failed_because_of_it"`
	Others     int `json:"other_failures"`
}

// isOwnFailure reports whether the tasks of a group have failed for good, and were neither stopped nor given a failed
// argument.
func isOwnFailure(g *ipc.FailureGroup) bool {
	stopped := []string{model.CodeCancelled.String(), model.CodeJobEnded.String()}
	return !g.Retried && g.CauseTaskID == "" && !slices.Contains(stopped, g.Type)
}

// findFirstFailure returns the first failure of a job, or nil if it has none.
func findFirstFailure(ctx context.Context, c *ask.Client, job *ipc.JobRow) (*firstFailure, error) {
	q := ipc.Query{Op: ipc.QueryFunctions, ID: job.JobID, Limit: ask.AllRows}
	functions, err := ask.One[ipc.Functions](ctx, c, q)
	if err != nil {
		return nil, err
	}
	var first *ipc.FailureGroup
	f := &firstFailure{Others: -1}
	for _, row := range functions.Rows {
		for i := range row.Failures {
			g := &row.Failures[i]
			if !isOwnFailure(g) {
				continue
			}
			f.Others += g.Count
			if first == nil || g.First.Before(first.First) {
				first, f.Function, f.TaskID, f.Message = g, row.FuncName, g.TaskID, cmp.Or(g.Message, g.Type)
			}
		}
	}
	if first == nil {
		return nil, nil
	}
	// The counts outlast the attempt, so its loss is no error.
	attempts, _ := ask.List[ipc.TaskRow](ctx, c, ipc.Query{Op: ipc.QueryTask, ID: f.TaskID})
	for i := range attempts.Rows {
		if r := &attempts.Rows[i]; r.ErrorType != "" && !r.Retried {
			f.PeerID, f.Message, f.Traceback = r.PeerID, cmp.Or(r.ErrorMessage, f.Message), r.ErrorStack
		}
	}
	f.Host = hostOf(ctx, c, f.PeerID)
	filters := []string{"job_id=" + job.JobID, "cause_task_id=" + f.TaskID}
	dependents, err := ask.List[ipc.TaskRow](ctx, c, ipc.Query{Op: ipc.QueryTasks, Filters: filters, Limit: 1})
	f.Dependents = dependents.Total
	return f, err
}

// hostOf returns the name of a peer's machine, or "" if that is no longer known.
func hostOf(ctx context.Context, c *ask.Client, peer string) string {
	if c.Past {
		host, _ := os.Hostname()
		return host
	}
	if host := c.Hosts(ctx)[peer]; host != "" {
		return host
	}
	nodes, _ := ask.List[ipc.NodeRow](ctx, c, ipc.Query{Op: ipc.QueryNodes, Filters: []string{"peer_id=" + peer}})
	if len(nodes.Rows) == 0 {
		return ""
	}
	return nodes.Rows[0].Hostname
}

// print prints the failure. stopped counts the tasks that were unfinished when the job ended.
func (f *firstFailure) print(w io.Writer, stopped int) {
	var b strings.Builder
	fmt.Fprintf(&b, "First failure: %s, task %s", f.Function, f.TaskID)
	if f.Host != "" {
		fmt.Fprintf(&b, ", on host %s", f.Host)
	} else if f.PeerID != "" {
		fmt.Fprintf(&b, ", at peer %s", f.PeerID)
	}
	text := f.Traceback
	if !strings.Contains(text, f.Message) { // Python's traceback ends with the message, and Go's lacks it
		text = f.Message + "\n" + text
	}
	fmt.Fprintf(&b, "\n\n%s\n\n%s failed because of it.\n", strings.TrimSpace(text), show.Many(f.Dependents, "tasks"))
	if f.Others > 0 {
		fmt.Fprintf(&b, "%s failed for other reasons or inputs: see 'raygo summary tasks %.16s'.\n",
			show.Many(f.Others, "tasks"), f.TaskID)
	}
	if stopped > 0 {
		fmt.Fprintf(&b, "%s had not finished when the job ended.\n", show.Many(stopped, "tasks"))
	}
	for line := range strings.Lines(b.String()) {
		line = strings.ReplaceAll(strings.TrimSuffix(line, "\n"), "\t", "    ")
		fmt.Fprintln(w, strings.Map(show.Printable, line))
	}
}
