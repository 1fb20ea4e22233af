package swarm

import "time"

// have answers which blocks are here and which other peers want the object. If the object is still
// being fetched, it subscribes the peer to new blocks.
func (v *served) have(j *job, src source) {
	var peers []string
	if v.s.spreads(src) || src.place == inPrograms {
		peers = v.s.ledger.ask(src.target, v.from, time.Now())
	}
	if f := src.flight; f != nil {
		part := f.part
		sub := &standing{part: part, dirty: true}
		sub.wake = func() {
			v.mu.Lock()
			sub.dirty = true
			v.mu.Unlock()
			v.kick()
		}
		if v.addSubscription(j.id, sub) && part.subscribe(&sub.subscription) {
			v.answer(j.id, typeHas, has{peers: peers}.append)
			f.meet(v.from)
			return
		}
		v.cancel(j.id)
		src = v.s.findWhole(src.target)
	}
	if src.place == nowhere {
		v.answer(j.id, typeNotFound, refusal{}.append)
		return
	}
	v.answer(j.id, typeHas, has{all: true, peers: peers}.append)
}

// addSubscription registers a subscription. It fails if there are too many or the ID is in use.
func (v *served) addSubscription(id uint32, sub *standing) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.subs) >= maxSubs || v.subs[id] != nil {
		return false
	}
	v.subs[id] = sub
	return true
}

// meet tells a flight of a peer that wants the same object. The hint is dropped if the inbox is
// full.
func (f *flight) meet(peer string) {
	select {
	case f.inbox <- evMeet{peer}:
	default:
	}
}

// news queues reports of new blocks, at most once per newsEvery. If some must wait, it returns a
// channel that fires when to call again.
func (v *served) news(toldAt *time.Time) <-chan time.Time {
	v.mu.Lock()
	var dirty []uint32
	for id, sub := range v.subs {
		if sub.dirty {
			dirty = append(dirty, id)
		}
	}
	full := len(v.notes) > maxNotes
	v.mu.Unlock()
	if len(dirty) == 0 {
		return nil
	}
	now := time.Now()
	if wait := toldAt.Add(newsEvery).Sub(now); wait > 0 || full {
		return time.After(max(wait, newsEvery))
	}
	*toldAt = now
	for _, id := range dirty {
		v.tell(id)
	}
	return nil
}

// tell adds the news of one object to the answers.
func (v *served) tell(id uint32) {
	v.mu.Lock()
	sub := v.subs[id]
	if sub != nil {
		sub.dirty = false
	}
	v.mu.Unlock()
	if sub == nil {
		return
	}
	for {
		h, changed, over, lost := sub.part.news(&sub.subscription)
		if !changed {
			return
		}
		if lost {
			v.answer(id, typeNotFound, refusal{}.append)
		} else {
			v.answer(id, typeHas, h.append)
		}
		if over {
			v.cancel(id)
			return
		}
	}
}

// unsubscribe ends all standing requests.
func (v *served) unsubscribe() {
	v.mu.Lock()
	subs := v.subs
	v.subs = map[uint32]*standing{}
	v.mu.Unlock()
	for _, sub := range subs {
		sub.part.unsubscribe(&sub.subscription)
	}
}
