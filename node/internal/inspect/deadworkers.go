package inspect

import (
	"strings"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
)

// maxExitBytes bounds the text that says how a worker ended.
const maxExitBytes = 400

// WorkerEnded keeps the row of a worker whose process is gone. The loop is held.
func (in *Inspector) WorkerEnded(id msg.WorkerID, r *ipc.WorkerRow) {
	r.WorkerID, r.PeerID, r.State = workerName(id), in.id, ipc.WorkerDead
	r.Exit = strings.Clone(strings.ToValidUTF8(r.Exit[:min(len(r.Exit), maxExitBytes)], ""))
	in.book.WorkerEnded(r)
}

// asksForDead reports whether a filter is state=DEAD. Other lists leave dead workers out, since
// they would crowd out the living.
func asksForDead(filter string) bool {
	c, _ := parseCondition(filter) // newFilter reports a malformed one
	return c == condition{column: "state", value: ipc.WorkerDead}
}
