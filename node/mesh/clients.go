package mesh

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/node/wire"
)

// In a large cluster a client too keeps connections only to its neighbours: the peers next to its place on the rings.
// It does not stand on the rings itself, so no peer chooses it. At first only the peers that it dials know of it, which
// is enough for a command. A client that stays announces itself, and then every peer has a resting link to it. Nobody
// can dial it, so a peer wakes that link by asking one of the client's neighbours to have it call back.

// staysAfter is how long a client without a job runs before it announces itself.
const staysAfter = 10 * time.Second

// clientOf returns what this member's advert says of it as a client, or nil if it is none.
func (m *Mesh) clientOf() *gossip.Client {
	if !m.cfg.Client {
		return nil
	}
	cert := m.membership.Certificate()
	return &gossip.Client{Role: string(cert.Role), User: cert.Caller().User()}
}

// announceIfStaying announces a client that is not connected to every peer, once it has a job or has run for a while.
func (m *Mesh) announceIfStaying(now time.Time) {
	if !m.cfg.Client || m.reads || m.stays.Load() {
		return
	}
	w := m.roster
	w.mu.Lock()
	restsLinks, joined := w.neighbours != nil, w.firstUp
	w.mu.Unlock()
	if restsLinks && (now.Sub(joined) >= staysAfter || m.cfg.Handler.HasJobs()) {
		m.stays.Store(true)
		m.Advertise(false)
	}
}

// isAnnounced reports whether all peers are told of this member, and of its goodbye.
func (m *Mesh) isAnnounced() bool { return !m.cfg.Client || m.stays.Load() }

// callsBack reports whether another member is a client whose link to this one may rest. It dials only peers that stand
// on the rings. The mutex is held.
func (w *roster) callsBack(o *otherPeer) bool {
	return o.advert.Client != nil && o.advert.Rests != 0 && !w.m.cfg.Client && w.own.Rests != 0
}

// anchorsOf returns the two neighbours that a client has on the first ring, whatever its Config.FullMesh. This peer may
// be one of them. The mutex is held.
func (w *roster) anchorsOf(client string) []string {
	ring := newRingSet(client, 1)
	ring.consider(w.m.id, w.index.rings.self)
	for id, place := range w.index.rings.places {
		if w.others[id].accusedAt.IsZero() {
			ring.consider(id, place)
		}
	}
	if n := ring.nearest[0]; n.before != n.after {
		return []string{n.before, n.after}
	}
	return []string{ring.nearest[0].after}
}

// CallBack implements link.Rester. It returns when the client has been asked.
func (h *linkHandler) CallBack(ctx context.Context, client string) error {
	m := (*Mesh)(h)
	h.roster.mu.Lock()
	anchors := h.roster.anchorsOf(client)
	h.roster.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, AskWait)
	defer cancel()
	results := make(chan error, len(anchors))
	for _, anchor := range anchors {
		if anchor == m.id { // The client dials its neighbours without being asked.
			return nil
		}
		go func() {
			results <- m.Ask(ctx, anchor, wire.OpCallBack, &wire.CallBackAsk{Client: client, Peer: m.id}, &struct{}{})
		}()
	}
	var errs []error
	for range anchors {
		err := <-results
		if err == nil {
			return nil
		}
		errs = append(errs, err)
	}
	return fmt.Errorf("ask client %s to call back: %w", client, errors.Join(errs...))
}

// answerCallBack dials a peer that has asked for it, or passes its request on to the client.
func (m *Mesh) answerCallBack(ctx context.Context, q *Question) ([]byte, error) {
	var ask wire.CallBackAsk
	err := wire.Decoded(q.Body, &ask)
	switch {
	case err != nil:
	case ask.Client == m.id:
		m.redial(ask.Peer)
	case m.Rests(ask.Client):
		err = fmt.Errorf("it has no connection to client %s", ask.Client)
	default:
		err = m.Ask(ctx, ask.Client, wire.OpCallBack, &wire.CallBackAsk{Client: ask.Client, Peer: q.From}, &struct{}{})
	}
	return wire.Encoded(struct{}{}), err
}

// redial dials a peer that is known to run, whether its link rests or has ended.
func (m *Mesh) redial(id string) {
	if m.IsLinked(id) {
		m.Links.Wake(id)
		return
	}
	m.work.Go(func() { m.seek(m.ctx, id) })
}

// clientAdvert returns what a member says of itself as a client, or nil if it is not known as one.
func (w *roster) clientAdvert(id string) *gossip.Client {
	w.mu.Lock()
	defer w.mu.Unlock()
	if o := w.others[id]; o != nil {
		return o.advert.Client
	}
	return nil
}

// UserOf returns the user of a member. A client that has had no connection here is taken at its word: its link ends
// at the first handshake if that is false.
func (m *Mesh) UserOf(id string) string {
	if c := m.roster.clientAdvert(id); c != nil && m.Rests(id) {
		return c.User
	}
	return m.CallerAt(id).User()
}
