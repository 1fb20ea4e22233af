package jobcmd

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/sdk/ipc"
)

// Recover returns the command raygo recover.
func Recover(s *cli.Flags) *cobra.Command {
	return &cobra.Command{
		Use:   "recover [peers | PEER | JOB]",
		Short: "Say that missing peers are gone for good",
		Long: `Say that missing peers are gone for good, with their data directories. All peers
learn it. Jobs and names that waited for them go on, and lists stop missing them.
What only they had is lost.

  peers   all that are out of this peer's reach ("names" means the same)
  PEER    that one
  JOB     those that this job waits for at this peer

IDs are given in full. Without an argument, the command only lists the jobs that
wait at this peer, and the peers that they miss.

Make sure that those peers are not running behind a partition: a job could then
have two owners. A peer that does come back counts again. The machines of
'raygo up' do not need this command, if their provider says that they have ended.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := s.Dial(cmd)
			if err != nil {
				return err
			}
			defer c.Close()
			q, verb := ipc.Query{Op: ipc.QueryRecover}, "waits for"
			if len(args) > 0 {
				q.ID, verb = args[0], "continues without"
			}
			jobs, err := ask.One[[]ipc.WaitingJob](cmd.Context(), c, q)
			if err != nil {
				return err
			}
			return s.Printer(cmd).Value(jobs, func(w io.Writer) {
				_, notJob := raygo.ParseJobID(q.ID)
				if q.ID != "" && notJob != nil && len(jobs) == 1 {
					fmt.Fprintln(w, "Gone for good:", cmp.Or(strings.Join(jobs[0].Peers, ", "), "none"))
					return
				}
				if len(jobs) == 0 {
					fmt.Fprintln(w, "No job waits at this peer.")
				}
				for _, j := range jobs {
					fmt.Fprintln(w, "job", j.JobID, verb, strings.Join(j.Peers, ", "))
				}
			})
		},
	}
}
