package sched

import (
	"slices"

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

// defineAtOwner adds a class to a job that this peer owns. A follower of an older release could not read
// the entry of a class that is not plain. So with such a follower, the job gets one whose calls fail.
func (cl *class) defineAtOwner(o *owner.Owner) {
	old := cl.job.olderFollower()
	if old == "" || cl.spec.Options.Plain() {
		cl.own = o.Define(&cl.spec, cl.dispatcher(o.State))
		return
	}
	opts := &cl.spec.Options
	plain := msg.ClassOf{Class: cl.spec.Class, Job: cl.spec.Job, Function: cl.spec.Function, Options: raygo.Options{
		NumReturns: opts.NumReturns, Generator: opts.Generator, FixedYields: opts.FixedYields, OnePart: opts.OnePart,
	}}
	cl.own = o.Define(&plain, owner.Nowhere(raygo.Fail(raygo.CodeRefused,
		"peer %s keeps a copy of this detached job, and its release does not support actors: upgrade it", old)))
}

// olderFollower names a follower of the job that lacks msg.FeatureActors; "" if there is none.
func (j *jobHere) olderFollower() string {
	if j.log == nil {
		return ""
	}
	v := j.log.View()
	for _, id := range slices.Concat(v.Voters, v.Joining) {
		if p := j.c.peers[id]; p != nil && !p.features.Has(msg.FeatureActors) {
			return id
		}
	}
	return ""
}

// noteActors keeps the job's tasks off peers that know no actors where it can, since any may get a handle.
func (j *jobHere) noteActors() {
	if j.hasActors {
		return
	}
	j.hasActors = true
	for _, cl := range j.classes {
		if cl.placed != nil {
			cl.placed.PreferActors()
		}
	}
}

// refuseForOlderOwner answers a call that the job's owner would take for an ordinary one.
func (p *proc) refuseForOlderOwner(cl *class, r *msg.Submit) {
	why := msg.Fail(raygo.Fail(raygo.CodeRefused,
		"peer %s owns this job, and its release does not support actors: upgrade it", p.job.owner.id))
	if cl.spec.Options.Generator {
		p.job.c.emit(&msg.StreamState{Proc: p.id, Task: r.Task, Ended: true, Failure: why})
	} else {
		p.job.c.emit(&msg.Notify{Proc: p.id, Object: r.Task.Object(0), Value: why})
	}
}
