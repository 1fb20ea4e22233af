package owner

import (
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/job"
	"github.com/raygo/raygo/sched/msg"
)

// An actor with checkpoints retires when its peer drains, and answers nobody until it has started elsewhere. The job's
// state restarts it at once, unless the job's owner or the actor's bundle is at that peer too. This file restarts those
// as soon as they can move, since the drain may last for long.

// retiredPoll is how often an owner looks for them, while a peer that drains has an actor with checkpoints.
const retiredPoll = 250 * time.Millisecond

// watchRetired has moveRetired called soon.
func (o *Owner) watchRetired() {
	if !o.watchesRetired {
		o.watchesRetired = true
		o.after(retiredPoll, func() {
			o.watchesRetired = false
			o.moveRetired()
		})
	}
}

// moveRetired restarts the retired actors that can leave their peer.
func (o *Owner) moveRetired() {
	for _, a := range o.State.Actors() {
		t := a.Creation()
		if t == nil || !a.Saves() || o.g.peers[t.At] == nil || !o.g.peers[t.At].draining {
			continue
		}
		o.watchRetired()
		if !a.Retired || a.Dying || !o.canLeaveBundle(t) {
			continue
		}
		peer := t.At
		report := &msg.TaskResult{
			Task: t.ID, Award: t.Award, Status: raygo.StatusDied,
			Failure: raygo.Fail(raygo.CodePeerDied, "its peer is leaving"),
		}
		o.stop(&job.Stop{Peer: peer, StopTask: msg.StopTask{Task: t.ID, Award: t.Award, Force: true}})
		if g := o.groupOf(t); g != nil {
			o.giveUpBundles(g, peer)
		}
		o.Report(peer, report)
	}
}

// groupOf returns the placement group in which a task runs, or nil.
func (o *Owner) groupOf(t *job.Task) *job.PlacementGroup {
	if in := t.Class().Options.Group; in != nil {
		return o.State.Group(in.ID)
	}
	return nil
}

// canLeaveBundle reports whether the task's group, if it has one, can be taken from the task's peer without ending
// anything but retired actors. That is not known of a group which other jobs may use.
func (o *Owner) canLeaveBundle(t *job.Task) bool {
	g := o.groupOf(t)
	if g == nil {
		return true
	}
	if g.Foreign() || g.Detached() {
		return false
	}
	return !slices.ContainsFunc(o.State.GivenTo(t.At), func(other *job.Task) bool {
		a := o.State.Actor(other.ID)
		return o.groupOf(other) == g && (a == nil || !a.Retired)
	})
}

// giveUpBundles has the bundles of a group that are at one peer placed anew.
func (o *Owner) giveUpBundles(g *job.PlacementGroup, peer string) {
	for i := range g.At {
		if g.At[i] == peer {
			o.Apply(&job.LoseBundles{Holding: g.Holding(i), Peer: peer})
		}
	}
}
