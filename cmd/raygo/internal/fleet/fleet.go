// Package fleet runs temporary local clusters. Their peers are processes of this binary on
// loopback. Stop removes them and their files.
package fleet

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/node"
)

// Limits of a fleet.
const (
	// MaxPeers is the most peers that Start starts. Add may go beyond it.
	MaxPeers = 16
	// meetTime is how long Meet waits for all peers to see each other.
	meetTime = 30 * time.Second
	// lookStep is the pause between two queries while Meet waits.
	lookStep = 5 * time.Millisecond
	// endTime is how long a peer may take to exit before it is killed.
	endTime = 10 * time.Second
)

// Options describe the peers of a fleet.
type Options struct {
	// Peers is how many peers Start starts, from 1 to MaxPeers.
	Peers int
	// CPUs is what each peer offers. 0 means an equal share of the machine's CPUs, but at least 1.
	CPUs float64
	// Store is the size of each peer's object store in bytes. 0 means an equal share of 30 % of the
	// machine's memory, but at least 128 MiB.
	Store int64
	// FirstIdle gives the first peer no CPUs, so that all tasks of its drivers run on other peers.
	FirstIdle bool
	// Profile is a directory for CPU profiles of the peers; "" for none.
	Profile string
}

// Fleet is a running cluster of peer processes on this machine.
type Fleet struct {
	o Options
	// dir is the temporary directory that has the sockets and data of all peers. remove deletes it.
	dir    string
	remove func() error

	// mu guards peers and made.
	mu sync.Mutex
	// peers are those that have started and were not removed. New peers join through the first.
	peers []*Peer
	// made counts the calls of Add. It gives each peer a name that no other has had.
	made int
}

// Start starts the peers, and returns when each of them sees all the others.
func Start(ctx context.Context, o Options) (*Fleet, error) {
	if o.Peers < 1 || o.Peers > MaxPeers {
		return nil, fmt.Errorf("start %d peers: from 1 to %d are possible", o.Peers, MaxPeers)
	}
	dir, remove, err := node.SocketDir()
	if err != nil {
		return nil, fmt.Errorf("create a directory for the peers: %w", err)
	}
	f := &Fleet{o: o, dir: dir, remove: remove}
	if err := f.start(ctx); err != nil {
		return nil, errors.Join(err, f.Stop())
	}
	return f, nil
}

// start starts the first peer alone, since the others need its address, and then all the rest.
func (f *Fleet) start(ctx context.Context) error {
	if _, err := f.Add(ctx); err != nil {
		return err
	}
	errs := make([]error, f.o.Peers)
	var wg sync.WaitGroup
	for i := 1; i < f.o.Peers; i++ {
		wg.Go(func() { _, errs[i] = f.Add(ctx) })
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return f.Meet(ctx)
}

// Add starts one more peer, which offers one unit of each of the named custom resources. It does
// not wait until the others see it.
func (f *Fleet) Add(ctx context.Context, resources ...string) (*Peer, error) {
	f.mu.Lock()
	i := f.made
	f.made++
	s := settings{
		Name: fmt.Sprint(i), Dir: f.dir, CPUs: f.o.CPUs, Store: f.o.Store, Profile: f.o.Profile, Resources: resources,
	}
	if i == 0 && f.o.FirstIdle {
		s.CPUs = -1
	}
	if len(f.peers) > 0 {
		s.Bootstrap = f.peers[0].Addrs
	}
	f.mu.Unlock()
	if s.CPUs == 0 {
		s.CPUs = float64(share(runtime.NumCPU(), f.o.Peers, i))
	}
	if s.Store == 0 {
		s.Store = storeShare(f.o.Peers)
	}
	p, err := startPeer(ctx, s)
	if err != nil {
		return nil, fmt.Errorf("start peer %d of %d: %w", i+1, f.o.Peers, err)
	}
	f.mu.Lock()
	f.peers = append(f.peers, p)
	f.mu.Unlock()
	return p, nil
}

// Remove ends a peer and waits for its end.
func (f *Fleet) Remove(p *Peer) {
	f.mu.Lock()
	for i := range f.peers {
		if f.peers[i] == p {
			f.peers = append(f.peers[:i], f.peers[i+1:]...)
			break
		}
	}
	f.mu.Unlock()
	p.stop()
}

// Peers returns the running peers, starting with the first.
func (f *Fleet) Peers() []*Peer {
	f.mu.Lock()
	defer f.mu.Unlock()
	return append([]*Peer{}, f.peers...)
}

// Dir returns the peers' XDG_RUNTIME_DIR. A process that uses the same directory finds the cluster
// key of these local peers, and so can join them.
func (f *Fleet) Dir() string { return f.dir }

// Meet waits until every peer sees all.
func (f *Fleet) Meet(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, meetTime)
	defer cancel()
	peers := f.Peers()
	for _, p := range peers {
		if err := p.sees(ctx, len(peers)); err != nil {
			return err
		}
	}
	return nil
}

// Stop ends all peers and removes what they wrote.
func (f *Fleet) Stop() error {
	var wg sync.WaitGroup
	for _, p := range f.Peers() {
		wg.Go(p.stop)
	}
	wg.Wait()
	if err := f.remove(); err != nil {
		return fmt.Errorf("remove what the peers wrote: %w", err)
	}
	return nil
}

// sees waits until the peer lists n live peers.
func (p *Peer) sees(ctx context.Context, n int) error {
	c, err := ask.Dial(ctx, p.Address)
	if err != nil {
		return err
	}
	defer c.Close()
	for {
		nodes, err := ask.List[ipc.NodeRow](ctx, c, ipc.Query{Op: ipc.QueryNodes, Limit: 2 * MaxPeers})
		if err != nil {
			return fmt.Errorf("ask peer %s for the others: %w", p.ID, err)
		}
		alive := 0
		for i := range nodes.Rows {
			if nodes.Rows[i].Alive {
				alive++
			}
		}
		if alive >= n {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("peer %s sees %d of %d peers: %w", p.ID, alive, n, ctx.Err())
		case <-time.After(lookStep):
		}
	}
}

// share splits cpus among n peers, and returns the part of peer i: at least 1.
func share(cpus, n, i int) int {
	s := cpus / n
	if i < cpus%n {
		s++
	}
	return max(1, s)
}

// leastStore is the minimum size of a peer's object store.
const leastStore = 128 << 20

// storeShare is an equal share of 30 % of the machine's memory.
func storeShare(n int) int64 {
	installed, err := platform.InstalledMemory()
	if err != nil {
		return leastStore
	}
	return max(leastStore, installed*3/10/int64(n))
}

// place returns the path of one of the peer's files. kind is the suffix after the peer's name:
// ".sock" for its socket, and "" for its data directory.
func (s *settings) place(kind string) string { return filepath.Join(s.Dir, s.Name+kind) }
