package world

import (
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// This file models package objects as far as a core can tell. An object is visible once it is
// complete, and the first complete draft wins. Copies are evicted when memory is short, and the
// core hears of that later. Unlike in the real store, nobody waits for room: pinned objects and
// drafts may exceed the limit.

// content stands in for an object's bytes: a checksum of how it was made, and its refs.
type content struct {
	sum    uint64
	nested []model.ObjectID
}

// inline is a value that travels in messages.
func inline(c content) msg.Value {
	b := binary.BigEndian.AppendUint64(nil, c.sum)
	for _, id := range c.nested {
		b = append(b, id[:]...)
	}
	return msg.Value{Kind: msg.Inline, Bytes: b}
}

// parse decodes a value that inline has made. Any other bytes fail the world.
func (w *World) parse(v *msg.Value) content {
	if len(v.Bytes) < 8 || (len(v.Bytes)-8)%24 != 0 {
		w.Fail("a value of %d bytes came through: %x", len(v.Bytes), v.Bytes)
		return content{}
	}
	c := content{sum: binary.BigEndian.Uint64(v.Bytes)}
	for rest := v.Bytes[8:]; len(rest) > 0; rest = rest[24:] {
		c.nested = append(c.nested, model.ObjectID(rest))
	}
	return c
}

// stored is an object in a peer's store.
type stored struct {
	size    uint64
	content content
	disk    bool // it is on disk only, and read back for whoever needs it
	cached  bool // a copy of another peer's object: dropped instead of spilled

	// pins counts the object's current users. A pinned object is neither evicted nor removed.
	pins int

	// deleted is set when the core deletes a pinned object. It is removed with its last pin.
	deleted bool

	used uint64        // Peer.turn at its last use
	idle time.Duration // since when nobody needs it; 0: it is needed
}

// room reserves n bytes for a draft. A negative n frees them.
func (p *Peer) room(n int64) {
	p.drafts += uint64(n)
	p.makeRoom()
}

// seal makes a written object visible and adds pins. If the object is already here, it keeps its
// content.
func (p *Peer) seal(id model.ObjectID, size uint64, c content, cached bool, pins int) {
	o := p.store[id]
	if o == nil {
		o = &stored{size: size, content: c, cached: cached}
		p.store[id] = o
	}
	o.deleted, o.cached = false, o.cached && cached
	o.pins += pins
	p.letGo(id, o)
}

// letGo marks an object as just used, removes it if it is deleted and has no pins, and makes room.
func (p *Peer) letGo(id model.ObjectID, o *stored) {
	p.turn++
	o.used = p.turn
	if o.deleted && o.pins == 0 {
		delete(p.store, id)
	}
	p.makeRoom()
}

// keep stores a value that a process here has made, and returns the msg.Value that refers to it.
func (p *Peer) keep(id model.ObjectID, size uint64, c content) msg.Value {
	p.seal(id, size, c, false, 0)
	p.name(id)
	return msg.Value{Kind: msg.Stored, Size: size, Store: id}
}

// name tells the core the CID of a value that was made here, once it is hashed.
func (p *Peer) name(id model.ObjectID) {
	p.at(p.w.between(time.Millisecond, 20*time.Millisecond), func() {
		if p.has(id) != nil {
			p.step(&msg.Named{Object: id, CID: "cid-" + id.String()})
		}
	})
}

// has returns an object if it is here and not deleted.
func (p *Peer) has(id model.ObjectID) *stored {
	if o := p.store[id]; o != nil && !o.deleted {
		return o
	}
	return nil
}

func (p *Peer) deleteObject(id model.ObjectID) {
	if o := p.store[id]; o != nil {
		o.deleted = true
		if o.pins == 0 {
			delete(p.store, id)
			p.makeRoom()
		}
	}
}

// diskRate is how fast objects come back from disk, in bytes a second.
const diskRate = 200e6

// pin pins an object if it is here, and returns how long restoring it takes.
func (p *Peer) pin(id model.ObjectID) (time.Duration, bool) {
	o := p.has(id)
	if o == nil {
		return 0, false
	}
	o.pins++
	if !o.disk {
		return 0, true
	}
	o.disk = false
	p.makeRoom()
	return time.Duration(float64(o.size) / diskRate * float64(time.Second)), true
}

func (p *Peer) unpin(ids ...model.ObjectID) {
	for _, id := range ids {
		if o := p.store[id]; o != nil && o.pins > 0 {
			o.pins--
			p.letGo(id, o)
		}
	}
}

// makeRoom evicts unpinned objects until the rest fits: copies first, then least recently used
// first.
func (p *Peer) makeRoom() {
	if p.m.Store == 0 {
		return
	}
	used := p.drafts
	for _, o := range p.store {
		if !o.disk {
			used += o.size
		}
	}
	p.tellStoreUse(used)
	for used > p.m.Store {
		var least model.ObjectID
		var found *stored
		for id, o := range p.store {
			if o.pins > 0 || o.disk {
				continue
			}
			if found == nil || o.cached && !found.cached || o.cached == found.cached && o.used < found.used {
				least, found = id, o
			}
		}
		if found == nil {
			return
		}
		used -= found.size
		found.disk = true
		if found.cached {
			p.drop(least)
		} else {
			p.w.Stats.Spilled += int(found.size)
		}
	}
}

// crowdedFrom is the share from which a store counts as crowded (invariant 4).
const crowdedFrom = 0.7

// tellStoreUse tells the core how full the store is, if that has changed by much.
func (p *Peer) tellStoreUse(used uint64) {
	const noticed = 0.05
	share := min(float64(used)/float64(p.m.Store), 1)
	if p.w.cfg.TellStoreUse && math.Abs(share-p.storeUse) >= noticed {
		p.storeUse = share
		p.at(0, func() { p.step(&msg.StoreUsed{Used: share}) })
	}
}

// drop evicts a copy. The core hears of it after a delay.
func (p *Peer) drop(id model.ObjectID) {
	delete(p.store, id)
	p.w.Stats.Dropped++
	p.dropped[id] = p.w.now
	p.at(p.lag(), func() { p.tell(id) })
}

// tell tells the core whether the object is here at this moment.
func (p *Peer) tell(id model.ObjectID) {
	if p.has(id) != nil {
		p.step(&msg.Copied{Object: id})
		return
	}
	p.evicted(id)
}

// lag is how much later the core hears of what the store did.
func (p *Peer) lag() time.Duration {
	switch {
	case p.m.Store == 0:
		return 0
	case p.w.chance(0.1):
		return p.w.between(0, time.Second)
	}
	return p.w.between(0, 5*time.Millisecond)
}

// evicted tells the core that the object is not here.
func (p *Peer) evicted(id model.ObjectID) {
	p.dropped[id] = p.w.now
	p.step(&msg.Evicted{Object: id})
}

// Evict drops every cached copy that nobody uses.
func (p *Peer) Evict() {
	if !p.answers() {
		return
	}
	for _, id := range p.sortedStore() {
		if o := p.store[id]; o.cached && o.pins == 0 {
			p.drop(id)
		}
	}
}

func (p *Peer) sortedStore() []model.ObjectID {
	ids := make([]model.ObjectID, 0, len(p.store))
	for id := range p.store {
		ids = append(ids, id)
	}
	slices.SortFunc(ids, func(a, b model.ObjectID) int { return slices.Compare(a[:], b[:]) })
	return ids
}

// Holds reports whether an object's bytes are in the peer's store.
func (p *Peer) Holds(id model.ObjectID) bool { return p.up && p.has(id) != nil }
