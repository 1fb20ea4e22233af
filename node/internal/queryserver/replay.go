package queryserver

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/raygo/raygo/internal/bundle"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/inspect"
	"github.com/raygo/raygo/node/internal/remotes"
)

// A replay needs the arguments of an attempt, which the peer that ran it has, and the job's program, which its owner
// has. Each peer answers with its part. The peer of the command joins the parts, and fetches the files that it lacks.

// replayPart is what one peer has for a replay.
type replayPart struct {
	// Spec has a Task if the peer has an attempt, and a CID if it has the program.
	Spec ipc.ReplaySpec `cbor:"1,keyasint"`
	// Files has the sizes of the program and the archives that the peer has, by their CIDs.
	Files map[string]uint64 `cbor:"2,keyasint,omitempty"`
}

// replayWait is how long other peers may take to send their parts.
const replayWait = 10 * time.Second

// replay answers ipc.QueryReplay: a command with an ipc.ReplaySpec, and another peer with a replayPart.
func (s *Server) replay(ctx context.Context, a *inspect.Asker, q *ipc.Query) (any, error) {
	id, err := s.inspector.FindTask(q.ID)
	if err != nil {
		return nil, err
	}
	own, why := s.ownReplayPart(ctx, a, id)
	if !a.Wide && own.Spec.Task == "" && own.Spec.CID == "" {
		return nil, why
	} else if !a.Wide {
		return own, nil
	}
	parts := map[string]*replayPart{s.Self.ID: own}
	if s.Mesh != nil && a.Caller.Identity != "" { // others answer with the rights of this peer, which a task lacks
		why = s.askForReplay(ctx, id, parts, why)
	}
	attempt, program := own, own
	for _, part := range parts {
		if part.Spec.Task != "" && (attempt.Spec.Task == "" || part.Spec.Attempt > attempt.Spec.Attempt) {
			attempt = part
		}
		if program.Spec.CID == "" {
			program = part
		}
	}
	if attempt.Spec.Task == "" {
		return nil, why
	}
	if _, isStored := program.Files[program.Spec.CID]; !isStored {
		return nil, model.Fail(model.CodeRefused, "the program of job %s is no longer stored", id.Job())
	}
	for peer, part := range parts {
		if part != attempt && part != program {
			continue
		}
		if err := s.fetchMissing(ctx, peer, part.Files); err != nil {
			return nil, fmt.Errorf("fetch the code of job %s from peer %s: %w", id.Job(), peer, err)
		}
	}
	spec := attempt.Spec
	spec.CID, spec.Program = program.Spec.CID, s.Jobs.Programs.File(program.Spec.CID)
	return &spec, nil
}

// askForReplay adds the parts of the other peers. why is this peer's reason for having no attempt. The result is the
// reason to give if the others have none either.
func (s *Server) askForReplay(ctx context.Context, id model.TaskID, parts map[string]*replayPart, why error) error {
	q := ipc.Marshal(&ipc.Query{Op: ipc.QueryReplay, ID: id.String()})
	errs := s.Mesh.AskEach(ctx, s.Mesh.Linked(), wire.OpQuery, q, replayWait, func(peer string, body []byte) error {
		part := new(replayPart)
		if err := ipc.Unmarshal(body, part); err != nil {
			return err
		}
		parts[peer] = part
		return nil
	})
	for _, peer := range slices.Sorted(maps.Keys(errs)) {
		if remotes.FailedWith(errs[peer], model.CodeObjectFreed) {
			return errs[peer]
		}
	}
	if len(s.Mesh.Linked()) == 0 || !remotes.FailedWith(why, model.CodeRefused) {
		return why
	}
	return model.Fail(model.CodeRefused, "no reachable peer has the arguments of task %s: it has not ended, they "+
		"were too large, later tasks have replaced them, or the peer that ran it has stopped", id)
}

// ownReplayPart returns what this peer has for a replay, which may be nothing. The error says why it has no attempt.
func (s *Server) ownReplayPart(ctx context.Context, a *inspect.Asker, id model.TaskID) (*replayPart, error) {
	part := &replayPart{Files: map[string]uint64{}}
	if err := s.Book.MayUse(a.Caller, id.Job()); err != nil {
		return part, err
	}
	var files []string
	if path, name := s.Jobs.ProgramOf(ctx, id.Job()); path != "" {
		part.Spec.CID, files = name, append(includedIn(path), name)
	}
	err := s.addAttempt(ctx, id, &part.Spec)
	for _, name := range slices.Concat(files, part.Spec.Class.Archives(), []string{part.Spec.WorkingDir}) {
		if _, err := cid.Decode(name); err != nil { // a class may name anything
			continue
		}
		if info, err := os.Stat(s.Jobs.Programs.File(name)); err == nil {
			part.Files[name] = uint64(info.Size())
		}
	}
	return part, err
}

// addAttempt fills in the last attempt of a task that this peer has run.
func (s *Server) addAttempt(ctx context.Context, id model.TaskID, spec *ipc.ReplaySpec) error {
	e, cl, err := s.Book.Replay(id)
	if err != nil {
		return err
	}
	values := map[string][]byte{}
	for i := range e.Values {
		if values[e.Values[i].ID.String()], err = s.replayValue(ctx, &e.Values[i]); err != nil {
			return err
		}
	}
	spec.Task, spec.Attempt, spec.Args, spec.Values = id.String(), e.Attempt, e.Args, values
	spec.Class, spec.Env, spec.Command = cl.Def, cl.Def.Options.Env, cl.Command
	spec.Python, spec.WorkingDir = cl.Python, cl.WorkingDir
	return nil
}

// includedIn returns the CIDs of the archives that a program includes, if it is a bundle.
func includedIn(path string) (names []string) {
	f, err := os.Open(path)
	if err != nil {
		return nil // the replay reports it
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil {
		for _, included := range bundle.Includes(f, info.Size()) {
			names = append(names, included.CID)
		}
	}
	return names
}

// fetchMissing brings those of another peer's programs and archives here that this peer lacks.
func (s *Server) fetchMissing(ctx context.Context, from string, sizes map[string]uint64) error {
	for name, size := range sizes {
		c, err := cid.Decode(name)
		if err != nil {
			return err
		}
		if _, err := os.Stat(s.Jobs.Programs.File(name)); from == s.Self.ID || !errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err := s.Jobs.Fetcher.Program(ctx, c, size, from, func() {}); err != nil {
			return err
		}
		s.Jobs.Programs.Used(name)
	}
	return nil
}

// replayValue returns an argument's format as one byte, followed by its bytes.
func (s *Server) replayValue(ctx context.Context, r *msg.Resolved) ([]byte, error) {
	switch r.Value.Kind {
	case msg.Inline:
		return append([]byte{byte(r.Value.Format)}, r.Value.Bytes...), nil
	case msg.Stored:
		if r.Value.Size > ipc.MaxFrame/2 {
			return nil, model.Fail(model.CodeRefused, "argument %s has %d bytes, too many to replay",
				r.ID, r.Value.Size)
		}
		b := make([]byte, r.Value.Size+1)
		b[0] = byte(r.Value.Format)
		if _, err := s.Store.Read(ctx, r.Value.Store, 0, b[1:]); err != nil {
			return nil, model.Fail(model.CodeObjectFreed, "argument %s is not there any more: %v", r.ID, err)
		}
		return b, nil
	}
	return nil, model.Fail(model.CodeRefused, "argument %s consists of several objects; such a task cannot be replayed",
		r.ID)
}
