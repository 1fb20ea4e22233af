package lookcmd

import (
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
)

// listFlags are the flags of list.
type listFlags struct {
	filters []string
	limit   int
	detail  bool
	// Only 'list tasks' has these flags.
	page, sort string
}

// List returns the command raygo list.
func List(s *cli.Flags) *cobra.Command {
	f := &listFlags{}
	cmd := &cobra.Command{
		Use:   "list tasks|actors|placement-groups|objects|nodes|workers|jobs",
		Short: "List tasks, actors, placement groups, objects, nodes, workers or jobs",
		Example: `  raygo list tasks --filter state=RUNNING --filter 'func_name!=main.square'
  raygo list workers --filter state=DEAD --detail`,
		RunE: cli.SubcommandNeeded,
	}
	fs := cmd.PersistentFlags()
	fs.StringArrayVar(&f.filters, "filter", nil, "show only rows that match `KEY=VALUE` or KEY!=VALUE; "+
		"if repeated, all must match. Keys are those of the JSON output")
	fs.IntVar(&f.limit, "limit", 100, "maximum number of rows")
	fs.BoolVar(&f.detail, "detail", false, "show every column")
	tasks := listOf(s, f, "tasks", ipc.QueryTasks, taskColumns)
	tasks.Flags().StringVar(&f.page, "page", "", "continue at `PAGE`, as printed at the end of the previous list")
	tasks.Flags().StringVar(&f.sort, "sort", "", "with `duration`, the longest first (default: the latest submitted)")
	cmd.AddCommand(
		tasks,
		listOf(s, f, "actors", ipc.QueryActors, actorColumns),
		listOf(s, f, "placement-groups", ipc.QueryGroups, groupColumns),
		listOf(s, f, "objects", ipc.QueryObjects, objectColumns),
		listOf(s, f, "nodes", ipc.QueryNodes, nodeColumns),
		listOf(s, f, "workers", ipc.QueryWorkers, workerColumns),
		listOf(s, f, "jobs", ipc.QueryJobs, jobColumns),
	)
	return cmd
}

// listOf returns the subcommand "raygo list WHAT", which sends the query op and prints its rows.
func listOf[R any](s *cli.Flags, f *listFlags, what, op string, columns []show.Column[R]) *cobra.Command {
	things := strings.ReplaceAll(what, "-", " ")
	return &cobra.Command{
		Use:   what,
		Short: "List " + things,
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.limit < 1 {
				return cli.Usagef("--limit %d: must be at least 1", f.limit)
			}
			if err := checkFilters[R](f.filters); err != nil {
				return err
			}
			c, filters, err := dialList(cmd, s, op, f.filters)
			if err != nil {
				return err
			}
			defer c.Close()
			rows, err := ask.List[R](cmd.Context(), c,
				ipc.Query{Op: op, Filters: filters, Limit: f.limit, Detail: f.detail, Page: f.page, Sort: f.sort})
			if err != nil {
				return err
			}
			err = show.List(s.Printer(cmd), things, rows, withHostColumn(c.Hosts(cmd.Context()), columns), f.detail)
			if jobs, ok := any(rows.Rows).([]ipc.JobRow); ok && s.Format == "table" {
				printWaits(cmd.ErrOrStderr(), jobs) // not among the rows, which scripts search for a job's ID
			}
			return err
		},
	}
}

// checkFilters rejects malformed filters and unknown keys.
func checkFilters[R any](filters []string) error {
	keys := jsonKeys(reflect.TypeFor[R]())
	for _, filter := range filters {
		key, _, ok := strings.Cut(filter, "=")
		key = strings.TrimSpace(strings.TrimSuffix(key, "!"))
		switch {
		case !ok || key == "":
			return cli.Usagef("--filter %q: write KEY=VALUE or KEY!=VALUE", filter)
		case !slices.Contains(keys, key):
			return cli.Usagef("--filter %q: no column %q; there are %s", filter, key, strings.Join(keys, ", "))
		}
	}
	return nil
}

// jsonKeys returns the JSON names of a struct's fields, which are the keys that a filter may use.
func jsonKeys(t reflect.Type) []string {
	var keys []string
	for i := range t.NumField() {
		name, _, _ := strings.Cut(t.Field(i).Tag.Get("json"), ",")
		keys = append(keys, name)
	}
	return keys
}
