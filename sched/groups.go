package sched

import (
	"fmt"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/executor"
	"github.com/raygo/raygo/sched/internal/job"
)

// aboutBundles takes what the peer says about placement groups, and reports false for any other message.
func (p *peer) aboutBundles(message msg.Message) bool {
	switch m := message.(type) {
	case *msg.Survey:
		p.send(p.c.exec.Survey(m))
	case *msg.Capacity:
		if o := p.c.ownerOf(m.Job); o != nil {
			o.Gangs.Capacity(p.id, m)
		}
	case *msg.Reserve:
		if j := p.itsJob(m.Holding.Group.Job()); j != nil && !j.ended {
			j.run.Reserve(m)
		} else {
			p.send(&msg.Reserved{Holding: m.Holding, Refusal: "the job is not open there"})
		}
	case *msg.Unreserve:
		if j := p.itsJob(m.Group.Job()); j != nil {
			j.run.Unreserve(msg.Holding(*m))
		}
	default:
		return false
	}
	return true
}

func (h failoverHost) Holdings(id model.JobID) []msg.Holding { return h.c.jobs[id].run.Holdings() }

// GroupView is a placement group as lists show it.
type GroupView = msg.Group

// Groups lists the placement groups of the jobs that this peer owns.
func (c *Core) Groups() (all []GroupView) {
	for _, j := range c.ownJobs() {
		for _, g := range j.own.State.Groups() {
			all = append(all, j.own.GroupView(g))
		}
	}
	return all
}

// Group is one of Groups.
func (c *Core) Group(id model.TaskID) (v GroupView, ok bool) {
	o := c.ownerOf(id.Job())
	if o == nil || o.State.Group(id) == nil {
		return v, false
	}
	return o.GroupView(o.State.Group(id)), true
}

// GroupCounts counts Groups by state, and the bundles that this peer holds.
func (c *Core) GroupCounts() (states map[string]int, bundles int) {
	states = map[string]int{}
	for _, j := range c.ownJobs() {
		for _, g := range j.own.State.Groups() {
			states[g.State()]++
		}
	}
	return states, c.exec.BundleCount()
}

// SharedGroup is a placement group that is not removed, in a job that this peer owns or has a copy of.
type SharedGroup struct {
	ID model.TaskID

	// Request has the group's name and options. It is shared, and must not be changed.
	Request *model.Request

	// Meta and At are those of job.PlacementGroup: the creator's description, and each bundle's peer.
	Meta []byte
	At   []string
	// Created is when the group was requested, in Unix nanoseconds.
	Created int64

	// Owner and Info describe the group's job, as in NamedActor.
	Owner string
	Info  []byte
}

// sharedGroups collects the groups that of returns for each job. It leaves out nil, and groups that are
// removed or belong to another job.
func (c *Core) sharedGroups(of func(*job.State) []*job.PlacementGroup) (all []SharedGroup) {
	for s, owner := range c.states {
		for _, g := range of(s) {
			if g != nil && !g.Foreign() && g.Removed == "" {
				all = append(all, SharedGroup{g.ID, g.Request(), g.Meta, slices.Clone(g.At), g.Created, owner, s.Info})
			}
		}
	}
	return all
}

// NamedGroups lists all groups that have a name, whoever they belong to.
func (c *Core) NamedGroups() []SharedGroup { return c.sharedGroups((*job.State).NamedGroups) }

// GroupsNamed finds the groups that have a name.
func (c *Core) GroupsNamed(namespace, name string) []SharedGroup {
	return c.sharedGroups(func(s *job.State) []*job.PlacementGroup {
		return []*job.PlacementGroup{s.GroupNamed(namespace, name)}
	})
}

// GroupsWithID finds the group that has an ID, or none.
func (c *Core) GroupsWithID(id model.TaskID) []SharedGroup {
	return c.sharedGroups(func(s *job.State) []*job.PlacementGroup { return []*job.PlacementGroup{s.Group(id)} })
}

// Watches reports whether a job of this peer still needs news of another job's group.
func (c *Core) Watches(w *msg.WatchGroup) bool {
	o := c.ownerOf(w.Job)
	return o != nil && o.State.GroupGone(w.Group) == nil
}

// Bundles lists the bundles that this peer holds.
func (c *Core) Bundles() []executor.BundleView { return c.exec.Bundles() }

// Evicted reports whether a worker ends because its bundle was given back.
func (c *Core) Evicted(id msg.WorkerID) bool { return c.exec.Evicted(id) }

// groupDemands are the bundles that the job's groups lack.
func (j *jobHere) groupDemands() (all []executor.Demand) {
	if j.own == nil {
		return nil
	}
	for _, need := range j.own.Gangs.Needs() {
		var where model.Strategy
		if need.Selector != "" {
			where = model.Strategy{Kind: model.StrategyLabels, Selector: need.Selector}
		}
		all = append(all, executor.Demand{
			Function: fmt.Sprint("placement group ", need.Group), Shape: ShapeOf(need.Amounts), Count: need.Count,
			Infeasible: need.Infeasible, Apart: need.Apart, Strategy: where,
		})
	}
	return all
}

// ShapeOf is the amounts of a bundle, for people.
func ShapeOf(amounts map[string]model.Quantity) map[string]float64 {
	shape := map[string]float64{}
	for name, q := range amounts {
		shape[name] = q.Float()
	}
	if q, ok := amounts[model.Memory]; ok {
		shape[model.Memory] = float64(q)
	}
	return shape
}
