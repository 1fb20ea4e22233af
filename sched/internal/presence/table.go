// Package presence decides which peers are unreachable and which are declared dead. For each peer, one table answers
// three questions: is it still waited for, may it still be running, and may it return with its disk (see
// [msg.Presence])? The mesh supplies the observations. Jobs, logs, the registry and queries consult the table, and
// never interpret observations themselves.
package presence

import (
	"cmp"
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/msg"
)

// MaxRows bounds the rows of peers without a link: a new row first has some forgotten. The mesh bounds
// the linked ones. Three quarters of it must hold the largest cluster, which may fall silent all at once.
// A forgotten peer that is needed again is unreachable anew, so it is only declared dead later.
const MaxRows = 1 << 14

// Table is what one peer holds to be true of the others.
type Table struct {
	step    *msg.Step
	changed func(peer string)
	rows    map[string]*row

	// linked counts the rows whose state is Linked.
	linked int
	// unmet has the keys of the rows whose peers have had no link, and of which no run was reported.
	unmet map[string]bool
}

type row struct {
	msg.Presence

	// incarnation identifies the peer's process that had the last link to this peer, and is 0 if
	// none had. Presence.Incarnation may be of a later one that others have reported.
	incarnation uint64

	// saidGoodbye says that the peer has announced its stop on that link. The link's end then means
	// that it has left.
	saidGoodbye bool
}

// New makes an empty table. It calls changed after each change to the row of a peer without a link.
func New(step *msg.Step, changed func(peer string)) *Table {
	return &Table{step: step, changed: changed, rows: map[string]*row{}, unmet: map[string]bool{}}
}

// Get returns a peer's row. An unknown peer is unreachable.
func (t *Table) Get(peer string) msg.Presence {
	if r := t.rows[peer]; r != nil {
		return r.Presence
	}
	return msg.Presence{Peer: peer}
}

// Watch is Get for a caller that depends on the peer. If the peer is unknown, its grace period begins.
func (t *Table) Watch(peer string) msg.Presence {
	if t.rows[peer] == nil {
		r := t.add(peer)
		r.Suspect = true // The failure detector judges only peers that it has met.
		t.beginSilence(r, "it has not been heard since this peer started")
	}
	return t.rows[peer].Presence
}

// All returns the rows in the order of the peers' IDs.
func (t *Table) All() []msg.Presence {
	all := make([]msg.Presence, 0, len(t.rows))
	for _, peer := range slices.Sorted(maps.Keys(t.rows)) {
		all = append(all, t.rows[peer].Presence)
	}
	return all
}

// Unmet returns the rows of the peers of which no run is known, in the order of their IDs. It reads no other row.
func (t *Table) Unmet() (rows []msg.Presence) {
	for _, peer := range slices.Sorted(maps.Keys(t.unmet)) {
		rows = append(rows, t.rows[peer].Presence)
	}
	return rows
}

// Up notes a new link. If it leads to another process than the last one did, that one has left first.
func (t *Table) Up(peer string, incarnation uint64) {
	if t.Get(peer).Alive() {
		t.linked--
	}
	if r := t.rows[peer]; r != nil && r.incarnation != 0 && r.incarnation != incarnation {
		t.prove(r, msg.ProofRestart, "it has restarted")
	}
	r := t.add(peer)
	r.Link()
	r.Incarnation = incarnation
	r.incarnation = incarnation
	t.linked++
	delete(t.unmet, peer)
}

// Leaving notes whether a linked peer drains, which explains the end of its link later.
func (t *Table) Leaving(peer string, drains bool) { t.rows[peer].Drains = drains }

// Goodbye notes that a linked peer stops. It has left when its link ends.
func (t *Table) Goodbye(peer string) { t.rows[peer].saidGoodbye = true }

// Down notes the end of a link.
func (t *Table) Down(peer, reason string) {
	r := t.rows[peer]
	if r == nil || !r.Alive() {
		return
	}
	t.linked--
	if r.saidGoodbye {
		r.Since = t.step.Now
		t.prove(r, msg.ProofGoodbye, "it left")
		return
	}
	t.beginSilence(r, reason)
	t.changed(peer)
}

