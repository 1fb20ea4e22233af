package dht

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	kbucket "github.com/libp2p/go-libp2p-kbucket"
	"github.com/libp2p/go-libp2p/core/peer"
)

// settle is how long a lookup goes on for more holders once it has one.
const settle = 250 * time.Millisecond

// Providers finds up to limit peers that hold c. It leaves out this peer and dead peers. After LookupTimeout it returns
// what it has. It fails only if it found none and was cut short; an empty result without an error means that no
// holder is known.
func (d *DHT) Providers(ctx context.Context, c cid.Cid, limit int) ([]peer.ID, error) {
	if !c.Defined() || limit <= 0 {
		return nil, nil
	}
	if d.ctx.Err() != nil {
		return nil, ErrClosed
	}
	start := time.Now()
	ctx, cancel := context.WithTimeout(ctx, d.cfg.LookupTimeout)
	defer cancel()
	defer context.AfterFunc(d.ctx, cancel)()
	var (
		mu    sync.Mutex // guards found
		found []peer.ID
	)
	settled := time.AfterFunc(d.cfg.LookupTimeout, cancel)
	defer settled.Stop()
	take := func(providers []peer.ID) {
		mu.Lock()
		defer mu.Unlock()
		for _, p := range d.living(providers) {
			if len(found) == 0 {
				settled.Reset(settle)
			}
			if len(found) < limit && !slices.Contains(found, p) {
				found = append(found, p)
			}
		}
		if len(found) == limit {
			cancel()
		}
	}
	take(d.providers.get(c.Hash()))
	d.askKeepers(ctx, c.Hash(), take)

	outcome, err := "found", error(nil)
	if len(found) == 0 {
		outcome = "none"
		if err = ctx.Err(); err != nil {
			outcome, err = "late", fmt.Errorf("find holders of %s: %w", c, err)
		}
	}
	d.metrics.lookups.WithLabelValues("providers", outcome).Inc()
	d.metrics.seconds.WithLabelValues("providers").Observe(time.Since(start).Seconds())
	return found, err
}

// askKeepers asks the peers closest to a key for its providers, and calls take with each answer, from several
// goroutines. It returns when all have answered, or ctx has ended.
//
// A dead peer holds up the search for the closest peers. So those that the routing table has are asked at once, and
// the search gets half of the time, after which the best peers that it has found are asked.
func (d *DHT) askKeepers(ctx context.Context, key []byte, take func([]peer.ID)) {
	var asking sync.WaitGroup
	defer asking.Wait()
	asked := map[peer.ID]bool{}
	ask := func(keepers []peer.ID) {
		for _, keeper := range d.living(keepers) {
			if !asked[keeper] && ctx.Err() == nil {
				asked[keeper] = true
				asking.Go(func() { take(d.providersAt(ctx, keeper, key)) })
			}
		}
	}
	ask(d.kad.RoutingTable().NearestPeers(kbucket.ConvertKey(string(key)), d.cfg.bucket()))
	search, cancel := context.WithTimeout(ctx, d.cfg.LookupTimeout/2)
	defer cancel()
	closest, _ := d.kad.GetClosestPeers(search, string(key)) // A search that was cut short returns its best peers.
	ask(closest)
}

// providersAt returns the providers that one peer knows for a key, or none if it does not answer.
func (d *DHT) providersAt(ctx context.Context, keeper peer.ID, key []byte) (providers []peer.ID) {
	answer, err := d.request(ctx, keeper, opGet, key)
	if err != nil {
		d.cfg.Logger.Debug("peer not asked for holders", "peer", keeper, "err", err)
	}
	for _, item := range answer {
		if p, err := peer.IDFromBytes(item); err == nil {
			providers = append(providers, p)
		}
	}
	return providers
}
