package owner

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// A medium result (msg.IsMedium) stays in the store of the peer that makes it, unless the owner asks to
// carry it in the report. That saves a round trip if the reader is beside the owner. Who will read is not
// known when a task leaves, so the owner goes by who has read the earlier results of its class.

const (
	// Each byte that a process reads lets creditPerByte more be carried for it, up to maxCredit.
	creditPerByte = 2
	maxCredit     = 32 << 20
	// maxReaders bounds the processes with credit in one class. At the bound all begin anew.
	maxReaders = 1024
)

// HasOtherStores reports whether some other peer could keep or read a value.
func (g *Owners) HasOtherStores() bool {
	return slices.ContainsFunc(g.order, func(p *peer) bool { return p.offers })
}

// assignment fills in what the executor of a task that was just given needs to know.
func (t *task) assignment(a *msg.Assigned) {
	t.state.Assignment(a)
	if t.miss != nil && t.miss.offer != nil {
		a.Args = t.miss.offer
	}
	t.holdUntilLogged(a)
	t.fenceLagging()
	t.lineage = needsBackup
	if t.class.o.g.HasOtherStores() {
		if t.class.storesMedium {
			t.lineage = t.judgeLineage()
		}
		a.Rebuildable = t.lineage == rebuildable
		a.Carry = t.mustCarry() || t.isReadNearby()
	}
	if t.call != nil {
		a.Pipeline, a.Follows = t.call.Pipeline()
		a.Claim = t.mayHaveBegun() || (t.inherited && t.state.Attempt == 0)
	}
}

// mustCarry reports whether the task's medium results belong in the job's state, whoever reads them.
func (t *task) mustCarry() bool {
	s, opts := t.class.o.State, &t.class.state.Options
	switch {
	case opts.Memoize: // Other jobs may use the result.
		return true
	case t.state.Actor().Saves(): // The result counts together with the checkpoint.
		return true
	case t.lineage == tooLong, opts.MaxRetries != 0 && (s.NoLineage || s.LineageFull):
		return true
	case t.state.Parent.IsZero() && (t.class.o.Mode().IsDetached() || t.state.Lasts):
		// It would be saved, in a file of its own.
		isShuffled := opts.NumReturns > 1 && opts.MaxRetries != 0
		return !msg.Movable(opts) && !t.isPassedOn() && !isShuffled
	}
	return false
}

// isPassedOn reports whether another task has the task's result among its arguments.
func (t *task) isPassedOn() bool {
	result := t.class.o.State.Object(t.state.ID.Object(0))
	return result != nil && result.TaskPins > 0
}

// isReadNearby reports whether the task's caller is likely to read its results, and gets them soonest from
// the owner.
func (t *task) isReadNearby() bool {
	if len(t.class.credit) == 0 {
		return false
	}
	o := t.class.o
	caller := o.State.Giver(t.state.ID)
	isNear := caller == o.State.Driver || o.peerOf(caller) == o.g.cfg.Self
	return t.class.credit[caller] > 0 && isNear && !t.isPassedOn()
}

// fetches reports whether a notice makes its reader's peer get the bytes before the reader hears of them.
func fetches(n *msg.Notify) bool {
	return n.Wanted && (n.Mode == model.WantValue || n.Mode == model.WantLocal)
}

// makerOf returns the class whose task makes an object, or nil. The object may be nil.
func (o *Owner) makerOf(obj *job.Object) *Class {
	if obj == nil || o.State.Class(obj.Maker) == nil {
		return nil
	}
	cl, _ := o.State.Class(obj.Maker).Soft.(*Class)
	return cl
}

// noteReader learns from a notice of a medium value whether its process reads such values. If it does, a
// generator's items are sent ahead to its peer.
func (o *Owner) noteReader(n *msg.Notify) {
	obj := o.State.Object(n.Object)
	cl, peer, size := o.makerOf(obj), o.peerOf(n.Proc), int64(n.Value.Size)
	switch {
	case cl == nil:
	case fetches(n):
		if cl.credit == nil || len(cl.credit) >= maxReaders {
			cl.credit = map[model.ProcID]int64{}
		}
		cl.credit[n.Proc] = min(cl.credit[n.Proc]+creditPerByte*size, maxCredit)
	case cl.credit[n.Proc] <= 0:
	case n.Value.Kind == msg.Inline:
		cl.credit[n.Proc] -= size
	case obj.Untaken && obj.HasBytes() && !obj.Lost() && !obj.IsAt(peer) && o.reaches(peer):
		cl.credit[n.Proc] -= size
		o.copies.askOnce(obj, peer)
	}
}
