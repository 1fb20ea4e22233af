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

// asksForDead reports whether a condition is state=DEAD. Other lists leave dead workers out, since
// they would crowd out the living.
func asksForDead(c condition) bool { return c.column == "state" && c.value == ipc.WorkerDead && !c.not }

// deadWorkers lists the workers that have ended, the latest first.
func (in *Inspector) deadWorkers(a *Asker, f *filter[ipc.WorkerRow]) *ipc.Rows[ipc.WorkerRow] {
	f.redact = in.redactWorkers(a)
	in.state.Lock()
	rows := slices.Clone(in.dead)
	in.state.Unlock()
	for i := range slices.Backward(rows) {
		f.add(&rows[i])
	}
	return &f.rows
}
