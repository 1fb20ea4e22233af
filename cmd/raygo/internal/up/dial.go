package up

import (
	"context"
	"time"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/provider"
	"github.com/raygo/raygo/internal/ipc"
)

// dialHosts has the peer of this machine dial the SSH hosts that run, but stay outside the cluster. They cannot dial a
// machine behind NAT themselves.
func (l *loop) dialHosts(ctx context.Context) {
	hosts, isSSH := l.from.(*provider.SSH)
	if !isSSH {
		return
	}
	for _, m := range l.Machines {
		if m.Present || m.Removing || m.Dialling || m.State != provider.Running || time.Since(m.Seen) < pollEvery {
			continue
		}
		m.Dialling = true
		local, machine := l.local, m.Machine
		l.call(ctx, func(ctx context.Context) func() {
			err := local.connect(ctx, hosts.Addrs(ctx, machine))
			return func() {
				m.Dialling = false
				if err != nil {
					m.DialError = err.Error()
				}
			}
		})
	}
}

// connect has the peer dial another, unless there are no addresses.
func (p *localPeer) connect(ctx context.Context, addrs []string) error {
	if len(addrs) == 0 {
		return nil
	}
	c, err := p.dial(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = ask.One[struct{}](ctx, c, ipc.Query{Op: ipc.QueryDial, Filters: addrs})
	return err
}
