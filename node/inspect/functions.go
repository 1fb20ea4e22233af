package inspect

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/history"
	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sdk/ipc"
)

// functionRows is the default number of functions in an answer. functionsSent is how many go to
// another peer at once.
const (
	functionRows  = 200
	functionsSent = 100
)

// functions counts unfinished tasks and ended attempts by function. It leaves out those at the peers
// that this one can ask (its linked peers): they report their own, which would then be counted twice.
func (in *Inspector) functions(a *Asker, q *ipc.Query) (*ipc.Functions, error) {
	job, err := jobIn(q)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	f := joined{}
	live := func(cl *history.Class, function string, states map[string]int, ran time.Duration) {
		f.add(&ipc.FunctionRow{JobID: cl.Job.String(), FuncName: function, States: states, Ran: ran})
	}
	in.eachCount(job, live, func(t *history.Tally) {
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
		x := f.answer(now, q)
		x.Peers = in.alone()
		return x, nil
	}
	return f.answer(now, &ipc.Query{Limit: len(f)}), nil
}

// eachCount calls live for the unfinished tasks of each class and done for each tally. A class is a function
// with its options, and a tally counts ended attempts. It holds the peer's lock throughout, so the counts agree.
func (in *Inspector) eachCount(
	job raygo.JobID, live func(cl *history.Class, function string, states map[string]int, ran time.Duration),
	done func(*history.Tally),
) {
	in.state.Lock()
	defer in.state.Unlock()
	away := in.state.Linked()
	for _, k := range in.core.Census(time.Now()) {
		cl := in.state.Class(k.Class)
		if cl == nil || cl.Def.Options.NoEvents || !job.IsZero() && cl.Job != job {
			continue
		}
		if states := liveStates(&k, away); len(states) > 0 {
			live(cl, k.Function, states, k.Ran)
		}
	}
	in.book.Tallies(func(t *history.Tally) {
		if !away[t.Peer] && t.IsOf(job) {
			done(t)
		}
	})
}

// liveStates counts a class's unfinished tasks by state. It leaves out those at the peers in away, which report their
// own.
func liveStates(k *sched.ClassCount, away map[string]bool) map[string]int {
	states := map[string]int{}
	for s, tasks := range k.States {
		if tasks > 0 {
			states[raygo.TaskState(s).String()] = tasks
		}
	}
	for peer, tasks := range k.Away {
		if !away[peer] {
			states[raygo.SubmittedToWorker.String()] += tasks
		}
	}
	return states
}

// joined are the counts of functions, put together from several places.
type joined map[functionKey]*ipc.FunctionRow

type functionKey struct{ job, function string }

func (f joined) add(r *ipc.FunctionRow) {
	k := functionKey{r.JobID, r.FuncName}
	have := f[k]
	if have == nil {
		have = &ipc.FunctionRow{JobID: r.JobID, FuncName: r.FuncName, States: map[string]int{}}
		f[k] = have
	}
	for state, tasks := range r.States {
		have.States[state] += tasks
	}
	have.Rate += r.Rate
	have.Ran += r.Ran
	have.Retries += r.Retries
	have.Stopped += r.Stopped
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
	all := f.answer(now, g.q)
	all.Peers = peers
	return all, err
}
