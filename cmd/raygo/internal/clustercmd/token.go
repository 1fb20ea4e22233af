package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/lifetime"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/network/member"
)

// tokenPeers bounds how many peers are picked for a token, and how many addresses of each. A new member needs only one
// that answers.
const tokenPeers = 4

// tokenRequest is what the flags of cluster token ask for.
type tokenRequest struct {
	role  string
	owner ownerFlags
	ttl   time.Duration
	addrs []string // the addresses that new members dial; if empty, make picks those of running peers
}

func newClusterToken(s *cli.Flags) *cobra.Command {
	q := tokenRequest{role: "peer", ttl: member.DefaultTokenTTL}
	cmd := &cobra.Command{
		Use:   "token",
		Short: "Create a token that lets any number of machines join the cluster",
		Long: `Create a token that lets any number of machines join the cluster, until it expires.
Any member accepts it, and machines remain members after it expires. Run this on a
machine whose peer has the cluster key, or anywhere with --cluster-key FILE, which
needs no running peer.

The token contains the addresses of a few running peers, or the addresses given to
--bootstrap. If it contains none, start new peers with --bootstrap or --mdns.

A token is a secret: treat it like a password, and hand it to peers by --join-file
or $RAYGO_JOIN. 'raygo cluster revoke' takes its ID, which is printed on stderr.`,
		Example: `  raygo cluster token --mine --ttl 30d > token`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if _, err := member.ParseRole(q.role); err != nil {
				return cli.Usagef("--%w", err)
			}
			if err := q.owner.check(); err != nil {
				return err
			}
			t, err := q.make(cmd, s)
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "raygo: token %s admits members of role %s until %s\n",
				t.ID, t.Role, date(t.Expires))
			if len(q.addrs) == 0 {
				fmt.Fprintln(cmd.ErrOrStderr(), "raygo: the token names no peer, so start new peers with --bootstrap "+
					"or --mdns; their membership expires with the token unless a member has used the cluster key")
			}
			return printSecret(cmd, s, t, t.Text)
		},
	}
	cmd.Flags().StringVar(&q.role, "role", q.role, "role of the new machines: peer, client or read")
	cmd.Flags().Var(lifetime.Flag(&q.ttl), "ttl", "how long the token is valid, such as 12h or 30d")
	q.owner.addTo(cmd.Flags())
	cmd.Flags().StringArrayVar(&q.addrs, "bootstrap", nil,
		"`MULTIADDR` of a peer to include in the token (repeatable; default up to four running peers)")
	return cmd
}

// printSecret prints a token or an invite. If the output is a file, only its owner may read it afterwards.
func printSecret(cmd *cobra.Command, s *cli.Flags, value any, text string) error {
	if out, isFile := cmd.OutOrStdout().(*os.File); isFile {
		if info, err := out.Stat(); err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o077 != 0 {
			if err := out.Chmod(info.Mode().Perm() &^ 0o077); err != nil {
				return fmt.Errorf("other users could read the output: %w; write it to a file of your own", err)
			}
		}
	}
	return s.Printer(cmd).Value(value, func(w io.Writer) { fmt.Fprintln(w, text) })
}

// make signs the token here if the key is given, and asks the peer otherwise.
func (q *tokenRequest) make(cmd *cobra.Command, s *cli.Flags) (ipc.Token, error) {
	ctx := cmd.Context()
	if s.KeyFile() != "" {
		return q.sign(ctx, s)
	}
	c, err := s.DialCluster(cmd)
	if err != nil {
		return ipc.Token{}, fmt.Errorf("%w; with --cluster-key FILE a token is made without a peer", err)
	}
	defer c.Close()
	user, err := q.owner.userAt(ctx, c)
	if err != nil {
		return ipc.Token{}, err
	}
	if len(q.addrs) == 0 {
		st, err := ask.One[ipc.ClusterStatus](ctx, c, ipc.Query{Op: ipc.QueryStatus})
		if err != nil {
			return ipc.Token{}, err
		}
		q.addrs = addrsForToken(st.Nodes.Rows)
	}
	filters := []string{"ttl=" + q.ttl.String(), "user=" + user}
	for _, addr := range q.addrs {
		filters = append(filters, "addr="+addr)
	}
	return ask.One[ipc.Token](ctx, c, ipc.Query{Op: ipc.QueryToken, ID: q.role, Filters: filters})
}

// sign makes the token in this process, with the cluster's key from its file. No peer has to run.
func (q *tokenRequest) sign(ctx context.Context, s *cli.Flags) (ipc.Token, error) {
	a, warning, err := member.LoadGivenAuthority(s.KeyFile())
	if err != nil {
		return ipc.Token{}, err
	}
	if warning != "" {
		fmt.Fprintln(os.Stderr, "raygo:", warning)
	}
	if len(q.addrs) == 0 {
		q.addrs = addrsForToken(peersOf(ctx, &s.Place, a.ClusterID()))
	}
	user, err := q.owner.userIn(ctx, &s.Place, a.ClusterID())
	if err != nil {
		return ipc.Token{}, err
	}
	t, err := a.NewToken(user, member.Role(q.role), q.ttl, time.Now(), q.addrs)
	if err != nil {
		return ipc.Token{}, cli.Usage(err)
	}
	return ipc.Token{
		Text: t.String(), ID: t.ID(), Cluster: t.ClusterID(), Role: q.role, User: user, Expires: t.Expires,
	}, nil
}

// connectTo connects to this machine's peer, and fails unless that is a member of the cluster.
func connectTo(ctx context.Context, p *cli.Place, cluster string) (*ask.Client, error) {
	c, err := p.Connect(ctx)
	if err != nil {
		return nil, err
	}
	own, err := ask.One[ipc.Membership](ctx, c, ipc.Query{Op: ipc.QueryMembership})
	if err == nil && own.Cluster != cluster {
		err = fmt.Errorf("peer %s is not in the cluster of this key", c.Peer)
	}
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// peersOf lists the peers of a cluster, if this machine reaches it.
func peersOf(ctx context.Context, p *cli.Place, cluster string) []ipc.NodeRow {
	c, err := connectTo(ctx, p, cluster)
	if err != nil {
		return nil
	}
	defer c.Close()
	st, err := ask.One[ipc.ClusterStatus](ctx, c, ipc.Query{Op: ipc.QueryStatus})
	if err != nil {
		return nil
	}
	return st.Nodes.Rows
}

// addrsForToken picks the addresses of the peers that have run longest. Loopback addresses count only
// if there are no others.
func addrsForToken(rows []ipc.NodeRow) []string {
	rows = slices.DeleteFunc(slices.Clone(rows), func(r ipc.NodeRow) bool { return r.State != "ALIVE" })
	slices.SortStableFunc(rows, func(a, b ipc.NodeRow) int { return a.Started.Compare(b.Started) })
	for _, loopback := range []bool{false, true} {
		var addrs []string
		peers := 0
		for i := range rows {
			own := slices.DeleteFunc(slices.Clone(rows[i].Addrs), func(a string) bool {
				return isLoopback(a) != loopback || strings.Contains(a, "/p2p-circuit")
			})
			if len(own) > 0 && peers < tokenPeers {
				peers++
				addrs = append(addrs, own[:min(len(own), tokenPeers)]...)
			}
		}
		if peers > 0 {
			return addrs
		}
	}
	return nil
}

// isLoopback reports whether addr is a loopback multiaddr.
func isLoopback(addr string) bool {
	return strings.HasPrefix(addr, "/ip4/127.") || strings.HasPrefix(addr, "/ip6/::1/")
}
