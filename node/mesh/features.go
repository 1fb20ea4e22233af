package mesh

import "github.com/raygo/raygo/sched/msg"

// FeaturesOf returns the features that both this peer and a linked one have. Without a link there
// are none.
func (m *Mesh) FeaturesOf(peer string) msg.Features {
	m.roster.mu.Lock()
	defer m.roster.mu.Unlock()
	if l := m.roster.linked[peer]; l != nil {
		return l.features
	}
	return 0
}
