package gateway

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// reachHost reports whether the proxy is attached to the actor's job, and attaches if it is time for a try. If
// that fails, all calls fail or wait for the next one.
func (p *proxy) reachHost(ctx context.Context) bool {
	if p.host != nil || p.retry != nil || p.mustMove {
		return p.host != nil
	}
	err := p.refused
	if err == nil || time.Since(p.refusedAt) > hostRetry {
		err = p.attach(ctx)
	}
	switch {
	case err == nil:
	case p.visit.isOpen() && isStopping(err):
		p.mustMove = true
	case p.waitsForHost(err):
		p.retry = time.After(hostRetry)
	default:
		p.unreached = time.Time{}
		p.failAll(p.calls, outOfReach(p.actor, err))
	}
	return err == nil
}

// isStopping reports whether a failure to attach says that the proxy's own peer is stopping.
func isStopping(err error) bool {
	f, _ := errors.AsType[*model.Failure](err)
	return f != nil && f.Code == model.CodePeerDied
}

// attach connects to the actor's job.
func (p *proxy) attach(ctx context.Context) error {
	if p.unreached.IsZero() {
		p.unreached = time.Now()
	}
	p.home.flush()
	host, err := open(ctx, p.dial(p.actor.Job()), ipc.RoleDriver)
	if err != nil {
		return err
	}
	host.show = p.show
	if err := p.greet(ctx, host); err != nil {
		host.close()
		return err
	}
	p.host, p.defined, p.halted, p.unreached = host, map[uint32]bool{}, false, time.Time{}
	p.outward, p.inward = newCopier(p.home, host), newCopier(host, p.home)
	return nil
}

// loseHost fails the calls that were under way and cannot be sent again, since they may have run. The job closes
// at this peer whether it has ended or a link has broken. Only another try to attach tells which.
func (p *proxy) loseHost(ctx context.Context, why error) {
	p.outward.loseTarget()
	p.inward.loseSource(model.Fail(model.CodeObjectLost,
		"the object is of job %s, which ended or became unreachable before it was copied", p.actor.Job()))
	if !p.inward.idle() {
		p.former = append(p.former, p.inward)
	}
	p.outward, p.inward, p.waiting = nil, nil, nil
	p.leaveHost()
	for _, c := range p.queue {
		c.arguments = arguments{}
	}
	p.requeue()
	if len(p.sent) > 0 || p.visit.isOpen() { // An idle proxy attaches too, or its visitor would expire.
		p.reachHost(ctx)
		p.failAll(p.sent, unavailable(p.actor, why))
	}
}

func (p *proxy) leaveHost() {
	if p.host != nil {
		p.host.close()
		p.host = nil
	}
}

// failAll fails calls that the present host connection, if there is one, knows nothing of.
func (p *proxy) failAll(calls map[model.TaskID]*call, why *model.Failure) {
	for _, c := range slices.Collect(maps.Values(calls)) {
		delete(p.sent, c.atHost)
		c.arguments = arguments{}
		p.fail(c, failed(why))
	}
}

// outOfReach is the failure of a call whose actor's job cannot be attached to.
func outOfReach(actor model.TaskID, err error) *model.Failure {
	f, _ := errors.AsType[*model.Failure](err)
	switch {
	case f == nil:
	case f.Code == model.CodeNotYours:
		return f
	case jobIsGone(f):
		return &model.Failure{
			Code: model.CodeActorDied, Actor: actor.String(), Message: "the actor has ended with its job: " + f.Message,
			Reason: model.ReasonCreatorEnded,
		}
	}
	return unavailable(actor, err)
}

// jobIsGone reports whether a failure to attach to a job says that it has ended, or never was.
func jobIsGone(f *model.Failure) bool {
	return f.Code == model.CodeJobEnded || f.Code == model.CodeRefused
}

// unavailable returns the failure of a call that may or may not have run, because the actor's job was lost.
func unavailable(actor model.TaskID, why error) *model.Failure {
	f := model.Fail(model.CodeActorUnavailable,
		"the actor's job is unreachable, and the call may or may not have run: %v", why)
	f.Actor = actor.String()
	return f
}
