package history

import (
	"strings"
)

// An attempt is left to its keeper while that is linked. But a restarted peer has forgotten its attempts, so this one
// must report them again. The book marks them by adding this suffix to the peer's name, which then matches no linked
// peer.
const earlierRun = "~"

// PeerID turns the book's name of a peer into its ID. They differ if the peer has restarted since.
func PeerID(name string) string { return strings.TrimSuffix(name, earlierRun) }

// PeerUp notes the incarnation of a peer that has connected.
func (b *Book) PeerUp(peer string, run uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.runsAs(peer, run)
}

// runsAs is PeerUp with the book held.
func (b *Book) runsAs(peer string, run uint64) {
	last, known := b.runs[peer]
	if !known && len(b.runs) >= maxPeerNames {
		return
	}
	b.runs[peer] = run
	if known && last != run {
		b.markEarlierRun(peer)
	}
}

// markEarlierRun marks all attempts of a peer as those of an earlier run. The book is locked.
func (b *Book) markEarlierRun(peer string) {
	name := b.peers[peer]
	if name == nil {
		return
	}
	delete(b.peers, peer)
	gone, h := b.peerName(peer+earlierRun), &b.attempts
	mark := func(r *Attempt) {
		if r.At() == peer {
			r.Peer = gone
		}
		if r.Keeper != nil && *r.Keeper == peer {
			r.Keeper = gone
		}
	}
	b.olderAttempts.each(mark)
	for i := h.dropped(); i < h.ever; i++ {
		mark(h.at(i))
	}
	clear(h.digests)
	b.tallies.rename(peer, *gone)
}

// rename moves a peer's tallies to another name.
func (ts *tallies) rename(peer, name string) {
	var renamed []*Tally
	names := func(t *Tally) bool { return t.Peer == peer || t.Keeper == peer }
	for _, list := range []*[]*Tally{&ts.old, &ts.rests, &ts.merged} {
		renamed = append(renamed, ts.remove(list, names)...)
	}
	for k, t := range ts.all { // those in no list
		if names(t) {
			delete(ts.all, k)
			renamed = append(renamed, t)
		}
	}
	for _, t := range renamed {
		if t.Peer == peer {
			t.Peer = name
		}
		if t.Keeper == peer {
			t.Keeper = name
		}
		if have := ts.all[t.tallyKey]; have != nil {
			have.take(t)
			t.isGone = true
		} else {
			ts.add(t)
		}
	}
}
