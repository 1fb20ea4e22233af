package mesh

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/beat"
)

// The search for lost peers. Its cost does not depend on how many there are.
const (
	searchEvery = 20 * time.Second
	searchOther = 24 // dialled in each round besides the likeliest, in turns
	// searchRumoured is how many of the peers that gossip can bring back are dialled in a round.
	searchRumoured = 2
)

// search dials the known peers that have no link, for as long as they are known. It is what heals a
// cluster after an outage of any length. One link across a former partition is enough: gossip then
// names everybody behind it. So of the peers whose links can begin again without a dial, it tries only a few.
func (m *Mesh) search(ctx context.Context) error {
	var dials sync.WaitGroup
	defer dials.Wait()
	var turns []string
	wasAlone := false
	for beat.Sleep(ctx, searchEvery*3/4+rand.N(searchEvery/2)) {
		m.tidy(time.Now())
		why := m.alone()
		if why != "" && !wasAlone {
			m.log.Warn("this peer has no link to its cluster", "why", why)
		}
		wasAlone = why != ""
		if !m.roster.hasTurn() {
			continue
		}
		var round []string
		round, turns = m.searchRound(turns)
		for _, id := range thinned(round, m.roster.strain()) {
			dials.Go(func() { m.seek(ctx, id) })
		}
	}
	return nil
}

// tidy does what is due in each round of the search, apart from its dials. It looks only at absent peers.
func (m *Mesh) tidy(now time.Time) {
	m.known.confirmLinks(now)
	m.known.forget(now)
	m.forgetRevoked()
	m.roster.forgetOld(now)
	m.enterUnmet(now)
	m.askSoon()
	m.visitKeyHolder(now)
}

// forgetRevoked removes the revoked peers without a link from the remembered ones.
func (m *Mesh) forgetRevoked() {
	for _, id := range m.unlinked(func(p *knownPeer) bool { return m.isRevoked(p.Peer) }) {
		m.known.remove(id)
	}
}

// searchRound picks whom to dial in one round. turns and later are as for nextRound.
func (m *Mesh) searchRound(turns []string) (round, later []string) {
	rumoured, lost := m.roster.splitRumoured(m.unlinked(func(p *knownPeer) bool { return !p.ByProvider }))
	rand.Shuffle(len(rumoured), func(i, j int) { rumoured[i], rumoured[j] = rumoured[j], rumoured[i] })
	round, later = nextRound(lost, turns)
	return slices.Concat(round, rumoured[:min(len(rumoured), searchRumoured)]), later
}

// nextRound picks whom to dial among the lost peers, which are ranked. turns are those whose turn has
// not come yet. Their order is random, so that the peers of a cluster share the work.
func nextRound(lost, turns []string) (round, later []string) {
	if len(lost) <= likeliest+searchOther {
		return lost, nil
	}
	if len(turns) == 0 {
		turns = slices.Clone(lost[likeliest:])
		rand.Shuffle(len(turns), func(i, j int) { turns[i], turns[j] = turns[j], turns[i] })
	}
	n := min(len(turns), searchOther)
	return slices.Concat(lost[:likeliest], turns[:n]), turns[n:]
}

// thinned picks the few of a round that are dialled under strain.
func thinned(round []string, strain int) []string {
	if strain == 1 || len(round) == 0 {
		return round
	}
	rand.Shuffle(len(round), func(i, j int) { round[i], round[j] = round[j], round[i] })
	return round[:max(len(round)/(strain*strain), 1)]
}

// seek dials a lost peer once.
func (m *Mesh) seek(ctx context.Context, id string) {
	addrs := m.known.get(id).Addrs
	if len(addrs) == 0 {
		return
	}
	if err := m.Links.Connect(ctx, addrs...); err != nil && ctx.Err() == nil {
		m.seekErr.Store(&err)
		m.log.Debug("a lost peer is still unreachable", "peer", id, "err", err)
	}
}

// Absent lists the remembered peers that have no link and are not gone for good, the likeliest to run first.
// Clients are not among them, because they have no address. It does not call the Handler.
func (m *Mesh) Absent() []string {
	if m == nil {
		return nil
	}
	return m.unlinked(func(p *knownPeer) bool { return p.ForGood.IsZero() })
}

// unlinked lists those of the remembered peers without a link that are wanted, the likeliest to run first.
func (m *Mesh) unlinked(wanted func(*knownPeer) bool) (ids []string) {
	for _, p := range m.known.rankedAway(time.Now()) {
		if wanted(&p) {
			ids = append(ids, p.Peer)
		}
	}
	return ids
}

// IsGone reports whether a remembered peer has said goodbye, or its machine refuses connections or has ended.
func (m *Mesh) IsGone(peer string) bool { return m.known.get(peer).Gone }
