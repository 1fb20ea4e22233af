package mesh

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/wire"
)

// A cloud provider or a person declares to one peer that a member is gone for good. Such a declaration is called a
// death notice (wire.DeathNotice). That peer tells all that it is connected to, and in a large cluster they do the
// same. Whoever was away, or joins later, asks another peer about the members that it lacks, and so learns of death
// notices and of goodbyes. Only peers and holders of the cluster's key are believed, and never about a member that is
// linked here. That is why a death notice is not broadcast: only a handshake proves a role.

const (
	lostWait = 2 * time.Second // for another peer's answer
	askPause = time.Second     // between two questions
	// lingering is how long the link of a dead peer can last. If a peer was seen more than that
	// after a person declared it gone, the person was wrong.
	lingering = 15 * time.Second
)

// Declare records that these members are gone for good, and tells the cluster. byProvider says that a cloud provider
// declares it, not a person. It returns the members for which the declaration holds. It does not hold for one that has
// a link, and is withdrawn for one that gets a link later.
func (m *Mesh) Declare(ctx context.Context, members []string, byProvider bool) (gone []string, err error) {
	if m == nil {
		return nil, nil
	}
	for some := range slices.Chunk(members, maxKnown) {
		news := &wire.LostAsk{Gone: map[string]wire.DeathNotice{}}
		for _, id := range some {
			notice := wire.DeathNotice{Provider: byProvider, Incarnation: m.known.get(id).Incarnation}
			if m.takeNotice(id, notice) {
				gone, news.Gone[id] = append(gone, id), notice
			}
		}
		if len(news.Gone) > 0 {
			m.tellAll(ctx, wire.OpLost, news, lostWait)
		}
	}
	return gone, m.known.save()
}

// tellAll sends news to all connected members, and waits a while for them to confirm it.
func (m *Mesh) tellAll(ctx context.Context, op wire.Op, news any, wait time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	var told sync.WaitGroup
	for _, id := range m.Connected() {
		told.Go(func() { _ = m.Ask(ctx, id, op, news, &struct{}{}) }) // one that misses it asks later
	}
	told.Wait()
}

// takeNotice passes on to the core's table that a member was declared gone for good. If the table
// accepts that, takeNotice remembers it and reports true. It ignores a statement about a linked
// member, or about one that has run since.
func (m *Mesh) takeNotice(id string, notice wire.DeathNotice) (holds bool) {
	_, err := peer.Decode(id)
	if err != nil || id == m.id || m.IsLinked(id) {
		return false
	}
	known, declared := m.known.get(id), time.Now().Add(-max(notice.Age, 0))
	ranAgain := notice.Incarnation != 0 && notice.Incarnation < known.Incarnation
	if ranAgain || !notice.Provider && known.Seen.After(declared.Add(lingering)) {
		return false
	}
	death := goneByNotice(id, notice)
	m.cfg.Handler.PeerDead(death)
	if m.cfg.Handler.Presence(id).MayReturn() {
		return false
	}
	m.known.goneForGood(id, notice.Provider, declared)
	if m.IsLinked(id) { // the link came meanwhile, and found nothing to withdraw
		m.known.returned(id)
		return false
	}
	m.log.Info("a peer is permanently lost", "peer", id, "why", death.Reason)
	return true
}

// goneByNotice returns the event that tells the core's table of a declaration.
func goneByNotice(id string, notice wire.DeathNotice) *msg.PeerDead {
	death := &msg.PeerDead{
		Peer: id, Incarnation: notice.Incarnation, Notice: msg.ProofPerson, Reason: "raygo recover declared it " +
			"permanently lost",
	}
	if notice.Provider {
		death.Notice, death.Reason = msg.ProofProvider, "its machine has ended"
	}
	return death
}

// notice returns the declaration that the peer is gone for good, to pass it on. ForGood must be set.
func (p *knownPeer) notice() wire.DeathNotice {
	return wire.DeathNotice{Provider: p.ByProvider, Incarnation: p.Incarnation, Age: time.Since(p.ForGood)}
}

