package mesh

// index has what timers ask of the roster, so that none of them walks all peers. Each of its sets has only peers of
// roster.others or roster.linked, which bound it. The roster's mutex guards it.
type index struct {
	// rings has the peers that run and let their links go idle.
	rings *ringSet
	// votes has what the linked peers say of the grace period.
	votes graceVotes
	// connected has the linked members whose links are not idle.
	connected map[string]bool
	// keyHolders has the running peers that renew certificates.
	keyHolders map[string]bool
	// peers has the members that are no clients, living or dead.
	peers map[string]bool
	// died has the members that are dead.
	died map[string]bool
	// changed has the peers that the dialer has not reviewed since their last change. It may name this peer, and peers
	// that were forgotten meanwhile. Each review empties it.
	changed map[string]bool
}

func newIndex(self string, fullMesh int) index {
	return index{
		rings: newRingSet(self, rings(fullMesh)), votes: newGraceVotes(), connected: map[string]bool{},
		keyHolders: map[string]bool{}, died: map[string]bool{}, changed: map[string]bool{}, peers: map[string]bool{},
	}
}

// reindex must follow each change of a peer's link, advert, death or goodbye, before the mutex is released.
func (w *roster) reindex(id string) {
	o, l := w.others[id], w.linked[id]
	w.index.rings.set(id, o != nil && o.standsOnRings() && (l != nil || o.isHearsay()))
	w.index.votes.withdraw(id)
	if o != nil && l != nil && l.isPeer {
		w.index.votes.cast(id, graceVote{grace: o.advert.Grace, isSetting: o.advert.SetsGrace})
	}
	include(w.index.connected, id, l != nil && !l.isIdle)
	include(w.index.keyHolders, id, o != nil && o.advert.Renews && (l != nil || o.isHearsay()))
	include(w.index.peers, id, o != nil && (o.standsOnRings() || len(o.advert.Totals) > 0))
	include(w.index.died, id, o != nil && o.isDead())
	w.index.changed[id] = true
	w.reviews.Stir()
	if o != nil {
		delete(w.rumoured, id)
	}
	w.m.known.setLinked(id, l != nil)
}

// include adds a peer to a set, or removes it.
func include(set map[string]bool, id string, belongs bool) {
	if belongs {
		set[id] = true
	} else {
		delete(set, id)
	}
}
