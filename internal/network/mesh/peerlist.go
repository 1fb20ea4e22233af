package mesh

import (
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
)

// gossipSettles is how long gossip needs after the first link to name all other peers.
const gossipSettles = 250 * time.Millisecond

// alivePeer reports whether the DHT may query a peer. It cannot dial a client.
func (w *roster) alivePeer(p peer.ID) bool {
	id := p.String()
	w.mu.Lock()
	defer w.mu.Unlock()
	l, o := w.linked[id], w.others[id]
	return !w.m.reads && l != nil && (o == nil || !w.callsBack(o))
}

// members returns the linked peers, from which the DHT fills its routing table. addrsOf has their addresses.
func (w *roster) members() (all []peer.AddrInfo) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id := range w.linked {
		if p, err := peer.Decode(id); err == nil {
			all = append(all, peer.AddrInfo{ID: p})
		}
	}
	return all
}

// addrsOf returns the addresses in a peer's advert.
func (w *roster) addrsOf(p peer.ID) (addrs []ma.Multiaddr) {
	for _, s := range (*linkHandler)(w.m).Addrs(p.String()) {
		if info, err := peer.AddrInfoFromString(s); err == nil {
			addrs = append(addrs, info.Addrs...)
		}
	}
	return addrs
}

// met counts the linked peers. all reports that every known peer is linked, and that gossip has had time to name them.
func (w *roster) met() (linked int, all bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	linked = len(w.linked)
	if linked == 0 || time.Since(w.firstUp) <= gossipSettles {
		return linked, false
	}
	for id, o := range w.others {
		if w.linked[id] == nil && o.advert.Client == nil {
			return linked, false
		}
	}
	return linked, true
}

// dialable is a peer with addresses.
type dialable struct {
	peer  string
	addrs []string
	// until is when dialling the peer is no longer worth it.
	until time.Time
}

// sightedFor is how long a peer that was lost by a rumour is dialled again, once others have had news of it.
const sightedFor = 3 * time.Second

// dialTargets lists those of the peers to which there should be connections, each with the time until which to dial
// it. That time may have passed.
func (w *roster) dialTargets(peers []string, now time.Time) (out []dialable) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, id := range peers {
		o := w.others[id]
		if o == nil {
			continue
		}
		d := dialable{id, o.advert.Addrs, o.learnt.Add(goneFor)}
		switch linked := w.linked[id] != nil; {
		case (linked || o.isHearsay()) && !w.isNeighbour(id):
			continue
		case linked:
			d.until = now.Add(goneFor)
		case o.last.byRumour:
			d.until = o.last.sighted.Add(sightedFor)
		case o.isDead():
			d.until = o.lastNews().Add(goneFor)
		}
		out = append(out, d)
	}
	return out
}

// unconnected lists the peers that are taken to run and can be reached, but have no connection.
func (w *roster) unconnected() (out []dialable) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, o := range w.others {
		runs := w.linked[id] != nil || o.isHearsay()
		if runs && !w.index.connected[id] && (len(o.advert.Addrs) > 0 || w.callsBack(o)) {
			out = append(out, dialable{peer: id, addrs: o.advert.Addrs})
		}
	}
	return out
}

// redialsOften reports whether an unreachable peer is worth a dial twice a second. One that was lost by a rumour is
// not: if all who heard it did that, a large cluster would do little else. Nor is a spare link worth it under strain,
// or when the peer's machine refuses.
func (w *roster) redialsOften(id string) bool {
	isCostly := w.strain() > 1 || w.m.IsGone(id)
	w.mu.Lock()
	defer w.mu.Unlock()
	o := w.others[id]
	return o == nil || (!o.last.byRumour && (!o.last.spare || !isCostly))
}

// maxHost is the length of the longest name that a machine may have.
const maxHost = 255

// name remembers the host names of peers, to show them when the peers no longer answer.
func (w *roster) name(answered []ipc.NodeRow) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range answered {
		if o := w.others[answered[i].PeerID]; o != nil && len(answered[i].Hostname) <= maxHost {
			o.host = answered[i].Hostname
		}
	}
}

// Silent returns rows for the known peers that did not answer, because they are dead or slow.
func (m *Mesh) Silent(answered []ipc.NodeRow) []ipc.NodeRow {
	m.roster.name(answered)
	told := map[string]bool{m.id: true}
	for i := range answered {
		told[answered[i].PeerID] = true
	}
	return slices.DeleteFunc(m.roster.rows(), func(r ipc.NodeRow) bool { return told[r.PeerID] })
}

// rows describes all known peers from their adverts, and from the table of who is there.
func (w *roster) rows() []ipc.NodeRow {
	rows := w.advertised()
	for i := range rows {
		if !rows[i].Alive {
			w.m.describeAbsent(&rows[i])
		}
	}
	slices.SortFunc(rows, func(a, b ipc.NodeRow) int { return strings.Compare(a.PeerID, b.PeerID) })
	return rows
}

