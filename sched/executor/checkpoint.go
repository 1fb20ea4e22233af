package executor

import (
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

// leastInterval is the shortest time between two periodic checkpoints of an actor. It keeps a tiny
// CheckpointEvery from filling the peer's time with timers.
const leastInterval = 10 * time.Millisecond

// HandOverActors has the job's actors with checkpoints save their last one, since this peer drains.
func (j *Job) HandOverActors() {
	j.handsOver = true
	for _, w := range j.x.actors {
		if h := w.actor; w.job == j && h.creation.serves && h.handsOver() {
			h.ask(raygo.AskLastCheckpoint)
		}
	}
}

// handsOver reports whether the actor still owes its last checkpoint, for which a peer that drains
// has to stay.
func (h *actor) handsOver() bool {
	return h.w.job.handsOver && h.creation.class.opts.Checkpoints() && !h.creation.over && !h.retired
}

// scheduleCheckpoint asks for the next checkpoint when it is due.
func (h *actor) scheduleCheckpoint() {
	opts := h.creation.class.opts.Actor
	switch {
	case h.handsOver():
		h.ask(raygo.AskLastCheckpoint)
	case opts.Checkpoint && opts.CheckpointEvery > 0:
		runs := func() bool { return !h.creation.over && !h.w.job.handsOver }
		h.w.x.step.AfterIf(max(opts.CheckpointEvery, leastInterval), runs, func() {
			h.ask(raygo.AskCheckpoint)
			h.scheduleCheckpoint()
		})
	}
}

// ask sends the actor's worker raygo.AskCheckpoint or raygo.AskLastCheckpoint. The request travels
// as a Credit for the creation task, which has no other use for one.
func (h *actor) ask(what uint32) {
	h.w.x.step.Emit(&msg.Credit{Worker: h.w.id, Task: h.creation.Task, N: what})
}

// saved passes on a checkpoint that belongs to no call.
func (h *actor) saved(state *msg.Outcome) {
	h.retired = h.retired || state.Index == raygo.LastCheckpointIndex
	h.w.x.host.Send(h.w.job.id, &msg.Yielded{Task: h.creation.Task, Award: h.creation.Award, Outcome: *state})
}
