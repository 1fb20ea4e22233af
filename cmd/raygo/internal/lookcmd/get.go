package lookcmd

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/internal/ipc"
)

// Get returns the command raygo get.
func Get(s *cli.Flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "get task|actor|placement-group|object|node|job ID",
		Short: "Show everything about one task, actor, placement group, object, node or job",
		Long: "Show everything about one task (each of its attempts), actor, placement group, object,\n" +
			"node or job. A unique prefix of an ID is enough.",
		RunE: cli.SubcommandNeeded,
	}
	cmd.AddCommand(
		getOne(s, "task", ipc.QueryTask, taskFields, ids.Tasks),
		getOne(s, "actor", ipc.QueryActors, fields(actorColumns), ids.Actors),
		getOne(s, "placement-group", ipc.QueryGroups, groupFields, ids.Groups),
		getOne(s, "object", ipc.QueryObject, fields(objectColumns), ids.Objects),
		getOne(s, "node", ipc.QueryNodes, fields(nodeColumns), ids.Nodes),
		getOne(s, "job", ipc.QueryJobs, fields(jobColumns), ids.Jobs),
	)
	return cmd
}

// fields returns a function that prints the columns of one row as a list of names and values.
func fields[R any](columns []show.Column[R]) func(io.Writer, R) {
	return func(w io.Writer, r R) { show.Fields(w, r, columns) }
}

// getOne returns the subcommand "raygo get WHAT ID". It completes the ID among those of one kind, sends the query op,
// and prints each row of the answer with print.
func getOne[R any](s *cli.Flags, what, op string, print func(io.Writer, R), among ids.Kind) *cobra.Command {
	use, short, check := what+" ID", "Show one "+among.What, cobra.ExactArgs(1)
	if op == ipc.QueryJobs {
		use, short, check = what+" [JOB]", short+", by default your latest", cobra.MaximumNArgs(1)
	}
	return &cobra.Command{
		Use:   use,
		Short: short,
		Args:  check,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, text, err := s.DialJob(cmd, args)
			if err != nil {
				return err
			}
			defer c.Close()
			find := ids.Resolve
			if op == ipc.QueryActors {
				find = ids.ResolveOrActor
			}
			id, err := find(cmd.Context(), c, text, among)
			if err != nil {
				return err
			}
			q := ipc.Query{Op: op, ID: id, Detail: true}
			if op != ipc.QueryTask && op != ipc.QueryObject { // the others are lists
				q.Filters, q.Limit = []string{among.Key + "=" + id}, 1
			}
			rows, err := ask.List[R](cmd.Context(), c, q)
			if err != nil {
				return err
			}
			if len(rows.Rows) == 0 {
				return fmt.Errorf("no %s %s is known here; %s", among.What, text, show.Answered(rows.Peers))
			}
			return s.Printer(cmd).Value(rows, withHosts(c.Hosts(cmd.Context()), func(w io.Writer) {
				for i, r := range rows.Rows {
					if i > 0 {
						fmt.Fprintln(w)
					}
					print(w, r)
				}
			}))
		},
	}
}
