package owner

import (
	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/job"
	"github.com/raygo/raygo/sched/msg"
)

// sched/job/upgrade.go says how an actor moves to new code. This file has the owner's part.

// refusesUpgrades says why no actor can be upgraded now, or returns nil. Any peer may come to follow the job's
// log, and an older one could not read it.
func (g *Owners) refusesUpgrades() *raygo.Failure {
	for _, p := range g.order {
		if p.offers && !p.features.Has(msg.FeatureUpgrades) {
			return raygo.Fail(raygo.CodeRefused,
				"an actor can be upgraded only if all peers run raygo 0.6.0 or later, and peer %s does not", p.id)
		}
	}
	return nil
}

// refuseUpgrade fails a request for an upgrade, by an entry that all releases know.
func (o *Owner) refuseUpgrade(r *msg.Submit, why *raygo.Failure) {
	answer := r.Task.Object(0)
	o.Apply(&job.Put{Object: answer, Proc: r.Proc, Value: msg.Fail(why)})
	o.Apply(&job.Want{Proc: r.Proc, Mode: raygo.WantValue, Objects: []raygo.ObjectID{answer}})
}

// resumeUpgrade asks the actor for its last checkpoint again, since a link or an owner may have lost the request.
func (a *actor) resumeUpgrade() {
	if request := a.state.RetireRequest(); request != nil {
		a.o.act(request)
	}
}

// followClass takes a creation task away from its dispatcher, if an upgrade has given it another class.
func (o *Owner) followClass(state *job.Task) {
	if a := state.Actor(); a == nil || a.Creation() != state {
		return
	}
	if t, now := o.task(state), classOf(state); now != t.class {
		t.class.dispatcher.Remove(&t.Ticket)
		delete(t.class.backingOff, t)
		t.class, t.Since = now, 0
	}
}

// isOnTrial reports whether a report is that of new code which has yet to load its actor's checkpoint.
func (o *Owner) isOnTrial(e *job.End) bool {
	t := o.State.Awarded(e.Task, e.Award)
	return t != nil && t.IsOnTrial()
}
