package mesh

import (
	"math/rand/v2"
	"time"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/gossip/topic"
	"github.com/raygo/raygo/node/wire"
)

// Nobody watches a resting link. So a peer that finds another dead tells the cluster. That rumour only takes
// the other out of placement, and a new advert refutes it. If none comes, each peer dials for itself, and only
// its own failed dial ends its link.
//
// A link that ended so begins again without a dial, once others have news of its peer. Otherwise each peer would
// dial all of the other side after a partition.

const (
	// accuseWithin spreads the rumours of a dead peer's neighbours in time, so that most need not be told.
	accuseWithin = time.Second
	// refuteWithin is how long a peer has to refute a rumour before it is dialled.
	refuteWithin = 3 * time.Second
	// maxAccused bounds the peers of one rumour. The rest go into the next.
	maxAccused = 256
	// lastLoadsFor is how long a dead peer's last loads may still go round. They are no news of it.
	lastLoadsFor = 10 * time.Second
)

// rests has gossip stop watching a peer.
func (w *roster) rests(id string) { w.tell(&gossip.LinkRests{Peer: id}) }

// doubt has a resting link checked soon. The mutex is held.
func (w *roster) doubt(id string, now time.Time) {
	if _, listed := w.checks[id]; !listed {
		w.checks[id] = now.Add(refuteWithin + rand.N(time.Second))
	}
}

// check dials the peer of a resting link, to see whether it lives.
func (w *roster) check(id string) {
	w.mu.Lock()
	if o := w.others[id]; o != nil {
		o.checked = true
	}
	w.mu.Unlock()
	w.m.Links.Wake(id)
}

// mayRevive reports whether hearsay may give a dead peer a new link. If it could again and again, a peer that
// only others reach would never be given up.
func (o *otherPeer) mayRevive(now time.Time) bool {
	return o.rumoured && !o.leaves && !o.died.IsZero() && now.Sub(o.revived) > deadShown
}

// heardRumour takes another peer's word that some are dead.
func (w *roster) heardRumour(from string, body []byte) {
	var accused []gossip.Stamp
	if err := wire.Decoded(body, &accused); err != nil || len(accused) > maxAccused {
		w.m.log.Warn("a peer's rumour is malformed", "peer", from, "err", err)
		return
	}
	now := time.Now()
	for _, s := range accused {
		if s.Peer == w.m.id {
			w.refute(from, s)
			continue
		}
		w.mu.Lock()
		o := w.others[s.Peer]
		isNews := o != nil && o.doubted.IsZero() && o.advert.Incarnation == s.Incarnation && o.advert.Seq <= s.Seq
		if isNews {
			o.doubted = now
			w.doubt(s.Peer, now)
		}
		w.mu.Unlock()
		if isNews {
			w.rumours.Add(1)
			w.offerAnew(s.Peer)
		}
	}
}

// refute answers a rumour about this peer. It also dials the accuser, which may be unable to dial it.
func (w *roster) refute(accuser string, s gossip.Stamp) {
	own := w.ownAdvert()
	if s.Incarnation != own.Incarnation {
		return
	}
	if s.Seq >= own.Seq {
		w.m.log.Info("another peer takes this one for dead", "peer", accuser)
		w.m.Advertise(false)
	}
	w.m.Links.Wake(accuser)
}

// followUp spreads the rumours that are due, and dials the peers that have not refuted theirs.
func (w *roster) followUp(now time.Time) {
	var accused []gossip.Stamp
	var unrefuted []string
	w.mu.Lock()
	for id, at := range w.accusing {
		if now.Before(at) || len(accused) == maxAccused {
			continue
		}
		delete(w.accusing, id)
		if o := w.others[id]; o != nil && w.linked[id] == nil && o.met && o.doubted.IsZero() {
			accused = append(accused, o.advert.Stamp())
		}
	}
	for id, at := range w.checks {
		if now.Before(at) {
			continue
		}
		delete(w.checks, id)
		if l := w.linked[id]; l != nil && l.rests {
			unrefuted = append(unrefuted, id)
		}
	}
	w.mu.Unlock()
	for _, id := range unrefuted {
		w.check(id)
	}
	if len(accused) > 0 {
		w.m.tell(topic.Notice{Kind: topic.Suspects, Body: wire.Encoded(accused)})
	}
}
