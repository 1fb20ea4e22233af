package owner

import (
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// CopyWait is how long a peer has to make a copy, besides the time for its bytes. One that refuses is
// not asked again for as long.
const CopyWait = 30 * time.Second

const (
	// copyRate is the speed, in bytes a second, that is assumed for a copy's deadline.
	copyRate    = 10e6
	copyWaitMax = time.Hour
	// stageAgain is the pause after a peer has refused a staged copy, for which a call waits.
	stageAgain = time.Second
)

// order has the requests for copies of one object, in stores and on disks, whatever they are wanted for.
type order struct {
	// asks has the latest request to each peer, which may be this one.
	asks []ask

	// reader is a peer that is likely to read the object, so that a copy there costs nothing, or "".
	reader string

	// staged describes the object, with its maker as the only holder, while the job's state has no value for it:
	// see staging.go. Otherwise it is nil.
	staged *msg.Source
}

// ask is a request for a copy.
type ask struct {
	// peer is the holder that is asked: a peer, or its disk (job.DiskOf).
	peer string

	// link is the peer's record when it was asked, or nil for this peer and for disks. A peer that has
	// another record by now may have lost the request.
	link *peer

	state askState

	// until is when the peer may be asked again, and a copy that has not come is given up.
	until time.Time
}

type askState uint8

const (
	copyAwaited askState = iota
	copyQueued           // At a disk. That answers or is listed anew, so the request has no deadline.
	copyRefused
	copyStaged // It is made, and the job's state cannot list it yet.
)

// counts reports whether the copy is made or being made. It is false for nil.
func (k *ask) counts(now time.Time) bool {
	if k == nil || k.state == copyRefused {
		return false
	}
	return k.state != copyAwaited || now.Before(k.until)
}

func isToDisk(k ask) bool {
	_, isDisk := job.PeerOf(k.peer)
	return isDisk
}

func isToStore(k ask) bool { return !isToDisk(k) }

// to returns the request to a peer, or nil. The order may be nil.
func (d *order) to(peer string) *ask {
	if d == nil {
		return nil
	}
	for i := range d.asks {
		if d.asks[i].peer == peer {
			return &d.asks[i]
		}
	}
	return nil
}

func (d *order) forget(peer string) {
	d.asks = slices.DeleteFunc(d.asks, func(k ask) bool { return k.peer == peer })
}

func (d *order) isStaged() bool { return d != nil && d.staged != nil }

// maker returns the peer that has made a staged result, and otherwise "".
func (d *order) maker() string {
	if !d.isStaged() {
		return ""
	}
	return d.staged.Holders[0]
}

// order finds or makes the order for an object.
func (c *copies) order(id model.ObjectID) *order {
	if c.orders[id] == nil {
		c.orders[id] = &order{}
	}
	return c.orders[id]
}

// withdraw forgets the request to one holder.
func (c *copies) withdraw(id model.ObjectID, holder string) {
	c.withdrawIf(id, func(k ask) bool { return k.peer == holder })
}

// withdrawIf forgets some of an object's requests, and its order with the last.
func (c *copies) withdrawIf(id model.ObjectID, isOver func(ask) bool) {
	if d := c.orders[id]; d != nil {
		d.asks = slices.DeleteFunc(d.asks, isOver)
		if len(d.asks) == 0 && !d.isStaged() {
			delete(c.orders, id)
		}
	}
}

// note records a request to a peer, in the place of any earlier one.
func (c *copies) note(id model.ObjectID, peer string, state askState, wait time.Duration) {
	d := c.order(id)
	d.forget(peer)
	d.asks = append(d.asks, ask{peer: peer, link: c.g.peers[peer], state: state, until: c.g.step.Now.Add(wait)})
}

// ask has a peer, which may be this one, or the disk of a peer fetch an object and keep it.
func (c *copies) ask(src msg.Source, holder string) {
	peer, isDisk := job.PeerOf(holder)
	if isDisk {
		c.note(src.Object, holder, copyQueued, 0)
		c.saves.disks[peer].write(&src)
		return
	}
	seconds := min(CopyWait.Seconds()+float64(src.Size)/copyRate, copyWaitMax.Seconds())
	c.note(src.Object, peer, copyAwaited, time.Duration(seconds*float64(time.Second)))
	if peer == c.g.cfg.Self {
		c.g.step.Emit(&msg.CopyHere{Source: src})
		return
	}
	c.g.host.Open(c.o.State.ID, peer)
	c.g.send(peer, &msg.CopyObject{Source: src})
}

// askOnce is ask, unless that peer's copy is being made.
func (c *copies) askOnce(obj *job.Object, peer string) {
	if !c.orders[obj.ID].to(peer).counts(c.g.step.Now) {
		c.ask(obj.Source(), peer)
	}
}

// fill asks for copies until so many are being made, at peers other than the keepers.
func (c *copies) fill(src msg.Source, keepers []string, lacks int) {
	d := c.order(src.Object)
	d.asks = slices.DeleteFunc(d.asks, func(k ask) bool { return k.link != c.g.peers[k.peer] })
	for _, k := range d.asks {
		if isToStore(k) && k.counts(c.g.step.Now) && c.stays(k.peer) {
			lacks--
		}
	}
	for ; lacks > 0; lacks-- {
		peer := c.choose(d, &src, keepers)
		if peer == "" {
			break
		}
		c.ask(src, peer)
	}
	if !c.timed && len(d.asks) > 0 {
		c.timed = true
		c.o.after(CopyWait, func() {
			c.timed = false
			c.retry()
		})
	}
}

// The ranks of the peers that could be asked for a copy, from the best.
const (
	rankOtherSite = iota // Only for the replicas that a program has asked for.
	rankHolder
	rankReader
	rankOwnerOfMedium // The value then lasts as long as a small one.
	rankWorker
	rankNoCPU // It is mostly there for one program, and leaves with it.
	rankOwner // Its link carries all the job's messages.
	rankFailed
	rankNone
)

// choose picks the peer to ask next; "" if there is none.
func (c *copies) choose(d *order, src *msg.Source, keepers []string) (best string) {
	g, least := c.g, rankNone
	addsSite := c.addsSite(d, src.Object, keepers)
	consider := func(peer string, rank int) {
		switch k := d.to(peer); {
		case slices.Contains(keepers, peer), k != nil && g.step.Now.Before(k.until):
			return
		case k != nil:
			rank = rankFailed
		case rank != rankNoCPU && addsSite(peer):
			rank = rankOtherSite
		case slices.Contains(src.Holders, peer):
			rank = rankHolder
		case peer == d.reader:
			rank = rankReader
		}
		if rank < least {
			best, least = peer, rank
		}
	}
	first := g.step.Rand.IntN(max(len(g.order), 1))
	for i := range g.order {
		switch p := g.order[(first+i)%len(g.order)]; {
		case !p.takesCopies():
		case p.hasCPU:
			consider(p.id, rankWorker)
		default:
			consider(p.id, rankNoCPU)
		}
	}
	if c.takesCopyHere(src.Size) && msg.IsMedium(src.Size) {
		consider(g.cfg.Self, rankOwnerOfMedium)
	} else if c.takesCopyHere(src.Size) {
		consider(g.cfg.Self, rankOwner)
	}
	return best
}

// addsSite returns a test for whether a peer would give an object with replicas its second site. The owner can tell
// only its own site from all others.
func (c *copies) addsSite(d *order, id model.ObjectID, keepers []string) func(peer string) bool {
	obj, sites := c.o.State.Object(id), c.g.step.Sites
	if d.isStaged() || obj == nil || obj.Copies == nil || obj.Copies.Wanted < 2 {
		return func(string) bool { return false }
	}
	return func(peer string) bool {
		isAlike := func(other string) bool {
			other, _ = job.PeerOf(other)
			return sites.IsFar(other) == sites.IsFar(peer)
		}
		isComing := func(k ask) bool { return isToStore(k) && k.counts(c.g.step.Now) && isAlike(k.peer) }
		return len(keepers) > 0 && !slices.ContainsFunc(keepers, isAlike) && !slices.ContainsFunc(d.asks, isComing)
	}
}

// takesCopies reports whether the peer may be asked to keep a copy. It is false for nil.
func (p *peer) takesCopies() bool { return p != nil && p.offers && !p.drains.Has(p.id) }

// takesCopyHere reports whether this peer may keep a copy of so many bytes. Any owner can keep a
// medium value for a job that ends with it.
func (c *copies) takesCopyHere(size uint64) bool {
	return (!c.g.drains(c.g.cfg.Self) && !c.g.isClient()) || (msg.IsMedium(size) && !c.o.Mode().HasLog())
}

// stores counts, up to safeCopies, the peers other than except that could keep so many bytes.
func (c *copies) stores(size uint64, except string) (n int) {
	if except != c.g.cfg.Self && c.takesCopyHere(size) {
		n++
	}
	for _, p := range c.g.order {
		if p.id != except && p.takesCopies() {
			n++
		}
		if n == safeCopies {
			break
		}
	}
	return n
}

// Copied handles a peer's report that it has a copy. The copy counts as one that will not be evicted if
// the peer was asked for it.
func (o *Owner) Copied(peer string, id model.ObjectID) {
	d := o.copies.orders[id]
	k := d.to(peer)
	defer o.backups.changed(id, true)
	if k != nil && d.isStaged() {
		k.state = copyStaged
		o.secureActorOf(id.Task())
		return
	}
	delete(o.unfetched, id)
	e := &job.Copy{Object: id, Peer: peer}
	if k != nil {
		e.Keeps = k.state == copyAwaited && k.link == o.g.peers[peer]
		o.copies.withdraw(id, peer)
	}
	if isOnlyLineage(o.State.Object(id)) { // A prefetch has outlasted the last reader. Nothing would free its copy.
		o.free(job.Free{Peer: peer, Object: id})
		return
	}
	o.Apply(e)
}

// isOnlyLineage reports whether the bytes of an object, which may be nil, were freed, and nothing has needed it since.
func isOnlyLineage(obj *job.Object) bool {
	return obj != nil && !obj.Needed() && obj.Copies != nil && obj.Copies.Freed && len(obj.Holders()) == 0
}

// Dropped handles a peer's report that it has no copy, or could not make one.
func (o *Owner) Dropped(peer string, id model.ObjectID) {
	c := &o.copies
	k := c.orders[id].to(peer)
	if k != nil && c.orders[id].isStaged() {
		c.note(id, peer, copyRefused, stageAgain)
		return
	}
	obj, here := o.State.Object(id), peer == o.g.cfg.Self
	if obj == nil {
		return
	}
	if k != nil && here {
		k.state = copyRefused
	}
	if !here || obj.IsAt(peer) {
		o.Apply(&job.Drop{Object: id, Peer: peer})
	}
	if here && c.endangered(obj) {
		c.want(obj, max(obj.Copies.Wanted, 1))
	} else if here {
		c.spread(obj)
	}
}

// Refused says that a peer could not open the job, and so makes none of the copies it was asked for.
func (o *Owner) Refused(peer string) {
	for _, id := range slices.SortedFunc(maps.Keys(o.copies.orders), model.ByObjectID) {
		d, obj := o.copies.orders[id], o.State.Object(id)
		switch k := d.to(peer); {
		case k == nil:
		case d.isStaged() && k.state == copyAwaited:
			o.copies.note(id, peer, copyRefused, stageAgain)
		case !d.isStaged() && obj != nil:
			o.copies.refusedBy(obj, peer)
		}
	}
}

// refusedBy notes that a peer makes no copy of an object, and looks for another peer.
func (c *copies) refusedBy(obj *job.Object, peer string) {
	if c.g.peers[peer] != nil && obj.Copies != nil && obj.Copies.Wanted > 0 {
		c.note(obj.ID, peer, copyRefused, CopyWait)
	}
	c.review(obj)
}
