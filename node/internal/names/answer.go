package names

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched"
)

const (
	reservedFor = 30 * time.Second // unless it is released: its peer may die
	maxReserved = 1 << 14          // with more, claims wait
	meetWait    = 3 * time.Second  // a peer that has just started gives its cluster so long to answer
)

// key stands for a name. Two names that share one only wait for each other.
type key uint64

func keyOf(q *wire.NameAsk) key {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q%q%q%t%s", q.User, q.Namespace, q.Name, q.Group, q.ID))
	return key(binary.BigEndian.Uint64(sum[:]))
}

type reservation struct {
	actor raygo.TaskID
	until time.Time
}

// Answer answers another member's question.
func (s *Service) Answer(ctx context.Context, from string, q *wire.NameAsk) (*wire.NameAnswer, error) {
	if s.Mesh.RoleOf(from) != member.RolePeer {
		if q.User != s.Mesh.CallerAt(from).User() || !q.All {
			return nil, raygo.Fail(raygo.CodeNotYours, "a client may ask only about the names of its own user")
		}
	}
	switch {
	case q.All && s.Client:
		return nil, raygo.Fail(raygo.CodeRefused, "a client does not ask for others")
	case q.All:
		q.All = false
		actors, err := s.resolve(ctx, q)
		return &wire.NameAnswer{Actors: actors}, err
	case q.Step == wire.NameHolds:
		s.noteHolds(from, q.Keys)
		return &wire.NameAnswer{}, nil
	}
	return s.answer(q), nil
}

// answer is this peer's own part in a question.
func (s *Service) answer(q *wire.NameAsk) *wire.NameAnswer {
	s.Loop.Lock()
	defer s.Loop.Unlock()
	k, now := keyOf(q), time.Now()
	a := &wire.NameAnswer{}
	if q.Step == wire.NameRelease {
		if s.reserved[k].actor == q.Actor {
			delete(s.reserved, k)
		}
		return a
	}
	s.members.update(now)
	if !s.Client {
		a.Members, _ = s.members.count()
		a.Unsure = s.doubt(now)
	}
	if q.Step == wire.NameList {
		a.Holders = s.members.those(func(p *peer) bool { return len(p.noted) > 0 })
		s.addActors(a, q, s.Loop.Core().NamedActors())
		return a
	}
	a.Holders = s.members.those(func(p *peer) bool { return p.mayHave(k) })
	if q.Group {
		s.addGroups(a, q)
	} else {
		s.addActors(a, q, s.Loop.Core().ActorsNamed(q.Namespace, q.Name))
	}
	if q.Step == wire.NameClaim && len(a.Actors) == 0 {
		a.Reserved = !s.reserve(k, q, now)
	}
	return a
}

// doubt says why this peer cannot know that any name is free, or is empty. The loop is held.
func (s *Service) doubt(now time.Time) string {
	starting := now.Sub(s.started) < meetWait && len(s.members.others) == 0
	if starting && (s.Joins || len(s.Mesh.Absent()) > 0) {
		return fmt.Sprintf("peer %s has not met its cluster yet", s.Self)
	}
	return s.members.doubt()
}

// addActors adds those actors to an answer that the asker may see. The loop is held.
func (s *Service) addActors(a *wire.NameAnswer, q *wire.NameAsk, actors []sched.NamedActor) {
	for i := range actors {
		actor, o := &actors[i], actors[i].Options
		visible := o.Namespace != "" || actor.ID.Job() == q.Actor.Job()
		if !visible || s.userOf(actor.ID, actor.Info) != q.User || !s.isHere(a, actor.ID, actor.Owner) {
			continue
		}
		found := wire.NamedActor{
			Actor: actor.ID, Namespace: o.Namespace, Name: o.Name, Created: actor.Created, Unordered: o.Unordered,
		}
		if q.Step != wire.NameList {
			found.Meta = o.Meta
		}
		a.Actors = append(a.Actors, found)
	}
}

// isHere reports whether this peer owns the job of an actor or a group. If not, the answer says who has to
// be asked, or that nobody can be.
func (s *Service) isHere(a *wire.NameAnswer, id raygo.TaskID, owner string) bool {
	switch {
	case owner == "":
		a.Unsure = fmt.Sprintf("job %s has had it, and the owner of that job is unreachable", id.Job())
	case owner != s.Self && !slices.Contains(a.Holders, owner):
		a.Holders = append(a.Holders, owner)
	}
	return owner == s.Self
}

// userOf returns the user of an actor or a group, given the description of its job. The loop is held.
func (s *Service) userOf(id raygo.TaskID, described []byte) string {
	if j := s.Jobs.Get(id.Job()); j != nil {
		return j.User()
	}
	var info wire.JobInfo
	_ = wire.Decoded(described, &info) // then it is nobody's
	return info.User()
}

// reserve reports whether the name is reserved for the asker's actor. The loop is held.
func (s *Service) reserve(k key, q *wire.NameAsk, now time.Time) bool {
	if len(s.reserved) >= maxReserved {
		maps.DeleteFunc(s.reserved, func(_ key, r reservation) bool { return now.After(r.until) })
	}
	r, taken := s.reserved[k]
	if taken && r.actor != q.Actor && now.Before(r.until) || !taken && len(s.reserved) >= maxReserved {
		return false
	}
	s.reserved[k] = reservation{q.Actor, now.Add(reservedFor)}
	s.members.note(q.Owner, k)
	return true
}

// ownNames returns a question for each name that a job of this peer has. The loop is held.
func (s *Service) ownNames() map[key]*wire.NameAsk {
	own := map[key]*wire.NameAsk{}
	add := func(q *wire.NameAsk) {
		q.Step = wire.NameFind
		own[keyOf(q)] = q
	}
	for _, actor := range s.Loop.Core().NamedActors() {
		if o := actor.Options; o.Namespace != "" && actor.Owner == s.Self {
			add(&wire.NameAsk{User: s.userOf(actor.ID, actor.Info), Namespace: o.Namespace, Name: o.Name})
		}
	}
	for _, g := range s.Loop.Core().NamedGroups() {
		if r := g.Request; r.Namespace != "" && g.Owner == s.Self {
			add(&wire.NameAsk{User: s.userOf(g.ID, g.Info), Namespace: r.Namespace, Name: r.Name, Group: true})
		}
	}
	return own
}

// tellHolds tells peers which names this one has. The loop is held.
func (s *Service) tellHolds(peers ...string) {
	q := &wire.NameAsk{Step: wire.NameHolds}
	for k := range s.ownNames() {
		if len(q.Keys) < maxNoted {
			q.Keys = append(q.Keys, uint64(k))
		}
	}
	if len(q.Keys) > 0 && !s.Client && !s.Loop.Stopped() {
		s.Loop.Go(func() { s.askEach(s.Loop.Context(), peers, q) })
	}
}

// noteHolds takes a peer's word of the names that it has. Asking about one that both have ends the older
// of the two actors.
func (s *Service) noteHolds(from string, keys []uint64) {
	s.Loop.Lock()
	defer s.Loop.Unlock()
	own := s.ownNames()
	var shared []*wire.NameAsk
	for _, k := range keys {
		s.members.note(from, key(k))
		if q := own[key(k)]; q != nil {
			shared = append(shared, q)
		}
	}
	if len(shared) > 0 && !s.Loop.Stopped() {
		s.Loop.Go(func() {
			for _, q := range shared {
				_, _ = s.resolve(s.Loop.Context(), q) // if it fails, the next lookup does the same
			}
		})
	}
}
