package lookcmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
)

// Memory returns the command raygo memory.
func Memory(s *cli.Flags) *cobra.Command {
	limit := 0
	cmd := &cobra.Command{
		Use:   "memory",
		Short: "Show the objects and workers that use memory",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if limit < 1 {
				return cli.Usagef("--limit %d: must be at least 1", limit)
			}
			c, err := s.Dial(cmd)
			if err != nil {
				return err
			}
			defer c.Close()
			m, err := ask.One[ipc.MemoryReport](cmd.Context(), c, ipc.Query{Op: ipc.QueryMemory, Limit: limit})
			if err != nil {
				return err
			}
			if m.Objects.Rows == nil {
				m.Objects.Rows = []ipc.ObjectRow{}
			}
			if m.Workers == nil {
				m.Workers = []ipc.WorkerRow{}
			}
			return s.Printer(cmd).Value(m, func(w io.Writer) { printMemory(w, &m) })
		},
	}
	cmd.Flags().IntVar(&limit, "limit", 100, "show at most this many objects, largest first")
	return cmd
}

func printMemory(w io.Writer, m *ipc.MemoryReport) {
	st := m.Store
	fmt.Fprintf(w, "Object store: %s of %s in %s, %s in use by processes\n",
		show.Bytes(st.Used), show.Bytes(st.Limit), show.Many(st.Objects, "objects"), show.Bytes(st.Pinned))
	if st.Retained > 0 {
		fmt.Fprintf(w, "Free, cached for reuse: %s\n", show.Bytes(st.Retained))
	}
	fmt.Fprintf(w, "Spilled: %s now, %s in total, %s read back; %s waiting for free space\n",
		show.Bytes(st.Spilled), show.Bytes(st.SpilledEver), show.Bytes(st.Restored), show.Many(st.Waiting, "puts"))
	fmt.Fprintf(w, "Machine: %s free of %s; %s killed for lack of memory\n",
		show.Bytes(m.Host.Available), show.Bytes(m.Host.Total), show.Many(m.Host.OOMKills, "workers"))
	if len(m.Workers) > 0 {
		fmt.Fprintln(w, "\nWorkers")
		slices.SortStableFunc(m.Workers, func(a, b ipc.WorkerRow) int { return cmp.Compare(b.Memory(), a.Memory()) })
		show.Rows(w, m.Workers, workerColumns, false)
	}
	if m.MoreWorkers > 0 {
		fmt.Fprintf(w, "These are the largest of %s: 'raygo list workers' has them all.\n",
			show.Many(len(m.Workers)+m.MoreWorkers, "workers"))
	}
	fmt.Fprintln(w, "\nObjects")
	show.Rows(w, m.Objects.Rows, objectColumns, false)
	fmt.Fprintln(w, show.Footer("objects", len(m.Objects.Rows), m.Objects.Total, m.Objects.Truncated, m.Objects.Peers))
}
