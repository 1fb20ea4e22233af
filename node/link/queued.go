package link

// Queued is how many bytes wait to be sent to a peer in one class; 0 without a
// link.
func (m *Mesh) Queued(p string, c Class) int {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if r := m.rests[p]; r != nil {
		return r.bytes[c]
	}
	if l := m.live[p]; l != nil {
		return l.outs[c].waiting()
	}
	return 0
}
