package lookcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/cmd/raygo/internal/results"
	"github.com/raygo/raygo/internal/hostnames"
	"github.com/raygo/raygo/internal/ipc"
)

// Logs returns the command raygo logs.
func Logs(s *cli.Flags) *cobra.Command {
	follow, raw := false, false
	cmd := &cobra.Command{
		Use:   "logs [TASK|ACTOR|JOB]",
		Short: "Print what a task, an actor or a job wrote to stdout and stderr",
		Long: `Print what a task, an actor or a job wrote to stdout and stderr, by default your latest
job. The output of an actor is that of its constructor and all calls, across restarts.

The lines of an actor or a job are ordered by time, to a tenth of a second. Each names
the function, process and peer that wrote it. Lines from before a peer's last restart
come first, without the function.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, text, err := s.DialJob(cmd, args)
			if err != nil {
				return err
			}
			defer c.Close()
			id, err := ids.ResolveOrActor(cmd.Context(), c, text, ids.Jobs, ids.Tasks)
			if err != nil {
				return err
			}
			l := &logLines{out: cmd.OutOrStdout(), atOnce: follow, hosts: c.Hosts(cmd.Context())}
			l.raw = raw || c.Past // that history does not say who wrote a line
			p := s.Printer(cmd)
			var missing []string
			heard := map[string]bool{} // the peers that have sent lines
			add := func(chunk *ipc.LogChunk) error {
				for _, by := range chunk.By {
					heard[by.Peer] = true
				}
				if p.Format != show.Table {
					return p.Value(chunk, nil)
				}
				return l.add(chunk)
			}
			err = c.Each(cmd.Context(), ipc.Query{Op: ipc.QueryLogs, ID: id, Follow: follow}, func(body []byte) error {
				chunk := ipc.LogChunk{Lines: []string{}}
				if err := ipc.Unmarshal(body, &chunk); err != nil {
					return err
				}
				missing = chunk.Missing
				return add(&chunk)
			})
			if kept := keptOutput(cmd.Context(), c, id, heard); kept != nil {
				if len(heard) == 0 {
					err = nil // No peer remembers the job, but its output was kept.
				}
				err = errors.Join(err, add(kept))
			}
			if printed := l.finish(); err == nil {
				err = printed
			}
			if len(missing) > 0 {
				q := ipc.Query{Op: ipc.QueryPresence, Filters: missing}
				states, _ := ask.One[[]ipc.NodeRow](cmd.Context(), c, q) // without an answer, all count as silent
				noteMissingLines(cmd.ErrOrStderr(), missing, states)
			}
			if follow && cmd.Context().Err() != nil {
				return nil // Ctrl-C is how following ends
			}
			return err
		},
	}
	cmd.Flags().BoolVarP(&follow, "follow", "f", false,
		"print new lines until the task, actor or job ends")
	cmd.Flags().BoolVar(&raw, "raw", false, "print lines without function, process and peer")
	return cmd
}

// noteMissingLines warns that the output of the missing peers is not shown. It names those that may answer later, and
// only counts those that states shows to have left.
func noteMissingLines(w io.Writer, missing []string, states []ipc.NodeRow) {
	silent := slices.DeleteFunc(slices.Clone(missing), func(id string) bool {
		return slices.ContainsFunc(states, func(r ipc.NodeRow) bool { return r.PeerID == id && r.State == "LEFT" })
	})
	if len(silent) < len(missing) {
		fmt.Fprintf(w, "raygo: lines are missing from %s that left the cluster\n",
			show.Many(len(missing)-len(silent), "peers"))
	}
	if len(silent) > 0 {
		fmt.Fprintf(w, "raygo: lines are missing from these peers, which do not answer: %s\n",
			strings.Join(silent, ", "))
	}
}

// maxSorted bounds the bytes of output that are buffered for sorting. Longer output is sorted and printed in pieces of
// about this size.
const maxSorted = 64 << 20

// logLines buffers the output of several peers, and prints it in the order of time.
type logLines struct {
	out io.Writer
	// raw leaves out the prefix that says who wrote a line. atOnce prints each chunk as it arrives, so that lines are
	// sorted only within a chunk.
	raw, atOnce bool
	hosts       hostnames.Map
	size        int        // the bytes of the buffered lines
	spells      []logSpell // the lines that are not printed yet
	// open is the source of the last printed line, if that has no end yet.
	open *ipc.LogSource
}

// logSpell is a run of consecutive lines from one source. Sorting keeps it together. In the output of a single task, by
// is zero.
type logSpell struct {
	by    ipc.LogSource
	lines []string
}

// add splits a chunk by source and buffers it. It prints if the buffer is full or atOnce is set.
func (l *logLines) add(c *ipc.LogChunk) error {
	lines := c.Lines
	for _, by := range c.By {
		n := min(max(by.Lines, 0), len(lines))
		l.spells = append(l.spells, logSpell{by, lines[:n]})
		lines = lines[n:]
	}
	if len(lines) > 0 { // a task's output names no sources
		l.spells = append(l.spells, logSpell{lines: lines})
	}
	for _, line := range c.Lines {
		l.size += len(line)
	}
	if l.atOnce || l.size > maxSorted {
		return l.print()
	}
	return nil
}

// print sorts the buffered lines by time, writes them, and empties the buffer.
func (l *logLines) print() error {
	slices.SortStableFunc(l.spells, func(a, b logSpell) int { return a.by.Time.Compare(b.by.Time) })
	var b strings.Builder
	for _, s := range l.spells {
		prefix := ""
		if s.by.Peer != "" && !l.raw {
			prefix = writtenBy(&s.by, l.hosts[s.by.Peer])
		}
		for i, line := range s.lines {
			if l.open == nil {
				b.WriteString(prefix)
			} else if l.open.Peer != s.by.Peer || l.open.PID != s.by.PID {
				b.WriteString("\n" + prefix)
			}
			b.WriteString(line)
			if s.by.Unfinished && i == len(s.lines)-1 {
				l.open = &s.by
			} else {
				l.open = nil
				b.WriteByte('\n')
			}
		}
	}
	l.spells, l.size = nil, 0
	_, err := io.WriteString(l.out, b.String())
	return err
}

// finish prints the rest. Raw output ends as the program's does, so that a later call's output begins with this one's.
func (l *logLines) finish() error {
	err := l.print()
	if err == nil && l.open != nil && !l.raw {
		_, err = io.WriteString(l.out, "\n")
	}
	return err
}

// writtenBy returns a line's prefix, as on the driver's stderr. host may be empty.
func writtenBy(by *ipc.LogSource, host string) string {
	words := []string{}
	if by.Function != "" {
		words = append(words, by.Function[strings.LastIndexByte(by.Function, '.')+1:])
	}
	if by.PID != 0 {
		words = append(words, fmt.Sprintf("pid=%d", by.PID))
	}
	words = append(words, "peer="+by.Peer[max(0, len(by.Peer)-8):])
	if host != "" {
		words = append(words, "host="+strings.Map(show.Printable, host))
	}
	return "(" + strings.Join(words, " ") + ") "
}

// keptOutput returns the stored output of a submitted job's program, for when the peer that ran it has sent no lines.
// It returns nil if that peer is in heard, or if no output is stored under id.
func keptOutput(ctx context.Context, c *ask.Client, id string, heard map[string]bool) *ipc.LogChunk {
	kept, _ := results.Find(ctx, c, id) // the ID need not be that of a submitted job
	end := kept.End()
	if end == nil || heard[end.Job.PeerID] {
		return nil
	}
	text, err := kept.ReadOutput(ctx)
	if err != nil {
		text = fmt.Sprintf("raygo: the program's output cannot be read: %v", err)
	}
	if text == "" {
		return nil
	}
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	by := ipc.LogSource{Peer: end.Job.PeerID, Function: ipc.ScriptName, Time: end.Job.Ended, Lines: len(lines)}
	return &ipc.LogChunk{Lines: lines, By: []ipc.LogSource{by}}
}
