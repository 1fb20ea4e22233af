package lookcmd

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/internal/ipc"
)

// Timeline returns the command raygo timeline.
func Timeline(s *cli.Flags) *cobra.Command {
	path, ofAll := "", false
	cmd := &cobra.Command{
		Use:   "timeline [JOB]",
		Short: "Write a Chrome trace of when and where tasks ran",
		Long: `Write a Chrome trace of when and where tasks ran. It has the tasks of one job, by
default your latest. The output is always JSON, whatever --format says.
Open it in chrome://tracing or https://ui.perfetto.dev. Peers that do not answer
are named on stderr, and under the trace's key "peers".`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, args, err := dialTimeline(cmd, s, args, ofAll)
			if err != nil {
				return err
			}
			defer c.Close()
			filters, err := ids.OfJob(cmd.Context(), c, args)
			if err != nil {
				return err
			}
			all := ipc.Timeline{Events: []ipc.TraceEvent{}}
			err = c.Each(cmd.Context(), ipc.Query{Op: ipc.QueryTimeline, Filters: filters}, func(body []byte) error {
				var part ipc.Timeline
				if err := ipc.Unmarshal(body, &part); err != nil {
					return err
				}
				all.Events, all.Peers, all.Dropped = append(all.Events, part.Events...), part.Peers, part.Dropped
				return nil
			})
			if err != nil {
				return err
			}
			tellGaps(cmd.ErrOrStderr(), &all)
			if path == "" || path == "-" {
				return writeTrace(cmd.OutOrStdout(), &all)
			}
			if err := writeTraceFile(path, &all); err != nil {
				return err
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "wrote %d events to %s; "+
				"open it in chrome://tracing or https://ui.perfetto.dev\n", len(all.Events), path)
			return nil
		},
	}
	cmd.Flags().StringVarP(&path, "output", "o", "", "`FILE` to write to (default standard output)")
	cmd.Flags().BoolVar(&ofAll, "all", false, "include the tasks of all jobs")
	return cmd
}

// dialTimeline connects to the peer that has the job to draw, and returns that job as the command's arguments. With
// ofAll it returns none.
func dialTimeline(cmd *cobra.Command, s *cli.Flags, args []string, ofAll bool) (*ask.Client, []string, error) {
	if !ofAll {
		c, job, err := s.DialJob(cmd, args)
		return c, []string{job}, err
	}
	if len(args) > 0 {
		return nil, nil, cli.Usagef("--all and a JOB: give one of them")
	}
	c, err := s.Dial(cmd)
	return c, nil, err
}

// tellGaps says what a timeline lacks.
func tellGaps(w io.Writer, t *ipc.Timeline) {
	if t.Peers.Answered < t.Peers.Asked || t.Peers.Cut {
		fmt.Fprintln(w, "raygo: the timeline may be incomplete:", show.Answered(t.Peers))
	}
	if t.Peers.Kept {
		fmt.Fprintln(w, "raygo: the timeline is from the history on disk, which has no spans or transfers")
	}
	if d := t.Dropped; d != (ipc.Dropped{}) {
		fmt.Fprintf(w, "raygo: older records were dropped from the timeline (attempts: %s, spans: %s, transfers: %s)\n",
			show.Count(d.Attempts), show.Count(d.Spans), show.Count(d.Transfers))
	}
}

func writeTraceFile(path string, t *ipc.Timeline) error {
	f, err := os.Create(path)
	if err != nil {
		return fmt.Errorf("write the timeline: %w", err)
	}
	if err := writeTrace(f, t); err != nil {
		_ = f.Close()
		return err
	}
	if err := f.Close(); err != nil {
		return fmt.Errorf("write the timeline: %w", err)
	}
	return nil
}

func writeTrace(w io.Writer, t *ipc.Timeline) error {
	b := bufio.NewWriter(w)
	if err := json.NewEncoder(b).Encode(t); err != nil {
		return fmt.Errorf("write the timeline: %w", err)
	}
	if err := b.Flush(); err != nil {
		return fmt.Errorf("write the timeline: %w", err)
	}
	return nil
}
