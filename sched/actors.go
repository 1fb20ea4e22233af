package sched

import (
	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sched/owner"
)

// Actors lists the actors of the jobs that this peer owns. A dead one is among them while it has a handle.
func (c *Core) Actors() (all []msg.Actor) {
	for _, j := range c.ownJobs() {
		for _, a := range j.own.State.Actors() {
			all = append(all, j.own.ActorView(a))
		}
	}
	return all
}

// Actor is one of Actors.
func (c *Core) Actor(id raygo.TaskID) (v msg.Actor, ok bool) {
	o := c.ownerOf(id.Job())
	if o == nil || o.State.Actor(id) == nil {
		return v, false
	}
	return o.ActorView(o.State.Actor(id)), true
}

// defineAtOwner adds a class to a job that this peer owns. A follower of the last release could not read one
// with checkpoints, so beside such a follower the job gets a class whose actors die at once and say why. Nor
// could it read that actors revive or hold a drain. There they behave as they did in that release.
func (cl *classHere) defineAtOwner() {
	j := cl.job
	if !cl.spec.Options.Extended() || j.log == nil || !j.log.HasOlderMember() {
		cl.own = j.own.Define(&cl.spec, cl.dispatcher(j.own.State))
		return
	}
	readable, actor := cl.spec, *cl.spec.Options.Actor
	actor.Checkpoint, actor.CheckpointEvery, actor.Revives, actor.HoldsDrain = false, 0, false, false
	readable.Options.Actor = &actor
	if !cl.spec.Options.Checkpoints() {
		cl.own = j.own.Define(&readable, cl.dispatcher(j.own.State))
		return
	}
	readable.Def = nil
	cl.own = j.own.Define(&readable, owner.Nowhere(raygo.Fail(raygo.CodeRefused,
		"a peer with this job's log runs a release without checkpoints: upgrade all peers, and start the job again")))
}
