package clustercmd

import (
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
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/node"
)

func newClusterRevoke(s *cli.Flags) *cobra.Command {
	var r revocation
	cmd := &cobra.Command{
		Use:   "revoke PEER|TOKEN",
		Short: "Revoke a peer's membership or a join token",
		Long: `Revoke a peer's membership or a join token. Run this on a machine whose peer has
the cluster key, or on any member with --cluster-key FILE.

PEER is a peer ID or a unique prefix of one. All members disconnect the peer and
never admit it again. Its tasks are retried elsewhere.

TOKEN is a token's ID, or a file that contains the token. The token then admits no
more machines. Machines that joined with it remain members, unless you add --members.

The command lists the jobs that the revoked members submitted. These jobs and their
detached actors keep running, unless you add --end-jobs, now or in a second run.

A machine with a valid token can rejoin under a new ID, so revoke its token too.
If the machine has the cluster key, create a new cluster.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			r.id, r.user = revokedID(args[0])
			switch {
			case r.id == "":
				return cli.Usagef("raygo cluster revoke takes the ID of a peer; 'raygo cluster members' lists them")
			case r.members && !member.IsTokenID(r.id):
				return cli.Usagef("--members is for tokens, but the argument is neither a token's ID nor a file that " +
					"contains a token")
			case r.endsJobs && !r.removesMembers():
				return cli.Usagef("--end-jobs applies to revoked members: add --members")
			}
			return r.run(cmd, s)
		},
	}
	cmd.Flags().BoolVar(&r.members, "members", false, "also revoke all members that joined with the token")
	cmd.Flags().BoolVar(&r.endsJobs, "end-jobs", false, "stop the jobs and detached actors of the revoked members")
	return cmd
}

// revocation is what the command line of cluster revoke asks for.
type revocation struct {
	id       string // of a peer or a token
	user     string // of the token, if its text was given
	members  bool
	endsJobs bool
}

func (r *revocation) removesMembers() bool { return r.members || !member.IsTokenID(r.id) }

// run revokes. It lists jobs before that, since those of a revoked owner vanish for a while, and afterwards, since
// only then no more can come.
func (r *revocation) run(cmd *cobra.Command, s *cli.Flags) error {
	ctx := cmd.Context()
	c, err := s.ConnectWithKey(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	before, err := ask.One[ipc.Rows[ipc.MemberRow]](ctx, c, ipc.Query{Op: ipc.QueryMembers})
	if err != nil {
		return err
	}
	e := revokeResult{Jobs: []ipc.JobRow{}, UsersJobs: []ipc.JobRow{}}
	jobs := livingJobs{}
	if r.removesMembers() {
		e.IsPartial = !jobs.add(ctx, c)
	}
	q := ipc.Query{Op: ipc.QueryRevoke, ID: r.id}
	if r.members {
		q.Filters = []string{"members"}
	}
	if e.Revoked, err = ask.One[ipc.Revoked](ctx, c, q); err != nil {
		return err
	}
	if r.removesMembers() {
		jobs.add(ctx, c)
		e.pickJobs(jobs, before.Rows, r.user)
	}
	if r.endsJobs {
		err = e.endJobs(ctx, c)
	}
	return errors.Join(err, s.Printer(cmd).Value(e, func(w io.Writer) {
		printRevoked(w, e.Revoked, before.Rows, r.members)
		e.printJobs(w)
	}))
}

// revokedID returns the ID to revoke. If arg is a token, or a file that has one, that is the token's ID, and user is
// the token's. Otherwise arg is taken to be an ID itself.
func revokedID(arg string) (id, user string) {
	text := arg
	if saved, err := node.JoinText("", arg); err == nil {
		text = saved
	}
	if t, err := member.ParseToken(text); err == nil {
		return t.ID(), t.User
	}
	return strings.TrimSpace(arg), ""
}

// printRevoked says which peer was revoked or which token revoked. before lists the members as they were until then,
// and members says that those who joined by the token were revoked too.
func printRevoked(w io.Writer, r ipc.Revoked, before []ipc.MemberRow, members bool) {
	if r.Token == "" {
		fmt.Fprintf(w, "revoked %s; the deny list (epoch %d) names %s\n", r.PeerID, r.Epoch, show.Count(r.Denied))
		return
	}
	joined := 0
	for _, row := range before {
		if row.PeerID != "" && row.Token == r.Token {
			joined++
		}
	}
	fate := "stay members"
	if members {
		fate = "are revoked"
	}
	fmt.Fprintf(w,
		"revoked token %s; the machines that joined with it %s (%s connected)\n", r.Token, fate, show.Count(joined))
}

func newClusterRenew(s *cli.Flags) *cobra.Command {
	return &cobra.Command{
		Use:   "renew",
		Short: "Renew the certificates of all running members",
		Long: `Renew the certificates of all running members, for 90 days, and list the members.
Run this on any member with --cluster-key FILE when 'raygo status' warns. The key is
not sent to any peer. While a peer with the key is running, renewal is automatic.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := s.ConnectWithKey(cmd.Context())
			if err != nil {
				return err
			}
			defer c.Close()
			rows, err := ask.One[ipc.Rows[ipc.MemberRow]](cmd.Context(), c, ipc.Query{Op: ipc.QueryRenew})
			if err != nil {
				return err
			}
			return s.Printer(cmd).Value(rows, func(w io.Writer) { show.Rows(w, rows.Rows, memberColumns, false) })
		},
	}
}

func newClusterMembers(s *cli.Flags) *cobra.Command {
	return &cobra.Command{
		Use:   "members",
		Short: "List the connected and the revoked members",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := s.DialCluster(cmd)
			if err != nil {
				return err
			}
			defer c.Close()
			rows, err := ask.One[ipc.Rows[ipc.MemberRow]](cmd.Context(), c, ipc.Query{Op: ipc.QueryMembers})
			if err != nil {
				return err
			}
			return s.Printer(cmd).Value(rows, func(w io.Writer) { show.Rows(w, rows.Rows, memberColumns, false) })
		},
	}
}

// memberColumns are those of cluster members.
var memberColumns = []show.Column[ipc.MemberRow]{
	{Head: "peer_id", Cell: func(r ipc.MemberRow) string { return r.PeerID }},
	{Head: "role", Cell: func(r ipc.MemberRow) string { return r.Role }},
	{Head: "state", Cell: func(r ipc.MemberRow) string { return r.State }},
	{Head: "valid_until", Cell: func(r ipc.MemberRow) string { return date(r.Until) }},
	{Head: "revoked", Cell: func(r ipc.MemberRow) string { return date(r.Since) }},
	{Head: "user", Cell: func(r ipc.MemberRow) string { return r.User }},
	{Head: "token", Cell: func(r ipc.MemberRow) string { return r.Token }},
}

// date formats t in local time. It is empty for the zero time.
func date(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Local().Format(time.DateTime)
}
