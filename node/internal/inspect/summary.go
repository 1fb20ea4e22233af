package inspect

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/sched"
)

// summing counts tasks by function and state, or objects by the function that made them and by state. With apart, each
// job has groups of its own.
type summing struct {
	ipc.Summary
	apart bool
	// at has the index in Groups of each job and function.
	at map[functionKey]int
}

func newSumming(q *ipc.Query) *summing {
	s := &summing{apart: q.Detail, at: map[functionKey]int{}}
	s.Time, s.Groups, s.Peers = time.Now(), []ipc.SummaryGroup{}, ipc.Asked{Asked: 1, Answered: 1}
	return s
}

// add adds a group's counts to the summary.
func (s *summing) add(g ipc.SummaryGroup) {
	if !s.apart {
		g.JobID = ""
	}
	k := functionKey{g.JobID, g.FuncName}
	i, ok := s.at[k]
	if !ok {
		i = len(s.Groups)
		s.at[k] = i
		s.Groups = append(s.Groups, ipc.SummaryGroup{
			JobID: g.JobID, FuncName: g.FuncName, Type: g.Type, States: map[string]int{},
		})
	}
	for state, n := range g.States {
		s.Groups[i].States[state] += n
		s.Total += n
	}
	s.Groups[i].Retries += g.Retries
	s.Groups[i].Reruns += g.Reruns
	s.Groups[i].Dependents += g.Dependents
	s.Groups[i].Bytes += g.Bytes
	s.Bytes += g.Bytes
}

// answer returns the summary, sorted by function and job.
func (s *summing) answer() *ipc.Summary {
	slices.SortFunc(s.Groups, func(a, b ipc.SummaryGroup) int {
		return cmp.Or(strings.Compare(a.FuncName, b.FuncName), strings.Compare(a.JobID, b.JobID))
	})
	return &s.Summary
}

// summary counts tasks by function and state, or objects by maker.
func (in *Inspector) summary(ctx context.Context, q *ipc.Query) (*ipc.Summary, error) {
	job, err := jobAsked(q)
	if err != nil {
		return nil, err
	}
	s := newSumming(q)
	if q.ID == "objects" {
		in.sumObjects(s, job, in.spilledElsewhere(ctx))
		return s.answer(), nil
	}
	live := func(cl *history.Class, r *ipc.FunctionRow) {
		s.add(ipc.SummaryGroup{JobID: r.JobID, FuncName: r.FuncName, Type: cl.Type(), States: r.States})
	}
	in.eachCount(q, job, live, func(t *history.Tally) {
		s.add(ipc.SummaryGroup{
			JobID: t.JobID(), FuncName: t.Function, Type: cmp.Or(t.Type, ipc.NormalTask), States: t.States(),
			Retries: t.Retries, Reruns: t.Reruns, Dependents: t.Dependents,
		})
	})
	return s.answer(), nil
}

func (in *Inspector) sumObjects(s *summing, job model.JobID, spilled spilledCopies) {
	type kind struct {
		job             model.JobID
		function, state string
	}
	type sum struct {
		count int
		bytes int64
	}
	sums := map[kind]*sum{}
	var last kind // neighbours are mostly of one kind
	var into *sum
	in.eachObject(func(v *sched.ObjectView) {
		if !job.IsZero() && v.ID.Job() != job {
			return
		}
		at := in.locate(v, spilled)
		if k := (kind{v.ID.Job(), v.Function, at.state}); k != last {
			if sums[k] == nil {
				sums[k] = &sum{}
			}
			last, into = k, sums[k]
		}
		into.count++
		into.bytes += at.size
	})
	for k, v := range sums {
		s.add(ipc.SummaryGroup{
			JobID: k.job.String(), FuncName: k.function, States: map[string]int{k.state: v.count}, Bytes: v.bytes,
		})
	}
}

// summary joins the summaries of all peers.
func (g *gathering) summary(ctx context.Context, a *Asker) (*ipc.Summary, error) {
	s := newSumming(g.q)
	peers, err := join(ctx, g, a, func(part *ipc.Summary) {
		for _, group := range part.Groups {
			s.add(group)
		}
	})
	for i := range s.Groups {
		settleStates(s.Groups[i].States)
	}
	s.Peers = peers
	return s.answer(), err
}
