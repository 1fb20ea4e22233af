package debugcmd

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/transcript"
)

// Debug returns the command raygo debug.
func Debug(s *cli.Flags) *cobra.Command {
	cmd := newBreakpoint(s)
	cmd.AddCommand(newDebugReplay(), newProfile(s))
	return cmd
}

func newDebugReplay() *cobra.Command {
	task := ""
	cmd := &cobra.Command{
		Use:   "replay FILE",
		Short: "Replay a scheduler's recording and print its decisions",
		Long: `Replay a file written by 'raygo-peer --record FILE', and print each event with the
scheduler's decisions under it. This needs no peer and runs no task.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			f, err := os.Open(args[0])
			if err != nil {
				return err
			}
			defer f.Close()
			if task == "" {
				return transcript.Rewrite(cmd.OutOrStdout(), f)
			}
			return replayTask(cmd.OutOrStdout(), f, task)
		},
	}
	cmd.Flags().StringVar(&task, "task", "", "print only lines about `TASK`, given by its full ID")
	return cmd
}

// replayTask replays the recording f, and prints the events and effects that mention one task. It also prints the first
// decision about where to run it.
func replayTask(w io.Writer, f io.Reader, name string) error {
	id, err := transcript.ParseTask(name)
	if err != nil {
		return cli.Usagef("--task: %v; 'raygo list tasks' shows whole IDs", err)
	}
	out := bufio.NewWriter(w)
	word, placed, found := transcript.Text(id), false, false
	err = transcript.Play(f, func(s *transcript.Step) error {
		if s.Event == nil {
			return nil
		}
		var about []string
		for _, e := range s.Effects {
			if text := transcript.Text(e); names(text, word) {
				about = append(about, text)
			}
		}
		event := transcript.Text(s.Event)
		if d, ok := s.Core.Explain(id); ok && !placed {
			placed = true
			about = append(about, transcript.Text(&d))
		}
		if len(about) == 0 && !names(event, word) {
			return nil
		}
		found = true
		fmt.Fprintf(out, "%s %s\n", s.At, event)
		for _, text := range about {
			fmt.Fprintf(out, "  %s\n", text)
		}
		return nil
	})
	if err == nil && !found {
		err = fmt.Errorf("the recording has nothing about task %s", name)
	}
	return errors.Join(err, out.Flush())
}

// names reports whether line contains the task's ID, other than as a prefix of a longer ID.
func names(line, task string) bool {
	for {
		i := strings.Index(line, task)
		if i < 0 {
			return false
		}
		line = line[i+len(task):]
		if line == "" || line[0] < '0' || line[0] > '9' {
			return true
		}
	}
}
