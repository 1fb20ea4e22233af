package owner

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// refusesChangedItem compares an item that a generator yields for a second time with the first. If they differ, it
// warns the driver or fails the task. In the latter case it disposes of the item, and reports true.
func (o *Owner) refusesChangedItem(peer string, m *msg.Yielded) bool {
	if m.Digest == 0 {
		return false
	}
	t := o.State.Awarded(m.Task, m.Award)
	if t == nil || t.At != peer {
		return false
	}
	first := t.DigestOf(m.Outcome.Index)
	if first == 0 || first == m.Digest {
		return false
	}
	if m.Lenient { // from the Python SDK in a job that 0.7.0 has stored
		o.warnOnce(&o.warnedChangedItems, "generator %s ran again and yielded other items than before, so its "+
			"reader gets parts of both runs, and may miss or repeat items. Yield the same items in the same order, or "+
			"set allow_changed_items=True if the difference is harmless", t.Class().Function)
		return false
	}
	if !t.Settled {
		o.task(t).abort(model.Fail(model.CodeApp, "it ran again, and its first %d items differ from those that it had "+
			"yielded, so its reader could miss or repeat items. Yield the same items in the same order (a set or a "+
			"Go map has none). If the difference is harmless, set allow_changed_items=True, or "+
			"raygo.AllowChangedItems() in Go", m.Outcome.Index+1))
	}
	// As an entry, the item could pass for the bytes of a lost one of its size.
	id := m.Task.Object(m.Outcome.Index)
	if kept := o.State.Object(id); m.Outcome.Value.Kind == msg.Stored && (kept == nil || !kept.IsAt(peer)) {
		o.free(job.Free{Peer: peer, Object: id})
	}
	return true
}
