package dht

import (
	"container/heap"
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/internal/backoff"
)

const (
	gather     = 20 * time.Millisecond  // how long the first announcement waits for others to share its batch
	maxBatch   = 256                    // announcements in a batch
	aloneFirst = 50 * time.Millisecond  // how soon a peer without others looks again
	retryFirst = 200 * time.Millisecond // after a batch that nobody took
	retryLast  = 5 * time.Second        // longest pause between such retries
	soon       = time.Second            // delay before announcing again after new peers appear
	forming    = 30 * time.Second       // how long a routing table counts as unsettled after it grew
)

// announcer owns this peer's announcements, made and pending. Only run sends anything; the other
// methods queue work for it.
type announcer struct {
	d *DHT
	// wake tells run that something is due earlier than it thinks.
	wake chan struct{}
	// met tells run that the size of the routing table has changed.
	met chan struct{}

	mu     sync.Mutex
	closed bool
	// entries has all that this peer provides, by multihash.
	entries map[string]*entry
	// due has the entries that are not in a running batch, the next to be announced first.
	due dueHeap
	// queued counts the entries that no peer has been told of yet.
	queued int
	// withdrawals has those that wait to be sent.
	withdrawals []withdrawal
	// lastSize is the size of the routing table when run last checked it.
	lastSize int
	// grownAt is when the routing table last grew while it had fewer peers than keep a record.
	grownAt time.Time
}

// entry is one thing that this peer provides.
type entry struct {
	key []byte   // multihash
	at  [32]byte // its place in the key space
	// due is when the entry is to be announced next.
	due time.Time
	// index is the entry's position in announcer.due, or -1 while a batch has it.
	index int
	// placed lists the peers that took its last successful announcement. A withdrawal goes to them.
	placed []peer.ID
	// announced says that some peer has been told of it at least once.
	announced bool
	// fails counts the announcements in a row that reached nobody.
	fails int
}

// withdrawal is a record to withdraw, with the peers that keep it.
type withdrawal struct {
	key   []byte
	peers []peer.ID
}

// maxPendingWithdrawals bounds the withdrawals that wait. Those beyond it expire instead.
const maxPendingWithdrawals = 8192

func newAnnouncer(d *DHT) *announcer {
	return &announcer{d: d, wake: make(chan struct{}, 1), met: make(chan struct{}, 1), entries: map[string]*entry{}}
}

// Provide announces that this peer holds c, and keeps doing so until Withdraw. It does not block.
// At MaxProvided or MaxQueue it returns ErrFull; the object can then still be found through its
// owner.
func (d *DHT) Provide(c cid.Cid) error { return d.ProvideAfter(c, 0) }

// ProvideAfter is Provide with a delay of the first announcement. What is withdrawn before that costs no message.
func (d *DHT) ProvideAfter(c cid.Cid, delay time.Duration) error {
	if !c.Defined() {
		return fmt.Errorf("dht: provide an undefined CID")
	}
	a, key := d.announce, []byte(c.Hash())
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.closed {
		return ErrClosed
	}
	if _, ok := a.entries[string(key)]; ok {
		return nil
	}
	if len(a.entries) >= d.cfg.MaxProvided {
		d.metrics.full.WithLabelValues("provided").Inc()
		return fmt.Errorf("provide %s: %d holdings: %w", c, len(a.entries), ErrFull)
	}
	if a.queued >= d.cfg.MaxQueue {
		d.metrics.full.WithLabelValues("queue").Inc()
		return fmt.Errorf("provide %s: %d announcements wait: %w", c, a.queued, ErrFull)
	}
	e := &entry{key: key, at: sha256.Sum256(key), due: time.Now().Add(delay)}
	a.entries[string(key)] = e
	a.queued++
	heap.Push(&a.due, e)
	poke(a.wake)
	return nil
}

// Withdraw ends Provide. It does not block; the peers that keep the record are told with the next
// batch.
func (d *DHT) Withdraw(c cid.Cid) {
	if !c.Defined() {
		return
	}
	a, key := d.announce, c.Hash()
	a.mu.Lock()
	defer a.mu.Unlock()
	e, ok := a.entries[string(key)]
	if !ok {
		return
	}
	delete(a.entries, string(key))
	if e.index >= 0 {
		heap.Remove(&a.due, e.index)
	}
	if !e.announced {
		a.queued--
	}
	d.metrics.withdrawn.Inc()
	d.providers.forget(key, d.self)
	a.queueWithdrawal(e.key, e.placed)
}

// queueWithdrawal queues a withdrawal; a.mu is held.
func (a *announcer) queueWithdrawal(key []byte, peers []peer.ID) {
	if len(peers) == 0 {
		return
	}
	if len(a.withdrawals) >= maxPendingWithdrawals {
		a.d.metrics.unsaid.Inc()
		return
	}
	a.withdrawals = append(a.withdrawals, withdrawal{key, peers})
	poke(a.wake)
}

func (a *announcer) close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closed = true
}

