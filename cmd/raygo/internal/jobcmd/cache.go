package jobcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/node"
)

// Cache returns the command raygo cache.
func Cache(s *cli.Flags) *cobra.Command {
	remove := false
	cmd := &cobra.Command{
		Use:   "cache [FUNCTION...]",
		Short: "List or clear the cached results of memoized calls",
		Long: `List the results that are cached on disk for functions with memoize="VERSION" in Python,
or MemoizeVersion in Go: at all peers, and on this machine, where private peers leave
them. Only your own results are shown.

--clear deletes the listed results, so their calls run again. It fails if a peer does
not answer. Machines that have left the cluster keep their results, so to be sure that
calls run again, change the version.`,
		Example: `  raygo cache embed --clear`,
		RunE: func(cmd *cobra.Command, functions []string) error {
			report, err := cacheReport(cmd, s, functions, remove)
			if err != nil {
				return err
			}
			note(cmd.ErrOrStderr(), "", report.Problems)
			err = s.Printer(cmd).Value(report, func(w io.Writer) { printCache(w, report.Rows, remove) })
			if remove {
				fmt.Fprintln(cmd.ErrOrStderr(), "raygo: machines that are not in the cluster now keep their results, "+
					"and reuse them when they return: clear again then, or change the memoize version")
			}
			if remove && len(report.Problems) > 0 {
				return errors.Join(err, errors.New("some peers keep their results: clear again when they are back"))
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&remove, "clear", false, "delete the results")
	return cmd
}

// cacheReport lists or removes results in the cluster, if there is one, and on this machine.
func cacheReport(cmd *cobra.Command, s *cli.Flags, functions []string, remove bool) (ipc.CacheReport, error) {
	var report ipc.CacheReport
	switch c, err := s.DialCluster(cmd); {
	case err == nil:
		defer c.Close()
		q := ipc.Query{Op: ipc.QueryCache, Filters: functions}
		if remove {
			q.Op = ipc.QueryClearCache
		}
		if report, err = ask.One[ipc.CacheReport](cmd.Context(), c, q); err != nil {
			return report, err
		}
	case s.Address == "" && errors.Is(err, ask.ErrNoPeer):
		fmt.Fprintln(cmd.ErrOrStderr(), "raygo: no peer answers, so only this machine's results are found")
	default:
		return report, err
	}
	local, err := node.LocalCache(functions, remove)
	rows := append(append([]ipc.CacheRow{}, report.Rows...), local...)
	slices.SortFunc(rows, compareCacheRows)
	if !remove { // Peers of one machine may share a directory.
		rows = slices.CompactFunc(rows, func(a, b ipc.CacheRow) bool { return compareCacheRows(a, b) == 0 })
	}
	return ipc.CacheReport{Rows: rows, Problems: append([]string{}, report.Problems...)}, err
}

func compareCacheRows(a, b ipc.CacheRow) int {
	return cmp.Or(strings.Compare(a.Source, b.Source), strings.Compare(a.Function, b.Function),
		strings.Compare(a.Version, b.Version), strings.Compare(a.Host, b.Host), strings.Compare(a.Dir, b.Dir))
}

func printCache(w io.Writer, rows []ipc.CacheRow, removed bool) {
	results, bytes := 0, int64(0)
	for i := range rows {
		results += rows[i].Results
		bytes += rows[i].Bytes
	}
	verb := "cached"
	if removed {
		verb = "removed"
	}
	show.Rows(w, rows, cacheColumns, true)
	fmt.Fprintf(w, "%s %s, %s\n", show.Many(results, "results"), verb, show.Bytes(bytes))
}

var cacheColumns = []show.Column[ipc.CacheRow]{
	{Head: "FUNCTION", Cell: func(r ipc.CacheRow) string { return r.Function }},
	{Head: "VERSION", Cell: func(r ipc.CacheRow) string { return r.Version }},
	{Head: "RESULTS", Cell: func(r ipc.CacheRow) string { return show.Count(r.Results) }},
	{Head: "SIZE", Cell: func(r ipc.CacheRow) string { return show.Bytes(r.Bytes) }},
	{Head: "LAST USED", Cell: func(r ipc.CacheRow) string { return r.LastUsed.Local().Format(time.DateTime) }},
	{Head: "HOST", Cell: func(r ipc.CacheRow) string { return r.Host }},
	{Head: "SOURCE", Cell: func(r ipc.CacheRow) string { return r.Source }},
}
