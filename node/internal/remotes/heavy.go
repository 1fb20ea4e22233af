package remotes

import (
	"slices"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/wire"
)

// The arguments of a task can be more than a link may queue, and many tasks can share them. So a heavy Assign is
// encoded only when the link has room. Until then it costs little: the values' bytes are those of the job's state.

// heavyAssign is the size in bytes above which an Assign is heavy.
const heavyAssign = 1 << 20

// paceAssign queues a heavy Assign, as batches that fit a frame or have one task. The loop is held.
func (r *Remote) paceAssign(m *msg.Assign) {
	if n := len(m.Tasks) / 2; n > 0 && wire.SizeOfAssign(m) > wire.MaxFrame {
		r.paceAssign(&msg.Assign{Class: m.Class, Tasks: m.Tasks[:n], More: true, Actor: m.Actor})
		r.paceAssign(&msg.Assign{Class: m.Class, Tasks: m.Tasks[n:], More: m.More, Actor: m.Actor})
		return
	}
	kept := *m // The core uses its messages again.
	kept.Tasks, kept.Actor = slices.Clone(m.Tasks), slices.Clone(m.Actor)
	r.paced = append(r.paced, pacedItem{assign: &kept})
}

// encodeFirst puts the frames of the Assign that is first among the paced items in its place. The loop is held.
func (r *Remote) encodeFirst() {
	m := r.paced[0].assign
	r.paced[0], r.paced = pacedItem{}, r.paced[1:]
	var frames []pacedItem
	r.encode(m, func(frame []byte) error {
		frames = append(frames, pacedItem{frame: frame})
		return nil
	})
	r.paced = slices.Insert(r.paced, 0, frames...)
}
