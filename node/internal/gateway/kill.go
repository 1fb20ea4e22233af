package gateway

import (
	"context"
	"errors"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// Kill kills an actor of any job, and waits until its owner has taken that in. The request is a
// raygo.OpKillActor or a raygo.OpRestartActor. An actor that is dead already is no error.
func Kill(ctx context.Context, dial Dial, actor raygo.TaskID, r raygo.Request) error {
	handle := []raygo.ObjectID{actor.Object(raygo.HandleIndex)}
	err := request(ctx, dial(actor.Job()), r, ipc.AppendArgs(nil, nil, handle))
	if err == nil {
		return nil
	}
	if f := outOfReach(actor, err); f.Code != raygo.CodeActorDied {
		return f
	}
	return nil
}

// RemoveGroup removes a placement group of any job. One that is gone already is no error.
func RemoveGroup(ctx context.Context, dial Dial, group raygo.TaskID) error {
	args := ipc.AppendArgs(nil, []ipc.Arg{{Kind: ipc.ArgInline, Format: raygo.FormatRaw, Bytes: group[:]}}, nil)
	remove := raygo.Request{Op: raygo.OpRemoveGroup}
	err := request(ctx, dial(group.Job()), remove, args)
	if errors.Is(err, ipc.ErrClosed) { // the job may have ended with its last group, before it answered
		err = request(ctx, dial(group.Job()), remove, args)
	}
	switch f, _ := errors.AsType[*raygo.Failure](err); {
	case err == nil, f != nil && jobIsGone(f):
		return nil
	case f != nil && f.Code == raygo.CodeNotYours:
		return f
	}
	return raygo.Fail(raygo.CodeNotKnownYet,
		"the job of placement group %s is unreachable, and the group may or may not be removed: %v", group, err)
}

// request has the owner of the job on conn answer a request.
func request(ctx context.Context, conn *ipc.Conn, r raygo.Request, args []byte) error {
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
