package debugcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/internal/hostnames"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/node"
)

// Stack returns the command raygo stack.
func Stack(s *cli.Flags) *cobra.Command {
	return &cobra.Command{
		Use:   "stack [TASK|ACTOR|JOB]",
		Short: "Print the stack traces of running tasks and actors, on all peers",
		Long: `Print the stack of each running Go and Python task, oldest first, with the threads
and goroutines that it started. Tasks keep running. It also works for a task in an
endless loop or in native code. An actor, given by ID or by name, has one stack for all
its calls. Idle actors come last.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			peers, err := dialAll(cmd, s)
			if err != nil {
				return err
			}
			defer peers.close()
			id, err := peers.actorOrPrefix(cmd.Context(), strings.Join(args, ""))
			if err != nil {
				return err
			}
			rows, _, err := peers.stacks(cmd.Context(), ipc.QueryStacks, id)
			if err != nil {
				return err
			}
			if id != "" && rows.Total == 0 {
				return fmt.Errorf("no running task, actor or job has an ID that begins with %s (%s)", id,
					show.Answered(rows.Peers))
			}
			hosts := peers.hosts(cmd.Context())
			return s.Printer(cmd).Value(rows, func(w io.Writer) { printStacks(w, "running tasks", &rows, hosts) })
		},
	}
}

// printStacks prints each row with its stack, and then their count. what names the rows in that count, in the plural.
func printStacks(w io.Writer, what string, rows *ipc.Rows[ipc.StackRow], hosts hostnames.Map) {
	idle := 0
	for i := range rows.Rows {
		r := &rows.Rows[i]
		host := hosts.Suffix(r.PeerID)
		if r.Idle {
			idle++
			fmt.Fprintf(w, "actor %s (pid %d, peer %s), idle%s\n", r.ActorID, r.WorkerPID, shortPeer(r.PeerID), host)
		} else {
			age := show.Duration(max(time.Since(r.Started), 0))
			fmt.Fprintf(w, "%s, running for %s%s\n", describeTask(r), age, host)
		}
		for line := range strings.SplitSeq(strings.TrimRight(r.Stack+r.Error, "\n"), "\n") {
			fmt.Fprintln(w, strings.TrimRight("  "+line, " "))
		}
		fmt.Fprintln(w)
	}
	count := show.Many(rows.Total-idle, what)
	if idle > 0 {
		count += " and " + show.Many(idle, "idle actors")
	}
	if rows.Truncated {
		count = fmt.Sprintf("%s of %s shown (name a job or task for others)", show.Count(len(rows.Rows)), count)
	}
	fmt.Fprintf(w, "%s; %s\n", count, show.Answered(rows.Peers))
}

func describeTask(r *ipc.StackRow) string {
	actor := ""
	if r.ActorID != "" && r.ActorID != r.TaskID {
		actor = ", actor " + r.ActorID
	}
	return fmt.Sprintf("%s (task %s%s, pid %d, peer %s)", r.FuncName, r.TaskID, actor, r.WorkerPID, shortPeer(r.PeerID))
}

// shortPeer returns the end of a peer's ID, because all IDs begin alike.
func shortPeer(id string) string { return id[max(0, len(id)-8):] }

// clients are connections to peers that may be in different clusters.
type clients []*ask.Client

func (all clients) hosts(ctx context.Context) hostnames.Map {
	hosts := hostnames.Map{}
	for _, c := range all {
		maps.Copy(hosts, c.Hosts(ctx))
	}
	return hosts
}

// dialAll connects to the peer that the flags select. Without an explicit address it also connects to the user's
// private peers, which programs start for themselves: a program that hangs has often done so, and has not said where.
// It fails only if no peer is reached.
func dialAll(cmd *cobra.Command, s *cli.Flags) (clients, error) {
	var all clients
	c, err := s.DialCluster(cmd)
	if err == nil {
		all = append(all, c)
	}
	if _, explicit, _ := ask.Socket(s.Address); !explicit {
		for _, socket := range node.PrivateSockets() {
			if c, err := ask.Dial(cmd.Context(), socket); err == nil {
				all = append(all, c)
			}
		}
	}
	if len(all) == 0 {
		return nil, err
	}
	return all, nil
}

func (all clients) close() {
	for _, c := range all {
		_ = c.Close()
	}
}

// actorOrPrefix returns the ID of the actor or the job that has text as its name, or else text.
func (all clients) actorOrPrefix(ctx context.Context, text string) (string, error) {
	for _, c := range all {
		if id, err := ids.ActorNamed(ctx, c, text); id != "" || err != nil {
			return id, err
		}
		if id := ids.JobNamed(ctx, c, text); id != "" {
			return id, nil
		}
	}
	return text, nil
}

// stacks sends op, which is QueryStacks or QueryBreakpoints, to all peers and joins their answers. through maps each
// task's ID to the client that reported it. It fails only if every client does.
func (all clients) stacks(
	ctx context.Context, op, id string,
) (rows ipc.Rows[ipc.StackRow], through map[string]*ask.Client, err error) {
	rows.Rows, through = []ipc.StackRow{}, map[string]*ask.Client{}
	var failures []error
	for _, c := range all {
		part, err := ask.List[ipc.StackRow](ctx, c, ipc.Query{Op: op, ID: id})
		if err != nil {
			failures = append(failures, err)
			rows.Peers.Asked++
			rows.Peers.Missing = append(rows.Peers.Missing, c.Peer)
			continue
		}
		// A private peer may be a bridge to the same cluster.
		known := func(r ipc.StackRow) bool { return through[r.TaskID] != nil }
		fresh := slices.DeleteFunc(slices.Clone(part.Rows), known)
		for i := range fresh {
			through[fresh[i].TaskID] = c
		}
		rows.Rows = append(rows.Rows, fresh...)
		rows.Total += part.Total - len(part.Rows) + len(fresh)
		rows.Truncated = rows.Truncated || part.Truncated
		rows.Peers.Asked += part.Peers.Asked
		rows.Peers.Answered += part.Peers.Answered
		rows.Peers.Missing = append(rows.Peers.Missing, part.Peers.Missing...)
	}
	if len(failures) == len(all) {
		return rows, nil, errors.Join(failures...)
	}
	return rows, through, nil
}
