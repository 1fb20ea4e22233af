package clustercmd

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/pflag"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/network/member"
)

// ownerFlags say whose the machines are that a token or an invite admits.
type ownerFlags struct {
	user string
	mine bool
}

func (o *ownerFlags) addTo(flags *pflag.FlagSet) {
	flags.StringVar(&o.user, "user", "",
		"`NAME` of the new members' user; machines with the same name share jobs and actors (default none)")
	flags.BoolVar(&o.mine, "mine", false, "the new members are yours: they share jobs and actors with this machine")
}

func (o *ownerFlags) check() error {
	if o.mine && o.user != "" {
		return cli.Usagef("--mine and --user both say whose the new members are: pass only one")
	}
	return nil
}

// userAt returns the user of the new members, or "" for none. c is connected to this machine's peer.
func (o *ownerFlags) userAt(ctx context.Context, c *ask.Client) (string, error) {
	if !o.mine {
		return o.user, nil
	}
	members, err := ask.List[ipc.MemberRow](ctx, c, ipc.Query{Op: ipc.QueryMembers})
	if err != nil {
		return "", err
	}
	for _, m := range members.Rows {
		if m.PeerID == c.Peer {
			return cmp.Or(m.User, member.UserOf(m.PeerID)), nil
		}
	}
	return "", fmt.Errorf("peer %s does not list itself as a member", c.Peer)
}

// userIn is userAt for a command that needs no peer otherwise.
func (o *ownerFlags) userIn(ctx context.Context, p *cli.Place, cluster string) (string, error) {
	if !o.mine {
		return o.user, nil
	}
	c, err := connectTo(ctx, p, cluster)
	if err != nil {
		return "", fmt.Errorf("--mine needs this machine's peer, so start that, or pass --user NAME instead: %w", err)
	}
	defer c.Close()
	return o.userAt(ctx, c)
}
