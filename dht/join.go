package dht

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/internal/backoff"
)

const (
	joinFirst   = 200 * time.Millisecond // how soon a peer with few others looks for more
	joinLast    = 5 * time.Second        // longest pause between searches when it has none
	joinTimeout = 3 * time.Second        // for one dial
	joinAtOnce  = 3                      // members dialled at the same time
	settled     = 50 * time.Millisecond  // time for a newly connected peer to enter the table
	fewLast     = time.Minute            // longest pause between searches when it has a few

	// reviewEvery is how often a large table is filled up. All its peers are checked then too, although MemberChanged
	// reports deaths: kad-dht may add a peer just after that report.
	reviewEvery = 30 * time.Second

	// libp2p keeps the address of a peer without a connection for two minutes at least.
	addressEvery, addressFor = time.Minute, 5 * time.Minute
)

// maintainTable looks for more peers while the routing table is small, and removes dead ones. kad-dht
// itself searches only at the start and then after two to five minutes. Two peers that joined
// through a third at the same time would not find each other until then.
func (d *DHT) maintainTable(ctx context.Context) {
	notify := &network.NotifyBundle{ConnectedF: func(network.Network, network.Conn) { poke(d.met) }}
	d.cfg.Host.Network().Notify(notify)
	defer d.cfg.Host.Network().StopNotify(notify)
	pause, look, before := joinFirst, time.Now(), 0
	var addressed, reviewed time.Time
	hasRoom := false
	for {
		reviews := d.cfg.Addrs == nil || time.Since(reviewed) > reviewEvery
		if reviews {
			d.prune()
			reviewed = time.Now()
		}
		d.addConnected()
		// kad-dht also removes peers by itself, which only the size shows.
		hasRoom = d.vacated.Swap(false) || d.kad.RoutingTable().Size() < before || hasRoom
		if d.cfg.Addrs != nil && hasRoom && (reviews || d.kad.RoutingTable().Size() < 2*d.cfg.bucket()) {
			d.fill()
			hasRoom = false
		}
		if d.cfg.Addrs != nil && time.Since(addressed) > addressEvery {
			d.address()
			addressed = time.Now()
		}
		size := d.kad.RoutingTable().Size()
		if size != before {
			pause, look = joinFirst, time.Now().Add(joinFirst)
			poke(d.announce.met)
		}
		before = size
		if size < d.cfg.bucket() && !time.Now().Before(look) {
			d.search(ctx)
			pause = backoff.Next(pause, joinFirst, fewLast)
			if d.kad.RoutingTable().Size() == 0 {
				pause = min(pause, joinLast)
			}
			look = time.Now().Add(jitter(pause))
		}
		wait := joinLast // between looks at who is alive
		if size < d.cfg.bucket() {
			wait = min(wait, max(time.Until(look), joinFirst))
		}
		why := sleep(ctx, wait, nil, d.met)
		if why == peersChanged { // give the new peer time to identify itself
			why = sleep(ctx, settled, nil, nil)
		}
		if why == stopped {
			return
		}
	}
}

// jitter is d, give or take a fifth, so that a restarted cluster does not dial
// in step.
func jitter(d time.Duration) time.Duration {
	return time.Duration((0.8 + 0.4*rand.Float64()) * float64(d))
}

// prune removes dead peers from the table.
func (d *DHT) prune() {
	for _, p := range d.kad.RoutingTable().ListPeers() {
		if !d.cfg.Alive(p) || !d.cfg.Member(p) {
			d.Remove(p)
		}
	}
}

// addConnected adds connected peers that speak the protocol. kad-dht considers a peer only when it connects, so one
// that was missed then would stay out.
func (d *DHT) addConnected() {
	table := d.kad.RoutingTable()
	for _, p := range d.cfg.Host.Network().Peers() {
		if p == d.self || table.Find(p) != "" || !d.cfg.Alive(p) || !d.cfg.Member(p) {
			continue
		}
		if ok, err := d.cfg.Host.Peerstore().SupportsProtocols(p, d.protocol); err == nil && len(ok) > 0 {
			_, _ = table.TryAddPeer(p, true, false) // refused: its bucket is full
		}
	}
}

// MemberChanged says that a peer has entered or left Config.Members, or has other addresses. It needs Config.Addrs.
// It does not block, and its cost does not depend on the number of members.
func (d *DHT) MemberChanged(p peer.ID) {
	switch listed := d.kad.RoutingTable().Find(p) != ""; {
	case !d.cfg.Alive(p):
		d.Remove(p)
	case listed:
		d.addressOf(p)
	case d.offer(p):
		poke(d.met)
	}
}

// fill offers all members to the table. It runs only when the table has lost one, which is as much rarer than a death
// as the table is smaller than the cluster.
func (d *DHT) fill() {
	for _, m := range d.cfg.Members() {
		d.offer(m.ID)
	}
}

// offer puts a member without a connection into the table, and reports whether it is new there. It is left out if its
// bucket is full. addConnected adds those with a connection.
func (d *DHT) offer(p peer.ID) bool {
	connected := d.cfg.Host.Network().Connectedness(p) == network.Connected
	if p == d.self || connected || !d.cfg.Alive(p) || !d.cfg.Member(p) {
		return false
	}
	added, _ := d.kad.RoutingTable().TryAddPeer(p, true, false)
	if added {
		d.addressOf(p)
	}
	return added
}

// address tells libp2p where the peers of the table are. Lookups dial them there, and pass that on.
func (d *DHT) address() {
	for _, p := range d.kad.RoutingTable().ListPeers() {
		d.addressOf(p)
	}
}

func (d *DHT) addressOf(p peer.ID) { d.cfg.Host.Peerstore().AddAddrs(p, d.cfg.Addrs(p), addressFor) }

// search dials some members and refreshes the routing table. It does nothing if Config.Addrs is
// set, because all members are known then.
func (d *DHT) search(ctx context.Context) {
	if d.cfg.Addrs == nil {
		d.dial(ctx)
		d.kad.RefreshRoutingTable()
	}
}

// dial connects to a few of the members that are not in the table, at random.
func (d *DHT) dial(ctx context.Context) {
	all := d.cfg.Members()
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	var wg sync.WaitGroup
	n := 0
	for _, m := range all {
		if m.ID == d.self || len(m.Addrs) == 0 || n == joinAtOnce || !d.cfg.Alive(m.ID) ||
			d.kad.RoutingTable().Find(m.ID) != "" {
			continue
		}
		n++
		wg.Go(func() { d.connect(ctx, m) })
	}
	wg.Wait()
	d.addConnected()
}

func (d *DHT) connect(ctx context.Context, m peer.AddrInfo) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	if err := d.cfg.Host.Connect(ctx, m); err != nil {
		d.cfg.Logger.Debug("member not reached", "peer", m.ID, "err", err)
	}
}
