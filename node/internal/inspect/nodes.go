package inspect

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/network/wire"
)

// A census is kept for keptPerPeer times the number of peers, and at most for keptAtMost. So however many programs poll
// at a peer, they cost it the same number of replies a second at any size.
const (
	keptPerPeer = 2 * time.Millisecond
	keptAtMost  = 5 * time.Second
)

// census is what the other peers last said of themselves. Brief questions in a large cluster share it.
type census struct {
	// begun counts the surveys that have begun.
	begun atomic.Uint64

	// turn is held while the fields below are read or made, so that askers at the same time wait for one survey.
	turn chan struct{}

	// number is begun as of the survey that the fields below are of.
	number uint64
	until  time.Time
	// peers were asked. The census is void once a link has begun or ended.
	peers  []string
	rows   []ipc.NodeRow
	asked  ipc.Asked
	silent []string
}

// censusKind is all that the other peers' rows depend on: the rights of the question, and its detail.
type censusKind struct {
	op     wire.Op
	detail bool
}

func newCensuses() map[censusKind]*census {
	all := map[censusKind]*census{}
	for _, op := range []wire.Op{wire.OpLook, wire.OpQuery} {
		for _, detail := range []bool{false, true} {
			all[censusKind{op, detail}] = &census{turn: make(chan struct{}, 1)}
		}
	}
	return all
}

// nodes lists all known peers, including those that do not answer.
func (g *gathering) nodes(ctx context.Context, a *Asker) (*ipc.Rows[ipc.NodeRow], error) {
	limited := *g.q
	// Filters are for all rows, those of the dead too.
	g.q = &ipc.Query{Op: ipc.QueryNodes, Limit: maxRows, Detail: limited.Detail, Brief: limited.Brief}
	own := here[ipc.Rows[ipc.NodeRow]](ctx, g, a)
	if own == nil {
		return nil, g.err
	}
	others, err := g.otherNodes(ctx)
	if err != nil {
		return nil, err
	}
	all := slices.Concat(own.Rows, others)
	all = append(all, g.in.cfg.Peers.Silent(all)...)
	if job, err := jobIn(&limited); err == nil {
		owner := g.in.ownerOf(job)
		for i := range all {
			all[i].Owns = all[i].PeerID == owner
		}
	}
	rows, err := filtered(&limited, all, nil)
	if err == nil {
		rows.Peers = g.answered()
	}
	return rows, err
}

// otherNodes returns the rows of the other peers that answer. They may be shared, and must not be changed.
func (g *gathering) otherNodes(ctx context.Context) ([]ipc.NodeRow, error) {
	if !g.q.Brief || !g.in.cfg.Peers.IsLarge() {
		return g.askNodes(ctx), nil
	}
	c := g.in.censuses[censusKind{g.op, g.q.Detail}]
	arrival := c.begun.Load()
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	g.peers = g.in.cfg.Peers.Linked()
	// A survey that began during the wait is as good as a new one. Otherwise, while links change, each asker would wait
	// for the surveys of all before it.
	if c.number > arrival || time.Now().Before(c.until) && slices.Equal(c.peers, g.peers) {
		g.peers, g.asked, g.silent = c.peers, c.asked, c.silent
		return c.rows, nil
	}
	g.asked = g.in.noneAnswered(g.peers)
	number := c.begun.Add(1)
	rows := g.askNodes(ctx)
	if ctx.Err() == nil { // or peers would be silent for everybody because one asker has left
		c.until = time.Now().Add(min(time.Duration(len(g.peers))*keptPerPeer, keptAtMost))
		c.number, c.peers, c.rows, c.asked, c.silent = number, g.peers, rows, g.asked, g.silent
	}
	return rows, nil
}

func (g *gathering) askNodes(ctx context.Context) (rows []ipc.NodeRow) {
	each(ctx, g, gatherWait, func(_ string, part *ipc.Rows[ipc.NodeRow]) { rows = append(rows, part.Rows...) })
	return rows
}
