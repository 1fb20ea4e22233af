package sched

import (
	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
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
