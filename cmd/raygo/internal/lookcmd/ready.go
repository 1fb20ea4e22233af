package lookcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
)

// Ready returns the command raygo ready.
func Ready(s *cli.Flags) *cobra.Command {
	return &cobra.Command{
		Use:   "ready",
		Short: "Check that this machine's peer has joined its cluster and accepts work",
		Long: `Exit with 0 if this machine's peer is ready, and otherwise print the reason.
Use it as a readiness probe, or between the steps of a rolling restart.

A peer is ready if it is not draining, and is connected to a majority of the peers
that respond at its --bootstrap addresses. A peer without connections is ready only
if it expects no other peers, or if those addresses resolve only to itself.`,
		Example: `  until raygo ready; do sleep 1; done`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if addr := ask.Elsewhere(s.Address); addr != "" {
				return cli.Usagef("raygo ready asks a peer on this machine, not %s: run it there", addr)
			}
			c, err := ask.Dial(cmd.Context(), s.Address)
			if err != nil {
				return err
			}
			defer c.Close()
			if _, err := ask.One[struct{}](cmd.Context(), c, ipc.Query{Op: ipc.QueryReady}); err != nil {
				return err
			}
			fmt.Fprintln(cmd.OutOrStdout(), "ready")
			return nil
		},
	}
}
