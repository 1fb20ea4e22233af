package mesh

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/node/wire"
)

// A member is lost if this peer remembers it, has no link to it, and knows of no goodbye. It may run jobs
// behind a partition, or have their history on its disk, so an answer without it is not whole.

// lostWait bounds the question to another peer about lost members.
const lostWait = 2 * time.Second

// lost returns the lost members with their last incarnations.
func (m *Mesh) lost() map[string]uint64 {
	_, lost := m.known.incarnations()
	maps.DeleteFunc(lost, func(id string, _ uint64) bool { return m.IsLinked(id) || m.isExpelled(id) })
	return lost
}

// Lost lists the lost members. A client is away too often to know who has left, so it takes the word of one
// of the peers in responsive.
func (m *Mesh) Lost(ctx context.Context, responsive []string) []string {
	if m == nil {
		return nil
	}
	if m.cfg.Client {
		if a := m.askOfLost(ctx, responsive, nil); a != nil {
			return slices.DeleteFunc(a.Lost, m.IsLinked)
		}
		if len(m.Linked()) > 0 {
			return nil
		}
	}
	return slices.Sorted(maps.Keys(m.lost()))
}

// askWhoLeft learns of the goodbyes that this peer has missed, as it does while it is off.
func (m *Mesh) askWhoLeft(ctx context.Context) {
	lost := m.lost()
	if len(lost) == 0 {
		return
	}
	if a := m.askOfLost(ctx, m.Linked(), lost); a != nil {
		for _, id := range a.Left {
			m.known.left(id, lost[id])
		}
	}
}

// askOfLost asks one of the members, by chance. It returns nil if that gives no answer.
func (m *Mesh) askOfLost(ctx context.Context, members []string, lost map[string]uint64) *wire.LostAnswer {
	members = slices.DeleteFunc(slices.Clone(members), func(id string) bool {
		return m.RoleOf(id) != member.RolePeer || !m.known.Has(id) // a bridge has no address
	})
	if len(members) == 0 || m.reads {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lostWait)
	defer cancel()
	asked, a := members[rand.N(len(members))], new(wire.LostAnswer)
	if err := m.Ask(ctx, asked, wire.OpLost, &wire.LostAsk{Peers: lost}, a); err != nil {
		m.log.Debug("ask who has left", "peer", asked, "err", err)
		return nil
	}
	return a
}

// AnswerLost answers another member's question about lost members.
func (m *Mesh) AnswerLost(q *wire.LostAsk) *wire.LostAnswer {
	a := &wire.LostAnswer{Lost: slices.Sorted(maps.Keys(m.lost()))}
	left, _ := m.known.incarnations()
	for id, last := range left {
		if theirs, asked := q.Peers[id]; asked && theirs <= last {
			a.Left = append(a.Left, id)
		}
	}
	return a
}

// GiveUp counts the lost members as if they had left, and lists them. They are still dialled, and count
// again once they have had a link.
func (m *Mesh) GiveUp() ([]string, error) {
	if m == nil {
		return nil, nil
	}
	lost := m.lost()
	for id, incarnation := range lost {
		m.known.left(id, incarnation)
	}
	return slices.Sorted(maps.Keys(lost)), m.known.save()
}

func (m *Mesh) isExpelled(id string) bool {
	p, err := peer.Decode(id)
	return err == nil && m.membership.Expelled(p)
}

// forgetOld is forgetDead for a cluster in which nothing happens.
func (w *roster) forgetOld(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.forgetDead(now)
}
