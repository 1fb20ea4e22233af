package executor

import (
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// leastInterval is the shortest time between two periodic checkpoints of an actor. It keeps a tiny
// CheckpointEvery from filling the peer's time with timers.
const leastInterval = 10 * time.Millisecond

// HandOverActors follows each change of the drain's phase, for a job that outlasts this peer. Once the job
// is evacuated, the actors that its owner has not moved save their last checkpoints too.
func (j *Job) HandOverActors() {
	j.handsOver = j.x.phase() != msg.Serving
	for _, w := range j.x.actors {
		if w.job == j && w.actor.creation.serves && j.evacuates() {
			w.actor.retire()
		}
	}
}

// retire asks an actor with checkpoints for its last one, once.
func (h *actor) retire() {
	if h.creation.class.opts.Checkpoints() && !h.creation.over && !h.retiring {
		h.retiring = true
		h.ask(model.AskLastCheckpoint)
	}
}

// Retiring counts the actors that still owe their last checkpoint.
func (x *Executor) Retiring() (n int) {
	for _, w := range x.actors {
		if h := w.actor; h.retiring && !h.retired && !h.creation.over {
			n++
		}
	}
	return n
}

// scheduleCheckpoint asks for the next checkpoint when it is due.
func (h *actor) scheduleCheckpoint() {
	opts := h.creation.class.opts.Actor
	switch {
	case h.w.job.handsOver && h.w.job.evacuates():
		h.retire()
	case opts.Checkpoint && opts.CheckpointEvery > 0:
		runs := func() bool { return !h.creation.over && !h.retiring }
		h.w.x.step.AfterIf(max(opts.CheckpointEvery, leastInterval), runs, func() {
			h.ask(model.AskCheckpoint)
			h.scheduleCheckpoint()
		})
	}
}

// ask sends the actor's worker model.AskCheckpoint or model.AskLastCheckpoint. The request travels
// as a Credit for the creation task, which has no other use for one.
func (h *actor) ask(what uint32) {
	h.w.x.step.Emit(&msg.Credit{Worker: h.w.id, Task: h.creation.Task, N: what})
}

// saved passes on a checkpoint that belongs to no call.
func (h *actor) saved(state *msg.Outcome) {
	h.retired = h.retired || state.Index == model.LastCheckpointIndex
	h.w.x.host.Send(h.w.job.id, &msg.Yielded{Task: h.creation.Task, Award: h.creation.Award, Outcome: *state})
}
