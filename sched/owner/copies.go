package owner

import (
	"maps"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/job"
	"github.com/raygo/raygo/sched/msg"
)

// CopyWait is how long a peer has to make a copy, besides the time for its bytes. One that refuses is
// not asked again for as long.
const CopyWait = 30 * time.Second

const (
	// copyRate is the speed, in bytes a second, that is assumed for a copy's deadline.
	copyRate    = 10e6
	copyWaitMax = time.Hour
	// maxCopies bounds the copies that a program may ask for of one object.
	maxCopies = 1024
)

// copies asks peers to keep objects: as many times as Replicate says, and once if all its holders are
// leaving. The next owner knows nothing of these requests. It counts what there is and asks anew.
type copies struct {
	o *Owner
	g *Owners

	// asks has the requests for each object that lacks copies.
	asks map[raygo.ObjectID]*asks

	// staged has the copies of results that do not count yet: see staging.go.
	staged map[raygo.ObjectID]*stagedCopy

	// timed is true while a timer is set to call retry.
	timed bool

	// saves keeps track of the copies on disks.
	saves saves
}

// asks are the requests for copies of one object.
type asks struct {
	// peers has the latest request to each other peer that was asked.
	peers map[*peer]ask

	// here is true while this peer makes a copy itself. spread does not ask it again before
	// hereUntil.
	here      bool
	hereUntil time.Time
}

// ask is a request to one peer for a copy. Before until, the peer is not asked again, and its copy
// counts as being made unless it has refused.
type ask struct {
	until   time.Time
	refused bool
}

// has reports whether a peer was asked, whatever it has answered.
func (a *asks) has(p *peer) bool { return !a.peers[p].until.IsZero() }

// open reports whether the copy counts as being made.
func (k ask) open(now time.Time) bool { return !k.refused && now.Before(k.until) }

// takesCopies reports whether the peer may be asked to keep a copy. It is false for nil.
func (p *peer) takesCopies() bool { return p != nil && p.offers && !p.draining }

// of finds or makes the requests for copies of an object.
func (c *copies) of(obj *job.Object) *asks {
	if c.asks[obj.ID] == nil {
		c.asks[obj.ID] = &asks{peers: map[*peer]ask{}}
	}
	return c.asks[obj.ID]
}

// Copied handles a peer's report that it has a copy. The copy counts as one that will not be evicted if
// the peer was asked for it.
func (o *Owner) Copied(peer string, id raygo.ObjectID) {
	if s := o.copies.stagedAt(peer, id); s != nil {
		s.made = true
		o.secureActorOf(id.Task())
		return
	}
	delete(o.unfetched, id)
	e := &job.Copy{Object: id, Peer: peer}
	switch a, p := o.copies.asks[id], o.g.peers[peer]; {
	case a == nil:
	case peer == o.g.cfg.Self:
		e.Keeps, a.here = a.here, false
	case a.has(p):
		e.Keeps = !a.peers[p].refused
		delete(a.peers, p)
	}
	o.Apply(e)
}

// Dropped handles a peer's report that it has no copy, or could not make one.
func (o *Owner) Dropped(peer string, id raygo.ObjectID) {
	if s := o.copies.stagedAt(peer, id); s != nil {
		s.made, s.until = false, o.g.step.Now.Add(stageAgain)
		return
	}
	obj, here := o.State.Object(id), peer == o.g.cfg.Self
	if obj == nil {
		return
	}
	if a := o.copies.asks[id]; a != nil && here {
		a.here = false
	}
	if !here || obj.IsAt(peer) {
		o.Apply(&job.Drop{Object: id, Peer: peer})
	}
	if here && o.copies.endangered(obj) {
		o.copies.want(obj, max(obj.Copies.Wanted, 1))
	}
}

// Refused says that a peer could not open the job, and so makes none of the copies it was asked for.
func (o *Owner) Refused(peer string) {
	for _, obj := range o.copies.lacking() {
		if o.copies.of(obj).has(o.g.peers[peer]) {
			o.copies.refusedBy(obj, peer)
		}
	}
}

// refusedBy notes that a peer makes no copy of an object, and looks for another peer. The same one
// is not asked again for CopyWait.
func (c *copies) refusedBy(obj *job.Object, peer string) {
	if p := c.g.peers[peer]; p != nil && obj.Copies.Wanted > 0 {
		c.of(obj).peers[p] = ask{c.g.step.Now.Add(CopyWait), true}
	}
	c.review(obj)
}

// want records in the job's state that an object is to have n copies, and asks for those that lack.
func (c *copies) want(obj *job.Object, n int) {
	c.o.Apply(&job.Replicate{Object: obj.ID, Copies: n})
	c.spread(obj)
}

