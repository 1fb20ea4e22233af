package swarm

import (
	"slices"
	"sync"
	"time"

	"github.com/raygo/raygo/objects"
)

// Times and bounds of the ledger.
const (
	freshFor  = time.Second      // how long requests for a block are referred to its last receiver
	askersFor = 10 * time.Second // how long a peer that asked is named to others
	maxSpread = 256              // objects that are spread at a time
)

// ledger records which blocks of large objects were recently sent to which peers, and which peers
// want them. With it, the holder of a popular object sends each block about once and introduces the
// fetching peers to each other.
type ledger struct {
	mu   sync.Mutex
	keys map[target]*spread
}

// spread is one object that is being sent. Blocks are kept in two generations,
// of which the older is dropped after freshFor.
type spread struct {
	cur, old map[int]sentTo
	// turned is when cur was begun, and the generation before it became old.
	turned time.Time
	// used is when the record was last used.
	used time.Time
	// askers has the peers that asked which blocks are here, and when each last did.
	askers map[string]time.Time
	// digests returns the digests of that edition. It is nil until somebody has asked for them.
	digests func() (objects.Manifest, error)
	edition uint64
}

type sentTo struct {
	peer string
	at   time.Time
}

func newLedger() *ledger { return &ledger{keys: map[target]*spread{}} }

// spread finds or makes the record of an object, and begins a new generation if one is due. l.mu is
// held.
func (l *ledger) spread(k target, now time.Time) *spread {
	x := l.keys[k]
	if x == nil {
		if len(l.keys) >= maxSpread {
			l.dropOldest()
		}
		x = &spread{cur: map[int]sentTo{}, askers: map[string]time.Time{}, turned: now}
		l.keys[k] = x
	}
	x.used = now
	if now.Sub(x.turned) > freshFor {
		x.cur, x.old, x.turned = map[int]sentTo{}, x.cur, now
	}
	return x
}

func (l *ledger) dropOldest() {
	var oldest target
	var used time.Time
	for k, x := range l.keys {
		if used.IsZero() || x.used.Before(used) {
			oldest = k
			used = x.used
		}
	}
	delete(l.keys, oldest)
}

// digests returns the digests of an edition's blocks. It calls hash once for all who ask.
func (l *ledger) digests(k target, edition uint64, hash func() (objects.Manifest, error)) (objects.Manifest, error) {
	l.mu.Lock()
	x := l.spread(k, time.Now())
	if x.edition != edition {
		x.edition = edition
		x.digests = sync.OnceValues(hash)
	}
	digests := x.digests
	l.mu.Unlock()
	return digests()
}

// send records that a block goes to a peer. If it just went to another peer and insist is false,
// send returns that peer instead.
func (l *ledger) send(k target, i int, to string, insist bool, now time.Time) (elsewhere string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	x := l.spread(k, now)
	if !insist {
		for _, gen := range []map[int]sentTo{x.cur, x.old} {
			if last, ok := gen[i]; ok && last.peer != to && now.Sub(last.at) < freshFor {
				return last.peer
			}
		}
	}
	x.cur[i] = sentTo{to, now}
	return ""
}

// sent records that a block has been written. On a slow link that is long after send.
func (l *ledger) sent(k target, i int, to string, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.spread(k, now).cur[i] = sentTo{to, now}
}

// ask notes that a peer wants an object and returns who else does.
func (l *ledger) ask(k target, from string, now time.Time) (others []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	x := l.spread(k, now)
	for p, at := range x.askers {
		switch {
		case now.Sub(at) > askersFor:
			delete(x.askers, p)
		case p != from:
			others = append(others, p)
		}
	}
	if len(x.askers) < 4*maxHints {
		x.askers[from] = now
	}
	slices.Sort(others)
	return others[:min(len(others), maxHints)]
}

// forget removes a peer that is gone from the ledger.
func (l *ledger) forget(peer string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, x := range l.keys {
		delete(x.askers, peer)
		for _, gen := range []map[int]sentTo{x.cur, x.old} {
			for i, last := range gen {
				if last.peer == peer {
					delete(gen, i)
				}
			}
		}
	}
}

// tidy forgets the objects that nobody has asked for within askersFor.
func (l *ledger) tidy(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for k, x := range l.keys {
		if now.Sub(x.used) > askersFor {
			delete(l.keys, k)
		}
	}
}