// askSoon has this peer ask what became of the members that it lacks.
func (m *Mesh) askSoon() {
	select {
	case m.askDue <- struct{}{}:
	default:
	}
}

// keepAsking serves askSoon until ctx ends.
func (m *Mesh) keepAsking(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-m.askDue:
			m.askWhoLeft(ctx)
			beat.Sleep(ctx, askPause)
		}
	}
}

// askWhoLeft asks another peer about the absent members. That is how this peer learns of the
// goodbyes and declarations that it missed while it was off.
func (m *Mesh) askWhoLeft(ctx context.Context) {
	absent := map[string]uint64{}
	for _, id := range m.MayReturn() {
		absent[id] = m.known.get(id).Incarnation
	}
	if len(absent) == 0 {
		return
	}
	a := m.askOfLost(ctx, m.Connected(), &wire.LostAsk{Peers: absent})
	if a == nil {
		return
	}
	for _, id := range a.Left {
		incarnation, asked := absent[id]
		notice, isGone := a.Gone[id]
		known := m.known.get(id)
		switch {
		case !asked || m.IsLinked(id):
		case isGone:
			m.takeNotice(id, notice)
		case incarnation != 0 && known.Incarnation == incarnation && !known.Left:
			m.known.left(id, incarnation)
			known.Left = true
			m.cfg.Handler.PeerDead(known.evidence())
		}
	}
}

// askOfLost asks a random peer among the members. It returns nil if there is no answer.
func (m *Mesh) askOfLost(ctx context.Context, members []string, q *wire.LostAsk) *wire.LostAnswer {
	members = slices.DeleteFunc(slices.Clone(members), func(id string) bool {
		return m.RoleOf(id) != member.RolePeer || !m.known.Has(id) // a bridge has no address
	})
	if len(members) == 0 || m.reads {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lostWait)
	defer cancel()
	asked, a := members[rand.N(len(members))], new(wire.LostAnswer)
	if err := m.Ask(ctx, asked, wire.OpLost, q, a); err != nil {
		m.log.Debug("ask who has left", "peer", asked, "err", err)
		return nil
	}
	return a
}

// passOn records declarations that another member sent. In a large cluster, where the sender is not connected to
// everybody, it forwards the new ones to the connected members. A client may take the cluster for large sooner.
func (m *Mesh) passOn(from string, notices map[string]wire.DeathNotice) {
	news := &wire.LostAsk{Gone: map[string]wire.DeathNotice{}}
	for id, notice := range notices {
		before := m.known.get(id).ForGood
		if m.takeNotice(id, notice) && before.IsZero() && m.known.Has(id) {
			news.Gone[id] = notice
		}
	}
	fromClient := m.roster.clientAdvert(from) != nil
	m.roster.mu.Lock()
	large := m.roster.isLarge() || (fromClient && m.fullMesh().ForMessages().IsLarge(len(m.roster.others)-1))
	m.roster.mu.Unlock()
	if large && len(news.Gone) > 0 && !m.cfg.Client {
		m.work.Go(func() { m.tellAll(m.ctx, wire.OpLost, news, lostWait) })
	}
}

// AnswerLost takes another member's news of absent members, and answers its question about them.
func (m *Mesh) AnswerLost(from string, q *wire.LostAsk) (*wire.LostAnswer, error) {
	caller := m.CallerAt(from)
	entitled := caller.HasKey || caller.Identity != "" && m.RoleOf(from) == member.RolePeer
	if len(q.Gone) > maxKnown || len(q.Gone) > 0 && !entitled {
		return nil, model.Fail(model.CodeRefused,
			"only a peer or a holder of the cluster's key may declare members permanently lost, %d at a time", maxKnown)
	}
	m.passOn(from, q.Gone)
	a := &wire.LostAnswer{Lost: m.lost(), Gone: map[string]wire.DeathNotice{}}
	for id, theirs := range q.Peers {
		p := m.known.get(id)
		if !p.Left || p.Incarnation < theirs {
			continue
		}
		a.Left = append(a.Left, id)
		if !p.ForGood.IsZero() {
			a.Gone[id] = p.notice()
		}
	}
	return a, nil
}
