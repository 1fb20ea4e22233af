package clustercmd

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/lifetime"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/node"
)

// New returns the command raygo cluster.
func New(s *cli.Flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cluster",
		Short: "Create a cluster of several machines, and invite others to it",
		Long: `Create a cluster of several machines, and invite others to it.

  raygo cluster create                              # on the first machine
  raygo-peer --cluster-key FILE --listen /ip4/0.0.0.0/tcp/4001
  raygo cluster token --mine > token                # there; or an invite for each machine
  raygo-peer --join-file token --listen /ip4/0.0.0.0/tcp/4001   # on all others`,
		RunE: cli.SubcommandNeeded,
	}
	cmd.AddCommand(newClusterCreate(s), newClusterToken(s), newClusterInvite(s), newClusterMembers(s),
		newClusterRenew(s), newClusterRevoke(s))
	return cmd
}

// created is what cluster create prints.
type created struct {
	File    string `json:"file"`
	Cluster string `json:"cluster_id"`
}

func newClusterCreate(s *cli.Flags) *cobra.Command {
	fromSecret := false
	cmd := &cobra.Command{
		Use:   "create [FILE]",
		Short: "Create the key of a new cluster",
		Long: `Create the key of a new cluster in FILE, else in the file of --cluster-key, else
as cluster.key in the data directory. Pass it to raygo-peer --cluster-key. Anyone with
the key can add and revoke members, so keep it only on trusted machines. An
existing file is never replaced.`,
		Example: "  ray get-auth-token | raygo cluster create --from-secret key    # the key of 'ray start'",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			file := s.ClusterKey
			if len(args) > 0 {
				file = args[0]
			}
			if s.ClusterKey != "" && s.ClusterKey != file {
				fmt.Fprintln(cmd.ErrOrStderr(), "raygo: --cluster-key has no effect, since the argument names the file")
			}
			var id string
			var err error
			if fromSecret {
				file, id, err = node.DeriveCluster(file, cmd.InOrStdin())
			} else {
				file, id, err = node.CreateCluster(file)
			}
			if err != nil {
				return err
			}
			return s.Printer(cmd).Value(created{file, id}, func(w io.Writer) {
				fmt.Fprintf(w, "made cluster %s\nits key: %s\n\n", id, file)
				fmt.Fprintf(w, "Start the first peer with the key:\n  raygo-peer --cluster-key %s --listen "+
					"/ip4/0.0.0.0/tcp/4001\n", file)
				fmt.Fprintf(w, "Then create an invite for one more machine, or a token for many:\n  raygo cluster "+
					"invite --mine\n  raygo cluster token --mine\n")
				fmt.Fprintln(w, "For another person's machines, pass --user NAME instead of --mine.")
			})
		},
	}
	cmd.Flags().BoolVar(&fromSecret, "from-secret", false,
		"derive the key from a secret on stdin, so that every machine gets the same")
	return cmd
}

func newClusterInvite(s *cli.Flags) *cobra.Command {
	role, ttl := "peer", time.Hour
	var owner ownerFlags
	cmd := &cobra.Command{
		Use:   "invite",
		Short: "Create an invite that lets one machine join the cluster",
		Long: `Create an invite that lets one machine join the cluster. Run this on a machine whose
peer has --cluster-key, and keep that peer running until the invite is used.
An invite works once and contains a secret: treat it like a password.

Roles: a peer runs tasks. A client runs programs on the cluster and offers no
resources. The role read has read-only access.

A job belongs to the machine that submitted it. Others see it in lists, but cannot
read its values or output, cancel it or attach to it.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch role {
			case "peer", "client", "read":
			default:
				return cli.Usagef("--role %q is not one of peer, client, read", role)
			}
			if err := owner.check(); err != nil {
				return err
			}
			c, err := s.DialCluster(cmd)
			if err != nil {
				return err
			}
			defer c.Close()
			user, err := owner.userAt(cmd.Context(), c)
			if err != nil {
				return err
			}
			filters := []string{"ttl=" + ttl.String()}
			if user != "" {
				filters = append(filters, "user="+user)
			}
			inv, err := ask.One[ipc.Invite](cmd.Context(), c,
				ipc.Query{Op: ipc.QueryInvite, ID: role, Filters: filters})
			if err != nil {
				return err
			}
			return printSecret(cmd, s, inv, inv.Text)
		},
	}
	cmd.Flags().StringVar(&role, "role", role, "role of the new machine: peer, client or read")
	cmd.Flags().Var(lifetime.Flag(&ttl), "ttl", "how long the invite can be used, such as 12h or 30d")
	owner.addTo(cmd.Flags())
	return cmd
}
