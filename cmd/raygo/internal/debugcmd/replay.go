package debugcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/cmd/raygo/internal/replay"
	"github.com/raygo/raygo/internal/ipc"
)

// Replay returns the command raygo replay.
func Replay(s *cli.Flags) *cobra.Command {
	return &cobra.Command{
		Use:   "replay TASK",
		Short: "Run a task's last attempt again here: same program, same arguments",
		Long: `Run a task's last attempt again here, in a fresh process of the same program with
the same arguments, and print its result or failure. Nothing changes at the peer.
The process gets the driver's command line and this shell's environment, so you can
set GODEBUG, for example. It also gets standard input, so breakpoint() opens pdb here.
The task cannot submit other tasks. The peer that ran it must still be running.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := s.DialHistory(cmd, args)
			if err != nil {
				return err
			}
			defer c.Close()
			id, err := ids.Resolve(cmd.Context(), c, args[0], ids.Tasks)
			if err != nil {
				return err
			}
			if c.Past {
				return fmt.Errorf("the arguments of task %s ended with its private peer: "+
					"start raygo-peer, which keeps them, and run the program again", id)
			}
			spec := ipc.ReplaySpec{}
			err = c.Each(cmd.Context(), ipc.Query{Op: ipc.QueryReplay, ID: id}, func(body []byte) error {
				return ipc.Unmarshal(body, &spec) // maps of several answers add up
			})
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "raygo: attempt %d of %s (%s), program %s\n",
				spec.Attempt, spec.Class.Function, id, spec.CID)
			if err := replay.Kept(&spec); err != nil {
				return err
			}
			return replay.Run(cmd.Context(), &spec, cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
}
