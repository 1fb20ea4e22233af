package jobcmd

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/sdk/ipc"
)

// Cancel returns the command raygo cancel.
func Cancel(s *cli.Flags) *cobra.Command {
	force := false
	cmd := &cobra.Command{
		Use:   "cancel [TASK|JOB]",
		Short: "Cancel a task with its children, or all tasks of a job",
		Long: `Cancel a task with its children, or all tasks of a job. A running task's context
is cancelled; --force ends its process. A cancelled task is never retried.

The default is your running job. If you have several, or several have the name that
you give, the command lists them and cancels none.

A submitted program gets SIGTERM, or SIGINT if it handles only that. The job ends
when the program exits, or after its --stop-timeout.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := dialToCancel(cmd, s, args)
			if err != nil {
				return err
			}
			defer c.Close()
			id, err := whatToCancel(cmd, c, args)
			if err != nil {
				return err
			}
			r, err := ask.One[ipc.CancelReport](cmd.Context(), c, ipc.Query{Op: ipc.QueryCancel, ID: id, Force: force})
			f, isFailure := errors.AsType[*raygo.Failure](err)
			if c.Private && (errors.Is(err, ask.ErrNoPeer) || isFailure && f.Code == raygo.CodePeerDied) {
				fmt.Fprintln(cmd.ErrOrStderr(), "raygo: the program has ended, and its private peer with it")
				return nil
			}
			if err != nil {
				return err
			}
			return s.Printer(cmd).Value(r, func(w io.Writer) {
				fmt.Fprintf(w, "%s never started, %s stopped, %s already done",
					show.Count(r.NeverStarted), show.Count(r.Stopped), show.Count(r.AlreadyDone))
				if r.Unreachable > 0 {
					fmt.Fprintf(w, ", %s still running (their results are dropped; "+
						"--force ends their processes)", show.Count(r.Unreachable))
				}
				fmt.Fprintln(w)
			})
		},
	}
	cmd.Flags().BoolVar(&force, "force", false, "end the worker process instead of cancelling the context")
	return cmd
}

// dialToCancel connects to the peer that has what args names. Without args, a cluster hides private peers.
func dialToCancel(cmd *cobra.Command, s *cli.Flags, args []string) (*ask.Client, error) {
	if len(args) > 0 {
		return s.DialHistory(cmd, args)
	}
	return s.Dial(cmd)
}

// whatToCancel returns the ID of the task or job in args, or of the user's only running job.
func whatToCancel(cmd *cobra.Command, c *ask.Client, args []string) (string, error) {
	ctx := cmd.Context()
	if len(args) == 0 {
		id, err := ids.OneRunning(ctx, c, "")
		if err == nil && id == "" {
			return "", errors.New("none of your jobs is running")
		} else if err == nil {
			fmt.Fprintln(cmd.ErrOrStderr(), "raygo: cancelling job", id)
		}
		return id, err
	}
	named := ids.JobNamed(ctx, c, args[0])
	if named == "" || ids.Submitted(ctx, c, args[0]) != "" {
		return ids.Resolve(ctx, c, args[0], ids.Jobs, ids.Tasks)
	}
	id, err := ids.OneRunning(ctx, c, args[0])
	if err == nil && id == "" { // a holder of the cluster's key must not end a colleague's main.py
		err = fmt.Errorf("none of your running jobs is called %s; the latest job of that name is %s", args[0], named)
	}
	return id, err
}
