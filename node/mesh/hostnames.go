package mesh

import (
	"regexp"
	"strings"
	"unicode"
)

// peerID matches the ID of a peer that stands as a word, and so not in an address or a selector. It takes along a host
// that was added before.
var peerID = regexp.MustCompile(`(^|\s)12D3KooW[1-9A-HJ-NP-Za-km-z]{44}('| \(host )?`)

// NameHosts adds the name of its machine to each peer's ID in a message for people. It leaves the message alone if all
// peers are on one machine. m may be nil.
func (m *Mesh) NameHosts(text string) string {
	if m == nil || !strings.Contains(text, "12D3KooW") {
		return text
	}
	hosts, differ := map[string]string{m.id: m.cfg.Advert.Host}, false
	m.roster.mu.Lock()
	for id, o := range m.roster.others {
		hosts[id] = o.hostName()
		differ = differ || hosts[id] != "" && hosts[id] != m.cfg.Advert.Host
	}
	m.roster.mu.Unlock()
	if !differ {
		return text
	}
	return withHosts(text, hosts)
}

// withHosts leaves out an ID before a quote, which ends a command that the user may copy.
func withHosts(text string, hosts map[string]string) string {
	return peerID.ReplaceAllStringFunc(text, func(match string) string {
		if host := hosts[strings.TrimSpace(match)]; host != "" {
			return match + " (host " + host + ")"
		}
		return match
	})
}

// hostName is the name of the peer's machine, or "". Peers before 0.5.0 tell it only in their answers.
func (o *otherPeer) hostName() string {
	host := o.advert.Host
	if host == "" || len(host) > maxHost || strings.ContainsFunc(host, unicode.IsControl) {
		return o.host
	}
	return host
}
