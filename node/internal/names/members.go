package names

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// How long a lost peer still counts. A refused connection is most often a process that has ended, but a
// firewall or a tunnel refuses too. A minority never gives up a peer that is only silent.
const (
	refusedWait = 10 * time.Second // for a majority, if its machine refuses connections
	lostWait    = time.Minute      // for a majority if it is silent, and for a minority if its machine refuses
)

// maxNoted bounds the names that are noted of one peer. With more, it may have any.
const maxNoted = 1 << 12

// members are the other peers as far as they count for names. Clients never do.
type members struct {
	self    peer
	others  map[string]*peer
	refuses func(id string) bool
}

type peer struct {
	id     string
	born   uint64    // its incarnation
	lost   time.Time // when its link ended; zero while it has one
	counts bool      // it was in reach of a majority
	noted  map[key]struct{}
}

func (p *peer) mayHave(k key) bool {
	_, noted := p.noted[k]
	return noted || len(p.noted) >= maxNoted
}

func (m *members) linked(id string, incarnation uint64, now time.Time) {
	p := m.others[id]
	switch {
	case p == nil:
		m.others[id] = &peer{id: id, born: incarnation, noted: map[key]struct{}{}}
	case p.born != incarnation: // what it had is over, or in a log
		p.born, p.lost = incarnation, time.Time{}
		clear(p.noted)
	default:
		p.lost = time.Time{}
	}
	m.update(now)
}

func (m *members) unlinked(id string, now time.Time) {
	m.update(now)
	if p := m.others[id]; p != nil {
		p.lost = now
	}
}

// note remembers that a peer has a name, or is about to.
func (m *members) note(id string, k key) {
	if p := m.others[id]; p != nil && len(p.noted) < maxNoted {
		p.noted[k] = struct{}{}
	}
}

// update lets newcomers count, and forgets the peers that have been lost for long enough. Newcomers cannot
// turn a minority into a majority.
func (m *members) update(now time.Time) {
	majority := m.inMajority()
	for id, p := range m.others {
		if p.lost.IsZero() {
			p.counts = p.counts || majority
			continue
		}
		away, refuses := now.Sub(p.lost), m.refuses(id)
		if !p.counts || majority && refuses && away >= refusedWait || (majority || refuses) && away >= lostWait {
			delete(m.others, id)
		}
	}
}

// inMajority reports whether this peer reaches most of those that count. Of two halves, it is the one with
// the peer that has run longest.
func (m *members) inMajority() bool {
	counted, reached := m.count()
	if 2*reached != counted {
		return 2*reached > counted
	}
	oldest := &m.self
	for _, p := range m.others {
		if p.counts && (p.born < oldest.born || p.born == oldest.born && p.id < oldest.id) {
			oldest = p
		}
	}
	return oldest.lost.IsZero()
}

// count includes this peer.
func (m *members) count() (counted, reached int) {
	counted, reached = 1, 1
	for _, p := range m.others {
		if p.counts {
			counted++
			if p.lost.IsZero() {
				reached++
			}
		}
	}
	return counted, reached
}

// those lists the IDs of the other peers of which something is true, in order.
func (m *members) those(is func(*peer) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.others)), func(id string) bool { return !is(m.others[id]) })
}

func (m *members) lost() []string { return m.those(func(p *peer) bool { return !p.lost.IsZero() }) }

// doubt says why this peer cannot know that a name is free, or is empty.
func (m *members) doubt() string {
	if m.inMajority() {
		return ""
	}
	counted, reached := m.count()
	return fmt.Sprintf("peer %s reaches only %d of the cluster's %d peers; if the others are gone for good, "+
		"run 'raygo recover names'", m.self.id, reached, counted)
}
