package up

import (
	"context"
	"os"
	"slices"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/autoscaler"
	"github.com/raygo/raygo/internal/ipc"
)

// Repeating raygo up with other SSH hosts replaces the autoscaler by one that has the new list. A host keeps its pool
// until the cluster ends, since machines and the marks of raygo drain name pools by their index.

// BackgroundFlag is the hidden flag that makes raygo up run as the autoscaler in the background.
const BackgroundFlag = "background"

const backgroundArg = "--" + BackgroundFlag

// takeHosts makes the pools and the limits those of c.
func (s *State) takeHosts(d Dir, c *Config) error {
	s.Min, s.Max = c.Min, c.Max
	for _, host := range c.Hosts {
		if !slices.ContainsFunc(s.Pools, func(p autoscaler.Pool) bool { return p.Host == host }) {
			s.Pools = append(s.Pools, autoscaler.Pool{Host: host, Size: 1})
		}
	}
	for i, p := range s.Pools {
		if slices.Contains(c.Hosts, p.Host) {
			s.Pools[i].Dropped = false
			continue
		}
		s.Pools[i] = autoscaler.Pool{Host: p.Host, Size: 1, Dropped: true}
		if err := os.RemoveAll(d.drainMark(i)); err != nil { // the host gets a peer if it is listed again
			return err
		}
	}
	return nil
}

// drainDropped drains the peers that still take tasks on hosts which are no longer listed.
func (l *loop) drainDropped(ctx context.Context, c *ask.Client) {
	for _, m := range l.Machines {
		if !l.Pools[m.Pool].Dropped || m.Free == nil {
			continue
		}
		q := ipc.Query{Op: ipc.QueryDrain, ID: m.Peer, Drain: &ipc.DrainRequest{}}
		if _, err := ask.One[ipc.NodeRow](ctx, c, q); err != nil {
			l.note("drain %s: %s", m.Machine, err) // the next step tries again
			continue
		}
		l.note("%s is no longer listed, and drains", m.Machine)
	}
}
