package owner

import (
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// A result that does not count before it has a second copy has no value in the job's state yet. So the state cannot
// list its copies, and its order keeps them: they are staged. They enter the state when the result does.

// stage is secure for such a result. Call it again until it reports true. reader is a peer, or "".
func (c *copies) stage(result msg.Source, maker, reader string, where safety) (enough bool) {
	if c.lastsAsLongAsJob(maker) {
		return true
	}
	id := result.Object
	d := c.order(id)
	if !d.isStaged() {
		d.staged = &msg.Source{Object: id, Size: result.Size, Format: result.Format, Holders: []string{maker}}
		d.asks = nil // They were for a lost value of the same object.
		if c.staged[id.Task()] == nil {
			c.staged[id.Task()] = map[model.ObjectID]bool{}
		}
		c.staged[id.Task()][id] = true
	}
	d.reader = reader
	c.fill(*d.staged, d.staged.Holders, 1)
	keepers := []string{maker}
	for _, k := range d.asks {
		if k.state == copyStaged && isToStore(k) {
			keepers = append(keepers, k.peer)
		}
	}
	if len(keepers) < safeCopies && c.stores(result.Size, maker) > 0 {
		return false
	}
	return where == inStores || c.stageOnDisks(d, keepers)
}

// stageOnDisks has a staged result written by the peers that keep it. It reports whether no disk is left to wait for.
func (c *copies) stageOnDisks(d *order, keepers []string) (enough bool) {
	enough = true
	for _, disk := range c.saves.disksOf(keepers, len(keepers) < safeCopies) {
		k := d.to(disk.holder)
		if (k == nil || k.state != copyStaged) && disk.isWorthWaiting() {
			enough = false
		}
		if k == nil && disk.state == diskReady {
			c.ask(*d.staged, disk.holder)
		}
	}
	return enough
}

// unstage ends the staging of a result. Its copies enter the job's state if the result has, and are deleted otherwise:
// the task may run again, and give other bytes.
func (c *copies) unstage(id model.ObjectID) {
	d, obj := c.orders[id], c.o.State.Object(id)
	delete(c.orders, id)
	delete(c.staged[id.Task()], id)
	if len(c.staged[id.Task()]) == 0 {
		delete(c.staged, id.Task())
	}
	counts := obj != nil && obj.IsAt(d.maker())
	for _, k := range d.asks {
		if counts && k.state == copyStaged && c.isStillThere(k) {
			c.o.Apply(&job.Copy{Object: id, Peer: k.peer, Keeps: isToStore(k)})
		} else if counts && k.state != copyStaged {
			c.order(id).asks = append(c.order(id).asks, k)
		} else if obj == nil || !obj.IsAt(k.peer) {
			c.o.free(job.Free{Peer: k.peer, Object: id})
		}
	}
	if counts {
		c.secure(obj, inStores)
	}
	c.o.backups.changed(id, false)
}

// isStillThere reports whether the holder that was asked for a copy has stayed in reach since.
func (c *copies) isStillThere(k ask) bool {
	if peer, isDisk := job.PeerOf(k.peer); isDisk {
		return c.saves.canSave(peer)
	}
	return k.link == c.g.peers[k.peer]
}

// attemptEnded ends the staging of a task's results.
func (c *copies) attemptEnded(task model.TaskID) {
	if results := c.staged[task]; results != nil {
		for _, id := range slices.SortedFunc(maps.Keys(results), model.ByObjectID) {
			c.unstage(id)
		}
	}
}

// freed gives staged copies up with their original.
func (c *copies) freed(f job.Free) {
	if c.orders[f.Object].maker() == f.Peer {
		c.unstage(f.Object)
	}
}

// sourceOf says where the bytes of an object or of a staged result are. It reports false if there are none.
func (c *copies) sourceOf(id model.ObjectID) (msg.Source, bool) {
	if d := c.orders[id]; d.isStaged() {
		return *d.staged, true
	}
	if obj := c.o.State.Object(id); obj != nil && obj.HasBytes() {
		return obj.Source(), true
	}
	return msg.Source{}, false
}

// countsOn reports whether the job needs a peer to keep an object's bytes: as a copy that the state
// lists, as a result that does not count yet, or as the staged copy of such a result.
func (o *Owner) countsOn(peer string, id model.ObjectID) bool {
	obj, t, d := o.State.Object(id), o.State.Task(id.Task()), o.copies.orders[id]
	return (obj != nil && obj.IsAt(peer)) || (t != nil && t.Unsafe && t.At == peer) ||
		(d.isStaged() && (d.maker() == peer || d.to(peer) != nil))
}
