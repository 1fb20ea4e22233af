package main

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node"
)

// A peer that leaves while its autoscaler is out of reach, on a closed laptop for example, is not replaced when
// a job needs it again. So it stays for as long as the cluster works.

// looksPerTimeout is how often such a peer asks the others within one idle timeout.
const looksPerTimeout = 3

// unattended returns a function that reports whether an idle peer should stay for that reason: it has no link to its
// autoscaler's peer, and some peer may have work. Between two queries of the cluster the function returns false, which
// is safe because one true restarts the whole idle timeout.
func (l *leaving) unattended(ctx context.Context, n *node.Node) func() bool {
	var looked time.Time
	return func() bool {
		if l.scaledBy == "" || time.Since(looked) < l.idle/looksPerTimeout || slices.Contains(n.Linked(), l.scaledBy) {
			return false
		}
		looked = time.Now()
		var status ipc.ClusterStatus
		err := n.Ask(ctx, &ipc.Query{Op: ipc.QueryStatus}, func(b []byte) error { return ipc.Unmarshal(b, &status) })
		return err == nil && slices.ContainsFunc(status.Nodes.Rows, mayWork)
	}
}

// mayWork reports whether a peer runs tasks or has resources in use. A silent peer that is still within its grace
// period counts too, because it may.
func mayWork(r ipc.NodeRow) bool {
	if !r.Alive {
		return r.Presence == msg.Unreachable.String() && r.State != "LEFT"
	}
	return r.Running > 0 || !maps.Equal(r.Total, r.Free)
}
