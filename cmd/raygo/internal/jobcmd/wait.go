package jobcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/cmd/raygo/internal/results"
	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/ipc"
)

// Exit codes of raygo wait that are not the program's. They are those of timeout(1), and of Ctrl-C.
const (
	exitTimedOut = 124
	exitStopped  = 130
)

// Times of raygo wait.
const (
	// The pause between two queries for the job grows from firstPoll to lastPoll.
	firstPoll = 50 * time.Millisecond
	lastPoll  = time.Second
	// handOverWait is how long a job may be missing before the user is told, since it is in no list
	// while it changes owners. The wait fails after this time if all peers have answered every
	// query, and none has ever listed the job.
	handOverWait = 2 * time.Second
	// briefWait is how long a job may wait for resources before the user is told, since every job does for a moment.
	briefWait = 1500 * time.Millisecond
	// absentWait is how long the wait goes on without news of a job that probably exists, as while
	// the peer restarts.
	absentWait = 5 * time.Minute
	// unlistedWait is how long a wait without --timeout goes on if the job was never listed and
	// some peers do not answer. The ID is then most likely wrong, since an election of a new owner
	// takes less time.
	unlistedWait = 5 * time.Second
	// vanishedWait is how long all peers must answer without listing a job that was listed before.
	// The job then counts as failed, because it was lost with its peers.
	vanishedWait = 15 * time.Second
)

