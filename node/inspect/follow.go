package inspect

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// askAgainEvery is how often peers that do not know a followed job are asked again. It may come to them
// later, as a script does that starts again.
const askAgainEvery = 2 * time.Second

// followed is how following at one peer has ended.
type followed struct {
	peer   string
	known  bool     // the peer knew the job or task
	ran    []string // see ipc.LogChunk
	silent bool
	err    error // why it refused
}

// followLogs passes on what the workers of every peer write, until the job or task has ended at all.
func (g *gathering) followLogs(ctx context.Context, a *Asker) (*ipc.LogChunk, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan followed)
	asked, ran := map[string]bool{}, map[string]bool{}
	open, known := 0, false
	askOthers := func() {
		for _, peer := range append(g.in.cfg.Peers.Linked(), g.in.id) {
			if asked[peer] || ctx.Err() != nil {
				continue
			}
			if peer != g.in.id && !slices.Contains(g.peers, peer) {
				g.peers = append(g.peers, peer)
			}
			asked[peer] = true
			open++
			go func() { ended <- g.followAt(ctx, a, peer) }()
		}
	}
	gone, again := time.NewTicker(followEvery), time.NewTicker(askAgainEvery)
	defer gone.Stop()
	defer again.Stop()
	askOthers()
	for lastRound := false; open > 0; {
		select {
		case <-gone.C:
			if a.Gone() {
				cancel()
			}
		case <-again.C:
			askOthers()
		case f := <-ended:
			open--
			known = known || f.known
			asked[f.peer] = f.known || f.silent // a second answer would repeat lines
			for _, peer := range f.ran {
				ran[peer] = true
			}
			if f.silent {
				g.silent = append(g.silent, f.peer)
			}
			var refused *raygo.Failure
			if g.err == nil || errors.As(f.err, &refused) && refused.Code == raygo.CodeNotYours {
				g.err = f.err
			}
			if open == 0 && known && !lastRound { // for those that the job has reached since they were asked
				lastRound = true
				askOthers()
			}
		}
	}
	if !known {
		return nil, cmp.Or(g.err, ctx.Err())
	}
	return &ipc.LogChunk{Lines: []string{}, Missing: g.missing(ran)}, nil
}

// followAt passes on the lines of one peer, which may be this one.
func (g *gathering) followAt(ctx context.Context, a *Asker, peer string) followed {
	f := followed{peer: peer}
	one := &gathering{in: g.in, peers: []string{peer}, q: g.q, op: g.op}
	pass := func(_ string, part *ipc.LogChunk) {
		f.known, f.ran = true, append(f.ran, part.Ran...)
		a.logs(part)
	}
	if peer != g.in.id {
		each(ctx, one, followWait, pass)
	} else if last := here[ipc.LogChunk](ctx, one, a); last != nil {
		pass(peer, last)
	}
	f.silent, f.err = len(one.silent) > 0, one.err
	return f
}
