package debugcmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// newBreakpoint returns the command raygo debug without its subcommands. It connects the terminal to tasks that wait at
// a breakpoint.
func newBreakpoint(s *cli.Flags) *cobra.Command {
	list, quiet := false, false
	cmd := &cobra.Command{
		Use:   "debug [TASK|JOB]",
		Short: "Debug a Python task that waits at a breakpoint, or inspect a peer",
		Long: `Connect this terminal to pdb in a Python task that has called breakpoint(), on any
peer. If several tasks are waiting, you debug them one after another, oldest first.
Ctrl-D or Ctrl-C detaches and leaves the task paused, so you can attach again later.

You need access to a task's job to debug it.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			peers, dialErr := dialAll(cmd, s)
			defer peers.close()
			id, err := peers.actorOrPrefix(cmd.Context(), strings.Join(args, ""))
			if err == nil && strings.Trim(id, "0123456789abcdef") != "" {
				return cli.Usagef("unknown %q: raygo debug takes a task or a job, or one of profile, replay", id)
			}
			if err := cmp.Or(dialErr, err); err != nil {
				return err
			}
			rows, _, err := peers.stacks(cmd.Context(), ipc.QueryBreakpoints, id)
			switch {
			case err != nil:
				return err
			case list:
				hosts := peers.hosts(cmd.Context())
				return s.Printer(cmd).Value(rows, func(w io.Writer) { printStacks(w, "waiting tasks", &rows, hosts) })
			case rows.Total == 0 && !quiet:
				return fmt.Errorf("none of your tasks is waiting at a breakpoint (%s)", show.Answered(rows.Peers))
			}
			d := &debugSession{peers: peers, id: id, in: bufio.NewReader(cmd.InOrStdin()), Printer: s.Printer(cmd)}
			return d.run(cmd.Context())
		},
	}
	cmd.Flags().BoolVar(&list, "list", false, "only list the waiting tasks")
	cmd.Flags().BoolVar(&quiet, "quiet", false, "do not fail if no task waits")
	return cmd
}

// debugSession connects a terminal to the debuggers of tasks, one at a time.
type debugSession struct {
	show.Printer
	peers clients
	id    string // only tasks whose IDs begin with this are debugged
	in    *bufio.Reader
	// line delivers the result of the read of stdin that is in progress, and is nil if there is none. It is closed
	// without a value at the end of input.
	line chan string
}

const (
	// debugPoll is how long a prompt waits for input before it checks that its task is still there.
	debugPoll = 250 * time.Millisecond
	// debugTurn is how long a task may run without a prompt before the terminal goes to another task that is at a
	// breakpoint. The first task may be waiting for the result of the second.
	debugTurn = time.Second
)

// errLeft says that stdin has ended, as it does with Ctrl-D.
var errLeft = errors.New("the user left")

// peerEnded reports whether err says that the peer is gone. That is the usual end of a session, because a private peer
// ends with its program.
func peerEnded(err error) bool {
	f, ok := errors.AsType[*model.Failure](err)
	return ok && f.Code == model.CodePeerDied || errors.Is(err, ask.ErrNoPeer)
}

// run debugs one waiting task after another, until none waits or the user leaves.
func (d *debugSession) run(ctx context.Context) error {
	for {
		rows, through, err := d.peers.stacks(ctx, ipc.QueryBreakpoints, d.id)
		if peerEnded(err) || err == nil && len(rows.Rows) == 0 {
			return nil
		}
		if err != nil {
			return err
		}
		task := &rows.Rows[0]
		fmt.Fprintf(d.Notes, "raygo: debugging %s\n", describeTask(task))
		switch err := d.converse(ctx, through[task.TaskID], task); {
		case errors.Is(err, errLeft), ctx.Err() != nil:
			fmt.Fprintf(d.Notes,
				"\nraygo: the task stays at its breakpoint; reattach with 'raygo debug %s'\n", task.TaskID)
			return nil
		case err != nil && !peerEnded(err):
			return err
		}
	}
}

// converse relays input and output between the terminal and a task's debugger. It returns nil when the task has ended,
// or when the task runs on while another waits at a breakpoint.
func (d *debugSession) converse(ctx context.Context, c *ask.Client, task *ipc.StackRow) error {
	request := &ipc.DebugRequest{Peer: task.PeerID, Offset: -1}
	prompted, lastPrompt := false, time.Now() // prompted: a prompt is shown, and the user has not answered it
	for {
		state, err := ask.One[ipc.DebugState](ctx, c, ipc.Query{Op: ipc.QueryDebug, ID: task.TaskID, Debug: request})
		if prompted && (err != nil || state.Ended) {
			fmt.Fprintln(d.Notes, "\nraygo: the task is gone")
		}
		if err != nil {
			return err
		}
		fmt.Fprint(d.Out, state.Output)
		request.Offset, request.Input = state.Offset, ""
		switch {
		case state.Ended:
			return nil
		case state.Prompt != "":
			if !prompted || state.Output != "" {
				fmt.Fprint(d.Out, state.Prompt)
			}
			if request.Input, err = d.read(ctx); err != nil {
				return err
			}
			prompted, lastPrompt = request.Input == "", time.Now()
		case time.Since(lastPrompt) > debugTurn:
			rows, through, err := d.peers.stacks(ctx, ipc.QueryBreakpoints, d.id)
			if err != nil || len(rows.Rows) > 0 && through[task.TaskID] == nil {
				return err
			}
			lastPrompt = time.Now()
		}
	}
}

// read returns the next line, or "" if the user needs more time. Input is read only at a prompt, since
// the terminal may be shared with the task's driver.
func (d *debugSession) read(ctx context.Context) (string, error) {
	if d.line == nil {
		line := make(chan string, 1)
		d.line = line
		go func() { // nobody waits for it, because the read cannot be interrupted
			defer close(line)
			if text, _ := d.in.ReadString('\n'); text != "" {
				line <- strings.ToValidUTF8(strings.TrimRight(text, "\r\n"), "?") + "\n"
			}
		}()
	}
	select {
	case line, ok := <-d.line:
		d.line = nil
		if !ok {
			return "", errLeft
		}
		return line, nil
	case <-time.After(debugPoll):
		return "", nil
	case <-ctx.Done():
		return "", ctx.Err()
	}
}
