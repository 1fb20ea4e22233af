package gateway

import (
	"context"
	"errors"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// Kill kills an actor of any job, and waits until its owner has taken that in. The request is a
// model.OpKillActor or a model.OpRestartActor. An actor that is dead already is no error.
func Kill(ctx context.Context, dial Dial, actor model.TaskID, r model.Request) error {
	handle := []model.ObjectID{actor.Object(model.HandleIndex)}
	err := request(ctx, dial(actor.Job()), r, ipc.AppendArgs(nil, nil, handle))
	if err == nil {
		return nil
	}
	if f := outOfReach(actor, err); f.Code != model.CodeActorDied {
		return f
	}
	return nil
}

// RemoveGroup removes a placement group of any job. One that is gone already is no error.
func RemoveGroup(ctx context.Context, dial Dial, group model.TaskID) error {
	args := ipc.AppendArgs(nil, []ipc.Arg{{Kind: ipc.ArgInline, Format: model.FormatRaw, Bytes: group[:]}}, nil)
	remove := model.Request{Op: model.OpRemoveGroup}
	err := request(ctx, dial(group.Job()), remove, args)
	if errors.Is(err, ipc.ErrClosed) { // the job may have ended with its last group, before it answered
		err = request(ctx, dial(group.Job()), remove, args)
	}
	switch f, _ := errors.AsType[*model.Failure](err); {
	case err == nil, f != nil && jobIsGone(f):
		return nil
	case f != nil && f.Code == model.CodeNotYours:
		return f
	}
	return model.Fail(model.CodeNotKnownYet,
		"the job of placement group %s is unreachable, and the group may or may not be removed: %v", group, err)
}

// request has the owner of the job on conn answer a request.
func request(ctx context.Context, conn *ipc.Conn, r model.Request, args []byte) error {
	host, err := open(ctx, conn, ipc.RoleDriver)
	if err != nil {
		return err
	}
	defer host.close()
	answer, err := host.call(ctx, requestClass(r), args)
	if err != nil || answer.Kind != ipc.ValueFailed {
		return err
	}
	return refusal(answer.Bytes)
}
