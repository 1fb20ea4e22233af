package clustercmd

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/sdk/ipc"
)

// Drain returns the command raygo drain.
func Drain(s *cli.Flags) *cobra.Command {
	var request ipc.DrainRequest
	cmd := &cobra.Command{
		Use:   "drain HOST",
		Short: "Let a peer finish its tasks and leave the cluster",
		Long: `Let a peer finish its tasks and leave the cluster. HOST is a host name, an IP
address, or a peer's ID as 'raygo status' shows it. The command returns at once.

The peer is first cordoned: it takes no new work, but still runs whatever its
running tasks wait for. When they have ended, or at the timeout, it evacuates:
submitted programs get SIGTERM and their --stop-timeout, its data moves to other
peers, and its process exits. An idle peer therefore leaves at once.

While the peer is cordoned, you can set a new --timeout, or --undo the drain.
Draining another machine's peer needs the cluster's key.`,
		Example: `  raygo drain gpu3 --timeout 2h
  raygo drain gpu3 --undo`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("timeout") && (request.Timeout <= 0 || request.Undo) {
				return cli.Usagef("--timeout must be positive, and cannot be combined with --undo")
			}
			c, err := s.Dial(cmd)
			if err != nil {
				return err
			}
			defer c.Close()
			id, err := findPeer(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			row, err := ask.One[ipc.NodeRow](cmd.Context(), c, ipc.Query{Op: ipc.QueryDrain, ID: id, Drain: &request})
			if err != nil && strings.Contains(err.Error(), "does not know the question") {
				return fmt.Errorf("%w; upgrade it, or send SIGTERM to the peer that is to drain", err)
			} else if err != nil {
				return fmt.Errorf("drain %s: %w", args[0], err)
			}
			return s.Printer(cmd).Value(row, func(w io.Writer) {
				if row.DrainPhase == "" {
					fmt.Fprintf(w, "%s takes new work.\n", args[0])
					return
				}
				fmt.Fprintf(w, "%s is %s. It waits for its running tasks (%d) until %s, and then leaves.\n",
					args[0], row.DrainPhase, row.Running, time.UnixMilli(row.DrainEnds).Format(time.DateTime))
			})
		},
	}
	cmd.Flags().DurationVar(&request.Timeout, "timeout", 0,
		"wait at most `TIME` for running tasks (default the peer's --drain-timeout)")
	cmd.Flags().BoolVar(&request.Undo, "undo", false, "return a cordoned peer to service")
	return cmd
}

// leastIDPart is the shortest end of an ID that names a peer. A mistyped host name must not match by chance.
const leastIDPart = 6

// findPeer returns the ID of the one living peer that a name stands for.
func findPeer(ctx context.Context, c *ask.Client, name string) (string, error) {
	status, err := ask.One[ipc.ClusterStatus](ctx, c, ipc.Query{Op: ipc.QueryStatus})
	if err != nil {
		return "", err
	}
	var ids []string
	for i := range status.Nodes.Rows {
		r := &status.Nodes.Rows[i]
		short, _, _ := strings.Cut(r.Hostname, ".")
		byID := len(name) >= leastIDPart && (strings.HasPrefix(r.PeerID, name) || strings.HasSuffix(r.PeerID, name))
		if r.Alive && name != "" && (byID || name == r.Hostname || name == short || name == r.IP) {
			ids = append(ids, r.PeerID)
		}
	}
	switch len(ids) {
	case 0:
		return "", fmt.Errorf("no reachable peer is called %q; 'raygo status' lists the peers", name)
	case 1:
		return ids[0], nil
	}
	return "", fmt.Errorf("%q names %d peers; give one of their IDs: %s", name, len(ids), strings.Join(ids, ", "))
}
