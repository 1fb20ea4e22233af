package lookcmd

import (
	"bytes"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/internal/dashboard"
	"github.com/raygo/raygo/node"
)

// Report returns the command raygo report.
func Report(s *cli.Flags) *cobra.Command {
	path := ""
	cmd := &cobra.Command{
		Use:   "report [JOB] -o FILE",
		Short: "Write a job's dashboard to one HTML file",
		Long: `Write the dashboard of a job, by default your latest, to one HTML file. It opens in a
browser without a peer or a network. It contains error messages and output, but
no values.

Each section is limited to a few megabytes. The command and the file say what was
left out.`,
		Args: cobra.MaximumNArgs(1),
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

// writeReport writes the dashboard of the job in args, or of the latest job, to path as one HTML file. The path "-"
// means standard output.
func writeReport(cmd *cobra.Command, s *cli.Flags, args []string, path string) (err error) {
	ctx, notes := cmd.Context(), cmd.ErrOrStderr()
	c, text, err := s.DialJob(cmd, args)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	job, err := ids.Resolve(ctx, c, text, ids.Jobs)
	if err != nil {
		return err
	}
	pool := ask.NewPool("unix://" + c.Socket)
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
