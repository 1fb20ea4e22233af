package conns

import (
	"context"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/gateway"
)

// answerAboutCode answers ipc.QueryActorBuild and ipc.QueryUpgrade.
func (p *Proc) answerAboutCode(ctx context.Context, question uint32, q *ipc.Query) {
	if body, err := p.aboutCode(ctx, q); err != nil {
		p.answer(question, &ipc.Answer{Failure: asFailure(err)})
	} else {
		p.answer(question, &ipc.Answer{Body: ipc.Marshal(body)})
	}
}

func (p *Proc) aboutCode(ctx context.Context, q *ipc.Query) (any, error) {
	actor, err := model.ParseTaskID(q.ID)
	if err != nil {
		return nil, err
	}
	if p.job == nil {
		return nil, model.Fail(model.CodeRefused, "only a process of a job can ask about an actor's code")
	}
	dial := p.table.GuestFrom(p.job.ID, p.job.User(), p.job.FormerUser)
	if q.Op == ipc.QueryActorBuild {
		class, err := gateway.ActorClass(ctx, dial, actor)
		if err != nil {
			return nil, err
		}
		return class.Build, nil
	}
	if q.Upgrade == nil {
		return nil, model.Fail(model.CodeRefused, "the upgrade has no code")
	}
	secure := func(ctx context.Context, archives []string) error {
		return p.table.Detached.AwaitArchives(ctx, actor.Job(), archives, p.table.Names.Keepers)
	}
	upgrade := gateway.Upgrade{Dial: dial, Actor: actor, Code: q.Upgrade, Secure: secure, IsAbandoned: p.hungUp.Load}
	return true, upgrade.Run(ctx)
}