// Wait returns the command raygo wait.
func Wait(s *cli.Flags) *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "wait [JOB]",
		Short: "Wait for a job to end, and exit with its program's exit code",
		Long: `Wait until a job has ended, and say how. The default is your latest job. Ctrl-C ends
the wait, not the job.

The exit code is that of the program that 'raygo submit' ran. If there is none, it
is 0 for a job that finished, 1 for one that failed, and 130 for one that was
stopped. It is 124 if --timeout passes first.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if timeout < 0 {
				return cli.Usagef("--timeout %s: want a positive duration, or 0 for none", timeout)
			}
			c, text, err := s.DialJob(cmd, args)
			if err != nil {
				return err
			}
			w := &jobWatch{client: c, notes: cmd.ErrOrStderr()}
			w.dial = func(string) (*ask.Client, error) { return s.DialCluster(cmd) }
			if c.Private {
				w.dial = func(id string) (*ask.Client, error) { return dialPrivateJob(cmd, s, id) }
			}
			defer w.hangUp()
			ctx, cancel := cmd.Context(), func() {}
			if timeout > 0 {
				ctx, cancel = context.WithTimeout(ctx, timeout)
			}
			defer cancel()
			row, err := w.await(ctx, text)
			switch {
			case err != nil && cmd.Context().Err() != nil:
				return cli.ExitError(exitStopped)
			case err != nil && ctx.Err() != nil:
				fmt.Fprintf(w.notes, "raygo: job %s has not ended within %s\n", text, timeout)
				return cli.ExitError(exitTimedOut)
			case err != nil:
				return err
			}
			if warning := row.Warning(); warning != "" {
				w.note(warning)
			}
			if row.Submitted {
				noteResults(cmd.Context(), w.client, w.notes, row.JobID)
			}
			err = s.Printer(cmd).Value(row, func(out io.Writer) {
				fmt.Fprintln(out, "job", row.JobID, strings.TrimSuffix(row.State+": "+row.Reason, ": "))
			})
			return cmp.Or(err, exitOf(row))
		},
	}
	cmd.Flags().DurationVar(&timeout, "timeout", 0, "give up after `DURATION`, such as 90s or 2h (default never)")
	return cmd
}

// dialPrivateJob connects to the private peer of a job, or to the history that it has left. For a moment at the
// peer's end there is neither.
func dialPrivateJob(cmd *cobra.Command, s *cli.Flags, id string) (*ask.Client, error) {
	c, err := s.DialHistory(cmd, []string{id})
	if err != nil {
		return nil, errEndLost
	}
	if !c.Private {
		_ = c.Close()
		return nil, errEndLost
	}
	return c, nil
}

// exitOf returns the cli.ExitError with which raygo wait ends for an ended job, or nil if the job
// finished.
func exitOf(row *ipc.JobRow) error {
	switch {
	case row.State == ipc.JobFinished:
		return nil
	case row.State == ipc.JobStopped:
		return cli.ExitError(exitStopped)
	case row.ExitCode != nil && *row.ExitCode != 0:
		return cli.ExitError(*row.ExitCode)
	}
	return cli.ExitError(cli.ExitFailed)
}

// jobWatch asks for a job until it has ended. It connects again when it loses its peer.
type jobWatch struct {
	dial   func(job string) (*ask.Client, error)
	client *ask.Client // nil while it is not connected
	// notes gets the messages for the user, and lastNote is the latest of them.
	notes    io.Writer
	lastNote string
}

var (
	// errNoSuchJob means that all peers answered, and none listed the job.
	errNoSuchJob = errors.New("no peer of the cluster knows it")
	// errEndLost means that all peers answered, and have nothing of the job but a history that is cut short.
	errEndLost = errors.New("no peer runs it, and a damaged history has lost its end; check its results")
	// errNotAllAnswer means that no peer listed the job, but some did not answer.
	errNotAllAnswer = errors.New("it is not known to the reachable peers")
)

// await polls until the job whose ID begins with prefix has ended, and returns its final row.
func (w *jobWatch) await(ctx context.Context, prefix string) (row *ipc.JobRow, err error) {
	id, err := ids.Resolve(ctx, w.client, prefix, ids.Jobs)
	if err != nil {
		return nil, err
	}
	// seen is when the job was last listed, or else when the wait began. The wait fails if queries
	// still fail giveUpAfter later.
	seen, giveUpAfter := time.Now(), handOverWait
	var last *ipc.JobRow
	// possible is the last time at which it could not be ruled out that some peer had the job.
	possible := time.Now()
	began := time.Now()
	_, limited := ctx.Deadline()
	for pause := firstPoll; ; pause = backoff.Next(pause, firstPoll, lastPoll) {
		row, err := w.look(ctx, id)
		switch {
		case errors.Is(err, errNoSuchJob):
		case errors.Is(err, errNotAllAnswer) && !limited:
			giveUpAfter = max(giveUpAfter, unlistedWait)
		default:
			giveUpAfter = absentWait
		}
		last = cmp.Or(row, last)
		if !errors.Is(err, errNoSuchJob) && !errors.Is(err, errEndLost) {
			possible = time.Now()
		}
		switch {
		case ctx.Err() != nil:
		case errors.Is(err, errEndLost) && time.Since(possible) > vanishedWait:
			return nil, fmt.Errorf("wait for job %s: %w", id, err)
		case last != nil && time.Since(possible) > vanishedWait:
			last.State, last.Reason = ipc.JobFailed, ipc.AllCopiesGone
			return last, nil
		case err != nil && time.Since(seen) > giveUpAfter:
			return nil, fmt.Errorf("wait for job %s: %w", id, err)
		case err != nil:
			if time.Since(seen) > handOverWait {
				w.note(fmt.Sprintf("still looking for job %s: %v", id, err))
			}
		case hasEnded(row):
			return row, nil
		default:
			seen = time.Now()
			if row.State == ipc.JobUnknown {
				w.note(fmt.Sprintf("the state of job %s is not known yet: %s", id, row.Reason))
			}
			if row.Waiting != nil && time.Since(began) > briefWait {
				w.note(fmt.Sprintf("job %s is %s", id, strings.Map(show.Printable, row.Waiting.Reason)))
			} else if row.State == ipc.JobDetached && row.Reason != "" {
				w.note(fmt.Sprintf("job %s is still running, but %s", id, row.Reason))
			}
		}
		if !beat.Sleep(ctx, pause) {
			return nil, ctx.Err()
		}
	}
}

func hasEnded(row *ipc.JobRow) bool {
	return slices.Contains([]string{ipc.JobFinished, ipc.JobFailed, ipc.JobStopped}, row.State)
}

// look asks for the job's row once, and connects first if necessary. If the lists do not know the
// job's state, it tries the record that is kept with the job's files.
func (w *jobWatch) look(ctx context.Context, id string) (row *ipc.JobRow, err error) {
	if w.client == nil {
		if w.client, err = w.dial(id); err != nil {
			return nil, err
		}
	}
	jobs, err := ask.List[ipc.JobRow](ctx, w.client, ipc.Query{Op: ipc.QueryJobs, Filters: []string{"job_id=" + id}})
	if err == nil && (len(jobs.Rows) == 0 || jobs.Rows[0].State == ipc.JobUnknown) {
		kept, _ := results.Find(ctx, w.client, id) // the job's peers may have left since it ended
		if end := kept.End(); end != nil && hasEnded(&end.Job) {
			return &end.Job, nil
		}
	}
	switch {
	case err != nil:
		w.hangUp()
		return nil, err
	case len(jobs.Rows) == 0 && len(jobs.Peers.Missing) > 0:
		return nil, fmt.Errorf("%w; check the ID, or retry when these peers are back: %s",
			errNotAllAnswer, strings.Join(jobs.Peers.Missing, ", "))
	case len(jobs.Rows) == 0:
		return nil, errNoSuchJob
	case jobs.Rows[0].State == ipc.JobUnknown && jobs.Rows[0].Cut && len(jobs.Peers.Missing) == 0:
		return nil, errEndLost
	}
	return &jobs.Rows[0], nil
}

// note tells the user why the wait goes on, unless it has just said so.
func (w *jobWatch) note(text string) {
	if text != w.lastNote {
		w.lastNote = text
		fmt.Fprintln(w.notes, "raygo:", text)
	}
}

// hangUp closes the connection, if there is one. The next look makes a new one.
func (w *jobWatch) hangUp() {
	if w.client != nil {
		_ = w.client.Close()
		w.client = nil
	}
}
