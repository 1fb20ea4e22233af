package owner

import (
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

const (
	// safeCopies is how many peers must have an object for it to outlast the loss of one.
	safeCopies = 2
	// maxCopies bounds the copies that a program may ask for of one object.
	maxCopies = 1024
)

// copies decides how many peers are to keep each object: as many as Replicate says, two if it is
// secured, and one more if all its holders are leaving. orders.go asks stores and disks for those
// copies. The next owner knows nothing of the requests. It counts what there is and asks anew.
type copies struct {
	o *Owner
	g *Owners

	// orders has the requests for each object that lacks copies.
	orders map[model.ObjectID]*order

	// staged has, by task, the results whose orders are staged: see staging.go.
	staged map[model.TaskID]map[model.ObjectID]bool

	// timed is true while a timer is set to call retry.
	timed bool

	// saves chooses the disks.
	saves saves
}

// safety says where the copies of a secured object are.
type safety uint8

// Copies on disks outlast a restart of all peers too. Only a job with a log has those.
const (
	inStores  safety = iota // In two stores, so that they outlast the loss of a peer.
	onDisks                 // Also on the disks of those two peers, which costs no transfer.
	besideLog               // On the disks of the peers with the log.
)

// secure is the one way to ask for a second copy of an object. It reports whether there are as many
// as there can be. A copy that is lost later is replaced.
func (c *copies) secure(obj *job.Object, where safety) bool {
	s := &c.saves
	if where > s.wanted[obj.ID] {
		s.wanted[obj.ID] = where
		delete(s.unclassified, obj.ID)
	}
	n := safeCopies
	if s.isWanted(obj.ID) && c.g.isClient() {
		n++ // This peer's copy leaves with its program, and the job goes on.
	}
	if needsStores := where != besideLog || s.inMemory; needsStores && obj.Copies.Wanted < n {
		c.o.Apply(&job.Replicate{Object: obj.ID, Copies: n})
	}
	c.spread(obj)
	if where == inStores {
		return c.hasEnough(obj)
	}
	return s.hasEnough(obj)
}

// hasEnough reports whether two stores keep an object, or as many as can.
func (c *copies) hasEnough(obj *job.Object) bool { return c.kept(obj) >= c.stores(obj.Value.Size, "") }

// hasSecondCopy reports whether two peers have an object's bytes.
func hasSecondCopy(obj *job.Object) bool {
	holders := obj.Holders()
	return slices.ContainsFunc(holders, func(holder string) bool {
		first, _ := job.PeerOf(holders[0])
		peer, _ := job.PeerOf(holder)
		return peer != first
	})
}

// relay has this peer fetch a value that another could not, because the link between two peers may be down while both
// reach the owner. A large value is worth that only if the failure says so.
func (c *copies) relay(id model.ObjectID, why *model.Failure) {
	self := c.g.cfg.Self
	src, ok := c.sourceOf(id)
	isHere := slices.Contains(src.Holders, self) || c.orders[id].to(self).counts(c.g.step.Now)
	if ok && (msg.IsMedium(src.Size) || isNoPath(why)) && !isHere && slices.ContainsFunc(src.Holders, c.g.isLinked) {
		c.ask(src, self)
	}
}

// lastsAsLongAsJob reports whether the job would end with a peer.
func (c *copies) lastsAsLongAsJob(peer string) bool {
	return !c.o.Mode().HasLog() && peer == c.g.cfg.Self
}

// want records in the job's state that an object is to have n copies, and asks for those that lack.
func (c *copies) want(obj *job.Object, n int) {
	c.o.Apply(&job.Replicate{Object: obj.ID, Copies: n})
	c.spread(obj)
}

// lacking lists the objects for which there are requests, by ID.
func (c *copies) lacking() (all []*job.Object) {
	for _, id := range slices.SortedFunc(maps.Keys(c.orders), model.ByObjectID) {
		if obj := c.o.State.Object(id); obj != nil {
			all = append(all, obj)
		}
	}
	return all
}

// retry asks again for copies of the objects that lack some.
func (c *copies) retry() {
	for _, obj := range c.lacking() {
		c.spread(obj)
	}
	c.o.backups.retry()
}

// stays reports whether a peer will be there for as long as the job. A job without a log ends
// with its owner.
func (c *copies) stays(peer string) bool {
	if peer == c.g.cfg.Self {
		return !c.g.drains(peer) || !c.o.Mode().HasLog()
	}
	return !c.g.drains(peer)
}

// safe counts the copies that are kept by peers that stay, other than except.
func (c *copies) safe(obj *job.Object, except string) (n int) {
	for _, peer := range obj.Copies.Keepers {
		if peer != except && c.stays(peer) {
			n++
		}
	}
	return n
}

// isAtHand reports whether a peer stays, and can be reached now.
func (c *copies) isAtHand(peer string) bool { return c.g.isLinked(peer) && c.stays(peer) }

// kept counts the copies that need no replacement. An unreachable peer is waited for, but not for a medium value: its
// copy is cheap, and the other keeper may be lost next.
func (c *copies) kept(obj *job.Object) (n int) {
	if !msg.IsMedium(obj.Value.Size) || c.g.holderInReach(obj) == "" {
		return c.safe(obj, "")
	}
	for _, peer := range obj.Copies.Keepers {
		if c.isAtHand(peer) {
			n++
		}
	}
	return n
}

// holderInReach returns the first peer that has an object and can be reached now, or "".
func (g *Owners) holderInReach(obj *job.Object) string {
	for _, holder := range obj.Holders() {
		if peer, _ := job.PeerOf(holder); g.isLinked(peer) {
			return peer
		}
	}
	return ""
}

// saved reports whether an object is on the disk of a peer that stays, other than except.
func (c *copies) saved(obj *job.Object, except string) bool {
	return slices.ContainsFunc(obj.Holders(), func(holder string) bool {
		peer, isDisk := job.PeerOf(holder)
		return isDisk && peer != except && c.saves.counts(peer)
	})
}

// endangered reports whether bytes that are needed may soon be nowhere.
func (c *copies) endangered(obj *job.Object) bool {
	return obj.HasBytes() && !obj.Lost() && obj.Needed() && c.safe(obj, "") == 0 && !c.saved(obj, "")
}

// review checks an object whose copies have changed. If it is endangered, it has a peer keep it: one
// that has it already, or else this one, or else any.
func (c *copies) review(obj *job.Object) {
	if obj.IsAt(c.orders[obj.ID].maker()) {
		c.unstage(obj.ID)
	}
	c.o.backups.changed(obj.ID, false)
	c.saves.review(obj)
	c.spread(obj)
	if !c.endangered(obj) || c.isOnlyOnMissingDisks(obj) {
		return
	}
	switch self := c.g.cfg.Self; {
	case obj.IsAt(self) && c.stays(self):
		c.askOnce(obj, self)
	case c.askHolder(obj):
	case c.stays(self):
		c.ask(obj.Source(), self)
	case obj.Copies.Wanted < 1:
		c.want(obj, 1)
	}
}

// isOnlyOnMissingDisks reports whether no copy of an object can be made before some peer has started again.
func (c *copies) isOnlyOnMissingDisks(obj *job.Object) bool {
	return !slices.ContainsFunc(obj.Holders(), func(holder string) bool {
		peer, isDisk := job.PeerOf(holder)
		return !isDisk || c.g.isLinked(peer)
	})
}

// keepSpares stops other peers from evicting their copies of what an unreachable peer keeps. If that peer is given
// up, they are the last ones.
func (c *copies) keepSpares(unreachable string) {
	for _, obj := range c.o.State.CopiesAt(unreachable) {
		if msg.IsMedium(obj.Value.Size) {
			c.spread(obj)
		}
		switch self := c.g.cfg.Self; {
		case !obj.Needed() || c.safe(obj, unreachable) > 0:
		case obj.IsAt(self):
			c.ask(obj.Source(), self)
		default:
			c.askHolder(obj)
		}
	}
}

// askHolder has one of the holders keep its copy. It reports false if none will.
func (c *copies) askHolder(obj *job.Object) bool {
	for _, peer := range obj.Holders() {
		switch p, k := c.g.peers[peer], c.orders[obj.ID].to(peer); {
		case !p.takesCopies():
		case k == nil || k.link != p:
			c.ask(obj.Source(), peer)
			return true
		case k.counts(c.g.step.Now):
			return true
		}
	}
	return false
}

// spread asks for copies until there are as many as wanted, counting those that are being made.
func (c *copies) spread(obj *job.Object) {
	switch {
	case c.orders[obj.ID].isStaged():
		return
	case !isWorthCopies(obj) || c.kept(obj) >= max(obj.Copies.Wanted, 1):
		c.withdrawIf(obj.ID, isToStore)
	case obj.Copies.Wanted > 0 && !c.isOnlyOnMissingDisks(obj):
		c.fill(obj.Source(), obj.Copies.Keepers, obj.Copies.Wanted-c.kept(obj))
	}
	if !obj.HasBytes() || obj.Lost() {
		c.withdrawIf(obj.ID, isToDisk)
		return
	}
	for _, d := range c.saves.disksFor(obj) {
		if d.state == diskReady && !obj.IsAt(d.holder) && !c.isOnlyOnMissingDisks(obj) {
			c.askOnce(obj, d.holder)
		}
	}
}

// isWorthCopies reports whether an object's bytes are needed, or are few and kept for lineage.
func isWorthCopies(obj *job.Object) bool {
	return obj.HasBytes() && (obj.Needed() || (obj.Copies.Retained > 0 && msg.IsMedium(obj.Value.Size)))
}

// SoleAt counts the needed objects that would be lost with a peer. It returns 0 if no peer could take a
// copy, since waiting for copies would then be of no use.
func (o *Owner) SoleAt(id string) (n int) {
	if !o.copies.stays(o.g.cfg.Self) && !slices.ContainsFunc(o.g.order, (*peer).takesCopies) {
		return 0
	}
	for _, obj := range o.heldBy(id) {
		if obj.Needed() && o.copies.safe(obj, id) == 0 && !o.copies.saved(obj, id) {
			n++
		}
	}
	return n
}

// heldBy lists the objects that a peer has in its store or on its disk.
func (o *Owner) heldBy(peer string) []*job.Object {
	inStore := func(obj *job.Object) bool { return obj.IsAt(peer) }
	return append(o.State.CopiesAt(peer), slices.DeleteFunc(o.State.CopiesAt(job.DiskOf(peer)), inStore)...)
}
