package lookcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/node"
	"github.com/raygo/raygo/node/dashboard"
	"github.com/raygo/raygo/sdk/ipc"
)

// Report returns the command raygo report.
func Report(s *cli.Flags) *cobra.Command {
	path := ""
	cmd := &cobra.Command{
		Use:   "report [JOB] -o FILE",
		Short: "Write a job's dashboard to one HTML file",
		Long: `Write the dashboard of a job, by default the newest, to one HTML file. It opens in a
browser without a peer or a network. It contains error messages and output, but
no values.

Each section is limited to a few megabytes. The command and the file say what was
left out.`,
		Example: "  raygo report -o run.html\n  raygo report 3f2a -o - | gzip > run.html.gz",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if path == "" {
				return cli.Usagef("-o FILE is missing: where to write the report; - is standard output")
			}
			return writeReport(cmd, s, args, path)
		},
	}
	cmd.Flags().StringVarP(&path, "output", "o", "", "`FILE` to write to, - for standard output")
	return cmd
}

// writeReport writes the dashboard of the job in args, or of the newest job, to path as one HTML file. The path "-"
// means standard output.
func writeReport(cmd *cobra.Command, s *cli.Flags, args []string, path string) (err error) {
	ctx, notes := cmd.Context(), cmd.ErrOrStderr()
	h, err := cli.FindPeer(ctx, &s.Place)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, h.Stop()) }()
	c, err := ask.Dial(ctx, h.Address)
	if err != nil {
		return err
	}
	defer c.Close()
	job, err := jobOrNewest(ctx, c, args)
	if err != nil {
		return err
	}
	pool := ask.NewPool(h.Address)
	defer pool.Close()
	var b bytes.Buffer
	left, err := dashboard.WriteReport(ctx, &b, pool, job, dashboard.Options{Version: node.Version, Peer: c.Peer})
	if err != nil {
		return err
	}
	if path == "-" {
		_, err = b.WriteTo(cmd.OutOrStdout())
		return err
	}
	if err := os.WriteFile(path, b.Bytes(), 0o600); err != nil {
		return fmt.Errorf("write the report: %w", err)
	}
	fmt.Fprintf(notes, "wrote %s about job %s to %s; open it in a browser\n", show.Bytes(int64(b.Len())), job, path)
	for _, text := range left {
		fmt.Fprintln(notes, "  "+text)
	}
	return nil
}

// jobOrNewest is the job that is named, or the one that began last.
func jobOrNewest(ctx context.Context, c *ask.Client, args []string) (string, error) {
	if len(args) > 0 {
		return ids.Resolve(ctx, c, args[0], ids.Jobs)
	}
	jobs, err := ask.List[ipc.JobRow](ctx, c, ipc.Query{Op: ipc.QueryJobs, Limit: 1})
	if err == nil && len(jobs.Rows) == 0 {
		err = errors.New("there are no jobs")
	}
	if err != nil {
		return "", err
	}
	return jobs.Rows[0].JobID, nil
}