// Dead takes evidence that a peer has died. It is ignored if the peer is linked, or if it is about an
// earlier run of the peer than the latest that is known. Evidence that is no proof only makes an unreachable peer
// suspect.
func (t *Table) Dead(e *msg.PeerDead) {
	if t.Watch(e.Peer).Alive() {
		return
	}
	r := t.rows[e.Peer]
	if e.Incarnation != 0 && e.Incarnation < r.Incarnation {
		return
	}
	if e.Incarnation > r.Incarnation {
		r = t.laterRun(r, e.Incarnation)
	}
	switch {
	case e.Notice == msg.ProofGoodbye && (r.incarnation == 0 || r.incarnation != r.Incarnation):
		// A goodbye of a run that had no link to this process is no proof: see Presence.TookLeave.
		r.TookLeave = true
	case e.Notice != msg.NoProof:
		t.prove(r, e.Notice, e.Reason)
	case e.Exited:
		t.prove(r, msg.ProofGoodbye, e.Reason)
	case e.Refused:
		t.prove(r, msg.ProofRefusal, e.Reason)
	case r.WaitedFor():
		r.Suspect, r.Reason = true, cmp.Or(e.Reason, r.Reason)
		t.changed(e.Peer)
	}
}

// laterRun notes a run of a peer that has had no link here. The end of an earlier run says nothing of it.
func (t *Table) laterRun(r *row, incarnation uint64) *row {
	if r.Incarnation != 0 && !r.MayRun() {
		r = t.add(r.Peer)
		t.beginSilence(r, "it has restarted, and is unreachable from this peer")
	}
	r.Incarnation, r.TookLeave = incarnation, false
	delete(t.unmet, r.Peer)
	return r
}

// beginSilence marks a peer as unreachable, and sets the timer that declares it dead after the grace period.
func (t *Table) beginSilence(r *row, reason string) {
	r.Unlink()
	r.Reason = reason
	r.Since = t.step.Now
	grace := cmp.Or(t.step.Grace, msg.DefaultGrace)
	stillUnreachable := func() bool { return t.rows[r.Peer] == r && r.WaitedFor() }
	t.step.AfterIf(msg.DeadAfter(grace), stillUnreachable, func() {
		t.prove(r, msg.ProofGrace, "it has been unreachable for over "+grace.String())
	})
}

// prove marks a peer as gone, unless its row has a proof that is at least as strong.
func (t *Table) prove(r *row, proof msg.Proof, reason string) {
	if r.Prove(proof) {
		r.Reason = reason
		t.changed(r.Peer)
	}
}

// add gives a peer a new row, which ends the timer of its last one.
func (t *Table) add(peer string) *row {
	if len(t.rows)-t.linked >= MaxRows {
		t.forget()
	}
	t.rows[peer] = &row{Presence: msg.Presence{Peer: peer, Since: t.step.Now}}
	t.unmet[peer] = true
	return t.rows[peer]
}

// forget drops the oldest rows of peers that are gone, up to half of MaxRows. An unreachable peer's row has the
// timer for which jobs wait. So the oldest of those go only as far as a quarter of MaxRows must be freed.
func (t *Table) forget() {
	unlinked := slices.DeleteFunc(t.All(), msg.Presence.Alive)
	slices.SortStableFunc(unlinked, func(a, b msg.Presence) int { return a.Since.Compare(b.Since) })
	for _, p := range unlinked {
		if p.Gone() && len(t.rows)-t.linked > MaxRows/2 {
			delete(t.rows, p.Peer)
			delete(t.unmet, p.Peer)
		}
	}
	for _, p := range unlinked {
		if len(t.rows)-t.linked > MaxRows*3/4 {
			delete(t.rows, p.Peer)
			delete(t.unmet, p.Peer)
		}
	}
}
