package mesh

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/internal/network/wire"
)

// In a large cluster a client too keeps connections only to its neighbours: the peers next to its place on the rings.
// It does not stand on the rings itself, so no peer chooses it. At first only the peers that it dials know of it, which
// is enough for a command. A client that stays announces itself, and then every peer has an idle link to it. Nobody
// can dial it, so a peer wakes that link by asking an anchor to have it call back. Anchors are two of the client's
// neighbours, which its advert names.

// staysAfter is how long a client without a job runs before it announces itself.
const staysAfter = 10 * time.Second

// asClient returns what this member's advert says of it as a client, or nil if it is none. The mutex is held.
func (w *roster) asClient() *gossip.Client {
	if !w.m.cfg.Client {
		return nil
	}
	cert := w.m.membership.Certificate()
	return &gossip.Client{Role: string(cert.Role), User: cert.Caller().User(), Anchors: w.anchors}
}

// announceIfStaying announces a client that is not connected to every peer, once it has a job or has run for a while.
// It does so again whenever the client has other anchors.
func (m *Mesh) announceIfStaying(now time.Time) {
	if !m.cfg.Client || m.reads {
		return
	}
	w := m.roster
	w.mu.Lock()
	idlesLinks, joined := w.neighbours != nil, w.firstUp
	w.mu.Unlock()
	stays := m.stays.Load() || idlesLinks && (now.Sub(joined) >= staysAfter || m.cfg.Handler.HasJobs())
	if stays && w.chooseAnchors() {
		m.stays.Store(true)
		m.Advertise(false)
	}
}

// chooseAnchors replaces this client's anchors that are no connected neighbours any more, and reports whether it has a
// new one.
func (w *roster) chooseAnchors() (changed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	suits := func(id string) bool {
		return w.index.connected[id] && w.isNeighbour(id) && w.others[id].standsOnRings()
	}
	anchors := slices.DeleteFunc(slices.Clone(w.anchors), func(id string) bool { return !suits(id) })
	for id := range w.index.connected {
		if len(anchors) < gossip.MaxAnchors && suits(id) && !slices.Contains(anchors, id) {
			anchors, changed = append(anchors, id), true
		}
	}
	if changed {
		w.anchors = anchors
	}
	return changed
}

// addKeyHolder makes a holder of the cluster's key one more neighbour of a client that has no key. Only a connection
// to one renews its certificate, and a command ends before visitKeyHolder runs. The mutex is held.
func (w *roster) addKeyHolder() {
	if w.m.cfg.Client && w.m.membership.Authority == nil && len(w.index.keyHolders) > 0 {
		w.neighbours[slices.Min(slices.Collect(maps.Keys(w.index.keyHolders)))] = true
	}
}

// isAnnounced reports whether all peers are told of this member, and of its goodbye.
func (m *Mesh) isAnnounced() bool { return !m.cfg.Client || m.stays.Load() }

// callsBack reports whether another member is a client whose link to this one may go idle. It dials only peers that
// stand on the rings. The mutex is held.
func (w *roster) callsBack(o *otherPeer) bool {
	return o.advert.Client != nil && o.allowsIdle() && !w.m.cfg.Client && w.own.AllowsIdle
}

// CallBack implements link.IdlePolicy. It returns when the client has been asked.
func (h *linkHandler) CallBack(ctx context.Context, client string) error {
	m := (*Mesh)(h)
	c := h.roster.clientAdvert(client)
	if c == nil || len(c.Anchors) == 0 {
		return fmt.Errorf("peer %s has no address", client)
	}
	anchors := c.Anchors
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
	case m.IsIdle(ask.Client):
		err = fmt.Errorf("it has no connection to client %s", ask.Client)
	default:
		err = m.Ask(ctx, ask.Client, wire.OpCallBack, &wire.CallBackAsk{Client: ask.Client, Peer: q.From}, &struct{}{})
	}
	return wire.Encoded(struct{}{}), err
}

// redial dials a peer that is known to run, whether its link is idle or has ended.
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
	if c := m.roster.clientAdvert(id); c != nil && m.IsIdle(id) {
		return c.User
	}
	return m.CallerAt(id).User()
}
