package names

import (
	"context"
	"fmt"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/sched"
)

// Answer answers another member's question about names. With q.All, this peer asks the cluster on its behalf.
func (s *Service) Answer(ctx context.Context, from string, q *wire.NameAsk) (*wire.NameAnswer, error) {
	if s.isClient(from) {
		q.FormerUser = ""
	}
	switch {
	case s.isClient(from) && (q.User != s.Mesh.CallerAt(from).User() || !q.All && q.Step != wire.NameFind):
		return nil, model.Fail(model.CodeNotYours, "a client may ask only about the names of its own user")
	case !q.All:
		return s.answer(q), nil
	case s.Client:
		return nil, model.Fail(model.CodeRefused, "a client does not ask for others")
	}
	q.All = false
	var found []wire.NamedActor
	var err error
	switch {
	case q.Step == wire.NameEnd:
		err = s.end(ctx, q.Actor, model.Request{Op: q.Op}, q.User)
	case q.Step == wire.NameList:
		found, err = s.list(ctx, model.JobID{}, q)
	case !q.ID.IsZero():
		found, _, err = s.groupWithID(ctx, model.JobID{}, q, "")
	}
	return &wire.NameAnswer{Actors: found}, err
}

// KnowsNothing reports whether another peer's question changes nothing here, and has an empty answer.
func (s *Service) KnowsNothing(from string, q *wire.NameAsk) bool {
	if s.isClient(from) || q.All || q.Step != wire.NameFind && q.Step != wire.NameList {
		return false
	}
	a := s.answer(q)
	return len(a.Actors) == 0 && len(a.Holders) == 0 && a.Unsure == "" && !a.Owns
}

// answer returns this peer's own answer to a survey.
func (s *Service) answer(q *wire.NameAsk) (a *wire.NameAnswer) {
	s.Loop.Turn(func() { a = s.findLocal(q) })
	return a
}

// findLocal finds what a question is about in the jobs that this peer owns or has a copy of. The loop is held.
func (s *Service) findLocal(q *wire.NameAsk) *wire.NameAnswer {
	a, core := &wire.NameAnswer{}, s.Loop.Core()
	switch {
	case q.Step == wire.NameList:
		s.addActors(a, q, core.NamedActors())
	case !q.ID.IsZero():
		a.Owns = core.Decides(q.ID.Job())
		s.addGroups(a, q, core.GroupsWithID(q.ID))
	case q.Group:
		s.addGroups(a, q, core.GroupsNamed(q.Namespace, q.Name))
	default:
		s.addActors(a, q, core.ActorsNamed(q.Namespace, q.Name))
	}
	return a
}

// addActors adds those actors to an answer that the asker may see. The loop is held.
func (s *Service) addActors(a *wire.NameAnswer, q *wire.NameAsk, actors []sched.NamedActor) {
	for i := range actors {
		actor, o := &actors[i], actors[i].Options
		visible := o.Namespace != "" || actor.ID.Job() == q.Actor.Job()
		if !visible || !q.IsAbout(s.userOf(actor.ID, actor.Info)) || !s.isHere(a, actor.ID, actor.Owner) {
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

// isHere reports whether this peer owns the job of an actor or a group. If not, it adds to a who has to be asked, or
// that nobody can be.
func (s *Service) isHere(a *wire.NameAnswer, id model.TaskID, owner string) bool {
	switch {
	case owner == "":
		a.Unsure = fmt.Sprintf("it was last held by job %s, whose owner is unreachable", id.Job())
	case owner != s.Self && !slices.Contains(a.Holders, owner):
		a.Holders = append(a.Holders, owner)
	}
	return owner == s.Self
}

// addGroups is addActors for placement groups.
func (s *Service) addGroups(a *wire.NameAnswer, q *wire.NameAsk, groups []sched.SharedGroup) {
	for i := range groups {
		g := &groups[i]
		if q.IsAbout(s.userOf(g.ID, g.Info)) && s.isHere(a, g.ID, g.Owner) {
			a.Actors = append(a.Actors, wire.NamedActor{
				Actor: g.ID, Namespace: g.Request.Namespace, Name: g.Request.Name, Created: g.Created,
				Meta: g.Meta, Bundles: g.Request.Group.Bundles, At: g.At,
			})
		}
	}
}
