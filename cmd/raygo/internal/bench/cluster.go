package bench

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/fleet"
	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

// LeastPeers is the smallest value of Options.Peers that measures a cluster.
const LeastPeers = 2

// world is a cluster on loopback with a driver. One peer owns the job and offers no CPUs. The
// others run the tasks.
type world struct {
	fleet   *fleet.Fleet    // all peers, of which the first owns the job
	ctx     context.Context // carries session
	session *raygo.Session
	peers   []*fleet.Peer // the peers that run tasks
}

// world returns a cluster with n peers that run tasks. It reuses the current one if the size
// matches.
func (st *stage) world(ctx context.Context, n int) (*world, error) {
	if st.at != nil && len(st.at.peers) == n {
		return st.at, nil
	}
	if st.at != nil {
		st.at.close()
		st.at = nil
	}
	f, err := fleet.Start(ctx, fleet.Options{
		Peers: n + 1, CPUs: 1, FirstIdle: true, Store: int64(st.size(5<<29, 1<<29)), Profile: st.profile,
	})
	if err != nil {
		return nil, err
	}
	w := &world{fleet: f, peers: f.Peers()[1:]}
	w.ctx, w.session, err = raygo.Init(ctx, raygo.Address(f.Peers()[0].Address), raygo.JobName("raygo bench"),
		raygo.LogToDriver(false))
	if err == nil {
		err = w.warm()
	}
	if err != nil {
		w.close()
		return nil, err
	}
	st.at = w
	return w, nil
}

// warm makes each peer fetch the program and start a worker.
func (w *world) warm() error {
	var refs []raygo.Ref[int]
	for _, p := range w.peers {
		refs = append(refs, smallFunc.Options(on(p)).Remote(w.ctx, 3))
	}
	if _, err := raygo.GetAll(w.ctx, refs); err != nil {
		return fmt.Errorf("first calls to each peer: %w", err)
	}
	return nil
}

func (w *world) close() {
	if w.session != nil {
		_ = w.session.Close()
	}
	_ = w.fleet.Stop()
}

// on binds a task to a peer.
func on(p *fleet.Peer) raygo.Option { return raygo.Strategy(raygo.NodeAffinity(p.ID, false)) }

// bare returns the libp2p connection that the floors use, which has nothing of raygo in it. The first call starts it.
func (st *stage) bare(ctx context.Context) (*streams, error) {
	if st.streams != nil {
		return st.streams, nil
	}
	var err error
	st.streams, err = startStreams(ctx)
	return st.streams, err
}

// checksumFunc is a task that reads every byte of its argument, and returns the CRC.
var checksumFunc = raygo.Func1(checksum)

func checksum(_ context.Context, b []byte) (uint32, error) {
	return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)), nil
}

// served is how many bytes of objects and programs a peer has sent to others.
func served(ctx context.Context, p *fleet.Peer) (int64, error) {
	c, err := ask.Dial(ctx, p.Address)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	nodes, err := ask.List[ipc.NodeRow](ctx, c, ipc.Query{Op: ipc.QueryNodes, Limit: 1000})
	if err != nil {
		return 0, err
	}
	for i := range nodes.Rows {
		if nodes.Rows[i].PeerID != p.ID {
			continue
		}
		var sum int64
		for _, l := range nodes.Rows[i].Links {
			sum += l.Served
		}
		return sum, nil
	}
	return 0, errors.New("it is not in its own list")
}
