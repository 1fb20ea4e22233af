package jobcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// Recover returns the command raygo recover.
func Recover(s *cli.Flags) *cobra.Command {
	var keep string
	cmd := &cobra.Command{
		Use:   "recover [peers | names | PEER | JOB]",
		Short: "Declare unreachable peers permanently lost, so that waiting jobs continue",
		Long: `Declare that unreachable peers are permanently lost, including their data
directories. All peers are told. Jobs and the name registry stop waiting for the
lost peers and continue. Data that only the lost peers stored is gone.

  peers   all peers that this peer cannot reach ("names" means the same)
  PEER    one peer
  JOB     the peers that this job is waiting for

Give IDs in full. Without an argument, the command only lists the jobs that are
waiting on this peer, and their missing peers.

Make sure that the peers are not still running behind a network partition, or a job
could get two owners. A peer that does return rejoins the cluster.

If 'raygo status' shows two name registries, 'recover names --keep ID' chooses one,
without declaring any peer lost. The other registry's keys are set aside. Its actors
keep their names, but an actor whose name is also in the chosen registry is killed.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("keep") {
				return keepRegistry(cmd, s, args, keep)
			}
			c, err := s.DialCluster(cmd)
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
				_, notJob := model.ParseJobID(q.ID)
				if q.ID != "" && notJob != nil && len(jobs) == 1 {
					fmt.Fprintln(w, "Declared permanently lost:", cmp.Or(strings.Join(jobs[0].Peers, ", "), "none"))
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
	cmd.Flags().StringVar(&keep, "keep", "", "if the cluster has two name registries, keep the one with this `ID`")
	return cmd
}

func keepRegistry(cmd *cobra.Command, s *cli.Flags, args []string, id string) error {
	if len(args) == 0 || args[0] != ipc.RecoverNames {
		return errors.New("--keep chooses a name registry: run 'raygo recover names --keep ID'")
	}
	c, err := s.DialCluster(cmd)
	if err != nil {
		return err
	}
	defer c.Close()
	q := ipc.Query{Op: ipc.QueryRecover, ID: ipc.RecoverRegistry, Filters: []string{id}}
	if _, err := ask.One[[]ipc.WaitingJob](cmd.Context(), c, q); err != nil {
		return err
	}
	return s.Printer(cmd).Value(map[string]string{"kept": id}, func(w io.Writer) {
		fmt.Fprintln(w, "The cluster keeps name registry", id)
	})
}
