package inspect

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/output"
)

const (
	// askAgainEvery is how often peers that have no more of a followed job are asked again. It may come to
	// them later, as a script does that starts again.
	askAgainEvery = 2 * time.Second
	// outOfReachWait is how long a job is followed while no peer says that it runs.
	outOfReachWait = 5 * time.Minute
	// busyWait is how long a follower that has begun asks a busy peer again.
	busyWait = 2 * time.Minute
	// maxReaders bounds the peers that one question reads at the same time, unless it follows them.
	maxReaders = 64
)

// peerLog is how far the output at one peer has been passed on.
type peerLog struct {
	peer string
	// next is the position at which the next page begins, or "" before the first: see ipc.LogChunk.
	next  string
	spent bool // it has sent lines without saying where they end, so a second answer would repeat them
	known bool // it knew the job or task
	// ran lists the other peers that have run attempts, according to this one.
	ran    []string
	silent bool  // it did not answer the last time
	err    error // why it refused
	// busySince is when it began to refuse at a bound, or zero.
	busySince time.Time
}

// staysBusy notes how a read has ended, and reports whether a follower that began at a time should give up. To go on
// for ever would hide that the peer's lines are missing.
func (l *peerLog) staysBusy(began time.Time) bool {
	if !isBusy(l.err) {
		l.busySince = time.Time{}
		return false
	}
	if l.busySince.IsZero() {
		l.busySince = time.Now()
	}
	return l.busySince.Sub(began) < askAgainEvery || time.Since(l.busySince) > busyWait
}

// readLog passes on the lines of one peer, which may be this one. It asks for a page only when the one
// before has been taken, so a slow reader loses nothing.
func (g *gathering) readLog(ctx context.Context, a *Asker, l *peerLog) {
	more, wait := true, gatherWait
	if g.q.Follow {
		wait = followWait
	} else {
		g.readers <- struct{}{}
		defer func() { <-g.readers }()
	}
	pass := func(_ string, part *ipc.LogChunk) {
		l.known, l.next, more = true, cmp.Or(part.Next, l.next), part.More
		l.spent = l.spent || part.Next == "" && len(part.Lines) > 0
		if len(part.Ran) > 0 {
			l.ran = part.Ran
		}
		a.logs(&ipc.LogChunk{Lines: part.Lines, By: part.By})
	}
	for more && ctx.Err() == nil {
		more = false
		q := *g.q
		q.Page = cmp.Or(l.next, output.Start)
		one := &gathering{in: g.in, peers: []string{l.peer}, q: &q, op: g.op}
		if l.peer != g.in.id {
			each(ctx, one, wait, pass)
		} else if page := here[ipc.LogChunk](ctx, one, a); page != nil {
			pass(l.peer, page)
		}
		l.silent, l.err = len(one.silent) > 0 || isBusy(one.err), cmp.Or(one.err, one.busy)
		wait = max(wait, throughWait) // it has shown that it answers
	}
}

// mayHaveLog leaves out the peers that would need a connection only to say that they do not know the job or task.
func (g *gathering) mayHaveLog(ctx context.Context, peers []string) []string {
	idle := peers // A link that is awake would never go idle if it were asked in each round.
	if !g.in.cfg.Peers.IsLarge() {
		idle = slices.DeleteFunc(slices.Clone(peers), func(p string) bool { return !g.in.cfg.Peers.IsIdle(p) })
	}
	if len(idle) == 0 {
		return peers
	}
	// Those that know it refuse a caller without rights in another way, and send nothing.
	q := ipc.Marshal(&ipc.Query{Op: ipc.QueryLogs, ID: g.q.ID, Page: output.Start})
	errs := g.in.cfg.Peers.AskEach(ctx, idle, wire.OpLook, q, gatherWait, func(string, []byte) error { return nil })
	return slices.DeleteFunc(slices.Clone(peers), func(peer string) bool {
		f, refused := errors.AsType[*model.Failure](errs[peer])
		return refused && f.Code == model.CodeRefused
	})
}

// readLogs passes on the lines that the other peers have.
func (g *gathering) readLogs(ctx context.Context, a *Asker) (all []*peerLog) {
	var wg sync.WaitGroup
	for _, peer := range g.mayHaveLog(ctx, g.peers) {
		l := &peerLog{peer: peer}
		all = append(all, l)
		wg.Go(func() { g.readLog(ctx, a, l) })
	}
	wg.Wait()
	return all
}

// sumUp notes which peers were silent, and why others refused. It returns whether any knew the job or
// task, and where they say that it ran.
func (g *gathering) sumUp(logs []*peerLog) (known bool, ran map[string]bool) {
	ran, g.silent, g.err = map[string]bool{}, nil, nil
	for _, l := range logs {
		known = known || l.known
		for _, peer := range l.ran {
			ran[peer] = true
		}
		if l.silent {
			g.silent = append(g.silent, l.peer)
		}
		if g.err == nil || notYours(l.err) {
			g.err = l.err
		}
	}
	return known, ran
}

func notYours(err error) bool {
	f, ok := errors.AsType[*model.Failure](err)
	return ok && f.Code == model.CodeNotYours
}

// isBusy reports whether a question was refused at a bound, so that the peer may well have had an answer.
func isBusy(err error) bool {
	f, ok := errors.AsType[*model.Failure](err)
	return ok && f.Code == model.CodeQueueFull
}

