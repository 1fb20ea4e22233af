package inspect

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/wire"
)

// gatherWait is how long a question to all peers waits for an answer.
const gatherWait = 3 * time.Second

// ask finds the answer to a question, with what other peers know if that is
// wanted.
func (in *Inspector) ask(ctx context.Context, a *Asker, q *ipc.Query) (any, error) {
	if !a.Wide || in.cfg.Peers == nil || q.Op == ipc.QueryHTTP || q.Op == ipc.QueryReady {
		return in.askHere(ctx, a, q)
	}
	peers := in.cfg.Peers.Linked()
	if in.cfg.Reader {
		return in.askThrough(ctx, a, q, peers)
	}
	if in.onlyArchived(q) {
		return in.askHere(ctx, a, q)
	}
	if answer, err := in.askKeeper(ctx, a, q); answer != nil || err != nil {
		return answer, err
	}
	if q.Op == ipc.QueryJobs && q.Brief && !in.cfg.Peers.IsLarge() { // There are no connections to spare.
		whole := *q
		q, whole.Brief = &whole, false
	}
	g := &gathering{in: in, peers: peers, q: q, op: a.op(), asked: in.noneAnswered(peers)}
	g.lost = sync.OnceValue(func() []string { return in.cfg.Peers.Lost(ctx, g.responsive()) })
	answer, err := g.answer(ctx, a)
	if err != nil && q.ID != "" {
		err = g.withAbsent(err)
	}
	return answer, err
}

// noneAnswered counts the peers behind a question to this one and the others, before any of those has answered.
func (in *Inspector) noneAnswered(others []string) ipc.Asked {
	self := 1
	if in.cfg.Client {
		self = 0 // a bridge does not count as a peer
	}
	return ipc.Asked{Asked: self + len(others), Answered: self}
}

// answer asks all peers and merges their answers, in the way that the kind of question needs.
func (g *gathering) answer(ctx context.Context, a *Asker) (any, error) {
	switch g.q.Op {
	case ipc.QueryStatus:
		return g.status(ctx, a)
	case ipc.QueryTasks:
		return g.tasks(ctx, a)
	case ipc.QueryTask:
		return g.task(ctx, a)
	case ipc.QueryLocations:
		return g.locations(ctx, a)
	case ipc.QueryObjects, ipc.QueryObject:
		return gatherRows[ipc.ObjectRow](ctx, g, a, nil)
	case ipc.QueryNodes:
		return g.nodes(ctx, a)
	case ipc.QueryWorkers:
		return gatherRows[ipc.WorkerRow](ctx, g, a, nil)
	case ipc.QueryActors:
		return g.actors(ctx, a)
	case ipc.QueryGroups:
		return g.groups(ctx, a)
	case ipc.QueryJobs:
		return g.jobs(ctx, a)
	case ipc.QuerySummary:
		return g.summary(ctx, a)
	case ipc.QueryExplain:
		return g.explain(ctx, a)
	case ipc.QueryCancel:
		return g.cancel(ctx, a)
	case ipc.QueryMemory:
		return g.memory(ctx, a)
	case ipc.QueryLogs:
		return g.logs(ctx, a)
	case ipc.QueryTimeline:
		return g.timeline(ctx, a)
	case ipc.QueryFunctions:
		return g.functions(ctx, a)
	case ipc.QuerySeries:
		return g.series(ctx, a)
	case ipc.QueryStream:
		return g.stream(ctx, a)
	case ipc.QueryProfile:
		return g.profiles(ctx, a)
	case ipc.QueryStacks, ipc.QueryBreakpoints:
		return g.stacks(ctx, a), nil
	}
	return g.in.askHere(ctx, a, g.q)
}

// gathering is one question to all peers.
type gathering struct {
	in *Inspector
	// peers are the other peers that are asked.
	peers []string
	q     *ipc.Query
	op    wire.Op // by which others are asked
	// lost lists the remembered members that could not be asked. It is nil in a question that only serves another.
	lost func() []string
	// few says that no other peer can know the answer, so none is missing from it.
	few bool
	// readers is the semaphore for maxReaders, in a question for logs.
	readers chan struct{}

	// asked counts the peers that were asked and have answered so far.
	asked  ipc.Asked
	silent []string // those that were asked and did not answer
	err    error    // why the last peer refused
	busy   error    // the refusal of a peer that was at a bound; it counts as silent
}

