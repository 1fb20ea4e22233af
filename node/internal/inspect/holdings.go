package inspect

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node/internal/accounting"
	"github.com/raygo/raygo/sched"
)

// maxSurveyed is the size of the sample of peers that are asked who holds what a job needs. The
// others are asked only if the sample looks like a deadlock.
const maxSurveyed = 64

// poll is one round in which an owner asks for the holdings of peers. It asks each peer at most once.
type poll struct {
	in     *Inspector
	offers []msg.PeerUp
	asked  map[string]bool
	// answers includes this peer's own.
	answers map[string]*accounting.Holdings
}

func (in *Inspector) newPoll() *poll {
	p := &poll{in: in, asked: map[string]bool{}, answers: map[string]*accounting.Holdings{in.id: in.holdings()}}
	in.state.Lock()
	defer in.state.Unlock()
	p.offers = in.state.Offers()
	return p
}

// findWaiting returns the jobs that really stand still. It asks ever more peers, and leaves out a job
// as soon as one works for it. So a job whose tasks simply run long costs one question.
func (p *poll) findWaiting(ctx context.Context, stalls map[model.JobID]*stall) map[model.JobID]bool {
	waiting := map[model.JobID]bool{}
	for id := range stalls {
		waiting[id] = true
	}
	executors := func(s *stall) []string { return slices.Sorted(maps.Keys(s.elsewhere)) }
	oneExecutor := func(s *stall) []string { return first(executors(s), 1) }
	for _, choose := range []func(*stall) []string{oneExecutor, executors, p.sampleFor, p.allIfDeadlocked} {
		var peers []string
		for id := range waiting {
			peers = append(peers, choose(stalls[id])...)
		}
		p.ask(ctx, peers)
		maps.DeleteFunc(waiting, func(id model.JobID, _ bool) bool { return p.mayWork(id.String(), stalls[id]) })
	}
	return waiting
}

func (p *poll) ask(ctx context.Context, peers []string) {
	var fresh []string
	for _, peer := range peers {
		if !p.asked[peer] {
			p.asked[peer] = true
			fresh = append(fresh, peer)
		}
	}
	if len(fresh) > 0 {
		keep := func(peer string, h *accounting.Holdings) { p.answers[peer] = h }
		askOthers(ctx, p.in, fresh, &ipc.Query{Op: queryHoldings}, gatherWait, keep)
	}
}

// mayWork reports whether a peer works for a job, or has a task of it and has not answered.
func (p *poll) mayWork(job string, s *stall) bool {
	for peer := range s.elsewhere {
		if p.asked[peer] && p.answers[peer] == nil {
			return true
		}
	}
	for _, h := range p.answers {
		if h.WorksFor(job) {
			return true
		}
	}
	return false
}

// sampleFor chooses peers that may say who holds what a job needs. Those that are large enough come first.
func (p *poll) sampleFor(s *stall) []string {
	if s.obstacle() != "" {
		return nil
	}
	var large, small []string
	for i := range p.offers {
		if o := &p.offers[i]; isLargeEnough(o, s.queued.Shape) {
			large = append(large, o.Peer)
		} else {
			small = append(small, o.Peer)
		}
	}
	return first(append(large, small...), maxSurveyed)
}

func isLargeEnough(o *msg.PeerUp, needs map[string]float64) bool {
	for name, amount := range needs {
		total := o.Totals[name].Float()
		if name == model.Memory {
			total = float64(o.Totals[name])
		}
		if total < amount {
			return false
		}
	}
	return true
}

// allIfDeadlocked chooses all peers, if submitted programs leave a job's tasks no room at those that have answered.
func (p *poll) allIfDeadlocked(s *stall) (peers []string) {
	if s.obstacle() != "" || s.queued.Function == ipc.ScriptName {
		return nil
	}
	for _, h := range p.answers {
		if h.FitsBesidePrograms(s.queued.Shape) {
			return nil
		}
	}
	for i := range p.offers {
		peers = append(peers, p.offers[i].Peer)
	}
	return peers
}

func (p *poll) survey() *accounting.Survey {
	isMissing := func(o msg.PeerUp) bool { return p.answers[o.Peer] == nil }
	return accounting.NewSurvey(slices.Collect(maps.Values(p.answers)), !slices.ContainsFunc(p.offers, isMissing))
}

// pause is the least time until the next poll for the same jobs. In a deadlock, all owners poll all peers.
func (p *poll) pause() time.Duration { return time.Duration(len(p.asked)-maxSurveyed) * pausePerPeer }

// holdings answers queryHoldings.
func (in *Inspector) holdings() *accounting.Holdings {
	in.state.Lock()
	defer in.state.Unlock()
	byJob := map[model.JobID]*accounting.Holding{}
	for id := range in.state.Jobs() {
		row := in.state.BareRow(id)
		h := &accounting.Holding{
			Holder: ipc.Holder{
				JobID: id.String(), Name: cmp.Or(row.Name, row.Program), User: cmp.Or(row.User, row.BelongsTo),
				Holds: map[string]float64{},
			},
			Script: map[string]float64{}, Fetching: in.book.Accounts.IsFetching(id),
		}
		if w := in.watched[id]; w != nil && w.stall != nil && w.stall.isCertain() {
			h.Needs = w.stall.queued.Shape
		}
		byJob[id] = h
	}
	in.core.Uses(func(u *sched.Use) {
		h := byJob[u.Job]
		if h == nil {
			return
		}
		h.Working = h.Working || u.Phase.MakesProgress()
		if u.InBundle {
			return
		}
		u.AddTo(h.Holder.Holds)
		if u.Phase == sched.PhaseScript {
			u.AddTo(h.Script)
		}
	})
	all := &accounting.Holdings{}
	all.Total, _ = in.core.Capacity()
	for _, h := range byJob {
		all.Jobs = append(all.Jobs, *h)
	}
	return all
}
