package sched

import (
	"fmt"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/executor"
	"github.com/raygo/raygo/sched/msg"
)

// aboutBundles takes what the peer says about placement groups, and reports false for any other message.
func (p *peer) aboutBundles(message msg.Message) bool {
	switch m := message.(type) {
	case *msg.Survey:
		p.send(p.c.exec.Survey(m))
	case *msg.Room:
		if o := p.c.ownerOf(m.Job); o != nil {
			o.Gangs.Room(p.id, m)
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

func (h failoverHost) Holdings(id raygo.JobID) []msg.Holding { return h.c.jobs[id].run.Holdings() }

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
func (c *Core) Group(id raygo.TaskID) (v GroupView, ok bool) {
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

// Bundles lists the bundles that this peer holds.
func (c *Core) Bundles() []executor.BundleView { return c.exec.Bundles() }

// groupDemands are the bundles that the job's groups lack.
func (j *jobHere) groupDemands() (all []executor.Demand) {
	if j.own == nil {
		return nil
	}
	for _, need := range j.own.Gangs.Needs() {
		var where raygo.Strategy
		if need.Selector != "" {
			where = raygo.Strategy{Kind: raygo.StrategyLabels, Selector: need.Selector}
		}
		all = append(all, executor.Demand{
			Function: fmt.Sprint("placement group ", need.Group), Shape: ShapeOf(need.Amounts), Count: need.Count,
			Infeasible: need.Infeasible, Apart: need.Apart, Strategy: where,
		})
	}
	return all
}

// ShapeOf is the amounts of a bundle, for people.
func ShapeOf(amounts map[string]raygo.Quantity) map[string]float64 {
	shape := map[string]float64{}
	for name, q := range amounts {
		shape[name] = q.Float()
	}
	if q, ok := amounts[raygo.Memory]; ok {
		shape[raygo.Memory] = float64(q)
	}
	return shape
}
