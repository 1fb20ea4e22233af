package hosts

import (
	"slices"
	"syscall"
	"time"
)

// Link is one direction between two peers.
type Link struct {
	Latency   time.Duration // of a byte on an idle link
	Jitter    time.Duration // at most this much more, drawn for each write
	Bandwidth int64         // bytes per second; 0: no limit
	Loss      float64       // share of writes that are delayed by a retransmission
}

// Typical links.
var (
	Loopback = Link{Latency: 30 * time.Microsecond}
	LAN      = Link{Latency: 200 * time.Microsecond, Jitter: 100 * time.Microsecond, Bandwidth: 1 << 30 / 8}
	WAN      = Link{Latency: 25 * time.Millisecond, Jitter: 5 * time.Millisecond, Bandwidth: 100 << 20 / 8}
)

// retransmit is the delay before lost or partitioned bytes are sent again.
const retransmit = 200 * time.Millisecond

// window is how many bytes may be under way or unread in one direction of a
// connection.
const window = 1 << 20

// pair names one direction between two peers.
type pair struct{ from, to *Peer }

// SetLink sets both directions between two peers from now on.
func (w *World) SetLink(a, b string, l Link) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p, q := w.peer(a), w.peer(b)
	w.links[pair{p, q}], w.links[pair{q, p}] = l, l
}

// link is the direction from one peer to another; w.mu is held.
func (w *World) link(from, to *Peer) Link {
	if l, ok := w.links[pair{from, to}]; ok {
		return l
	}
	return w.cfg.Link
}

// Partition lets nothing pass between peers of different groups until Heal or
// another Partition. Peers that are in no group are one more group.
func (w *World) Partition(groups ...[]string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.settle()
	w.rejects = false
	for _, p := range w.peers {
		p.group, p.cut = 0, nil
	}
	for i, g := range groups {
		for _, name := range g {
			w.peer(name).group = i + 1
		}
	}
	w.release()
}

// Reject is a Partition by a firewall that answers: it resets the connections between the groups, and
// refuses new ones.
func (w *World) Reject(groups ...[]string) {
	w.Partition(groups...)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.rejects = true
	for e := range w.ends {
		if parted(e.peer, e.far.peer) {
			e.fail(syscall.ECONNRESET)
		}
	}
}

// Cut lets nothing pass between two peers until Heal or a Partition.
func (w *World) Cut(a, b string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.settle()
	p := w.peer(a)
	if p.cut == nil {
		p.cut = map[*Peer]bool{}
	}
	p.cut[w.peer(b)] = true
}

// Shut is Cut by a firewall at one machine. It resets the other machine's end of their connections, and leaves its own
// end open. New connections are refused, as after Reject.
func (w *World) Shut(at, against string) {
	w.Cut(at, against)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.rejects = true
	for e := range w.ends {
		if e.peer == w.peer(against) && e.far.peer == w.peer(at) {
			e.fail(syscall.ECONNRESET)
		}
	}
}

// Hide puts machines behind a router with NAT. They can dial out, but only those behind the same router can dial them.
// The router "" is none.
func (w *World) Hide(router string, names ...string) {
	for _, name := range names {
		p := w.Peer(name)
		w.mu.Lock()
		p.router = router
		w.mu.Unlock()
	}
}

// hiddenFrom reports whether p's router stands between it and another peer; w.mu is held.
func (p *Peer) hiddenFrom(other *Peer) bool { return p.router != "" && p.router != other.router }

// Heal ends a partition, and mends the cut links. What was held back arrives after a retransmission.
func (w *World) Heal() { w.Partition() }

// parted reports whether nothing passes between two peers; w.mu is held.
func parted(a, b *Peer) bool { return a.group != b.group || a.cut[b] || b.cut[a] }

// settle marks the chunks that have arrived by now, so that a new partition does not hold them
// back. The caller holds w.mu.
func (w *World) settle() {
	now := time.Now()
	for e := range w.ends {
		if parted(e.peer, e.far.peer) {
			continue
		}
		for i := range e.in {
			if e.in[i].at.After(now) {
				break
			}
			e.in[i].arrived = true
		}
	}
}

// release reschedules the bytes that a partition held back, and wakes their readers.
func (w *World) release() {
	again := time.Now().Add(retransmit)
	for e := range w.ends {
		if parted(e.peer, e.far.peer) {
			continue
		}
		for i := range e.in {
			if c := &e.in[i]; !c.arrived && c.at.Before(again) {
				c.at = again
			}
		}
		e.readable.Broadcast()
	}
}

// arrival returns when n bytes written now will arrive; w.mu is held.
func (w *World) arrival(from, to *Peer, n int) time.Time {
	l, at := w.link(from, to), time.Now()
	if l.Bandwidth > 0 {
		if busy := w.busy[pair{from, to}]; busy.After(at) {
			at = busy
		}
		at = at.Add(time.Duration(float64(n) / float64(l.Bandwidth) * float64(time.Second)))
		w.busy[pair{from, to}] = at
	}
	at = at.Add(l.Latency)
	if l.Jitter > 0 {
		at = at.Add(time.Duration(w.rand.Int64N(int64(l.Jitter))))
	}
	for l.Loss > 0 && w.rand.Float64() < min(l.Loss, 0.9) {
		at = at.Add(retransmit)
	}
	return at
}

// roundTrip is the latency there and back; w.mu is held.
func (w *World) roundTrip(a, b *Peer) time.Duration {
	return w.link(a, b).Latency + w.link(b, a).Latency
}

// Names are the names of all peers, in the order in which they were added.
func (w *World) Names() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	names := make([]string, 0, len(w.peers))
	for _, p := range w.peers {
		names = append(names, p.Name)
	}
	return slices.Clip(names)
}
