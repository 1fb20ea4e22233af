package names

import (
	"context"
	"maps"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched/msg"
)

// A member without msg.FeatureGrace knows no directory. It gives a name when all peers have reserved it, and finds
// one by asking them all. While there is such a member, this peer does the same after the directory has answered.
// This file can go with the support for that release.

const (
	// reservedFor is how long a reservation lasts unless it is released. It must end by itself,
	// because the peer that made it may die.
	reservedFor = 30 * time.Second
	maxReserved = 1 << 14 // With more, claims wait.
)

// older is the state of the protocol for names that the release before the directory speaks.
type older struct {
	// members has the members of that release that are not gone. The value is a client's user, or
	// "" for a peer.
	members map[string]string
	// reserved has the names that this peer has promised to an actor that is being created.
	reserved map[msg.Key]reservation
}

// reservation promises a name to one actor until a time.
type reservation struct {
	actor raygo.TaskID
	until time.Time
}

// LinkUp notes the release of a member. The loop is held.
func (s *Service) LinkUp(up *msg.PeerUp, role member.Role) {
	s.forgetGone()
	switch {
	case up.Features.Has(msg.FeatureGrace):
		delete(s.older.members, up.Peer)
	case role == member.RolePeer:
		s.older.members[up.Peer] = ""
	default:
		s.older.members[up.Peer] = s.Mesh.CallerAt(up.Peer).User()
	}
}

// forgetGone drops the older members that are gone, or that the core no longer knows. The loop is held.
func (s *Service) forgetGone() {
	maps.DeleteFunc(s.older.members, func(id, _ string) bool {
		p := s.Loop.Core().Presence(id)
		return p.Gone() || p.Since.IsZero()
	})
}

// olderMembers lists those that may have names of a user.
func (s *Service) olderMembers(user string) (ids []string) {
	s.Loop.Lock()
	defer s.Loop.Unlock()
	s.forgetGone()
	for id, only := range s.older.members {
		if only == "" || only == user {
			ids = append(ids, id)
		}
	}
	return ids
}

// isOlder reports whether a member runs the release without a directory, or has no link.
func (s *Service) isOlder(id string) bool { return !s.Mesh.FeaturesOf(id).Has(msg.FeatureGrace) }

// reachesOnlyOlder reports whether this is a client of a cluster in which no peer could keep a directory.
func (s *Service) reachesOnlyOlder() bool {
	linked := s.Mesh.Linked()
	return s.Client && len(linked) > 0 && len(slices.DeleteFunc(linked, s.isOlder)) == 0
}

// askOlder finds or claims a name in the way of the older members, if there are any.
func (w *wait) askOlder(q *wire.NameAsk) (*msg.NameHolder, error) {
	if w.Client {
		found, err := w.askThroughPeer(q)
		return holderOf(found), err
	}
	var holder *msg.NameHolder
	err := w.retry(func() string {
		members := w.olderMembers(q.User)
		if len(members) == 0 {
			return ""
		}
		asked := w.everyone(q.User)
		r := w.askEach(w.ctx, asked, q)
		obstacle := w.whyIncomplete(r, slices.Concat(members, asked))
		holder = holderOf(r.actors())
		if q.Step == wire.NameClaim && (holder != nil || obstacle != "") {
			w.askEach(context.WithoutCancel(w.ctx), asked, releaseOf(q))
		}
		if holder != nil {
			return ""
		}
		return obstacle
	})
	return holder, err
}

// askOlderFor runs askOlder on behalf of a client. A client of the older release has not asked the
// directory, so the directory is asked first.
func (s *Service) askOlderFor(ctx context.Context, client string, q *wire.NameAsk) ([]wire.NamedActor, error) {
	w, cancel := s.begin(ctx, raygo.JobID{}, whoHas(keyOf(q)))
	defer cancel()
	var holder *msg.NameHolder
	var err error
	switch {
	case q.Step == wire.NameRelease:
		s.releaseEverywhere(ctx, q)
	case s.isOlder(client):
		holder, err = w.resolve(msg.DirectoryRequest{Op: msg.FindName, Key: keyOf(q)}, q)
	default:
		holder, err = w.askOlder(q)
	}
	if holder == nil {
		return nil, err
	}
	return []wire.NamedActor{{
		Actor: holder.ID, Namespace: q.Namespace, Name: q.Name, Unordered: holder.Unordered, Meta: holder.Meta,
	}}, nil
}

func releaseOf(claim *wire.NameAsk) *wire.NameAsk {
	release := *claim
	release.Step = wire.NameRelease
	return &release
}

// releaseAtOlder ends the reservations of a claim, without blocking. The loop is held.
func (s *Service) releaseAtOlder(claim *wire.NameAsk) {
	if (s.Client || len(s.older.members) > 0) && !s.Loop.Stopped() {
		s.Loop.Go(func() { s.releaseEverywhere(s.Loop.Context(), releaseOf(claim)) })
	}
}

// releaseEverywhere sends the release q to all who may have reserved the name.
func (s *Service) releaseEverywhere(ctx context.Context, q *wire.NameAsk) {
	switch {
	case s.Client:
		w, cancel := s.begin(ctx, raygo.JobID{}, whoHas(keyOf(q)))
		defer cancel()
		_, _ = w.askThroughPeer(q) // The reservations lapse anyway.
	case len(s.olderMembers(q.User)) > 0:
		s.askEach(ctx, s.everyone(q.User), q)
	}
}

// reserve reserves a name for the asker's actor, or renews that. It reports false if another actor has the name
// reserved, or the table is full.
func (o *older) reserve(q *wire.NameAsk) bool {
	now := time.Now()
	if len(o.reserved) >= maxReserved {
		maps.DeleteFunc(o.reserved, func(_ msg.Key, r reservation) bool { return now.After(r.until) })
	}
	r, taken := o.reserved[keyOf(q)]
	if taken && r.actor != q.Actor && now.Before(r.until) || !taken && len(o.reserved) >= maxReserved {
		return false
	}
	o.reserved[keyOf(q)] = reservation{q.Actor, now.Add(reservedFor)}
	return true
}

// release ends a reservation. If it has led to a name in a job of this peer, the directory hears of that. It must
// be called inside a turn.
func (s *Service) release(q *wire.NameAsk, here []wire.NamedActor) {
	if s.older.reserved[keyOf(q)].actor == q.Actor {
		delete(s.older.reserved, keyOf(q))
	}
	if holder := holderOf(here); holder != nil {
		s.Loop.Step(&msg.NameReport{Names: []msg.ReportedName{{Key: keyOf(q), Holder: holder.ID}}})
	}
}
