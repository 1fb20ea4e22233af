package mesh

import (
	"context"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/internal/network/wire"
)

// This file drives the gossip core, which does no I/O itself.

// tell gives the gossip core an event.
func (w *roster) tell(ev gossip.Event) {
	select {
	case w.events <- ev:
	case <-w.ended:
	}
}

// run drives the gossip core until ctx ends.
func (w *roster) run(ctx context.Context) error {
	defer close(w.ended)
	own := w.ownAdvert()
	w.step(&gossip.SelfAdvert{Advert: own})
	w.m.announce(&own)
	timer := time.NewTimer(0)
	defer timer.Stop()
	var meter strainMeter
	for {
		select {
		case <-ctx.Done():
			return nil
		case ev := <-w.events:
			due := w.core.Next()
			w.step(ev)
			for more := len(w.events); more > 0; more-- {
				w.step(<-w.events)
			}
			if next := w.core.Next(); next.Before(due) {
				timer.Reset(time.Until(next))
			}
		case <-timer.C:
			w.setStrain(meter.note(time.Now(), time.Since(w.core.Next())))
			for _, p := range w.takeHeard() {
				w.step(&gossip.Heard{Peer: p})
			}
			w.step(&gossip.Tick{Strain: w.strain()})
			timer.Reset(max(time.Until(w.core.Next()), time.Millisecond))
		}
	}
}

// step feeds one event to the gossip core and carries out its effects. Only run may call it.
func (w *roster) step(ev gossip.Event) {
	var revived []*gossip.Revive
	for _, e := range w.core.Step(time.Now(), ev) {
		switch e := e.(type) {
		case *gossip.Send:
			if w.m.Links.Mention(e.To, wire.Gossip(e.Bytes)) == nil {
				w.m.Links.Flush(e.To)
			}
		case *gossip.News:
			w.news(e.Advert)
		case *gossip.Loads:
			w.noteLoads(e.List)
		case *gossip.Judged:
			w.judged(e)
		case *gossip.Sighted:
			if w.sighted(e.Peer, e.Advert != nil) {
				revived = append(revived, &gossip.Revive{Sighted: *e})
			}
		case *gossip.Accused:
			w.m.work.Go(func() { w.refute(e.By, e.Stamp) }) // It sends an event to this goroutine.
		case *gossip.Forgotten:
			w.forgotten(e.Peer)
		case *gossip.Quiet:
			w.check(e.Peer)
		case *gossip.Bad:
			w.m.log.Warn("a peer's gossip", "peer", e.Peer, "err", e.Err)
			w.m.Links.Ban(e.Peer, e.Err.Error())
		}
	}
	for _, ev := range revived { // only now, because a Step overwrites the effects of the last
		w.step(ev)
	}
}

// takeHeard lists the peers that sent something since the last call.
func (w *roster) takeHeard() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	var out []string
	for _, id := range w.heard {
		if p := w.linked[id]; p != nil && p.heard {
			p.heard = false
			out = append(out, id)
		}
	}
	w.heard = w.heard[:0]
	return out
}

// markHeard records that bytes came from a peer. The next tick passes that to the failure detector.
func (w *roster) markHeard(id string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p := w.linked[id]; p != nil && !p.heard {
		p.heard, w.heard = true, append(w.heard, id)
	}
}

// verified checks a peer's signature. Its ID contains its public key.
func verified(id string, message, sig []byte) bool {
	p, err := peer.Decode(id)
	if err != nil {
		return false
	}
	key, err := p.ExtractPublicKey()
	if err != nil {
		return false
	}
	ok, err := key.Verify(message, sig)
	return err == nil && ok
}
