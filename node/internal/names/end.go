package names

import (
	"context"
	"fmt"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/gateway"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/remotes"
)

// End kills or restarts an actor of another job of the same user, or removes its placement group. A client that
// shares the names of a job and has no right to attach to it lets a peer do that.
func (s *Service) End(ctx context.Context, j *jobs.Job, id model.TaskID, op model.Op) error {
	err := s.end(ctx, id, model.Request{Op: op}, j.User(), j.FormerUser)
	if !s.Client || !j.ByKey || !remotes.FailedWith(err, model.CodeNotYours) {
		return err
	}
	w, cancel := s.begin(ctx, j.ID, fmt.Sprintf("whether %s has ended", id))
	defer cancel()
	_, err = w.askThroughPeer(&wire.NameAsk{Step: wire.NameEnd, User: j.User(), Actor: id, Op: op})
	return err
}

// end attaches to the job of an actor or a group as one of users, and makes the request there.
func (s *Service) end(ctx context.Context, id model.TaskID, r model.Request, users ...string) error {
	switch r.Op {
	case model.OpRemoveGroup:
		return gateway.RemoveGroup(ctx, s.GuestOf(users...), id)
	case model.OpKillActor, model.OpRestartActor:
		return gateway.Kill(ctx, s.GuestOf(users...), id, r)
	}
	return model.Fail(model.CodeRefused, "request %d ends no actor and no placement group", r.Op)
}
