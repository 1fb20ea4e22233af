package jobcmd

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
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
			c, text, err := dialToCancel(cmd, s, args)
			if err != nil {
				return err
			}
			defer c.Close()
			id, err := ids.Resolve(cmd.Context(), c, text, ids.Jobs, ids.Tasks)
			if err != nil {
				return err
			}
			r, err := ask.One[ipc.CancelReport](cmd.Context(), c, ipc.Query{Op: ipc.QueryCancel, ID: id, Force: force})
			f, isFailure := errors.AsType[*model.Failure](err)
			if c.Private && (errors.Is(err, ask.ErrNoPeer) || isFailure && f.Code == model.CodePeerDied) {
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

// dialToCancel connects to the peer that has the task or job in args, and returns its ID or a beginning of that. A
// job's name, and no args, stand for the user's only such job that runs.
func dialToCancel(cmd *cobra.Command, s *cli.Flags, args []string) (c *ask.Client, text string, err error) {
	name, errNone := "", errors.New("none of your jobs is running")
	if len(args) > 0 {
		if c, err = s.DialHistory(cmd, args); err != nil {
			return nil, "", err
		}
		name = args[0]
		latest := ids.JobNamed(cmd.Context(), c, name)
		if latest == "" || ids.Submitted(cmd.Context(), c, name) != "" {
			return c, args[0], nil
		}
		_ = c.Close()
		errNone = fmt.Errorf("none of your running jobs is called %s; the latest job of that name is %s", name, latest)
	}
	jobs, err := s.RunningJobs(cmd, name)
	switch {
	case err != nil:
		return nil, "", err
	case len(jobs) == 0: // a holder of the cluster's key must not end a colleague's main.py
		return nil, "", errNone
	case len(jobs) > 1:
		return nil, "", fmt.Errorf("%d such jobs are running: name one of %s", len(jobs), strings.Join(jobs, ", "))
	}
	fmt.Fprintln(cmd.ErrOrStderr(), "raygo: cancelling job", jobs[0])
	c, err = s.DialHistory(cmd, jobs)
	return c, jobs[0], err
}
