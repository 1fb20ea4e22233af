package conns

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// A job's owner knows only that job. So a process's own peer sees to the calls that concern others: those
// about a name in a shared namespace, and those of another job's actor or placement group.

// maxAnswer keeps a list of names within a frame.
const maxAnswer = 8 << 20

// beyondJob handles a Submit about an actor or a placement group if it concerns other jobs. It reports whether it has
// taken the call over. Otherwise the Submit, which it may have changed, goes to the job's owner.
func (p *Proc) beyondJob(s *ipc.Submit, o *model.Options) (answered bool) {
	var actor model.TaskID
	if nested := s.Args.Nested; len(nested) > 0 && nested[0].Index() == model.HandleIndex {
		actor = nested[0].Task()
	}
	foreign := !actor.IsZero() && actor.Job() != p.job.ID
	r := cmp.Or(o.Request, &model.Request{})
	switch {
	case o.Method != nil && foreign:
		s.Args.Nested = append(s.Args.Nested, s.Args.Nested[0]) // the call still holds the actor itself
		s.Args.Nested[0] = p.proxyOf(actor).Object(model.HandleIndex)
	case o.Actor != nil && o.Actor.Name != "" && o.Actor.Namespace != "":
		return p.park(s, o, p.claim)
	case r.Op == model.OpFindActor && r.Namespace != "":
		return p.park(s, o, p.find)
	case r.Op == model.OpNamedActors:
		return p.park(s, o, p.list)
	case (r.Op == model.OpKillActor || r.Op == model.OpRestartActor) && foreign:
		p.answerCall(s.Task, o, p.kill(actor, r.Op))
		return true
	case o.Request != nil:
		return p.groupBeyondJob(s, o)
	}
	return false
}

// nameIn returns the name that the options of a new actor or of a request are about.
func (p *Proc) nameIn(o *model.Options) msg.Key {
	k := msg.Key{Kind: msg.ActorKey, User: p.job.User()}
	if o.Actor != nil {
		k.Namespace, k.Name = o.Actor.Namespace, o.Actor.Name
		return k
	}
	k.Namespace, k.Name = o.Request.Namespace, o.Request.Name
	if o.Request.Op != model.OpFindActor {
		k.Kind = msg.GroupKey
	}
	return k
}

// claim reserves the name of a new actor or placement group across jobs. If that succeeds it reports false, and the
// call goes on to the job's owner. Otherwise it answers the call itself, with an error or the existing actor.
func (p *Proc) claim(ctx context.Context, task model.TaskID, o *model.Options) (answered bool) {
	t := p.table
	k := p.nameIn(o)
	holder, settled, err := t.Names.Claim(ctx, p.job, task, k)
	switch {
	case err != nil:
		p.answerCall(task, o, msg.Fail(asFailure(err)))
	case holder == nil:
		t.Loop.Lock()
		defer t.Loop.Unlock()
		p.claims[task.Object(0)] = settled
		return false
	case o.Actor == nil:
		p.answerCall(task, o, msg.Fail(model.Fail(model.CodeNameTaken,
			"the name %q is taken in namespace %q, by placement group %s",
			k.Name, k.Namespace, holder.ID)))
	case o.Actor.GetIfExists:
		p.answerWith(task, o, holder)
	default:
		p.answerCall(task, o, msg.Fail(model.Fail(model.CodeNameTaken,
			"the name %q is taken in namespace %q, by actor %s", k.Name, k.Namespace, holder.ID)))
	}
	return true
}

// claimSettled ends the reservation of a name when the job's owner has answered. The loop is held.
func (p *Proc) claimSettled(answer model.ObjectID) {
	if release := p.claims[answer]; release != nil {
		delete(p.claims, answer)
		release()
	}
}

// find looks up an actor by name, and answers the call if another job has it. Otherwise it reports false, and the job's
// owner answers. Only the owner knows whether an actor of its job lives: a registry that cannot reach the job frees
// its names.
func (p *Proc) find(ctx context.Context, task model.TaskID, o *model.Options) (answered bool) {
	switch found, err := p.table.Names.Find(ctx, p.job, p.nameIn(o)); {
	case err != nil:
		p.answerCall(task, o, msg.Fail(asFailure(err)))
	case found == nil || found.ID.Job() == p.job.ID:
		return false
	default:
		p.answerWith(task, o, found)
	}
	return true
}

