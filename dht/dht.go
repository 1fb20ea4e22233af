package dht

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	kad "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/raygo/raygo/internal/beat"
)

// closeTimeout is how long Close waits for kad-dht, whose streams may hang on a
// peer that is not there any more.
const closeTimeout = 5 * time.Second

// DHT is a peer's part in the cluster's hash table. Its methods are safe for
// concurrent use.
type DHT struct {
	cfg       Config
	self      peer.ID
	kad       *kad.IpfsDHT
	protocol  protocol.ID // kad-dht's
	records   protocol.ID // see recordsProtocol
	providers *recordStore
	metrics   *metrics

	// met wakes maintainTable. vacated says that a peer was removed from the table since it last looked.
	met     chan struct{}
	vacated atomic.Bool

	announce *announcer
	// handlers counts the streams of recordsProtocol that are being served.
	handlers sync.WaitGroup

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	closed sync.Once
	err    error          // of Close
	runs   sync.WaitGroup // calls of Run
	// runMu makes sure that nothing is added to runs or handlers after Close has ended ctx.
	runMu sync.Mutex
}

// New joins the hash table and starts answering other peers. Announcements need Run.
func New(cfg Config) (*DHT, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	m := newMetrics()
	prefix := protocol.ID("/raygo/" + cfg.Cluster)
	d := &DHT{
		cfg: cfg, self: cfg.Host.ID(), metrics: m, met: make(chan struct{}, 1),
		protocol:  prefix + "/kad/1.0.0",
		records:   prefix + recordsProtocol,
		providers: newRecordStore(cfg.MaxRecords, 3*cfg.Reprovide),
	}
	d.announce = newAnnouncer(d)
	d.ctx, d.cancel = context.WithCancel(context.Background())
	if err := d.open(prefix); err != nil {
		d.cancel()
		return nil, fmt.Errorf("join hash table of cluster %s: %w", cfg.Cluster, err)
	}
	cfg.Host.SetStreamHandler(d.records, d.serve)
	if err := m.register(cfg.Registerer, d); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// open starts kad-dht. All settings differ from its defaults for a reason that
// was measured in clusters of 2 to 300 peers.
func (d *DHT) open(prefix protocol.ID) (err error) {
	c := d.cfg
	options := []kad.Option{
		kad.Mode(kad.ModeServer), // by itself it stays a client where nothing is publicly reachable
		kad.ProtocolPrefix(prefix),
		kad.BucketSize(c.bucket()),
		kad.Concurrency(4),
		kad.Resiliency(3),
		kad.BootstrapPeersFunc(c.Members),
		kad.RoutingTableRefreshPeriod(5 * time.Minute),
		kad.RoutingTableRefreshQueryTimeout(2 * time.Second),
		// Skip dead peers: each can delay a query by 10 s.
		kad.QueryFilter(func(_ any, ai peer.AddrInfo) bool { return c.Alive(ai.ID) }),
		kad.RoutingTableFilter(func(_ any, p peer.ID) bool { return c.Member(p) }),
		kad.DisableValues(),
		kad.DisableProviders(), // see recordsProtocol
	}
	if c.Addrs != nil {
		options = append(options, kad.DisableAutoRefresh())
	}
	d.kad, err = kad.New(c.Host, options...)
	return err
}

// errRunClosed ends a Run that Close has stopped.
var errRunClosed = fmt.Errorf("%w: %w", ErrClosed, context.Canceled)

// Run announces, and keeps the peer in the table, until ctx or the DHT ends. It is called once.
// After Close its error is both ErrClosed and context.Canceled, whether or not it had begun.
func (d *DHT) Run(ctx context.Context) error {
	d.runMu.Lock()
	if d.ctx.Err() != nil {
		d.runMu.Unlock()
		return errRunClosed
	}
	d.runs.Add(1)
	d.runMu.Unlock()
	defer d.runs.Done()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(d.ctx, func() { cancel(errRunClosed) })()
	var wg sync.WaitGroup
	wg.Go(func() { d.announce.run(ctx) })
	wg.Go(func() {
		for beat.Sleep(ctx, d.cfg.Reprovide/2) {
			d.providers.sweep()
		}
	})
	wg.Go(func() { d.maintainTable(ctx) })
	wg.Wait()
	return context.Cause(ctx)
}

// Remove takes a dead peer out of the routing table. The caller must first make Config.Alive false
// for the peer, and close its connection.
func (d *DHT) Remove(p peer.ID) {
	if d.kad.RoutingTable().Find(p) == "" {
		return
	}
	d.metrics.removed.Inc()
	d.kad.RoutingTable().RemovePeer(p)
	d.vacated.Store(true)
	poke(d.met)
}

// Stats is what the DHT has in its tables.
type Stats struct {
	Peers    int // in the routing table
	Provided int // CIDs that this peer announces
	Queued   int // those of them that wait for their first announcement
	Records  int // provider records kept for the cluster
}

// Stats counts what is in the tables.
func (d *DHT) Stats() Stats {
	held, queued := d.announce.len()
	return Stats{
		Peers: d.kad.RoutingTable().Size(), Provided: held, Queued: queued, Records: d.providers.len(),
	}
}

// Close leaves the hash table: it stops answering, ends Run and all that is
// under way, and waits for it, but for no longer than five seconds. It is
// called before the host is closed.
func (d *DHT) Close() error {
	d.closed.Do(func() {
		d.runMu.Lock()
		d.cancel()
		d.runMu.Unlock()
		d.cfg.Host.RemoveStreamHandler(d.protocol)
		d.cfg.Host.RemoveStreamHandler(d.records)
		d.announce.close()
		done := make(chan error, 1)
		go func() {
			d.runs.Wait()
			err := d.kad.Close()
			d.handlers.Wait()
			done <- err
		}()
		late := time.NewTimer(closeTimeout)
		defer late.Stop()
		select {
		case d.err = <-done:
		case <-late.C:
			d.err = fmt.Errorf("close hash table: not done after %s", closeTimeout)
		}
		d.metrics.unregister(d.cfg.Registerer)
	})
	return d.err
}