// here answers for this peer alone. On a refusal it returns nil and keeps the error in g.err, since other peers may
// know more.
func here[T any](ctx context.Context, g *gathering, a *Asker) *T {
	body, err := g.in.askHere(ctx, &Asker{Part: a.Part, Gone: a.Gone, Caller: a.Caller, TaskOf: a.TaskOf}, g.q)
	if err != nil {
		g.err = err
		return nil
	}
	return body.(*T)
}

// each asks the other peers at the same time and calls add with the parts of
// their answers, one call at a time. It does not wait again for those that have been silent.
func each[T any](ctx context.Context, g *gathering, wait time.Duration, add func(peer string, part *T)) {
	peers, q := g.responsive(), *g.q
	if g.in.cfg.Client {
		q.Client = g.in.id
	}
	errs := g.in.cfg.Peers.AskEach(ctx, peers, g.op, ipc.Marshal(&q), wait, func(peer string, b []byte) error {
		part := new(T)
		if err := ipc.Unmarshal(b, part); err != nil {
			return err
		}
		add(peer, part)
		return nil
	})
	for _, peer := range peers {
		f, refused := errors.AsType[*model.Failure](errs[peer])
		switch {
		case errs[peer] == nil:
			g.asked.Answered++
		case isBusy(errs[peer]):
			g.silent, g.busy = append(g.silent, peer), f
		case refused:
			g.asked.Answered++
			// Prefer the error of a peer that knows the job.
			if g.err == nil || f.Code == model.CodeNotYours || f.Code == model.CodeNotKnownYet {
				g.err = f
			}
		default:
			g.silent = append(g.silent, peer)
			g.in.log.Debug("ask all peers", "peer", peer, "op", g.q.Op, "err", errs[peer])
		}
	}
}

// join calls add with this peer's answer, and then with each part of the others'.
func join[T any](ctx context.Context, g *gathering, a *Asker, add func(*T)) (ipc.Asked, error) {
	own := here[T](ctx, g, a)
	if own == nil {
		return ipc.Asked{}, g.err
	}
	add(own)
	each(ctx, g, gatherWait, func(_ string, part *T) { add(part) })
	return g.answered(), nil
}

// responsive are the peers that answered in time. A second question need not wait for the others again.
func (g *gathering) responsive() []string {
	return slices.DeleteFunc(slices.Clone(g.peers), func(peer string) bool { return slices.Contains(g.silent, peer) })
}

// alone is the ipc.Asked of an answer that comes from this peer only.
func (in *Inspector) alone() ipc.Asked {
	return ipc.Asked{Asked: 1, Answered: 1, Kept: in.archived, Cut: in.cut}
}

// minGathered is how many rows may pile up before they are cut to the limit. A row that is cut is forgotten, so the
// total counts it twice if another peer then reports it too. Below this number, totals are exact.
const minGathered = 20_000

// pilesUp reports whether it is time to cut gathered rows to the limit.
func pilesUp(rows, limit int) bool { return rows > max(2*limit, minGathered) }

// gatherRows joins the rows of all peers. merge, if not nil, sorts them and removes duplicates. It may be called
// several times.
func gatherRows[R any](ctx context.Context, g *gathering, a *Asker, merge func([]R) []R) (*ipc.Rows[R], error) {
	limit := cmp.Or(g.q.Limit, defaultRows)
	all := here[ipc.Rows[R]](ctx, g, a)
	known := all != nil
	if !known {
		all = &ipc.Rows[R]{Rows: []R{}}
	}
	cut := func() {
		if merge != nil {
			before := len(all.Rows)
			all.Rows = merge(all.Rows)
			all.Total -= before - len(all.Rows)
		}
		all.Rows = first(all.Rows, limit)
	}
	totals, forgotten := map[string]int{}, map[string]int{} // by peer, since every part repeats them
	each(ctx, g, gatherWait, func(peer string, part *ipc.Rows[R]) {
		all.Rows = append(all.Rows, part.Rows...)
		if pilesUp(len(all.Rows), limit) {
			cut()
		}
		totals[peer] = part.Total
		forgotten[peer] = part.Forgotten
		all.Next = cmp.Or(all.Next, part.Next)
		known = true
	})
	for peer, k := range totals {
		all.Total += k
		all.Forgotten += forgotten[peer]
	}
	if !known && g.err != nil {
		return nil, g.err
	}
	cut()
	all.Truncated = all.Total > len(all.Rows)
	all.Peers = g.answered()
	return all, nil
}

