package clustercmd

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

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/up"
	"github.com/raygo/raygo/internal/ipc"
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
Draining another machine's peer needs the cluster's key.

On the machine that ran 'raygo up --ssh', HOST may also be a name given to
--ssh. The autoscaler starts no peer on a drained host until you --undo.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("timeout") && (request.Timeout <= 0 || request.Undo) {
				return cli.Usagef("--timeout must be positive, and cannot be combined with --undo")
			}
			c, err := s.DialCluster(cmd)
			if err != nil {
				return err
			}
			defer c.Close()
			row, err := drain(cmd.Context(), c, args[0], &request, cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			return s.Printer(cmd).Value(row, func(w io.Writer) {
				switch {
				case row.PeerID == "":
					fmt.Fprintf(w, "%s has no reachable peer now.\n", args[0])
				case row.DrainPhase == "":
					fmt.Fprintf(w, "%s takes new work.\n", args[0])
				default:
					fmt.Fprintf(w, "%s is %s. It waits for its running tasks (%d) until %s, and then leaves.\n",
						args[0], row.DrainPhase, row.Running, time.UnixMilli(row.DrainEnds).Format(time.DateTime))
				}
			})
		},
	}
	cmd.Flags().DurationVar(&request.Timeout, "timeout", 0,
		"wait at most `TIME` for running tasks (default the peer's --drain-timeout)")
	cmd.Flags().BoolVar(&request.Undo, "undo", false, "return a cordoned peer, or a drained SSH host, to service")
	return cmd
}

// drain sends a request to the peer that a name stands for, and returns its row. If that is an SSH host of raygo up, it
// tells the autoscaler first. Such a host may have no peer, and its row then has no ID.
func drain(ctx context.Context, c *ask.Client, name string, r *ipc.DrainRequest, notes io.Writer) (ipc.NodeRow, error) {
	status, err := ask.One[ipc.ClusterStatus](ctx, c, ipc.Query{Op: ipc.QueryStatus})
	if err != nil {
		return ipc.NodeRow{}, err
	}
	id, host, err := findTarget(status.Nodes.Rows, up.Hosts(c.Peer), name)
	if err != nil {
		return ipc.NodeRow{}, err
	}
	if host != nil {
		if err := tellAutoscaler(host, r.Undo, notes); err != nil {
			return ipc.NodeRow{}, err
		}
	}
	if id == "" {
		return ipc.NodeRow{Hostname: name}, nil
	}
	row, err := ask.One[ipc.NodeRow](ctx, c, ipc.Query{Op: ipc.QueryDrain, ID: id, Drain: r})
	if err != nil && strings.Contains(err.Error(), "does not know the question") {
		return row, fmt.Errorf("%w; upgrade it, or send SIGTERM to the peer that is to drain", err)
	} else if err != nil {
		return row, fmt.Errorf("drain %s: %w", name, err)
	}
	return row, nil
}

func tellAutoscaler(host *up.Host, undo bool, notes io.Writer) error {
	if err := host.SetDrained(!undo); err != nil {
		return fmt.Errorf("tell the autoscaler about %s: %w", host.Name, err)
	}
	if undo {
		fmt.Fprintf(notes, "raygo: the autoscaler may use %s again\n", host.Name)
		return nil
	}
	fmt.Fprintln(notes, "raygo:", up.DrainedNote(host.Name))
	if host.Starting {
		return fmt.Errorf("a peer is already starting on %s: repeat this command when it has joined", host.Name)
	}
	return nil
}

// findTarget returns the living peer and the SSH host that a name stands for. One of them may be missing.
func findTarget(peers []ipc.NodeRow, hosts []up.Host, name string) (id string, host *up.Host, err error) {
	named := slices.IndexFunc(hosts, func(h up.Host) bool { return h.Name == name })
	if named >= 0 {
		id, err = findPeer(peers, cmp.Or(hosts[named].Peer, name)) // a peer may have been started by hand
		if errors.Is(err, errNoPeer) {
			err = nil
		}
		return id, &hosts[named], err
	}
	id, err = findPeer(peers, name)
	if err != nil {
		return "", nil, err
	}
	ofPeer := slices.IndexFunc(hosts, func(h up.Host) bool { return h.Peer == id })
	if ofPeer >= 0 {
		host = &hosts[ofPeer]
	}
	return id, host, nil
}

var errNoPeer = errors.New("no reachable peer")

// leastIDPart is the shortest end of an ID that names a peer. A mistyped host name must not match by chance.
const leastIDPart = 6

// findPeer returns the ID of the one living peer that a name stands for.
func findPeer(peers []ipc.NodeRow, name string) (string, error) {
	var ids []string
	for i := range peers {
		r := &peers[i]
		short, _, _ := strings.Cut(r.Hostname, ".")
		byID := len(name) >= leastIDPart && (strings.HasPrefix(r.PeerID, name) || strings.HasSuffix(r.PeerID, name))
		if r.Alive && name != "" && (byID || name == r.Hostname || name == short || name == r.IP) {
			ids = append(ids, r.PeerID)
		}
	}
	switch len(ids) {
	case 0:
		return "", fmt.Errorf("%w is called %q; 'raygo status' lists the peers", errNoPeer, name)
	case 1:
		return ids[0], nil
	}
	return "", fmt.Errorf("%q names %d peers; give one of their IDs: %s", name, len(ids), strings.Join(ids, ", "))
}