// list answers a request for the names of actors.
func (p *Proc) list(ctx context.Context, task model.TaskID, o *model.Options) (answered bool) {
	p.answerCall(task, o, p.listNames(ctx))
	return true
}

func (p *Proc) listNames(ctx context.Context) msg.Value {
	actors, err := p.table.Names.List(ctx, p.job)
	if err != nil {
		return msg.Fail(asFailure(err))
	}
	names := make([]ipc.ActorName, len(actors))
	for i := range actors {
		names[i] = ipc.ActorName{Namespace: actors[i].Namespace, Name: actors[i].Name}
	}
	slices.SortFunc(names, func(a, b ipc.ActorName) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	list := ipc.AppendNamedActors(nil, slices.Compact(names))
	if len(list) > maxAnswer {
		return msg.Fail(model.Fail(model.CodeQueueFull,
			"the names of %d actors do not fit one answer: use raygo list actors", len(names)))
	}
	return rawValue(list)
}

// answerKeys answers ipc.QueryKeys.
func (p *Proc) answerKeys(ctx context.Context, question uint32, r *ipc.KeyRequest) {
	if a, err := p.keys(ctx, r); err != nil {
		p.answer(question, &ipc.Answer{Failure: asFailure(err)})
	} else {
		p.answer(question, &ipc.Answer{Body: ipc.Marshal(a)})
	}
}

// commandWait is how long a command waits for the registry. Unlike a job, it is not told meanwhile why it waits.
const commandWait = 15 * time.Second

// keys asks the registry as the user of the process's job. A command outside of jobs acts as the peer's user.
func (p *Proc) keys(ctx context.Context, r *ipc.KeyRequest) (*ipc.KeyAnswer, error) {
	t := p.table
	if p.job != nil {
		return t.Names.Keys(ctx, p.job.ID, p.job.User(), r)
	}
	if t.Self.Reads {
		return nil, model.Fail(model.CodeRefused, "this machine has the role read: it has no keys")
	}
	user := t.Self.Caller().User()
	if p.parent != nil {
		user = p.parent.Job.User()
	}
	ctx, cancel := context.WithTimeout(ctx, commandWait)
	defer cancel()
	return t.Names.Keys(ctx, model.JobID{}, user, r)
}

// kill kills or restarts an actor of another job, as op says, and returns the result of the request.
func (p *Proc) kill(actor model.TaskID, op model.Op) msg.Value {
	t := p.table
	p.stepEarlier()
	if err := t.Names.End(t.Loop.Context(), p.job, actor, op); err != nil {
		return msg.Fail(asFailure(err))
	}
	return rawValue(nil)
}

func rawValue(b []byte) msg.Value {
	return msg.Value{Kind: msg.Inline, Format: model.FormatRaw, Bytes: b, Size: uint64(len(b))}
}

// answerWith answers a call with an actor that was found by its name, encoded as an ipc.FoundActor.
func (p *Proc) answerWith(task model.TaskID, o *model.Options, a *msg.NameHolder) {
	if a.Unordered {
		p.table.Loop.Turn(func() { p.proxies.noteUnordered(a.ID) })
	}
	p.answerCall(task, o, rawValue(slices.Concat(a.ID[:], a.Meta)), a.ID.Object(model.HandleIndex))
}

// answerCall gives result 0 of a call its value, if the class has such a result. For the job's owner that is
// a Put of the process.
func (p *Proc) answerCall(task model.TaskID, o *model.Options, v msg.Value, nested ...model.ObjectID) {
	if o.NumReturns == 0 {
		return
	}
	p.table.Loop.Turn(func() {
		p.table.Loop.Step(&msg.Put{Object: task.Object(0), Proc: p.id, Value: v, Nested: nested})
		p.ready(task.Object(0), ValueOf(&v))
	})
}

// stepEarlier gives the core the events that the process has sent before the Submit that is being decoded. That
// Submit's frame stays valid.
func (p *Proc) stepEarlier() {
	current := p.batch.submitFrame
	p.batch.submitFrame = ipc.Submit{}
	p.batch.do(p.table.Loop)
	p.batch.submitFrame = current
}
