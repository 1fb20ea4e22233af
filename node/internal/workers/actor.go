package workers

import (
	"fmt"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/output"
)

// maxTitle bounds what stands before each line of an actor's output, in bytes.
const maxTitle = 256

// actor describes the actor that a worker hosts. A value is never changed, only replaced.
type actor struct {
	id    model.TaskID
	class string
	title string // what it calls itself once its constructor has returned, or else its class
}

// becomeActor records that the worker hosts an actor, as it is sent the constructor. Proxies do not count.
func (w *worker) becomeActor(id model.TaskID, opts *model.ActorOptions) {
	if !opts.IsProxy() {
		w.actor.Store(&actor{id: id, class: opts.Class, title: opts.Class})
		w.process.TieDescendants()
	}
}

// Yielded checks whether an item comes from the constructor of the worker's actor. Such an item is the title that the
// actor's output is shown under.
func (w *worker) Yielded(task model.TaskID, item []byte) {
	a := w.actor.Load()
	if a == nil || a.id != task || len(item) == 0 {
		return
	}
	w.process.DrainOutput() // the constructor's own lines keep the name of the class
	w.actor.Store(&actor{id: a.id, class: a.class, title: output.Text(item[:min(len(item), maxTitle)])})
}

// actorTitle is what to call the worker's actor; "" if it is none.
func (w *worker) actorTitle() string {
	if a := w.actor.Load(); a != nil {
		return a.title
	}
	return ""
}

// tellCrash warns the drivers if the process of an actor has ended unasked. No call need fail by that: the
// actor may restart, or nobody may wait for it. The loop is held.
func (w *worker) tellCrash() {
	a := w.actor.Load()
	if a == nil || w.stopAsked {
		return
	}
	exit := w.process.Exit()
	cause := exit.String()
	if exit.OutOfMemory {
		cause = w.overLimit()
	}
	text := fmt.Sprintf("the process %d of actor %s (%s) has died: %s", w.process.PID(), a.class, a.id, cause)
	w.job.Print(&ipc.Log{Peer: w.pool.Self, Warning: true, Lines: []string{text}})
}
