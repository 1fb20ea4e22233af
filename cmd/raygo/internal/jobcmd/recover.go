package jobcmd

import (
	"cmp"
	"errors"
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
	var keep string
	cmd := &cobra.Command{
		Use:   "recover [peers | names | PEER | JOB]",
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
'raygo up' do not need this command, if their provider says that they have ended.

If 'raygo status' shows two directories of names, 'recover names --keep ID' chooses
one, and gives no peer up. The other one's keys are set aside. Its actors keep their
names, unless the chosen directory has those too: then they are killed.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("keep") {
				return keepDirectory(cmd, s, args, keep)
			}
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
	cmd.Flags().StringVar(&keep, "keep", "", "of two directories of names, keep the one with this `ID`")
	return cmd
}

func keepDirectory(cmd *cobra.Command, s *cli.Flags, args []string, id string) error {
	if len(args) == 0 || args[0] != ipc.RecoverNames {
		return errors.New("--keep chooses a directory of names: run 'raygo recover names --keep ID'")
	}
	c, err := s.Dial(cmd)
	if err != nil {
		return err
	}
	defer c.Close()
	q := ipc.Query{Op: ipc.QueryRecover, ID: ipc.RecoverDirectory, Filters: []string{id}}
	if _, err := ask.One[[]ipc.WaitingJob](cmd.Context(), c, q); err != nil {
		return err
	}
	return s.Printer(cmd).Value(map[string]string{"kept": id}, func(w io.Writer) {
		fmt.Fprintln(w, "The cluster keeps directory", id)
	})
}
