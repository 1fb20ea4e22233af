package lookcmd

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/internal/ipc"
)

// Summary returns the command raygo summary.
func Summary(s *cli.Flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "summary tasks|actors|objects|jobs",
		Short: "Count tasks, actors or objects by state, or sum up jobs by user",
		RunE:  cli.SubcommandNeeded,
	}
	cmd.AddCommand(
		summaryOf(s, "tasks", "function", summaryAtPeer("tasks"), printTaskSummary),
		summaryOf(s, "actors", "class", summarizeActors, printActorSummary),
		summaryOf(s, "objects", "function", summaryAtPeer("objects"), printObjectSummary),
		summaryOfJobs(s),
	)
	return cmd
}

// summarizer counts what meets the filters.
type summarizer func(ctx context.Context, c *ask.Client, filters []string) (ipc.Summary, error)

// summaryAtPeer returns a summarizer that lets the peer do the counting. what is "tasks" or "objects".
func summaryAtPeer(what string) summarizer {
	return func(ctx context.Context, c *ask.Client, filters []string) (ipc.Summary, error) {
		return ask.One[ipc.Summary](ctx, c, ipc.Query{Op: ipc.QuerySummary, ID: what, Filters: filters})
	}
}

// summaryOf returns the subcommand "raygo summary WHAT". by names what the counts are grouped by, for the help text.
func summaryOf(s *cli.Flags, what, by string, count summarizer, print func(io.Writer, *ipc.Summary)) *cobra.Command {
	return &cobra.Command{
		Use:   what + " [JOB]",
		Short: "Count " + what + " by " + by + " and state, all or those of one job",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := s.DialHistory(cmd, args)
			if err != nil {
				return err
			}
			defer c.Close()
			filters, err := ids.OfJob(cmd.Context(), c, args)
			if err != nil {
				return err
			}
			sum, err := count(cmd.Context(), c, filters)
			if err != nil {
				return err
			}
			if sum.Groups == nil {
				sum.Groups = []ipc.SummaryGroup{}
			}
			p := s.Printer(cmd)
			if p.Format == show.Table {
				fmt.Fprintln(p.Notes, show.Answered(sum.Peers))
				noteAttempts(p.Notes, &sum)
				if sum.Forgotten > 0 {
					fmt.Fprintln(p.Notes, show.Count(sum.Forgotten), "older", what, "are no longer counted")
				}
			}
			return p.Value(sum, func(w io.Writer) { print(w, &sum) })
		},
	}
}

// noteAttempts says what the table's states do not tell.
func noteAttempts(w io.Writer, sum *ipc.Summary) {
	var dependents, retries, reruns int
	for _, g := range sum.Groups {
		dependents, retries, reruns = dependents+g.Dependents, retries+g.Retries, reruns+g.Reruns
	}
	if dependents > 0 {
		fmt.Fprintln(w, "FAILED only because an argument did:", show.Count(dependents))
	}
	if retries > 0 {
		fmt.Fprintln(w, "attempts that failed and were retried, not counted below:", show.Count(retries))
	}
	if reruns > 0 {
		fmt.Fprintln(w, "reruns for lost results, not counted below:", show.Count(reruns))
	}
}

const summaryRule = "------------------------------------"

// printTaskSummary uses the layout of Ray's command, so that existing scripts can read it.
func printTaskSummary(w io.Writer, sum *ipc.Summary) {
	summaryHeader(w, "Tasks", sum.Time)
	byType := map[string]int{}
	for _, g := range sum.Groups {
		for _, n := range g.States {
			byType[g.Type] += n
		}
	}
	actors, calls := byType[ipc.ActorCreationTask], byType[ipc.ActorTask]
	fmt.Fprintf(w, "total_actor_scheduled: %d\ntotal_actor_tasks: %d\ntotal_tasks: %d\n",
		actors, calls, sum.Total-actors-calls)
	var rows [][]string
	for _, g := range sum.Groups {
		rows = append(rows, []string{g.FuncName, stateCounts(g.States), g.Type})
	}
	fmt.Fprintf(w, "\n\nTable (group by func_name):\n%s\n", summaryRule)
	plainTable(w, []string{"FUNC_OR_CLASS_NAME", "STATE_COUNTS", "TYPE"}, rows)
}

func printObjectSummary(w io.Writer, sum *ipc.Summary) {
	summaryHeader(w, "Objects", sum.Time)
	fmt.Fprintf(w, "total_objects: %d\ntotal_size: %s\n", sum.Total, show.Bytes(sum.Bytes))
	var rows [][]string
	for _, g := range sum.Groups {
		rows = append(rows, []string{g.FuncName, stateCounts(g.States), show.Bytes(g.Bytes)})
	}
	fmt.Fprintf(w, "\n\nTable (group by func_name):\n%s\n", summaryRule)
	plainTable(w, []string{"FUNC_OR_CLASS_NAME", "STATE_COUNTS", "SIZE"}, rows)
}

func summaryHeader(w io.Writer, what string, at time.Time) {
	fmt.Fprintf(w, "\n======== %s Summary: %s ========\nStats:\n%s\n",
		what, at.Local().Format("2006-01-02 15:04:05.000000"), summaryRule)
}

// stateCounts formats a line "STATE: count" for each state, sorted by name.
func stateCounts(m map[string]int) string {
	var lines []string
	for _, k := range slices.Sorted(maps.Keys(m)) {
		lines = append(lines, fmt.Sprintf("%s: %d", k, m[k]))
	}
	return strings.Join(lines, "\n")
}

// plainTable prints a table as Ray's command does, with numbered rows and two spaces between
// columns. A column is as wide as its widest cell, and at least two wider than its header. Cells
// may have several lines.
func plainTable(w io.Writer, head []string, rows [][]string) {
	head = append([]string{""}, head...)
	widths := make([]int, len(head))
	for i, h := range head {
		widths[i] = len(h) + 2
	}
	cells := make([][][]string, len(rows))
	for r, row := range rows {
		for i, c := range append([]string{strconv.Itoa(r)}, row...) {
			lines := strings.Split(c, "\n")
			for _, l := range lines {
				widths[i] = max(widths[i], utf8.RuneCountInString(l))
			}
			cells[r] = append(cells[r], lines)
		}
	}
	line := func(at func(i int) string) {
		var b strings.Builder
		for i := range head {
			c := at(i)
			b.WriteString(c + strings.Repeat(" ", widths[i]-utf8.RuneCountInString(c)+2))
		}
		fmt.Fprintln(w, strings.TrimRight(b.String(), " "))
	}
	line(func(i int) string { return head[i] })
	for _, row := range cells {
		height := 0
		for _, c := range row {
			height = max(height, len(c))
		}
		for n := range height {
			line(func(i int) string {
				if n < len(row[i]) {
					return row[i][n]
				}
				return ""
			})
		}
	}
}
