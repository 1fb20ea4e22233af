package jobs

import (
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Belongs returns the event that tells the core the job's user, its priority and its driver's devices.
func (j *Job) Belongs() *msg.JobBelongs {
	e := &msg.JobBelongs{Job: j.ID, User: j.User(), FormerUser: j.FormerUser, Devices: j.driversDevices()}
	if j.Script != nil {
		e.Priority = j.Script.Priority
	}
	return e
}

// PlaceScript gives the class of a script the resources and the peers that it was submitted for. Both are
// ordinary options, so any later owner and the autoscaler obey them. The loop is held.
func (t *Table) PlaceScript(s *ipc.Script, o *model.Options) {
	o.CPU, o.GPU, o.Memory, o.Custom = max(o.CPU, s.CPU), max(o.GPU, s.GPU), max(o.Memory, s.Memory), s.Custom
	if o.Strategy.Kind == model.StrategyDefault {
		selector := scriptSelector(s, t.Self.ID, t.Remotes.Peers())
		o.Strategy = model.Strategy{Kind: model.StrategyLabels, Selector: selector}
	}
}

// scriptSelector returns a label selector that ranks the peers for a submitted program. Its alternatives, best first,
// are separated by semicolons. Each names the peers to avoid, so that one which joins later is among the best.
func scriptSelector(s *ipc.Script, self string, peers []msg.PeerUp) string {
	var never, last, second []string
	if s.Elsewhere {
		never = []string{self}
	} else {
		last = []string{self}
	}
	for _, p := range peers {
		computes := p.Totals[model.CPU] > 0
		switch {
		case p.Transient && !computes: // the machine of raygo up
			never = append(never, p.Peer)
		case p.Transient:
			last = append(last, p.Peer)
		case !computes:
			second = append(second, p.Peer)
		}
	}
	var ranks []string
	for _, avoided := range [][]string{slices.Concat(never, last, second), slices.Concat(never, last), never} {
		rank := msg.PeerLabel + "=*"
		if len(avoided) > 0 {
			rank = msg.PeerLabel + " !in (" + strings.Join(avoided, ",") + ")"
		}
		ranks = append(ranks, strings.TrimPrefix(s.Selector+","+rank, ","))
	}
	return strings.Join(slices.Compact(ranks), ";")
}
