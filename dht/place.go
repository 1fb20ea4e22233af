package dht

import (
	"bytes"
	"context"
	"crypto/sha256"
	"math/bits"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// placeTimeout limits one lookup of where a record belongs.
const placeTimeout = 5 * time.Second

// placeAll announces a batch of provider records. It finds the peers that are to keep each record, and then
// sends each peer all of its records in a row.
func (a *announcer) placeAll(ctx context.Context, batch []*entry) {
	d := a.d
	for _, e := range batch {
		d.keep(e.key, d.self) // Others may ask this peer too.
	}
	targets := a.targets(ctx, batch)
	records := map[peer.ID][]int{} // each peer's records, as indexes into the batch
	for i, list := range targets {
		for _, p := range list {
			records[p] = append(records[p], i)
		}
	}
	var mu sync.Mutex
	placed := make([][]peer.ID, len(batch))
	d.each(records, func(p peer.ID, list []int) {
		keys := make([][]byte, len(list))
		for i, place := range list {
			keys[i] = batch[place].key
		}
		n := d.tell(ctx, p, opPut, keys)
		d.metrics.told.Add(float64(n))
		mu.Lock()
		defer mu.Unlock()
		for _, i := range list[:n] {
			placed[i] = append(placed[i], p)
		}
	})
	for i, e := range batch {
		a.reschedule(e, placed[i])
	}
}

// each calls f for every peer, a bounded number at the same time, and waits.
func (d *DHT) each(records map[peer.ID][]int, f func(peer.ID, []int)) {
	slots := make(chan struct{}, d.cfg.Workers)
	var wg sync.WaitGroup
	for p, list := range records {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			f(p, list)
		})
	}
	wg.Wait()
}

// tell stores or withdraws records at a peer, and returns how many of the first keys the peer has confirmed.
func (d *DHT) tell(ctx context.Context, p peer.ID, op byte, keys [][]byte) (confirmed int) {
	for part := range slices.Chunk(keys, maxItems) {
		if _, err := d.request(ctx, p, op, part...); err != nil {
			d.cfg.Logger.Debug("peer not told of holdings", "peer", p, "err", err)
			break
		}
		confirmed += len(part)
	}
	return confirmed
}

// targets finds for each record of a batch the peers that are to keep it.
func (a *announcer) targets(ctx context.Context, batch []*entry) [][]peer.ID {
	d, k := a.d, a.d.cfg.bucket()
	targets := make([][]peer.ID, len(batch))
	if d.kad.RoutingTable().Size() < k {
		// The table holds everybody, and everybody keeps every record.
		all := d.living(d.kad.RoutingTable().ListPeers())
		for i := range targets {
			targets[i] = all
		}
		return targets
	}
	// In order of the key space, so that one lookup serves its neighbours.
	order := make([]int, len(batch))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(x, y int) int { return bytes.Compare(batch[x].at[:], batch[y].at[:]) })
	slots := make(chan struct{}, d.cfg.Workers)
	var wg sync.WaitGroup
	for part := range slices.Chunk(order, max(1, (len(order)+d.cfg.Workers-1)/d.cfg.Workers)) {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			var last region
			for _, i := range part {
				if !last.covers(batch[i].at, k) {
					last = d.explore(ctx, batch[i])
				}
				targets[i] = last.peers
			}
		})
	}
	wg.Wait()
	return targets
}

// living removes the dead peers and this one from list, in place.
func (d *DHT) living(list []peer.ID) []peer.ID {
	return slices.DeleteFunc(list, func(p peer.ID) bool { return p == d.self || !d.cfg.Alive(p) })
}

// region is what a lookup found out about the neighbourhood of one key.
type region struct {
	at    [32]byte  // the key's point in the key space: its SHA-256
	peers []peer.ID // the living ones among the closest peers

	// prefix is how many leading bits the farthest peer found shares with at. So the lookup has found
	// every peer that shares more, and inside counts those. After a failed lookup prefix is 256, and the
	// region covers no other key.
	prefix int
	inside int
}

// explore looks up the peers closest to a record.
func (d *DHT) explore(ctx context.Context, e *entry) region {
	ctx, cancel := context.WithTimeout(ctx, placeTimeout)
	defer cancel()
	found, err := d.kad.GetClosestPeers(ctx, string(e.key))
	if err != nil {
		d.cfg.Logger.Debug("lookup of where a record belongs", "err", err)
	}
	if len(found) == 0 || err != nil {
		return region{at: e.at, peers: d.living(found), prefix: 256}
	}
	return around(e.at, found, d.living(slices.Clone(found)))
}

// around builds a key's region. found are its closest peers, dead ones included.
func around(at [32]byte, found, living []peer.ID) region {
	r := region{at: at, peers: living, prefix: 256}
	shared := make([]int, len(found))
	for i, p := range found {
		shared[i] = commonPrefixLen(sha256.Sum256([]byte(p)), at)
		r.prefix = min(r.prefix, shared[i])
	}
	for _, n := range shared {
		if n > r.prefix {
			r.inside++
		}
	}
	return r
}

// covers reports whether the region can serve another key without a new lookup: it holds at least
// the closer half of that key's k closest peers.
func (r region) covers(at [32]byte, k int) bool {
	return 2*r.inside >= k && commonPrefixLen(at, r.at) > r.prefix
}

// commonPrefixLen counts the leading bits that two points of the key space share.
func commonPrefixLen(a, b [32]byte) int {
	for i := range a {
		if x := a[i] ^ b[i]; x != 0 {
			return 8*i + bits.LeadingZeros8(x)
		}
	}
	return 256
}
