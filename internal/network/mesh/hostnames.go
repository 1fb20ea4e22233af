package mesh

import (
	"strings"
	"unicode"

	"github.com/raygo/raygo/internal/hostnames"
)

// NameHosts adds the name of its machine to each peer's ID in a message for people. m may be nil.
func (m *Mesh) NameHosts(text string) string {
	if !hostnames.HasID(text) {
		return text
	}
	return m.Hosts().Add(text)
}

// Hosts returns the host names of the known peers, or nil if all are on one machine. m may be nil.
func (m *Mesh) Hosts() hostnames.Map {
	if m == nil {
		return nil
	}
	hosts, differ := hostnames.Map{m.id: m.cfg.Advert.Host}, false
	m.roster.mu.Lock()
	defer m.roster.mu.Unlock()
	for id, o := range m.roster.others {
		hosts[id] = o.hostName()
		differ = differ || hosts[id] != "" && hosts[id] != m.cfg.Advert.Host
	}
	if !differ {
		return nil
	}
	return hosts
}

// hostName is the name of the peer's machine, or "". Peers before 0.5.0 tell it only in their answers.
func (o *otherPeer) hostName() string {
	host := o.advert.Host
	if host == "" || len(host) > maxHost || strings.ContainsFunc(host, unicode.IsControl) {
		return o.host
	}
	return host
}
