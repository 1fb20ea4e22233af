package job

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// request is the role of a class whose calls the state answers itself. They make no task.
type request struct{ function }

// maxAnswer keeps an answer within a frame.
const maxAnswer = 8 << 20

// submit carries a request out, and gives its result the answer. No task is made.
func (request) submit(s *State, e *Submit, from *Proc) {
	switch r := s.class(uint32(e.Class)).Options.Request; r.Op {
	case model.OpFindActor:
		if a := s.named[actorName{r.Namespace, r.Name}]; a != nil {
			s.answerWith(e, from, a)
		} else {
			s.answer(e, from, failure(model.CodeNoActor, "no living actor has the name %q", r.Name))
		}
	case model.OpKillActor, model.OpRestartActor:
		cause := "it was killed by " + s.whoAsks(e.Proc, e.Parent)
		if r.Name != "" {
			cause = fmt.Sprintf("its name %q was given to another actor while its job was unreachable", r.Name)
		}
		switch a := s.actors[actorOf(e.Nested)]; {
		case a == nil:
		case r.Op == model.OpKillActor:
			a.kill(model.ReasonKilled, cause)
		default:
			a.restart(cause)
		}
		s.answer(e, from, raw(nil))
	case model.OpNamedActors:
		s.answer(e, from, s.actorNames())
	case model.OpActorClass:
		s.answer(e, from, s.classOfActor(actorOf(e.Nested)))
	case model.OpCreateGroup, model.OpAwaitGroup, model.OpRemoveGroup, model.OpFindGroup:
		s.groupRequest(e, from, r)
	case model.OpPromise:
		s.promise(e, from)
	default:
		s.answer(e, from, failure(model.CodeRefused, "the job's owner does not know request %d: upgrade it", r.Op))
	}
}

// raw makes an inline value of bytes that have no encoding.
func raw(b []byte) msg.Value {
	return msg.Value{Kind: msg.Inline, Format: model.FormatRaw, Bytes: b, Size: uint64(len(b))}
}

// answer gives result 0 of a Submit its value at once, if the class has such a result.
func (s *State) answer(e *Submit, to *Proc, v msg.Value, nested ...model.ObjectID) {
	if s.class(uint32(e.Class)).Options.NumReturns == 0 {
		return
	}
	o := s.newObject(e.Task.Object(0), uint32(e.Class))
	o.Submitter = to.ID
	to.hold(o, 1)
	s.resolve(s.Owner, o.ID, v, nested)
}

// answerWith answers with an actor, in the form of ipc.FoundActor.
func (s *State) answerWith(e *Submit, to *Proc, a *Actor) {
	s.answer(e, to, raw(slices.Concat(a.ID[:], a.Options().Meta)), a.ID.Object(model.HandleIndex))
}

// actorNames lists the names in the form that ipc.ParseNamedActors reads.
func (s *State) actorNames() msg.Value {
	var b []byte
	for _, n := range slices.SortedFunc(maps.Keys(s.named), func(x, y actorName) int {
		return cmp.Or(cmp.Compare(x.namespace, y.namespace), cmp.Compare(x.name, y.name))
	}) {
		for _, text := range []string{n.namespace, n.name} {
			b = append(binary.LittleEndian.AppendUint16(b, uint16(len(text))), text...)
		}
	}
	if len(b) > maxAnswer {
		return failure(model.CodeQueueFull, "the names of %d actors do not fit one answer: use raygo list actors",
			len(s.named))
	}
	return raw(b)
}

// whoAsks describes the task or program that made a request, for a message that people read.
func (s *State) whoAsks(proc model.ProcID, parent model.TaskID) string {
	switch t := s.Task(parent); {
	case t != nil:
		return fmt.Sprintf("task %s (%s)", t.Class().Function, t.ID)
	case !parent.IsZero():
		return "task " + parent.String()
	case s.procs[proc] == nil:
		return "raygo cancel"
	case proc == s.Driver:
		return "the driver"
	}
	return "a program at peer " + s.procs[proc].Peer
}
