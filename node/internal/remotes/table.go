// Package remotes tracks the linked peers, and sends them the core's messages and the output of tasks. It buffers a
// bounded amount for a peer that reads slowly.
package remotes

import (
	"errors"
	"log/slog"
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/objects"
)

// Config is what a Table works with.
type Config struct {
	Self  string     // this peer's ID
	Mesh  *mesh.Mesh // nil for a peer that works alone
	Loop  *loop.Loop
	Store *objects.Store
	// HasJob reports whether a job runs here. The loop is held.
	HasJob       func(model.JobID) bool
	LinesDropped prometheus.Counter
	Logger       *slog.Logger
}

// Table has the peers to which there is a link. The loop is held for all its methods but Behind, Queued
// and Measure.
type Table struct {
	Config
	linked map[string]*Remote
	// dead has the deaths of peers that are still linked. The core gets each when the link is down.
	dead map[string]*msg.PeerDead

	// hasLogs is false if no output waits for any peer.
	hasLogs bool

	// pacedBytes is the size of the counted frames in Remote.paced of all peers, at most maxPaced.
	pacedBytes int
}

// New makes an empty table.
func New(cfg Config) *Table {
	return &Table{Config: cfg, linked: map[string]*Remote{}, dead: map[string]*msg.PeerDead{}}
}

// Get returns a linked peer, or nil.
func (t *Table) Get(peer string) *Remote { return t.linked[peer] }

// Usable is like Get, but also returns nil if the link is being dropped.
func (t *Table) Usable(peer string) *Remote {
	if r := t.linked[peer]; r != nil && !r.dropping {
		return r
	}
	return nil
}

// Linked returns a new set of the linked peers.
func (t *Table) Linked() map[string]bool {
	linked := make(map[string]bool, len(t.linked))
	for id := range t.linked {
		linked[id] = true
	}
	return linked
}

// Up makes a new link known to the core.
func (t *Table) Up(peer string, client bool, up *msg.PeerUp) {
	r := &Remote{table: t, id: peer, Client: client, offer: *up}
	r.outbox.Flush = func() { t.Mesh.Links.Flush(peer) }
	t.linked[peer] = r
	delete(t.dead, peer)
	t.Loop.Step(up)
}

// Changed tells the core what a linked peer offers now.
func (t *Table) Changed(up *msg.PeerUp) {
	if r := t.linked[up.Peer]; r != nil {
		r.offer = *up
		t.Loop.Step(up)
	}
}

// Peers describes the linked members that are no clients, in the order of their IDs.
func (t *Table) Peers() (all []msg.PeerUp) {
	for _, id := range slices.Sorted(maps.Keys(t.linked)) {
		if !t.linked[id].Client {
			all = append(all, t.linked[id].offer)
		}
	}
	return all
}

// Down tells the core that a link has ended.
func (t *Table) Down(peer, reason string) {
	for _, item := range t.linked[peer].paced {
		t.pacedBytes -= item.counted
	}
	delete(t.linked, peer)
	t.Loop.Step(&msg.PeerDown{Peer: peer, Reason: reason})
	if death, dead := t.dead[peer]; dead {
		delete(t.dead, peer)
		t.Loop.Step(death)
	}
}

// Dead makes a peer's death known to the core. If the peer is still linked, that waits until the link is down. A
// refused dial or a declaration about a linked peer is dropped, because it may be older than the link.
func (t *Table) Dead(death *msg.PeerDead) {
	switch {
	case t.linked[death.Peer] == nil:
		t.Loop.Step(death)
	case !death.Refused && death.Notice == msg.NoProof: // a refusal or a death notice may be older than the link
		t.dead[death.Peer] = death
	}
}

// Stop ends all links for the core, and so what runs here for others.
func (t *Table) Stop() {
	for id, r := range t.linked {
		r.dropping = true // send it nothing more
		t.Loop.Step(&msg.PeerDown{Peer: id, Reason: "this peer stopped"})
		delete(t.linked, id)
	}
}

// FailedWith reports whether another peer refused with one of these codes.
func FailedWith(err error, codes ...model.Code) bool {
	f, ok := errors.AsType[*model.Failure](err)
	return ok && slices.Contains(codes, f.Code)
}
