package mesh

import (
	"cmp"
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

// The grace period is one setting of the cluster, because a cut-off script must stop before another peer starts it
// again. Its value is the longest that this peer or a linked one is configured with. If none of them is, it is the
// longest that one has adopted from others, so it outlasts the peer that set it. Clients have no say.

// maxGrace keeps sums of an advertised grace period from overflowing.
const maxGrace = 366 * 24 * time.Hour

// graceVote is the grace period in a peer's advert. isSetting says that the peer has not adopted it from others.
type graceVote struct {
	grace     time.Duration
	isSetting bool
}

// graceVotes counts equal votes together, because a cluster of any size has only a few different ones.
type graceVotes struct {
	// of has each peer's vote, and count how many peers have cast each.
	of    map[string]graceVote
	count map[graceVote]int
}

func newGraceVotes() graceVotes {
	return graceVotes{of: map[string]graceVote{}, count: map[graceVote]int{}}
}

// cast records the vote of a peer that has none.
func (g graceVotes) cast(id string, vote graceVote) {
	g.of[id] = vote
	g.count[vote]++
}

// withdraw removes a peer's vote, if it has one.
func (g graceVotes) withdraw(id string) {
	vote, voted := g.of[id]
	if !voted {
		return
	}
	delete(g.of, id)
	g.count[vote]--
	if g.count[vote] == 0 {
		delete(g.count, vote)
	}
}

// agreeOnGrace adopts the cluster's grace period if that has changed.
func (m *Mesh) agreeOnGrace() {
	grace, changed := m.roster.chooseGrace()
	if !changed {
		return
	}
	m.log.Info("adopted the cluster's grace period", "grace", cmp.Or(grace, msg.DefaultGrace))
	m.cfg.Handler.GraceChanged(grace)
	if text := m.graceOverruled(); text != "" {
		m.log.Warn("this peer disagrees with its cluster", "why", text)
	}
	if !m.cfg.Client {
		m.Advertise(false)
	}
}

// chooseGrace computes the cluster's grace period from the adverts of the linked peers, and stores it. Zero stands for
// the default. A client without a link to a peer keeps the value that it has.
func (w *roster) chooseGrace() (grace time.Duration, changed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var set, adopted time.Duration
	if !w.m.cfg.Client {
		set, adopted = w.m.cfg.Grace, w.grace
	}
	heard := !w.m.cfg.Client
	for vote := range w.index.votes.count {
		heard, adopted = true, max(adopted, vote.grace)
		if vote.isSetting {
			set = max(set, vote.grace)
		}
	}
	grace = min(cmp.Or(set, adopted), maxGrace)
	if !heard || grace == w.grace {
		return w.grace, false
	}
	w.grace = grace
	return grace, true
}

// graceOverruled says that this peer's setting is not the cluster's, or returns "".
func (m *Mesh) graceOverruled() string {
	m.roster.mu.Lock()
	defer m.roster.mu.Unlock()
	grace := cmp.Or(m.roster.grace, msg.DefaultGrace)
	if m.cfg.Grace == 0 || m.cfg.Grace == grace {
		return ""
	}
	return fmt.Sprintf("its --grace-period is %s, but the cluster's is %s, which takes precedence: set the same "+
		"value on all peers, or set it on only one", m.cfg.Grace, grace)
}
