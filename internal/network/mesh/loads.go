package mesh

import (
	"maps"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/internal/msg"
)

// SetLoad has gossip spread which resources are free here, how many tasks wait, and what each user holds.
func (m *Mesh) SetLoad(free map[string]float64, queued int, held msg.Holdings) {
	load := gossip.NewSelfLoad(free, queued)
	load.Held = held
	m.roster.tell(load)
}

// noteLoads keeps the latest load of each known peer for NewLoads.
func (w *roster) noteLoads(loads []gossip.Load) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range loads {
		if id := loads[i].Peer; w.others[id] != nil {
			w.newLoads[id] = &loads[i]
			w.noteHoldings(id, loads[i].Held)
		}
	}
}

// noteHoldings keeps what users hold of a peer for NewHoldings, if that has changed. w.mu is held.
func (w *roster) noteHoldings(id string, held msg.Holdings) {
	if maps.Equal(w.holdings[id], held) {
		return
	}
	w.newHoldings[id] = held
	if len(held) == 0 {
		delete(w.holdings, id)
	} else {
		w.holdings[id] = held
	}
}

// NewHoldings returns the holdings that have changed since the last call, or nil.
func (m *Mesh) NewHoldings() *msg.PeerHoldings {
	w := m.roster
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.newHoldings) == 0 {
		return nil
	}
	e := &msg.PeerHoldings{ByPeer: w.newHoldings}
	w.newHoldings = map[string]msg.Holdings{}
	return e
}

// NewLoads returns the loads that gossip has brought since the last call. It is nil if there are
// none, or the cluster is so small that the core asks every peer anyway.
func (m *Mesh) NewLoads() *msg.PeerLoads {
	w := m.roster
	w.mu.Lock()
	defer w.mu.Unlock()
	if !m.fullMesh().ForMessages().IsLarge(len(w.linked)) {
		return nil
	}
	var list []msg.PeerLoad
	for id, load := range w.newLoads {
		list = append(list, msg.PeerLoad{Peer: id, Free: load.Resources()})
	}
	clear(w.newLoads)
	if list == nil {
		return nil
	}
	return &msg.PeerLoads{List: list}
}
