package job

import (
	"slices"

	"github.com/raygo/raygo/internal/msg"
)

// recovery is how a class gets over failed attempts and lost objects. How often it may is counted
// elsewhere, and alike for all classes: see Task.died and Object.rebuild.
type recovery interface {
	// startAt tells the executor of an attempt where to begin.
	startAt(t *Task, a *msg.Assigned)
	// dropAttempt forgets what a failed attempt has left, before the next one.
	dropAttempt(t *Task)
	// keepLineage decides whether a task that is about to be settled can be run again later. It has
	// succeeded with outs, or else failed with why.
	keepLineage(t *Task, outs []msg.Outcome, why msg.Value)
	// rebuild prepares a task that was just made from its lineage.
	rebuild(t *Task, ln *lineage)
	// lost is told that an object of an unfinished task has to be made again.
	lost(t *Task, index uint32)
}

func (t *Task) recovery() recovery { return t.Class().recovery }

// runAgain recovers by running the whole task again. Nothing of an attempt is seen before its end, so
// each begins at the start and leaves nothing.
type runAgain struct{}

func (runAgain) startAt(*Task, *msg.Assigned) {}
func (runAgain) dropAttempt(*Task)            {}
func (runAgain) rebuild(*Task, *lineage)      {}
func (runAgain) lost(*Task, uint32)           {} // the task makes all its objects when it ends

// keepLineage keeps the lineage if some result is in an object store. Other values are in the job's
// state, and cannot be lost.
func (runAgain) keepLineage(t *Task, outs []msg.Outcome, _ msg.Value) {
	if slices.ContainsFunc(outs, func(out msg.Outcome) bool { return out.Value.Kind == msg.Stored }) {
		t.job.addLineage(lineage{Call: t.Call, Last: uint32(t.options().NumReturns)})
	}
}
