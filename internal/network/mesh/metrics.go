package mesh

import (
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/scrape"
)

// metrics reports the states of other peers and the transfers with them.
func (m *Mesh) metrics(s scrape.Sink) {
	states := map[string]int{}
	for _, r := range m.roster.rows() {
		states[r.State]++
	}
	for _, state := range []string{"ALIVE", "SUSPECTED", "UNREACHABLE", "DEAD", "LEFT", "EXPELLED"} {
		s.Gauge("peers", "Other peers of the cluster, by state.", float64(states[state]), "state", state)
	}
	table := map[string]int{}
	for _, p := range m.cfg.Handler.Presences() {
		state, _ := p.Describe()
		table[state]++
	}
	for state := msg.Unreachable; state <= msg.DeclaredDead; state++ {
		s.Gauge("presence", "Known peers and clients, by presence state.",
			float64(table[state.String()]), "state", state.String())
	}
	t := m.Swarm.Stats().Totals
	const moved = "Bytes of objects and programs between peers."
	s.Counter("object_transfer_bytes_total", moved, float64(t.BytesIn), "direction", "in")
	s.Counter("object_transfer_bytes_total", moved, float64(t.BytesOut), "direction", "out")
	s.Counter("object_checked_bytes_total", "Bytes received that were compared with a digest.",
		float64(t.BytesChecked))
	s.Counter("object_connections_total", "Dedicated connections opened for object transfers.",
		float64(m.lanes.Load()))
	const fetched = "Objects and programs fetched from other peers, by outcome."
	s.Counter("fetches_total", fetched, float64(t.Fetched), "outcome", "ok")
	s.Counter("fetches_total", fetched, float64(t.Failed), "outcome", "failed")
	relayed := m.host.RelayLoad()
	s.Counter("relayed_bytes_total", "Bytes that this peer has relayed between other members.", float64(relayed.Bytes))
	s.Gauge("relayed_connections", "Connections between other members that go through this peer.",
		float64(relayed.Connections))
	s.Counter("relay_refusals_total", "Connections that this peer did not relay because it was at its limit.",
		float64(relayed.Refused))
	s.Gauge("relay_window_bytes", "Buffer space that this relay has granted to fast connections, of at most 256 MiB.",
		float64(relayed.Windows))
	s.Counter("rumours_total", "Reports from other peers that a peer is dead.", float64(m.roster.rumours.Load()))
	s.Gauge("strain",
		"Factor, from 1 to 8, by which this peer slows gossip and failure detection because it is overloaded.",
		float64(m.roster.strain()))
	s.Counter("surveys_total", "Queries that this peer broadcast along a tree of peers.",
		float64(m.asks.surveys.Load()))
	s.Counter("survey_bypasses_total", "Unreachable peers that a broadcast query bypassed.",
		float64(m.asks.bypasses.Load()))
	s.Counter("peers_refused_dead_total", "Peers declared dead early because their port refused connections.",
		float64(m.roster.dead.Load()))
}

// Moved returns the bytes of objects and programs ever received and sent.
func (m *Mesh) Moved() (in, out int64) {
	if m == nil {
		return 0, 0
	}
	t := m.Swarm.Stats().Totals
	return t.BytesIn, t.BytesOut
}
