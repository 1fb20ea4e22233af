package gateway

import (
	"context"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// Kill kills an actor of any job, and waits until its owner has taken that in. op is raygo.OpKillActor or
// raygo.OpRestartActor. An actor that is dead already is no error.
func Kill(ctx context.Context, dial Dial, actor raygo.TaskID, op raygo.Op) error {
	err := request(ctx, dial, actor, op)
	if err == nil {
		return nil
	}
	if f := outOfReach(actor, err); f.Code != raygo.CodeActorDied {
		return f
	}
	return nil
}

func request(ctx context.Context, dial Dial, actor raygo.TaskID, op raygo.Op) error {
	host, err := open(ctx, dial(actor.Job()), ipc.RoleDriver)
	if err != nil {
		return err
	}
	defer host.close()
	class := ipc.Class{Function: "kill", Options: raygo.Options{NumReturns: 1, Request: &raygo.Request{Op: op}}}
	handle := []raygo.ObjectID{actor.Object(raygo.HandleIndex)}
	call := ipc.Submit{Task: host.newTask(), Class: 1, Args: ipc.Args{Raw: ipc.AppendArgs(nil, nil, handle)}}
	host.send(func(b []byte) []byte {
		return ipc.AppendSubmit(ipc.AppendNumbered(b, ipc.TypeClass, call.Class, &class), &call)
	})
	host.flush()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case f, open := <-host.frames:
			switch {
			case !open:
				return ipc.ErrClosed
			case f.kind == ipc.TypeRefused:
				return refusal(f.payload)
			case f.kind == ipc.TypeReady:
				return failureIn(f.payload)
			}
		}
	}
}

// failureIn returns the failure that a Ready frame tells of, or nil.
func failureIn(payload []byte) error {
	r, err := ipc.ParseReady(payload)
	if err != nil || r.Value.Kind != ipc.ValueFailed {
		return err
	}
	return refusal(r.Value.Bytes)
}