// following reads the output of all peers, those that come later too.
type following struct {
	*gathering
	asker *Asker
	logs  []*peerLog
	open  map[string]bool // the peers that are being read; only their goroutines touch their logs
	// ended gets the log of each peer whose goroutine has finished reading.
	ended chan *peerLog

	outlives  bool      // the job may go on without its owner
	listed    bool      // a peer has listed the job, so submitted is known
	submitted bool      // the job is a submitted one, so it may stay open when its program has ended
	over      bool      // a peer has listed the job as ended
	seen      time.Time // when it was last known to run
}

// followLogs passes on what the workers of every peer write, until the job or task has ended at all. A
// submitted job counts as ended with its program.
func (g *gathering) followLogs(whole context.Context, a *Asker) (*ipc.LogChunk, error) {
	ctx, cancel := context.WithCancel(whole)
	defer cancel()
	f := &following{gathering: g, asker: a, open: map[string]bool{}, ended: make(chan *peerLog), seen: time.Now()}
	gone, again := time.NewTicker(followEvery), time.NewTicker(askAgainEvery)
	defer gone.Stop()
	defer again.Stop()
	f.askAll(ctx)
	began := time.Now()
	f.jobGoesOn(ctx) // learns what kind of job it is while that can be known
	for lastRound := false; len(f.open) > 0 || ctx.Err() == nil; {
		if f.submitted && f.over && ctx.Err() == nil {
			cancel()
			return f.readRest(whole)
		}
		select {
		case <-gone.C:
			if a.Gone() {
				cancel()
			}
		case <-again.C:
			if len(f.open) > 0 { // only a peer that runs the job takes so long
				f.seen = time.Now()
				if f.submitted || !f.listed {
					f.jobGoesOn(ctx)
				}
			}
			f.askAll(ctx)
		case l := <-f.ended:
			delete(f.open, l.peer)
			if l.staysBusy(began) {
				cancel()
				f.awaitReaders()
				return nil, l.err
			}
			if len(f.open) > 0 || ctx.Err() != nil {
				continue
			}
			known, ran := g.sumUp(f.logs)
			switch {
			case !known && notYours(g.err):
				return nil, g.err
			case f.jobGoesOn(ctx):
				lastRound = false
				if time.Since(f.seen) > outOfReachWait {
					return nil, model.Fail(model.CodeNotKnownYet,
						"the state of job %s is not known yet: its owner has been unreachable for %s",
						g.q.ID, outOfReachWait)
				}
			case !known:
				return nil, g.err
			case lastRound:
				return &ipc.LogChunk{Lines: []string{}, Missing: g.missing(ran)}, nil
			default: // for those that the job has reached since they were asked
				lastRound = true
				f.askAll(ctx)
			}
		}
	}
	return nil, ctx.Err()
}

// readRest passes on what has been written so far, and waits for no more. Peers keep a submitted job open for
// its detached actors, so their answers would not end. The context of the readers has been cancelled.
func (f *following) readRest(ctx context.Context) (*ipc.LogChunk, error) {
	f.awaitReaders()
	once := *f.q
	once.Follow = false
	f.q = &once
	f.askAll(ctx)
	f.awaitReaders()
	known, ran := f.sumUp(f.logs)
	if !known || ctx.Err() != nil {
		return nil, cmp.Or(ctx.Err(), f.err)
	}
	return &ipc.LogChunk{Lines: []string{}, Missing: f.missing(ran)}, nil
}

func (f *following) awaitReaders() {
	for len(f.open) > 0 {
		l := <-f.ended
		delete(f.open, l.peer)
	}
}

// askAll begins to read at each peer that is not being read.
func (f *following) askAll(ctx context.Context) {
	idle := slices.DeleteFunc(f.in.cfg.Peers.Linked(), func(peer string) bool { return f.open[peer] })
	for _, peer := range append(f.mayHaveLog(ctx, idle), f.in.id) {
		if f.open[peer] || ctx.Err() != nil {
			continue
		}
		at := slices.IndexFunc(f.logs, func(l *peerLog) bool { return l.peer == peer })
		if at < 0 {
			at, f.logs = len(f.logs), append(f.logs, &peerLog{peer: peer})
		}
		if peer != f.in.id && !slices.Contains(f.peers, peer) {
			f.peers = append(f.peers, peer)
		}
		if l := f.logs[at]; !l.spent {
			f.open[peer] = true
			go func() {
				f.readLog(ctx, f.asker, l)
				f.ended <- l
			}()
		}
	}
}

// jobGoesOn reports whether what is followed is a job that has not ended. No peer has such a job open
// while it changes owners or is out of reach.
func (f *following) jobGoesOn(ctx context.Context) bool {
	row, absent := f.findJob(ctx, f.asker)
	if row != nil {
		f.listed, f.submitted = true, row.Submitted
	}
	switch {
	case row == nil:
		return f.outlives && absent
	case row.State == ipc.JobUnknown:
		f.outlives = !row.Cut
		return f.outlives
	case row.State == ipc.JobRunning, row.State == ipc.JobDetached:
		f.outlives, f.seen = row.Submitted || row.State == ipc.JobDetached, time.Now()
		return true
	}
	f.over = true
	return false
}
