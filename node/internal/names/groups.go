package names

import (
	"context"
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/jobs"
)

// A group without a name is not in the registry. Its ID says which job has it, and that job's owner is asked.

// watchPause is the longest pause between two questions about a placement group of another job.
const watchPause = time.Second

// FindGroup returns the placement group of the job's user that has an ID, or nil if that is removed.
func (s *Service) FindGroup(ctx context.Context, j *jobs.Job, id model.TaskID) (*msg.NameHolder, error) {
	found, _, err := s.groupWithID(ctx, j.ID, askForGroup(j, id), "")
	return holderOf(found), err
}

// askForGroup returns the question for the placement group with an ID, on behalf of a job's user.
func askForGroup(j *jobs.Job, id model.TaskID) *wire.NameAsk {
	return &wire.NameAsk{Step: wire.NameFind, User: j.User(), FormerUser: j.FormerUser, Group: true, ID: id}
}

// groupWithID finds one group or none, and the owner of its job. If last names the owner that an earlier call found,
// that peer is asked first.
func (s *Service) groupWithID(ctx context.Context, job model.JobID, q *wire.NameAsk, last string) (
	found []wire.NamedActor, owner string, err error,
) {
	w, cancel := s.begin(ctx, job, fmt.Sprint("what became of placement group ", q.ID))
	defer cancel()
	if s.Client {
		found, err = w.askThroughPeer(q)
		return found, "", err
	}
	owner = last
	hasOwner := func(r *survey) bool {
		for peer, a := range r.answers {
			if a.Owns || len(a.Actors) > 0 {
				found, owner = a.Actors, peer
				return true
			}
		}
		return false
	}
	err = w.retry(func() string {
		if last != "" && hasOwner(s.askEach(w.ctx, []string{last}, q)) {
			return ""
		}
		asked := s.everyone(q.User)
		r := s.askEach(w.ctx, asked, q)
		switch {
		case hasOwner(r):
			return ""
		case last != "":
			return s.whyIncomplete(r, append(asked, last))
		}
		return s.whyIncomplete(r, append(asked, s.unreachablePeers()...))
	})
	return found, owner, err
}

// unreachablePeers lists the peers that do not answer, and have not been declared dead yet.
func (s *Service) unreachablePeers() (peers []string) {
	s.Loop.Lock()
	defer s.Loop.Unlock()
	for _, p := range s.Loop.Core().Presences() {
		if p.WaitedFor() {
			peers = append(peers, p.Peer)
		}
	}
	return peers
}

// watch polls another job's placement group for as long as a job of this peer uses it. The loop is held.
func (s *Service) watch(e *msg.WatchGroup) {
	j, what := s.Jobs.Get(e.Job), *e
	if j == nil || s.watched[what] || s.Loop.Stopped() {
		return
	}
	s.watched[what] = true
	q := askForGroup(j, e.Group)
	s.Loop.Go(func() {
		ctx, last := s.Loop.Context(), ""
		for pause := firstPause; ; pause = backoff.Next(pause, firstPause, watchPause) {
			found, owner, err := s.groupWithID(ctx, model.JobID{}, q, last)
			last = owner
			wanted := s.saw(what, found, err)
			if !wanted {
				return
			}
			if !beat.Sleep(ctx, pause) {
				return
			}
		}
	})
}

// saw passes the latest answer about a watched group to the core. It reports whether the job still
// needs to watch the group.
func (s *Service) saw(what msg.WatchGroup, found []wire.NamedActor, err error) (again bool) {
	s.Loop.Turn(func() {
		switch {
		case err != nil: // It is not known, and the job goes on with what it has heard.
		case len(found) == 0:
			s.Loop.Step(&msg.GroupSeen{Job: what.Job, Group: what.Group})
		default:
			s.Loop.Step(&msg.GroupSeen{Job: what.Job, Group: what.Group, Bundles: found[0].Bundles, At: found[0].At})
		}
		again = s.Loop.Core().Watches(&what)
		if !again {
			delete(s.watched, what)
		}
	})
	return again
}
