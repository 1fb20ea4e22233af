package owner

import (
	"cmp"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// GroupView describes a placement group of the job.
func (o *Owner) GroupView(g *job.PlacementGroup) msg.Group {
	v := msg.Group{
		ID: g.ID, Request: g.Request(), State: g.State(), At: slices.Clone(g.At), Created: msg.When(g.Created),
		Latency: time.Duration(g.Latency), Repairs: g.Repairs, TooLarge: o.Gangs.TooLarge(g.ID),
	}
	v.Reason, v.Infeasible = o.Gangs.Why(g.ID)
	v.Reason = cmp.Or(g.Removed, v.Reason)
	return v
}

// endGroups records the job's placement groups as removed.
func (o *Owner) endGroups(reason string) {
	var all []msg.Group
	for _, g := range o.State.Groups() {
		v := o.GroupView(g)
		v.State, v.Reason = msg.GroupRemoved, cmp.Or(g.Removed, "its job has ended: "+reason)
		v.Infeasible, v.TooLarge = false, false
		clear(v.At)
		all = append(all, v)
	}
	if len(all) > 0 {
		o.g.step.Emit(&msg.GroupsEnded{Job: o.State.ID, Groups: all})
	}
}
