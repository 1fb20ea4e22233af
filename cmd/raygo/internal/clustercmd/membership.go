package clustercmd

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/node"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/sdk/ipc"
)

func newClusterRevoke(s *cli.Flags) *cobra.Command {
	members := false
	cmd := &cobra.Command{
		Use:   "revoke PEER|TOKEN",
		Short: "Expel a peer from the cluster, or revoke a join token",
		Long: `Expel a peer from the cluster, or revoke a join token. Run this on a machine whose
peer has the cluster's key, or on any member with --cluster-key FILE.

PEER is a peer ID or a unique prefix of one. All members disconnect the peer and
never admit it again. Its tasks run elsewhere.

TOKEN is a token's ID, or a file that has the token. Nobody can join with it after that.
Those who did stay members, unless you add --members.

A machine that has a valid token can join again under a new ID: revoke the token
too. So can one that has the cluster's key: create a new cluster.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			q := ipc.Query{Op: ipc.QueryRevoke, ID: revokedID(args[0])}
			switch {
			case q.ID == "":
				return cli.Usagef("raygo cluster revoke takes the ID of a peer; 'raygo cluster members' lists them")
			case members && !member.IsTokenID(q.ID):
				return cli.Usagef("--members is for tokens, and this is neither the ID of one nor a file that has one")
			case members:
				q.Filters = []string{"members"}
			}
			c, err := s.ConnectWithKey(cmd.Context())
			if err != nil {
				return err
			}
			defer c.Close()
			before, err := ask.One[ipc.Rows[ipc.MemberRow]](cmd.Context(), c, ipc.Query{Op: ipc.QueryMembers})
			if err != nil {
				return err
			}
			r, err := ask.One[ipc.Revoked](cmd.Context(), c, q)
			if err != nil {
				return err
			}
			return s.Printer(cmd).Value(r, func(w io.Writer) { printRevoked(w, r, before.Rows, members) })
		},
	}
	cmd.Flags().BoolVar(&members, "members", false, "also expel all who joined by the token")
	return cmd
}

// revokedID returns the ID to revoke. If arg is a token, or a file that has one, that is the token's ID. Otherwise arg
// is taken to be an ID itself.
func revokedID(arg string) string {
	text := arg
	if saved, err := node.JoinText("", arg); err == nil {
		text = saved
	}
	if t, err := member.ParseToken(text); err == nil {
		return t.ID()
	}
	return strings.TrimSpace(arg)
}

// printRevoked says which peer was expelled or which token revoked. before lists the members as they were until then,
// and members says that those who joined by the token were expelled too.
func printRevoked(w io.Writer, r ipc.Revoked, before []ipc.MemberRow, members bool) {
	if r.Token == "" {
		fmt.Fprintf(w, "expelled %s; the deny list (epoch %d) names %s\n", r.PeerID, r.Epoch, show.Count(r.Denied))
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
		fate = "are expelled"
	}
	fmt.Fprintf(w, "revoked token %s; those who joined by it %s (%s connected)\n", r.Token, fate, show.Count(joined))
}

func newClusterRenew(s *cli.Flags) *cobra.Command {
	return &cobra.Command{
		Use:   "renew",
		Short: "Renew the certificates of all running members",
		Long: `Renew the certificates of all running members, for 90 days, and list the members.
Run this on any member with --cluster-key FILE when 'raygo status' warns. The key
stays in this command. While a peer with the key runs, there is no need for it.`,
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
		Short: "List the members that a peer is connected to, and those that were expelled",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := s.Dial(cmd)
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
	{Head: "expelled", Cell: func(r ipc.MemberRow) string { return date(r.Since) }},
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
