package inspect

import (
	"slices"
	"strings"

	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// Bounds of what is kept of workers that have ended. The oldest rows go first.
const (
	maxDeadWorkers = 256
	maxExitBytes   = 400
)

// WorkerEnded keeps the row of a worker whose process is gone. The loop is held.
func (in *Inspector) WorkerEnded(id msg.WorkerID, r *ipc.WorkerRow) {
	r.WorkerID, r.PeerID, r.State = workerName(id), in.id, ipc.WorkerDead
	r.Exit = strings.Clone(strings.ToValidUTF8(r.Exit[:min(len(r.Exit), maxExitBytes)], ""))
	if len(in.dead) == maxDeadWorkers {
		in.dead = in.dead[1:]
	}
	in.dead = append(in.dead, *r)
}

// asksForDead reports whether a filter is state=DEAD. Other lists leave dead workers out, since
// they would crowd out the living.
func asksForDead(filter string) bool {
	c, _ := parseCondition(filter) // newFilter reports a malformed one
	return c == condition{column: "state", value: ipc.WorkerDead}
}

// deadWorkers lists the workers that have ended, the latest first.
func (in *Inspector) deadWorkers() []ipc.WorkerRow {
	in.state.Lock()
	rows := slices.Clone(in.dead)
	in.state.Unlock()
	slices.Reverse(rows)
	return rows
}
