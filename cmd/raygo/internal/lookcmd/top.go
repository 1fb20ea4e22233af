package lookcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/cmd/raygo/internal/top"
	"github.com/raygo/raygo/internal/ipc"
)

// Top returns the command raygo top.
func Top(s *cli.Flags) *cobra.Command {
	o := top.Options{Interval: 2 * time.Second}
	cmd := &cobra.Command{
		Use:   "top [JOB]",
		Short: "Show what peers and functions do, live",
		Long: `Show what peers and functions do, live, until q or Ctrl-C. With a JOB, count only
its tasks. Without a terminal, or with --format json or yaml, print one frame.`,
		Example: `  raygo top --frames 60 --interval 1s --format json > minute.json`,
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case o.Interval < top.LeastInterval:
				return cli.Usagef("--interval %s is less than %s", o.Interval, top.LeastInterval)
			case o.Frames < 0:
				return cli.Usagef("--frames %d is negative; 0 means no limit", o.Frames)
			}
			p := s.Printer(cmd)
			if p.Format != show.Table {
				begun := false
				o.Value = func(snap *top.Snapshot) error {
					if begun && p.Format == show.YAML {
						fmt.Fprintln(p.Out, "---")
					}
					begun = true
					return p.Value(snap, nil)
				}
			}
			f, isFile := cmd.OutOrStdout().(*os.File)
			if !cmd.Flags().Changed("frames") && (o.Value != nil || !isFile || !term.IsTerminal(int(f.Fd()))) {
				o.Frames = 1
			}
			w := watch{s: s, cmd: cmd, args: args}
			if err := w.find(cmd.Context()); err != nil {
				return err
			}
			defer w.close()
			var err error
			if w.tasks, err = ids.OfJob(cmd.Context(), w.c, args); err != nil {
				return err
			}
			o.Ask, o.Again, o.Notes = w.ask, w.find, cmd.ErrOrStderr()
			return top.Run(cmd.Context(), os.Stdin, cmd.OutOrStdout(), o)
		},
	}
	cmd.Flags().DurationVar(&o.Interval, "interval", o.Interval, "`TIME` between frames")
	cmd.Flags().IntVar(&o.Frames, "frames", 0, "exit after `N` frames; 0 means no limit")
	return cmd
}

// watch is the connection on which raygo top asks for snapshots. It can be made anew when it is lost.
type watch struct {
	s     *cli.Flags
	cmd   *cobra.Command
	args  []string    // the job, if one is named
	c     *ask.Client // nil while there is no connection
	tasks []string    // the filters that select the tasks to count; nil for all
}

// find closes the connection, if there is one, and dials the peer anew.
func (w *watch) find(context.Context) (err error) {
	w.close()
	if len(w.args) > 0 {
		w.c, err = w.s.DialHistory(w.cmd, w.args)
	} else {
		w.c, err = w.s.Dial(w.cmd)
	}
	return err
}

func (w *watch) close() {
	if w.c != nil {
		_ = w.c.Close()
		w.c = nil
	}
}

// mostWorkers bounds the workers of one frame. It counts the others.
const mostWorkers = 1000

// askFor limits one query. After that, the view reconnects.
const askFor = 15 * time.Second

// ask fetches the cluster's status, the summary of tasks and the workers for one frame.
func (w *watch) ask(ctx context.Context) (*top.Snapshot, error) {
	if w.c == nil {
		return nil, ask.ErrNoPeer
	}
	ctx, cancel := context.WithTimeoutCause(ctx, askFor, errors.New("the peer does not answer"))
	defer cancel()
	var snap top.Snapshot
	var err error
	if snap.Status, err = ask.One[ipc.ClusterStatus](ctx, w.c, ipc.Query{Op: ipc.QueryStatus}); err != nil {
		return nil, err
	}
	snap.Tasks, err = ask.One[ipc.Summary](ctx, w.c, ipc.Query{Op: ipc.QuerySummary, ID: "tasks", Filters: w.tasks})
	if err != nil {
		return nil, err
	}
	q := ipc.Query{Op: ipc.QueryWorkers, Filters: w.tasks, Limit: mostWorkers}
	snap.Workers, err = ask.One[ipc.Rows[ipc.WorkerRow]](ctx, w.c, q)
	return &snap, err
}
