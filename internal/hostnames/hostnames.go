// Package hostnames adds host names to the peer IDs in human-readable text.
package hostnames

import (
	"regexp"
	"strings"
)

// Map has the host names of peers, by their IDs.
type Map map[string]string

// peerID matches a peer ID that stands as a word, and so not in an address or a selector. It includes
// what follows if the ID must stay as it is: a quote that ends a command, the gap after a cell of a
// table, or a host that was added before.
var peerID = regexp.MustCompile(`(^|\s)12D3KooW[1-9A-HJ-NP-Za-km-z]{44}('|  | \(host )?`)

// HasID reports cheaply whether Add could change a text.
func HasID(text string) bool { return strings.Contains(text, "12D3KooW") }

// Add puts "(host NAME)" after each peer ID in a text.
func (m Map) Add(text string) string {
	if len(m) == 0 {
		return text
	}
	return peerID.ReplaceAllStringFunc(text, func(match string) string {
		return match + m.Suffix(strings.TrimLeft(match, " \t\r\n"))
	})
}

// Suffix returns " (host NAME)" for a peer, or "" if its host is not known.
func (m Map) Suffix(peer string) string {
	if host := m[peer]; host != "" {
		return " (host " + host + ")"
	}
	return ""
}
