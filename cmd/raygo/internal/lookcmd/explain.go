package lookcmd

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/internal/hostnames"
	"github.com/raygo/raygo/internal/ipc"
)

// Explain returns the command raygo explain.
func Explain(s *cli.Flags) *cobra.Command {
	return &cobra.Command{
		Use:   "explain [JOB|TASK|ACTOR|GROUP]",
		Short: "Say why a job failed or where its time went, or why a task, an actor or a group waits",
		Long: `For a job, by default your latest, print its first failure: the function, the task, the
host, the traceback, and how many tasks failed because of it. Attempts that were
retried, and tasks that were cancelled, do not count.

Unless that job has failed, also say where its time went, and what to try.

For a task, say why each attempt ran where it did, or why it waits.

For an actor, by ID or by name, also say why it waits, restarts or has died.
For a placement group, show where its bundles are, or why it waits for them.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, text, err := s.DialJob(cmd, args)
			if err != nil {
				return err
			}
			defer c.Close()
			job, err := findJob(cmd.Context(), c, text)
			if err != nil {
				return err
			}
			hosts := c.Hosts(cmd.Context())
			if job != nil {
				x := jobExplanation{JobRow: *job}
				if x.FirstFailure, err = findFirstFailure(cmd.Context(), c, job); err != nil {
					fmt.Fprintln(cmd.ErrOrStderr(), "raygo: the job's failures may be missing:", err)
				}
				return s.Printer(cmd).Value(x, withHosts(hosts, x.print))
			}
			e, err := explainTask(cmd.Context(), c, text)
			if err == nil {
				return s.Printer(cmd).Value(e, withHosts(hosts, func(w io.Writer) { printExplanation(w, &e, hosts) }))
			}
			if actor := explainActor(cmd.Context(), c, text); actor != nil {
				return s.Printer(cmd).Value(actor, withHosts(hosts, actor.print))
			}
			if group := explainGroup(cmd.Context(), c, text); group != nil {
				return s.Printer(cmd).Value(group, withHosts(hosts, group.print))
			}
			return err
		},
	}
}

// explainTask asks why a task is where it is. text is the task's ID or a prefix of it, or an actor's name.
func explainTask(ctx context.Context, c *ask.Client, text string) (ipc.Explanation, error) {
	id, err := ids.ResolveOrActor(ctx, c, text, ids.Tasks)
	if err != nil {
		return ipc.Explanation{}, err
	}
	return ask.One[ipc.Explanation](ctx, c, ipc.Query{Op: ipc.QueryExplain, ID: id, Detail: true})
}

// printExplanation prints a task and the decisions about it. If several peers offered to run it, a table shows how long
// each was expected to need.
func printExplanation(w io.Writer, e *ipc.Explanation, hosts hostnames.Map) {
	taskFields(w, e.Task)
	fmt.Fprintln(w)
	for _, d := range e.Decisions {
		fmt.Fprintln(w, d)
	}
	if e.Detail == nil || len(e.Detail.Bids) < 2 {
		return
	}
	fmt.Fprintln(w, "\nExpected time at each peer:")
	columns := []show.Column[ipc.Bid]{
		{Head: "peer_id", Cell: func(b ipc.Bid) string { return b.PeerID }},
		{Head: "in_all", Cell: func(b ipc.Bid) string { return show.Duration(b.Total) }},
	}
	for _, part := range []struct {
		head string
		of   func(*ipc.Bid) time.Duration
	}{
		{"run", func(b *ipc.Bid) time.Duration { return b.Run }},
		{"fetch_program", func(b *ipc.Bid) time.Duration { return b.Program }},
		{"start_process", func(b *ipc.Bid) time.Duration { return b.Start }},
		{"fetch_arguments", func(b *ipc.Bid) time.Duration { return b.Move }},
		{"move_result", func(b *ipc.Bid) time.Duration { return b.Meet }},
		{"work_before_it", func(b *ipc.Bid) time.Duration { return b.Wait }},
		{"penalty", func(b *ipc.Bid) time.Duration { return b.Load }},
	} {
		for i := range e.Detail.Bids { // leave out empty columns
			if part.of(&e.Detail.Bids[i]) > 0 {
				columns = append(columns, show.Column[ipc.Bid]{
					Head: part.head, Cell: func(b ipc.Bid) string { return show.Duration(part.of(&b)) },
				})
				break
			}
		}
	}
	columns = append(columns, show.Column[ipc.Bid]{Head: "chosen", Cell: func(b ipc.Bid) string {
		if b.Won {
			return "yes"
		}
		return ""
	}})
	show.Rows(w, e.Detail.Bids, withHostColumn(hosts, columns), false)
	for _, b := range e.Detail.Bids {
		if b.Against != "" {
			fmt.Fprintf(w, "Against peer %s: %s.\n", b.PeerID, b.Against)
		}
	}
}
