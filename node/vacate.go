package node

import (
	"context"

	"github.com/raygo/raygo/sched/msg"
)

// Vacate follows the last Drain of a peer that is about to stop. It kills the submitted programs that still run, and
// has the files of jobs copied to peers that stay, with what was written at the very end. Config.DrainTimeout does not
// bound that, since these may be the only copies. The peer can do nothing but stop afterwards.
func (n *Node) Vacate(ctx context.Context) {
	if ctx.Err() != nil || !n.files.HasUnsaved() {
		return
	}
	n.detached.PassAllOn()
	n.loop.Do(&msg.Stopping{})
	n.files.BeginLeaving()
	n.workers.KillScripts()
	n.files.Leave(ctx)
}
