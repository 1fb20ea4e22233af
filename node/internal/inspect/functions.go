package inspect

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/node/internal/history"
)

// functionRows is the default number of functions in an answer. functionsSent is how many go to
// another peer at once.
const (
	functionRows  = 200
	functionsSent = 100
)

// functions counts by function the tasks that this peer reports: see eachCount.
func (in *Inspector) functions(a *Asker, q *ipc.Query) (*ipc.Functions, error) {
	job, err := jobIn(q)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	f := joined{}
	live := func(_ *history.Class, row *ipc.FunctionRow) { f.add(row) }
	in.eachCount(q, job, live, func(t *history.Tally) {
		row := t.Row(now)
		f.add(&row)
	})
	sees := in.seesInto(a)
	for _, r := range f {
		if len(r.Failures) == 0 || sees(r.JobID) {
			continue
		}
		for i := range r.Failures {
			r.Failures[i].Message = "" // it may contain the job's data
		}
	}
	if a.Wide { // no other peer is asked, so this is the whole answer and not a part to be joined
		x := f.settled().answer(now, q)
		x.Peers = in.alone()
		return x, nil
	}
	return f.answer(now, &ipc.Query{Limit: len(f)}), nil
}

// joined are the counts of functions, put together from several places.
type joined map[functionKey]*ipc.FunctionRow

type functionKey struct{ job, function string }

func (f joined) add(r *ipc.FunctionRow) {
	k := functionKey{r.JobID, r.FuncName}
	have := f[k]
	if have == nil {
		have = &ipc.FunctionRow{JobID: r.JobID, FuncName: r.FuncName}
		f[k] = have
	}
	have.AddCounts(r)
	have.Run.Merge(&r.Run)
	have.Wait.Merge(&r.Wait)
	if len(r.Failures) > 0 {
		var all history.Failures
		for _, list := range [][]ipc.FailureGroup{have.Failures, r.Failures} {
			for i := range list {
				all.Add(&list[i])
			}
		}
		have.Failures = all.List()
	}
}

// settled is for counts that all peers have been added to.
func (f joined) settled() joined {
	for _, r := range f {
		settleStates(r.States)
	}
	return f
}

// answer returns the functions with the most tasks, up to the query's limit.
func (f joined) answer(now time.Time, q *ipc.Query) *ipc.Functions {
	all := &ipc.Functions{
		Time: now, Rows: make([]ipc.FunctionRow, 0, len(f)), Total: len(f), Peers: ipc.Asked{Asked: 1, Answered: 1},
	}
	tasks := make(map[functionKey]int, len(f))
	for k, r := range f {
		for _, n := range r.States {
			tasks[k] += n
		}
		all.All.AddCounts(r)
		r.Run.Close()
		r.Wait.Close()
		all.Rows = append(all.Rows, *r)
	}
	slices.SortFunc(all.Rows, func(a, b ipc.FunctionRow) int {
		return cmp.Or(
			cmp.Compare(tasks[functionKey{b.JobID, b.FuncName}], tasks[functionKey{a.JobID, a.FuncName}]),
			strings.Compare(a.FuncName, b.FuncName), strings.Compare(a.JobID, b.JobID))
	})
	all.Rows = all.Rows[:min(len(all.Rows), cmp.Or(max(q.Limit, 0), functionRows))]
	return all
}

// functions joins the counts of all peers.
func (g *gathering) functions(ctx context.Context, a *Asker) (*ipc.Functions, error) {
	now, f := time.Now(), joined{}
	peers, err := join(ctx, g, a, func(part *ipc.Functions) {
		for i := range part.Rows {
			f.add(&part.Rows[i])
		}
	})
	all := f.settled().answer(now, g.q)
	all.Peers = peers
	return all, err
}
