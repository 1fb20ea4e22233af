package sched

import (
	"cmp"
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
type GroupView struct {
	ID         raygo.TaskID
	Request    *raygo.Request // its name and its options
	State      string         // PENDING, CREATED, RESCHEDULING or REMOVED
	At         []string       // the peer of each bundle; "" for none
	Reason     string         // why it lacks bundles, or was removed
	Infeasible bool
}

// Groups lists the placement groups of the jobs that this peer owns.
func (c *Core) Groups() (all []GroupView) {
	for _, j := range c.ownJobs() {
		for _, g := range j.own.State.Groups() {
			v := GroupView{ID: g.ID, Request: g.Request(), State: g.State(), At: append([]string{}, g.At...)}
			v.Reason, v.Infeasible = j.own.Gangs.Why(g.ID)
			v.Reason = cmp.Or(g.Removed, v.Reason)
			all = append(all, v)
		}
	}
	return all
}

// Bundles lists the bundles that this peer holds.
func (c *Core) Bundles() []executor.BundleView { return c.exec.Bundles() }

// groupDemands are the bundles that the job's groups lack.
func (j *jobHere) groupDemands() (all []executor.Demand) {
	if j.own == nil {
		return nil
	}
	for _, need := range j.own.Gangs.Needs() {
		shape := map[string]float64{}
		for name, q := range need.Amounts {
			shape[name] = q.Float()
		}
		if q, ok := need.Amounts[raygo.Memory]; ok {
			shape[raygo.Memory] = float64(q)
		}
		var where raygo.Strategy
		if need.Selector != "" {
			where = raygo.Strategy{Kind: raygo.StrategyLabels, Selector: need.Selector}
		}
		all = append(all, executor.Demand{
			Function: fmt.Sprint("placement group ", need.Group), Shape: shape, Count: need.Count,
			Infeasible: need.Infeasible, Apart: need.Apart, Strategy: where,
		})
	}
	return all
}