// lacking lists the objects for which there are requests, by ID.
func (c *copies) lacking() (all []*job.Object) {
	for _, id := range slices.SortedFunc(maps.Keys(c.asks), job.ByObjectID) {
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
}

// stays reports whether a peer will be there for as long as the job. A job without a log ends
// with its owner.
func (c *copies) stays(peer string) bool {
	if peer == c.g.cfg.Self {
		return !c.g.draining || c.o.log == nil
	}
	p := c.g.peers[peer]
	return p == nil || !p.draining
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

// saved reports whether an object is on the disk of a peer that stays, other than except.
func (c *copies) saved(obj *job.Object, except string) bool {
	return slices.ContainsFunc(obj.Holders(), func(holder string) bool {
		peer, isDisk := job.PeerOf(holder)
		return isDisk && peer != except && c.stays(peer)
	})
}

// endangered reports whether bytes that are needed may soon be nowhere.
func (c *copies) endangered(obj *job.Object) bool {
	return obj.HasBytes() && !obj.Lost() && obj.Needed() && c.safe(obj, "") == 0 && !c.saved(obj, "")
}

// review checks an object whose copies have changed. If it is endangered, it has a peer keep it: one
// that has it already, or else this one, or else any.
func (c *copies) review(obj *job.Object) {
	c.saves.review(obj)
	c.spread(obj)
	if !c.endangered(obj) {
		return
	}
	a, self := c.of(obj), c.g.cfg.Self
	switch {
	case obj.IsAt(self) && c.stays(self):
		if !a.here {
			c.askHere(obj)
		}
	case c.askHolder(obj):
	case c.stays(self):
		c.askHere(obj)
	case obj.Copies.Wanted < 1:
		c.want(obj, 1)
	}
}

// keepSpares stops other peers from evicting their copies of what a silent peer keeps. If that peer is given
// up, they are the last ones.
func (c *copies) keepSpares(silent string) {
	for _, obj := range c.o.State.CopiesAt(silent) {
		switch self := c.g.cfg.Self; {
		case !obj.Needed() || c.safe(obj, silent) > 0:
		case obj.IsAt(self):
			c.askHere(obj)
		default:
			c.askHolder(obj)
		}
	}
}

// askHolder has one of the holders keep its copy. It reports false if none will.
func (c *copies) askHolder(obj *job.Object) bool {
	for _, peer := range obj.Holders() {
		p := c.g.peers[peer]
		switch a := c.of(obj); {
		case !p.takesCopies():
		case !a.has(p):
			c.ask(obj, p)
			return true
		case a.peers[p].open(c.g.step.Now):
			return true
		}
	}
	return false
}

// spread asks for copies until there are as many as wanted, counting those that are being made.
func (c *copies) spread(obj *job.Object) {
	if !obj.HasBytes() || !obj.Needed() || c.safe(obj, "") >= max(obj.Copies.Wanted, 1) {
		delete(c.asks, obj.ID)
		return
	}
	if obj.Lost() || obj.Copies.Wanted < 1 {
		return
	}
	g, a, now := c.g, c.of(obj), c.g.step.Now
	maps.DeleteFunc(a.peers, func(p *peer, _ ask) bool { return g.peers[p.id] != p || p.draining })
	lacks := obj.Copies.Wanted - c.safe(obj, "")
	for _, k := range a.peers {
		if k.open(now) {
			lacks--
		}
	}
	for ; lacks > 0; lacks-- {
		p := c.choose(obj)
		if p == nil {
			break
		}
		c.ask(obj, p)
	}
	keeps := slices.Contains(obj.Copies.Keepers, g.cfg.Self)
	if lacks > 0 && !keeps && !g.draining && !g.isClient() && !now.Before(a.hereUntil) {
		c.askHere(obj)
	}
	if !c.timed && (len(a.peers) > 0 || now.Before(a.hereUntil)) {
		c.timed = true
		c.o.after(CopyWait, func() {
			c.timed = false
			c.retry()
		})
	}
}

// choose picks the peer to ask next; nil if there is none. Holders come first, and peers that failed
// before come last. A peer without CPUs ranks lower: it is mostly there for one program, and leaves
// with it.
func (c *copies) choose(obj *job.Object) (best *peer) {
	all, a, least := c.g.order, c.of(obj), 0
	first := c.g.step.Rand.IntN(max(len(all), 1))
	for i := range all {
		p := all[(first+i)%len(all)]
		rank := 2
		switch {
		case !p.takesCopies(), slices.Contains(obj.Copies.Keepers, p.id), c.g.step.Now.Before(a.peers[p].until):
			continue
		case a.has(p):
			rank = 4
		case obj.IsAt(p.id):
			rank = 0
		}
		if !p.hasCPU {
			rank++
		}
		if best == nil || rank < least {
			best, least = p, rank
		}
	}
	return best
}

// deadline is when a copy of so many bytes that is asked for now should be made.
func (c *copies) deadline(size uint64) time.Time {
	seconds := min(CopyWait.Seconds()+float64(size)/copyRate, copyWaitMax.Seconds())
	return c.g.step.Now.Add(time.Duration(seconds * float64(time.Second)))
}

// ask has another peer fetch an object, and keep it.
func (c *copies) ask(obj *job.Object, p *peer) {
	c.of(obj).peers[p] = ask{until: c.deadline(obj.Value.Size)}
	c.g.host.Open(c.o.State.ID, p.id)
	c.g.send(p.id, &msg.CopyObject{Source: obj.Source()})
}

// askHere has this peer fetch an object, and keep it.
func (c *copies) askHere(obj *job.Object) {
	a := c.of(obj)
	a.here, a.hereUntil = true, c.deadline(obj.Value.Size)
	c.g.step.Emit(&msg.CopyHere{Source: obj.Source()})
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