// len returns the number of entries, and how many of them were never announced.
func (a *announcer) len() (held, queued int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.entries), a.queued
}

// run sends due announcements and withdrawals in batches until ctx ends.
func (a *announcer) run(ctx context.Context) {
	alone := aloneFirst
	for {
		wait := a.next(time.Now())
		if a.d.kad.RoutingTable().Size() == 0 {
			// Nobody to tell, until maintainTable finds somebody.
			wait, alone = alone, backoff.Next(alone, aloneFirst, retryLast)
		} else {
			alone = aloneFirst
		}
		if wait > 0 {
			switch sleep(ctx, wait, a.wake, a.met) {
			case stopped:
				return
			case woken:
				if sleep(ctx, gather, nil, nil) == stopped {
					return
				}
			case peersChanged:
				alone = aloneFirst
			case slept:
			}
		}
		a.grown()
		if a.d.kad.RoutingTable().Size() == 0 {
			continue
		}
		a.flushWithdrawals(ctx)
		if batch := a.take(time.Now()); len(batch) > 0 {
			a.placeAll(ctx, batch)
		}
		if ctx.Err() != nil {
			return
		}
	}
}

// next returns the time until something is due.
func (a *announcer) next(now time.Time) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.withdrawals) > 0 {
		return 0
	}
	if len(a.due) == 0 {
		return a.d.cfg.Reprovide
	}
	return max(0, a.due[0].due.Sub(now))
}

// take removes up to a batch of what is due from the heap.
func (a *announcer) take(now time.Time) []*entry {
	a.mu.Lock()
	defer a.mu.Unlock()
	var batch []*entry
	for len(a.due) > 0 && len(batch) < maxBatch && !a.due[0].due.After(now) {
		batch = append(batch, heap.Pop(&a.due).(*entry))
	}
	return batch
}

// reschedule sets when an entry is announced next, after its batch has reached the peers in placed. If the
// entry was withdrawn meanwhile, it is withdrawn from those peers instead.
func (a *announcer) reschedule(e *entry, placed []peer.ID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.entries[string(e.key)] != e {
		a.d.providers.forget(e.key, a.d.self)
		a.queueWithdrawal(e.key, placed)
		return
	}
	now := time.Now()
	if len(placed) > 0 {
		a.d.metrics.placed.WithLabelValues("placed").Inc()
		if !e.announced {
			e.announced = true
			a.queued--
		}
		e.placed, e.fails = placed, 0
		e.due = now.Add(again(now.Sub(a.grownAt), a.d.cfg.Reprovide))
	} else {
		a.d.metrics.placed.WithLabelValues("nobody").Inc()
		e.due = now.Add(backoff.After(e.fails, retryFirst, retryLast))
		e.fails++
	}
	heap.Push(&a.due, e)
}

// again returns how long to wait before repeating an announcement. While the cluster forms, a
// record may not be where others will look, so it is repeated about 1 s, 5 s and 20 s after the
// table last grew. After that the usual interval applies, with jitter to break up bursts.
func again(sinceGrown, usual time.Duration) time.Duration {
	if sinceGrown < forming {
		return min(3*sinceGrown+soon, usual)
	}
	return time.Duration((0.8 + 0.2*rand.Float64()) * float64(usual))
}

// grown repeats all announcements soon if a small routing table has grown. Too few peers keep the
// records so far, and lookups may go to the new ones.
func (a *announcer) grown() {
	size := a.d.kad.RoutingTable().Size()
	a.mu.Lock()
	defer a.mu.Unlock()
	if size > a.lastSize && a.lastSize < a.d.cfg.bucket() {
		a.grownAt = time.Now()
		for _, e := range a.entries {
			if again := a.grownAt.Add(soon); e.index >= 0 && e.due.After(again) {
				e.due = again
				heap.Fix(&a.due, e.index)
			}
		}
	}
	a.lastSize = size
}

// poke signals on a buffered channel without blocking.
func poke(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// reason is why a sleep ended.
type reason int

const (
	slept        reason = iota // the time has passed
	woken                      // there is work
	peersChanged               // a peer has connected, or the routing table has changed
	stopped                    // the context has ended
)

// sleep waits for a time, for work, or for a peer.
func sleep(ctx context.Context, d time.Duration, wake, met <-chan struct{}) reason {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return slept
	case <-wake:
		return woken
	case <-met:
		return peersChanged
	case <-ctx.Done():
		return stopped
	}
}

// dueHeap orders entries by when they are due.
type dueHeap []*entry

func (h dueHeap) Len() int           { return len(h) }
func (h dueHeap) Less(i, j int) bool { return h[i].due.Before(h[j].due) }
func (h dueHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

// Push implements heap.Interface.
func (h *dueHeap) Push(x any) {
	e := x.(*entry)
	e.index = len(*h)
	*h = append(*h, e)
}

// Pop implements heap.Interface.
func (h *dueHeap) Pop() any {
	old := *h
	e := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	e.index = -1
	return e
}
