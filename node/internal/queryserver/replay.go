package queryserver

import (
	"context"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/inspect"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// replay gathers what it takes to run an attempt again.
func (s *Server) replay(ctx context.Context, a *inspect.Asker, q *ipc.Query) (*ipc.ReplaySpec, error) {
	id, err := s.inspector.FindTask(q.ID)
	if err != nil {
		return nil, err
	}
	if err := s.Book.MayUse(a.Caller, id.Job()); err != nil {
		return nil, err
	}
	e, cl, err := s.Book.Replay(id)
	if err != nil {
		return nil, err
	}
	program, cid := s.Jobs.ProgramOf(ctx, id.Job())
	if program == "" {
		return nil, raygo.Fail(raygo.CodeRefused, "the program of job %s is no longer stored", id.Job())
	}
	spec := &ipc.ReplaySpec{
		Program: program, CID: cid, Class: cl.Def, Task: id.String(), Attempt: e.Attempt,
		Args: e.Args, Values: map[string][]byte{}, Env: cl.Def.Options.Env, Command: cl.Command, Python: cl.Python,
		WorkingDir: cl.WorkingDir,
	}
	for i := range e.Values {
		b, err := s.replayValue(ctx, &e.Values[i])
		if err != nil {
			return nil, err
		}
		spec.Values[e.Values[i].ID.String()] = b
	}
	return spec, nil
}

// replayValue returns an argument's format as one byte, followed by its bytes.
func (s *Server) replayValue(ctx context.Context, r *msg.Resolved) ([]byte, error) {
	switch r.Value.Kind {
	case msg.Inline:
		return append([]byte{byte(r.Value.Format)}, r.Value.Bytes...), nil
	case msg.Stored:
		if r.Value.Size > ipc.MaxFrame/2 {
			return nil, raygo.Fail(raygo.CodeRefused, "argument %s has %d bytes, too many to replay",
				r.ID, r.Value.Size)
		}
		b := make([]byte, r.Value.Size+1)
		b[0] = byte(r.Value.Format)
		if _, err := s.Store.Read(ctx, r.Value.Store, 0, b[1:]); err != nil {
			return nil, raygo.Fail(raygo.CodeObjectFreed, "argument %s is not there any more: %v", r.ID, err)
		}
		return b, nil
	}
	return nil, raygo.Fail(raygo.CodeRefused, "argument %s consists of several objects; such a task cannot be replayed",
		r.ID)
}