// first keeps at most n rows.
func first[R any](rows []R, n int) []R { return rows[:min(len(rows), max(n, 0))] }

// unique keeps one row for each key: the first, unless a later one is better. It reuses rows.
func unique[R any, K comparable](rows []R, key func(*R) K, better func(a, b *R) bool) []R {
	at := make(map[K]int, len(rows))
	kept := rows[:0]
	for i := range rows {
		k := key(&rows[i])
		if j, twice := at[k]; !twice {
			at[k] = len(kept)
			kept = append(kept, rows[i])
		} else if better(&rows[i], &kept[j]) {
			kept[j] = rows[i]
		}
	}
	return kept
}

// newestJobs come first in a list. The running jobs follow, so that they are on its first page however old they are.
const newestJobs = 50

// mergeJobs lists each job once. If a job changed owners, the last owner's row wins.
func mergeJobs(rows []ipc.JobRow) []ipc.JobRow {
	kept := unique(rows, func(r *ipc.JobRow) string { return r.JobID }, func(a, b *ipc.JobRow) bool {
		if (a.State == ipc.JobUnknown) != (b.State == ipc.JobUnknown) {
			return b.State == ipc.JobUnknown
		}
		if !a.Ended.IsZero() && a.Ended.Equal(b.Ended) { // The owner completes its figures after the end.
			return a.CPUSeconds > b.CPUSeconds || a.Breakdown != nil && b.Breakdown == nil
		}
		return a.Ended.IsZero() || !b.Ended.IsZero() && a.Ended.After(b.Ended)
	})
	slices.SortStableFunc(kept, func(a, b ipc.JobRow) int { return b.Started.Compare(a.Started) })
	rank := func(r *ipc.JobRow) int {
		if r.Ended.IsZero() {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(kept[min(len(kept), newestJobs):], func(a, b ipc.JobRow) int { return rank(&a) - rank(&b) })
	return kept
}

func (g *gathering) status(ctx context.Context, a *Asker) (*ipc.ClusterStatus, error) {
	s := here[ipc.ClusterStatus](ctx, g, a)
	if s == nil {
		return nil, g.err
	}
	each(ctx, g, gatherWait, func(_ string, part *ipc.ClusterStatus) {
		s.Nodes.Rows = append(s.Nodes.Rows, part.Nodes.Rows...)
		s.Demands = append(s.Demands, part.Demands...)
		s.Requests = append(s.Requests, part.Requests...)
		s.Jobs += part.Jobs
		s.WaitingJobs += part.WaitingJobs
		s.Warnings = append(s.Warnings, part.Warnings...)
	})
	addUpRequests(s)
	s.Nodes.Rows = append(s.Nodes.Rows, g.in.cfg.Peers.Silent(s.Nodes.Rows)...)
	s.Nodes.Total, s.Nodes.Peers = len(s.Nodes.Rows), g.answered()
	s.Warnings = joinWarnings(append(s.Warnings, disagreements(s.Nodes.Rows, s.Time)...))
	return s, nil
}

// explain joins what the owner decided with what the executors saw.
func (g *gathering) explain(ctx context.Context, a *Asker) (*ipc.Explanation, error) {
	x := here[ipc.Explanation](ctx, g, a)
	each(ctx, g, gatherWait, func(_ string, part *ipc.Explanation) {
		if part.Detail == nil {
			return
		}
		if x == nil {
			x = part
			x.Detail = joinDetails(nil, part.Detail)
			return
		}
		x.Detail = joinDetails(x.Detail, part.Detail)
		x.Task = decisive(x.Detail.Attempts)
	})
	if x == nil {
		return nil, g.err
	}
	if g.q.Detail {
		// A question of its own, because a peer may run a child and never hear of the parent.
		all := &gathering{in: g.in, peers: g.responsive(), q: childrenOf(&x.Task), op: g.op}
		children, err := all.tasks(ctx, a)
		if err != nil {
			return nil, err
		}
		x.Detail.Children, x.Detail.ChildrenN = children.Rows, children.Total
	}
	inWords(x, g.q.Detail)
	unhealthy, err := g.unhealthyFor(ctx, a, x.Task.JobID)
	x.Decisions = append(x.Decisions, unhealthy...)
	return x, err
}

// cancel reaches the owner, wherever it is: others do not have the job.
func (g *gathering) cancelOnce(ctx context.Context, a *Asker) (*ipc.CancelReport, error) {
	r := here[ipc.CancelReport](ctx, g, a)
	if r != nil {
		return r, nil
	}
	if notYours(g.err) { // this peer owns it
		return nil, g.err
	}
	each(ctx, g, CancelWait, func(_ string, part *ipc.CancelReport) { r = part })
	if r == nil {
		return g.uncancelled(ctx, a)
	}
	return r, nil
}

func (g *gathering) memory(ctx context.Context, a *Asker) (*ipc.MemoryReport, error) {
	m := here[ipc.MemoryReport](ctx, g, a)
	if m == nil {
		return nil, g.err
	}
	limit := cmp.Or(g.q.Limit, defaultRows)
	each(ctx, g, gatherWait, func(_ string, part *ipc.MemoryReport) {
		m.Objects.Rows = append(m.Objects.Rows, part.Objects.Rows...)
		m.Objects.Total += part.Objects.Total
		m.Workers = append(m.Workers, part.Workers...)
		m.Host.OOMKills += part.Host.OOMKills
		addUsage(&m.Store, &part.Store)
		if pilesUp(len(m.Objects.Rows), limit) || pilesUp(len(m.Workers), rowsPerAnswer) {
			keepLargest(m, limit)
		}
	})
	keepLargest(m, limit)
	m.Objects.Truncated, m.Objects.Peers = m.Objects.Total > len(m.Objects.Rows), g.answered()
	return m, nil
}

// keepLargest cuts a report to so many objects, and to the workers that fit one answer.
func keepLargest(m *ipc.MemoryReport, objects int) {
	slices.SortStableFunc(m.Objects.Rows, func(a, b ipc.ObjectRow) int { return cmp.Compare(b.Size, a.Size) })
	m.Objects.Rows = first(m.Objects.Rows, objects)
	if more := len(m.Workers) - rowsPerAnswer; more > 0 {
		slices.SortStableFunc(m.Workers, func(a, b ipc.WorkerRow) int { return cmp.Compare(b.Memory(), a.Memory()) })
		m.Workers, m.MoreWorkers = m.Workers[:rowsPerAnswer], m.MoreWorkers+more
	}
}

func addUsage(to, u *ipc.StoreUsage) {
	to.Limit += u.Limit
	to.Used += u.Used
	to.Retained += u.Retained
	to.Pinned += u.Pinned
	to.Spilled += u.Spilled
	to.Objects += u.Objects
	to.SpilledEver += u.SpilledEver
	to.Restored += u.Restored
	to.Waiting += u.Waiting
}

// logs passes on what the workers of every peer wrote, as it comes.
func (g *gathering) logs(ctx context.Context, a *Asker) (*ipc.LogChunk, error) {
	g.readers = make(chan struct{}, maxReaders)
	if g.q.Follow {
		return g.followLogs(ctx, a)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var others []*peerLog
	done := make(chan struct{})
	go func() {
		defer close(done)
		others = g.readLogs(ctx, a)
	}()
	last, err := g.in.askHere(ctx, &Asker{Part: a.Part, Gone: a.Gone, Caller: a.Caller, TaskOf: a.TaskOf}, g.q)
	for waiting := true; waiting; {
		select {
		case <-done:
			waiting = false
		case <-time.After(followEvery):
			if a.Gone() {
				cancel() // ends the questions to the others
			}
		}
	}
	known, ran := g.sumUp(others)
	end := &ipc.LogChunk{Lines: []string{}}
	switch {
	case err == nil:
		end = last.(*ipc.LogChunk)
	case !known && g.err != nil:
		return nil, g.err
	case !known:
		return nil, err
	}
	for _, peer := range end.Ran {
		ran[peer] = true
	}
	for _, peer := range g.mayHaveRun(ctx, a) {
		ran[peer] = true
	}
	end.Ran, end.Missing = nil, g.missing(ran)
	return end, nil
}

// missing are those of the peers that did not answer or could not be asked.
func (g *gathering) missing(peers map[string]bool) []string {
	var all []string
	for _, peer := range slices.Sorted(maps.Keys(peers)) {
		if peer != g.in.id && (!slices.Contains(g.peers, peer) || slices.Contains(g.silent, peer)) {
			all = append(all, peer)
		}
	}
	return all
}
