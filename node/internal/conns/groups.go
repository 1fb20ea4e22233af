package conns

import (
	"context"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// groupBeyondJob does for a request about a placement group what beyondJob does for actors.
func (p *Proc) groupBeyondJob(s *ipc.Submit, o *model.Options) (answered bool) {
	var group model.TaskID
	if len(s.Args.List) == 1 {
		copy(group[:], s.Args.List[0].Bytes)
	}
	foreign := !group.IsZero() && group.Job() != p.job.ID
	switch r := o.Request; {
	case r.Op == model.OpCreateGroup && r.Name != "" && r.Namespace != "":
		return p.park(s, o, p.claim)
	case r.Op == model.OpFindGroup && (foreign || group.IsZero() && r.Namespace != ""):
		return p.park(s, o, func(ctx context.Context, task model.TaskID, o *model.Options) bool {
			return p.findGroup(ctx, task, o, group)
		})
	case r.Op == model.OpRemoveGroup && foreign:
		return p.removeGroup(s.Task, o, group)
	}
	return false
}

// findGroup looks up a placement group by ID, or by name if group is zero. It answers the call and reports true, unless
// the group may belong to the process's own job: see find.
func (p *Proc) findGroup(ctx context.Context, task model.TaskID, o *model.Options, group model.TaskID) (answered bool) {
	t := p.table
	var found *msg.NameHolder
	var err error
	if group.IsZero() {
		found, err = t.Names.Find(ctx, p.job, p.nameIn(o))
	} else {
		found, err = t.Names.FindGroup(ctx, p.job, group)
	}
	switch {
	case err != nil:
		p.answerCall(task, o, msg.Fail(asFailure(err)))
	case found == nil && !group.IsZero():
		p.answerCall(task, o, msg.Fail(model.Fail(model.CodeGroupRemoved, "there is no such placement group")))
	case found == nil || found.ID.Job() == p.job.ID:
		return false
	default:
		p.answerCall(task, o, rawValue(slices.Concat(found.ID[:], found.Meta)))
	}
	return true
}

// removeGroup removes a group of another job. Unless that fails, the request goes on to the process's own
// job, whose tasks in the group then fail at once.
func (p *Proc) removeGroup(task model.TaskID, o *model.Options, group model.TaskID) (answered bool) {
	t := p.table
	p.stepEarlier()
	err := t.Names.End(t.Loop.Context(), p.job, group, model.OpRemoveGroup)
	if err != nil {
		p.answerCall(task, o, msg.Fail(asFailure(err)))
	}
	return err != nil
}
