package names

import (
	"context"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sched/msg"
)

// watchPause is how far behind a job's knowledge of another job's placement group may be.
const watchPause = time.Second

// addGroups is addActors for placement groups. The loop is held.
func (s *Service) addGroups(a *wire.NameAnswer, q *wire.NameAsk) {
	var groups []sched.SharedGroup
	if q.ID.IsZero() {
		groups = s.Loop.Core().GroupsNamed(q.Namespace, q.Name)
	} else {
		groups = s.Loop.Core().GroupsWithID(q.ID)
	}
	for i := range groups {
		g := &groups[i]
		if s.userOf(g.ID, g.Info) == q.User && s.isHere(a, g.ID, g.Owner) {
			a.Actors = append(a.Actors, wire.NamedActor{
				Actor: g.ID, Namespace: g.Request.Namespace, Name: g.Request.Name, Created: g.Created,
				Meta: g.Meta, Bundles: g.Request.Group.Bundles, At: g.At,
			})
		}
	}
}

// FindGroup returns the placement group of the job's user that has an ID, or with a zero one the name of a
// request. It returns nil if there is none that is not removed.
func (s *Service) FindGroup(ctx context.Context, j *jobs.Job, r *raygo.Request, id raygo.TaskID) (
	*wire.NamedActor, error,
) {
	q := &wire.NameAsk{Step: wire.NameFind, User: j.User(), Group: true, ID: id}
	if id.IsZero() {
		q.Namespace, q.Name = r.Namespace, r.Name
	}
	return first(s.resolve(ctx, q))
}

// Watch keeps a job of this peer told of another job's placement group, while it has use for that. The loop
// is held.
func (s *Service) Watch(e *msg.WatchGroup) {
	j, what := s.Jobs.Get(e.Job), *e
	if j == nil || s.watched[what] || s.Loop.Stopped() {
		return
	}
	s.watched[what] = true
	q := &wire.NameAsk{Step: wire.NameFind, User: j.User(), Group: true, ID: e.Group}
	s.Loop.Go(func() {
		pause := firstPause
		for s.look(what, q) && beat.Sleep(s.Loop.Context(), pause) {
			pause = min(2*pause, watchPause)
		}
	})
}

// look asks about a watched group once, and reports whether it is to be asked about again.
func (s *Service) look(what msg.WatchGroup, q *wire.NameAsk) (again bool) {
	found, err := first(s.resolve(s.Loop.Context(), q))
	s.Loop.Turn(func() {
		switch {
		case err != nil: // it is not known, and the job goes on with what it has heard
		case found == nil:
			s.Loop.Step(&msg.GroupSeen{Job: what.Job, Group: what.Group})
		default:
			s.Loop.Step(&msg.GroupSeen{Job: what.Job, Group: what.Group, Bundles: found.Bundles, At: found.At})
		}
		again = s.Loop.Core().Watches(&what)
		if !again {
			delete(s.watched, what)
		}
	})
	return again
}
