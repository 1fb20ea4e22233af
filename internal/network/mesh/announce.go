package mesh

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/internal/atomicfile"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/topic"
	"github.com/raygo/raygo/internal/network/wire"
)

// farewell bounds the time to publish a notice, such as that this peer leaves, and to have a goodbye confirmed.
const farewell = 500 * time.Millisecond

// newTopic joins the cluster's broadcast topic.
func (m *Mesh) newTopic() (err error) {
	m.topic, err = topic.New(topic.Config{
		Host: m.closedToReaders(), Cluster: m.membership.ClusterID(), Admit: m.mayAnnounce,
		Registerer: m.cfg.Registerer, Logger: m.log,
		Advert: func(a gossip.Advert) { m.roster.tell(&gossip.Learnt{Advert: a}) }, Notice: m.noticed,
	})
	return err
}

// mayAnnounce reports whether a member may broadcast an offer of resources, a rumour or a revocation. Clients may not.
func (m *Mesh) mayAnnounce(p peer.ID) bool {
	cert, known := m.membership.CertificateOf(p)
	return !known || cert.Role == member.RolePeer
}

// noticed handles a broadcast notice.
func (m *Mesh) noticed(from string, e topic.Notice) {
	switch e.Kind {
	case topic.Denied:
		list, err := member.ParseDenyList(e.Body)
		if err == nil {
			err = m.keeper.Take(list)
		}
		if err != nil {
			m.log.Warn("a deny list that a peer passed on", "peer", from, "err", err)
		}
	case topic.Leaving:
		m.roster.left(from, e.Incarnation)
	case topic.Suspects:
		m.roster.heardRumour(from, e.Body)
	}
}

// signAdvert builds and signs this peer's next advert.
func (w *roster) signAdvert(draining bool) error {
	m, a := w.m, w.m.cfg.Advert
	a.Incarnation, a.Addrs, a.Relays = m.incarnation, m.Addrs(), m.host.OwnRelays()
	a.Wire = wireVersions
	if m.allowsIdle(a.Addrs) {
		a.AllowsIdle, a.Renews = true, m.membership.Authority != nil && !m.cfg.Client
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	a.Seq, a.Draining, a.Client = w.own.Seq+1, draining, w.asClient()
	if !m.cfg.Client {
		a.Grace, a.SetsGrace = cmp.Or(m.cfg.Grace, w.grace), m.cfg.Grace > 0
	}
	if err := a.Sign(m.cfg.Host.Key.Sign); err != nil {
		return fmt.Errorf("sign this peer's advert: %w", err)
	}
	w.own, w.index.changed[m.id] = a, true
	return nil
}

// ownAdvert returns this peer's advert.
func (w *roster) ownAdvert() gossip.Advert {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.own
}

// announce broadcasts this peer's advert.
func (m *Mesh) announce(a *gossip.Advert) {
	if !m.isAnnounced() {
		return
	}
	if err := m.topic.SetAdvert(a); err != nil {
		m.log.Warn("tell the cluster what this peer is", "err", err)
	}
}

// tell broadcasts a notice. Delivery is not certain: peers that miss it learn the same over links.
func (m *Mesh) tell(e topic.Notice) {
	if m == nil || !m.isAnnounced() || m.cfg.Client && e.Kind != topic.Leaving || !m.Joined() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), farewell)
	defer cancel()
	e.Incarnation = m.incarnation
	if err := m.topic.Tell(ctx, e); err != nil {
		m.log.Debug("tell the cluster of an event", "kind", e.Kind, "err", err)
	}
}

// Advertise signs a new advert and spreads it. It says that the peer drains if draining is set, or if the
// last one did.
func (m *Mesh) Advertise(draining bool) {
	m.AdvertiseDrain(func() bool { return draining || m.roster.ownAdvert().Draining })
}

// AdvertiseDrain is Advertise for a drain that may have been undone. It calls drains while no other advert is
// being made, so the last of several concurrent calls spreads the latest state.
func (m *Mesh) AdvertiseDrain(drains func() bool) {
	if m == nil {
		return
	}
	m.advertising.Lock()
	defer m.advertising.Unlock()
	if err := m.roster.signAdvert(drains()); err != nil {
		m.log.Error("describe this peer", "err", err)
		return
	}
	a := m.roster.ownAdvert()
	if err := m.Links.Advertise(a.Bytes(), a.Addrs); err != nil {
		m.log.Warn("describe this peer on new links", "err", err)
	}
	m.roster.tell(&gossip.SelfAdvert{Advert: a})
	m.announce(&a)
}

// followAddrs spreads a new advert if this peer's addresses have changed, as when it has found a relay, or if its
// ability to go idle has. Other peers wake an idle link by dialling the addresses in the advert.
func (m *Mesh) followAddrs() {
	m.chooseIP(m.pathways())
	own, addrs := m.roster.ownAdvert(), m.Addrs()
	same := slices.Equal(slices.Sorted(slices.Values(own.Addrs)), slices.Sorted(slices.Values(addrs))) &&
		ipc.HostIn(own.Addrs) == ipc.HostIn(addrs) && slices.Equal(own.Relays, m.host.OwnRelays())
	if !m.cfg.Client && (!same || m.allowsIdle(addrs) != own.AllowsIdle) {
		m.Advertise(false)
	}
}

// allowsIdle reports whether this peer lets its links go idle. For that, others must be able to dial it, or to have it
// call back.
func (m *Mesh) allowsIdle(addrs []string) bool {
	if m.cfg.Client {
		return m.stays.Load()
	}
	return m.membership.Role() == member.RolePeer && len(addrs) > 0 && !m.host.IsPrivate()
}

// nextIncarnation returns a number above that of every earlier run, even if the clock went back.
func nextIncarnation(path string, now time.Time) uint64 {
	next := uint64(now.UnixNano())
	if b, err := os.ReadFile(path); err == nil {
		if last, err := strconv.ParseUint(strings.TrimSpace(string(b)), 10, 64); err == nil && last < math.MaxUint64/2 {
			next = max(next, last+1)
		}
	}
	_ = atomicfile.Write(path, strconv.AppendUint(nil, next, 10)) // without it the clock alone must do
	return next
}

// Incarnation tells this run of the peer from others. It is about the time of its start, and 0 without a mesh.
func (m *Mesh) Incarnation() uint64 {
	if m == nil {
		return 0
	}
	return m.incarnation
}

// Leave tells the cluster that this peer stops, so that nobody waits to find it dead. The broadcast may
// still be on its way when the connections close, so linked peers also confirm the goodbye. A client
// says it too: otherwise every command would leave an unreachable member behind, which recovery waits for.
func (m *Mesh) Leave() {
	if m == nil || m.reads {
		return
	}
	var told sync.WaitGroup
	told.Go(func() { m.tell(topic.Notice{Kind: topic.Leaving}) })
	m.tellAll(context.Background(), wire.OpLeave, &wire.LeaveAsk{Incarnation: m.incarnation}, farewell)
	told.Wait()
}

// Left handles the goodbye that a linked peer sends when the given run of it stops.
func (m *Mesh) Left(peer string, incarnation uint64) { m.roster.left(peer, incarnation) }
