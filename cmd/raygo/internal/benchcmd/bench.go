package benchcmd

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/raygo/internal/bench"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/fleet"
)

// New returns the command raygo bench.
func New(s *cli.Flags) *cobra.Command {
	var o bench.Options
	cmd := &cobra.Command{
		Use:   "bench",
		Short: "Measure raygo on this machine, and compare it with bare sockets and memory",
		Long: `Measure calls, objects, queues and start-up times on a private peer, which runs in
its own process. Each workload alternates with a baseline: the same work done
without raygo, such as an echo over a bare socket. Compare the ratios, because
absolute figures depend on what else the machine is doing.

--peers N measures work between N peers over loopback instead: calls, transfers,
broadcasts and joining. In JSON, the baseline is called "floor".`,
		Example: `  raygo bench --only 'tasks|put' --runs 15`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.Runs < 0 {
				return cli.Usagef("--runs %d: must be at least 1", o.Runs)
			}
			if p := o.Peers; cmd.Flags().Changed("peers") && (p < bench.LeastPeers || p >= fleet.MaxPeers) {
				return cli.Usagef("--peers %d is not between %d and %d", p, bench.LeastPeers, fleet.MaxPeers-1)
			}
			if o.Profile != "" {
				if err := os.MkdirAll(o.Profile, 0o755); err != nil {
					return cli.Usage(fmt.Errorf("--profile: %w", err))
				}
			}
			o.Notes = cmd.ErrOrStderr()
			rep, err := bench.Run(cmd.Context(), o)
			if errors.Is(err, bench.ErrNothing) {
				return cli.Usage(err)
			}
			if err != nil {
				return err
			}
			return s.Printer(cmd).Value(rep, rep.Print)
		},
	}
	cmd.Flags().StringVar(&o.Only, "only", "", "measure only workloads whose name matches `REGEXP`")
	cmd.Flags().IntVar(&o.Runs, "runs", 0, "run each workload and its baseline `N` times (default 7, with --quick 1)")
	cmd.Flags().BoolVar(&o.Quick, "quick", false, "do a short run, only to check that everything works")
	cmd.Flags().IntVar(&o.Peers, "peers", 0, "measure between `N` peers of this machine")
	cmd.Flags().BoolVar(&o.Full, "full", false, "with --peers: broadcast 1 GiB instead of 256 MiB")
	cmd.Flags().StringVar(&o.Profile, "profile", "", "write CPU profiles of driver and peer into `FOLDER`")
	return cmd
}
