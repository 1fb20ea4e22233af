package msg

import "time"

// SiteRoundTrip is the round trip from which two peers count as being at different sites.
const SiteRoundTrip = 10 * time.Millisecond

// Sites says for each linked peer whose round trip was measured whether it is at this peer's site. Only the core
// writes it.
type Sites map[string]bool

// IsNear reports whether a peer is known to be at this site.
func (s Sites) IsNear(peer string) bool { return s[peer] }

// IsFar reports whether a peer is known to be at another site.
func (s Sites) IsFar(peer string) bool {
	isNear, isKnown := s[peer]
	return isKnown && !isNear
}

// Note takes a peer's round trip, and reports whether that changes what is known of its site.
func (s Sites) Note(peer string, roundTrip time.Duration) (changed bool) {
	wasNear, wasKnown := s[peer]
	s[peer] = roundTrip < SiteRoundTrip
	return !wasKnown || wasNear != s[peer]
}