// States returns a row with the state of each of the given peers. It answers ipc.QueryPresence.
func (m *Mesh) States(peers []string) (rows []ipc.NodeRow) {
	if m == nil {
		return nil
	}
	for _, id := range peers {
		r := ipc.NodeRow{PeerID: id, Alive: m.IsLinked(id), State: "ALIVE", Presence: msg.Linked.String()}
		if !r.Alive {
			m.describeAbsent(&r)
		}
		rows = append(rows, r)
	}
	return rows
}

// describeAbsent gives the row of a peer without a link its state.
func (m *Mesh) describeAbsent(r *ipc.NodeRow) {
	p := m.cfg.Handler.Presence(r.PeerID)
	if p.Alive() { // the table is about to hear that the link has ended
		p = msg.Presence{HadLink: true}
	}
	r.Presence, r.Proof = p.Describe()
	r.Evidence = p.Reason
	r.AbsentSince = p.Since
	switch {
	case m.isRevoked(r.PeerID):
		r.State = "EXPELLED"
	case !p.Missed(), m.known.get(r.PeerID).Left: // the goodbye may be on its way to the table
		r.State = "LEFT"
	case p.Gone() || p.Suspect:
		r.State = "DEAD"
	default:
		r.State = "UNREACHABLE"
	}
	r.Awaited = p.WaitedFor() && p.HadLink && r.State != "LEFT" && r.State != "EXPELLED"
}

// advertised returns a row for each known peer that offers resources. The caller has to correct the state of those
// without a link.
func (w *roster) advertised() (rows []ipc.NodeRow) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, o := range w.others {
		if len(o.advert.Totals) == 0 { // it offers nothing, and is no node
			continue
		}
		r := rowOf(o.advert)
		r.Hostname, r.Alive, r.State, r.Presence = o.hostName(), w.linked[id] != nil, "ALIVE", msg.Linked.String()
		isRumoured := r.Alive && w.linked[id].isIdle && o.isAccused()
		if o.state == stateSuspected || o.isDead() || isRumoured {
			r.State = "SUSPECTED"
		}
		rows = append(rows, r)
	}
	return rows
}

// rowOf describes a peer from its advert alone.
func rowOf(a *gossip.Advert) ipc.NodeRow {
	r := ipc.NodeRow{
		PeerID: a.Peer, Addrs: a.Addrs, Labels: a.Labels, Platform: a.Platform, Version: a.Version, Tier: a.Tier,
		Pythons: a.Pythons, Transient: a.Transient,
		Total: map[string]float64{}, Free: map[string]float64{},
	}
	for name, q := range a.Totals {
		r.Total[name] = q.Float()
		if name == "memory" {
			r.Total[name] = float64(q)
		}
	}
	return r
}

// DescribeLinks adds to the row of this peer how others reach it and what went
// over its links.
func (m *Mesh) DescribeLinks(r *ipc.NodeRow) {
	r.Presence = msg.Linked.String()
	if m == nil {
		return
	}
	r.Transient = m.roster.ownAdvert().Transient
	reach := m.host.Reachability()
	r.Reach, r.Advice, r.Ways = reach.Reachability, reach.Advice, reach.Ways
	switch {
	case len(r.Addrs) == 0:
		r.Reach = "none"
	case !slices.ContainsFunc(r.Addrs, fromElsewhere):
		r.Reach = "local"
	}
	moved := map[string]ipc.LinkRow{}
	for _, p := range m.Swarm.Stats().Peers {
		moved[p.Peer] = ipc.LinkRow{PeerID: p.Peer, Fetched: p.BytesIn, Served: p.BytesOut, Rate: p.Rate}
	}
	for _, l := range m.Links.Peers() {
		if !l.Up {
			continue
		}
		row := moved[l.Peer]
		row.PeerID, row.Addr, row.Relayed, row.RTT = l.Peer, l.Addr, l.Relayed, l.RTT
		row.Via = relayIn(l.Addr)
		moved[l.Peer] = row
	}
	for _, row := range moved {
		r.Links = append(r.Links, row)
	}
	slices.SortFunc(r.Links, func(a, b ipc.LinkRow) int { return strings.Compare(a.PeerID, b.PeerID) })
	r.Advice = append(r.Advice, m.adviceOnRelays(r.Links)...)
	m.roster.describeIdle(r)
}

// maxLostListed bounds NodeRow.Lost.
const maxLostListed = 16

// describeIdle counts the idle links in this peer's row. If there are any, it names the peers that it has lost
// by its own evidence, the latest first.
func (w *roster) describeIdle(r *ipc.NodeRow) {
	w.mu.Lock()
	defer w.mu.Unlock()
	r.IdleLinks = w.idleLinks()
	if r.IdleLinks == 0 {
		return
	}
	for id := range w.index.died {
		if o := w.others[id]; !o.saidGoodbye() && o.doubt != doubtBelieved && w.linked[id] == nil {
			r.Lost = append(r.Lost, id)
		}
	}
	slices.SortFunc(r.Lost, func(a, b string) int { return w.others[b].died.Compare(w.others[a].died) })
	r.Lost = r.Lost[:min(len(r.Lost), maxLostListed)]
}

// fromElsewhere reports whether an address is not a loopback address.
func fromElsewhere(addr string) bool {
	return !strings.HasPrefix(addr, "/ip4/127.") && !strings.HasPrefix(addr, "/ip6/::1/")
}
