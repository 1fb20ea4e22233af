package member

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"
)

// A deny list names tokens in the form of peer IDs that no key has. So releases that know no tokens
// still keep such entries and pass them on.
const (
	revokedToken   = "token "   // nobody joins by it any more
	revokedMembers = "members " // those who did are revoked
)

// maxRivals bounds the deny lists that count besides the one in force.
const maxRivals = 8

func tokenEntry(kind, id string) peer.ID {
	return peer.ID(must(multihash.Encode([]byte(kind+id), multihash.IDENTITY)))
}

// Token returns the ID of the token that an entry names in place of a peer, or "". With members, all
// who joined by it are revoked.
func (d Denied) Token() (id string, members bool) {
	h, err := multihash.Decode([]byte(d.Peer))
	if err != nil || h.Code != multihash.IDENTITY {
		return "", false
	}
	for _, kind := range []string{revokedToken, revokedMembers} {
		if id, ok := strings.CutPrefix(string(h.Digest), kind); ok && IsTokenID(id) {
			return id, kind == revokedMembers
		}
	}
	return "", false
}

// recent returns d without the entries that are old enough to drop.
func (d DenyList) recent(now time.Time) DenyList {
	d.Peers = slices.DeleteFunc(slices.Clone(d.Peers), func(e Denied) bool { return now.Sub(e.Since) >= deniedFor })
	return d
}

// denies reports whether any list names an entry; mu is held.
func (m *Membership) denies(p peer.ID) bool {
	return m.denied.Has(p) || slices.ContainsFunc(m.rivals, func(d DenyList) bool { return d.Has(p) })
}

// revocation returns why a certificate is revoked, or nil; mu is held.
func (m *Membership) revocation(c Certificate) error {
	switch {
	case m.denies(c.Peer):
		return ErrDenied
	case c.Token != "" && m.denies(tokenEntry(revokedMembers, c.Token)):
		return fmt.Errorf("%w, with all who joined by token %s", ErrDenied, c.Token)
	case c.provisional() && m.denies(tokenEntry(revokedToken, c.Token)):
		return ErrTokenRevoked
	case c.delegated():
		return m.revocation(*c.Basis)
	}
	return nil
}

// revoked is revocation for callers that do not hold mu.
func (m *Membership) revoked(c Certificate) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.revocation(c)
}

// addRival makes a verified list count besides the one in force, if it names anybody else. Two lists
// that were signed apart stay so until a holder of the key merges them, and neither may lose an
// revocation meanwhile. It reports whether the list was added; mu is held.
func (m *Membership) addRival(list DenyList) bool {
	now := m.now()
	m.rivals = slices.DeleteFunc(m.rivals, func(d DenyList) bool { return m.denied.covers(d.recent(now)) })
	adds := slices.ContainsFunc(list.recent(now).Peers, func(e Denied) bool { return !m.denies(e.Peer) })
	if adds {
		m.rivals = slices.DeleteFunc(m.rivals, list.covers)
	}
	adds = adds && len(m.rivals) < maxRivals
	if adds {
		m.rivals = append(m.rivals, list)
	}
	for p, s := range m.known {
		if m.revocation(s.cert) == nil {
			continue
		}
		delete(m.known, p)
		if len(m.ousted) < MaxMembers {
			m.ousted[p] = now
		}
	}
	return adds
}

// keepRival is addRival for callers that do not hold mu.
func (m *Membership) keepRival(list DenyList) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.addRival(list)
}

// encodedRivals returns the encodings of the lists that count besides the one in force.
func (m *Membership) encodedRivals() (all [][]byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, d := range m.rivals {
		all = append(all, d.Bytes())
	}
	return all
}

// AllDenied returns the entries of all deny lists, each once.
func (m *Membership) AllDenied() []Denied {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := slices.Clone(m.denied.Peers)
	for _, d := range m.rivals {
		all = append(all, d.Peers...)
	}
	slices.SortFunc(all, func(x, y Denied) int { return compareIDs(x.Peer, y.Peer) })
	return slices.CompactFunc(all, func(x, y Denied) bool { return x.Peer == y.Peer })
}
