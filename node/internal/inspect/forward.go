package inspect

import (
	"context"
	"errors"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/wire"
)

// askKeeper forwards a question about an unknown job to its keeper: the peer that has it archived. It returns nil, nil
// if there is no such peer.
func (in *Inspector) askKeeper(ctx context.Context, a *Asker, q *ipc.Query) (answer any, err error) {
	id := askedOf(q)
	if id.IsZero() || in.runs(id) || in.book.Job(id) != nil {
		return nil, nil
	}
	keeper := in.keeperOf(ctx, id)
	if keeper == "" {
		return nil, nil
	}
	last, err := in.forward(ctx, a, keeper, a.op(), q)
	if x := new(ipc.Explanation); err == nil && q.Op == ipc.QueryExplain {
		// the peer that the user asked writes the text
		if err = ipc.Unmarshal(last, x); err == nil && x.Detail != nil {
			inWords(x, q.Detail)
		}
		return x, err
	}
	return cbor.RawMessage(last), err
}

// keeperOf finds the peer that has a job in its archive.
func (in *Inspector) keeperOf(ctx context.Context, id model.JobID) (keeper string) {
	q := &ipc.Query{Op: ipc.QueryJobs, Filters: []string{"job_id=" + id.String()}}
	g := &gathering{in: in, peers: in.cfg.Peers.Linked(), q: q, op: wire.OpLook}
	runs := false
	each(ctx, g, gatherWait, func(peer string, part *ipc.Rows[ipc.JobRow]) {
		for i := range part.Rows {
			if part.Rows[i].Past {
				keeper = peer
			} else {
				runs = true
			}
		}
	})
	if runs { // another peer has taken it over
		return ""
	}
	return keeper
}

// throughWait bounds a question that another peer puts to all.
const throughWait = 30 * time.Second

// askThrough lets the first peer that responds gather the answer. A reader needs this because it
// takes no part in gossip and does not know the cluster.
func (in *Inspector) askThrough(ctx context.Context, a *Asker, q *ipc.Query, peers []string) (any, error) {
	wait := throughWait
	if q.Follow {
		wait = followWait
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	err := error(model.Fail(model.CodeRefused, "no peer of the cluster is connected"))
	for _, p := range peers {
		var last []byte
		last, err = in.forward(ctx, a, p, wire.OpQueryAll, q)
		var refused *model.Failure
		if err == nil {
			return cbor.RawMessage(last), nil
		}
		if errors.As(err, &refused) || last != nil || ctx.Err() != nil {
			break
		}
	}
	return nil, err
}

// forward lets one peer answer. It passes on all parts but the last, which it returns.
func (in *Inspector) forward(
	ctx context.Context, a *Asker, peer string, op wire.Op, q *ipc.Query,
) (last []byte, err error) {
	err = in.cfg.Peers.AskParts(ctx, peer, op, ipc.Marshal(q), func(b []byte) error {
		if last != nil {
			a.Part(last)
		}
		last = b
		return nil
	})
	return last, err
}
