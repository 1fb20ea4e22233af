package mesh

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	ma "github.com/multiformats/go-multiaddr"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/msg"
)

// Bounds of what is known of others.
const (
	gossipInbox = 1024             // queued events; senders block beyond that
	deadShown   = 10 * time.Minute // how long a peer that died is listed
	maxDead     = 4096
)

// roster tracks the other peers. One goroutine owns its gossip core. Others send it events, and
// read the results under the mutex.
type roster struct {
	m *Mesh
	// core is the failure detector and gossip state machine. Only the goroutine of run touches it.
	core *gossip.Core
	// events queues the input for core.
	events chan gossip.Event
	// ended is closed when run has returned, so that senders to events do not block.
	ended chan struct{}
	// reviews paces the dialer. Whatever gives that work stirs it.
	reviews *beat.Lazy
	probes  chan struct{} // semaphore for probe
	tries   chan struct{} // semaphore for tryAddrs
	// dead counts the peers that were declared dead early, because they refused connections.
	dead atomic.Uint64
	// rumours counts the peers that others have reported dead.
	rumours atomic.Uint64
	// strainNow is read by strain.
	strainNow atomic.Int32
	// offering keeps the calls of Handler.PeerChanged in order. It is taken before mu.
	offering sync.Mutex

	mu sync.Mutex // guards all below
	// own is this peer's latest signed advert.
	own gossip.Advert
	// linked has the peers and clients whose link is up or idle, by peer ID. Readers are not among them.
	linked map[string]*linkedPeer
	absent map[string]*absence // peers that lost their link and are being probed
	// others has every other member that is known, with or without a link.
	others map[string]*otherPeer
	// index follows linked and others. See reindex.
	index index
	// rumoured has up to maxDead peers that were lost by a rumour, and so long ago that others no longer has them.
	// Their links too can begin again without a dial.
	rumoured map[string]bool
	// heard lists the linked peers whose field heard is set, so that a tick need not walk all of them.
	heard []string
	// newLoads has the latest load of each peer that the scheduler has not been told of yet.
	newLoads map[string]*gossip.Load
	// holdings has those of the others at which users hold anything. newHoldings has the changes to it that the
	// scheduler has not been told of yet.
	holdings, newHoldings map[string]msg.Holdings
	// firstUp is when the first link came up.
	firstUp time.Time
	grace   time.Duration // the cluster's grace period; 0 is the default

	// neighbours is the set of peers that are next to this one on the rings. It is nil while no link may go idle, and
	// every peer is then a neighbour.
	neighbours map[string]bool
	// anchors are the neighbours that this member names in its advert, if it is a client that stays.
	anchors []string
	// losses has the times at which links to neighbours ended lately. See lostNeighbour.
	losses []time.Time
	// rumoursDue says, for each peer that was found dead here, when to tell the cluster. checks says, for each peer
	// that may be dead, when to act on that. An entry is removed when its time has come.
	rumoursDue, checks map[string]time.Time
}

// linkedPeer is a peer to which there is a link. The roster's mutex guards it.
type linkedPeer struct {
	// heard says that a frame has arrived on the task stream since the last tick.
	heard bool
	// listenAddrs are the addresses at which the peer was seen to accept connections. Only a
	// refusal at one of these is evidence that its process has ended.
	listenAddrs []ma.Multiaddr
	// isPeer says that the member has the role of a peer, and is no client.
	isPeer bool
	// hidden says that the peer has dialled this one, and cannot be dialled in turn.
	hidden bool
	// isIdle says that the link has no connection at present.
	isIdle bool
	// incarnation is the run of the peer that the link leads to.
	incarnation uint64
}

func newRoster(m *Mesh) (*roster, error) {
	w := &roster{
		m: m, events: make(chan gossip.Event, gossipInbox), ended: make(chan struct{}),
		probes: make(chan struct{}, maxProbes), tries: make(chan struct{}, maxTries), linked: map[string]*linkedPeer{},
		absent: map[string]*absence{}, others: map[string]*otherPeer{}, grace: m.cfg.Grace,
		rumoursDue: map[string]time.Time{}, checks: map[string]time.Time{}, newLoads: map[string]*gossip.Load{},
		holdings: map[string]msg.Holdings{}, newHoldings: map[string]msg.Holdings{},
		index: newIndex(m.id, m.cfg.FullMesh), rumoured: map[string]bool{}, reviews: beat.NewLazy(seekEvery),
	}
	w.core = gossip.New(gossip.Config{
		Self: m.id, Incarnation: m.incarnation, Seed: m.incarnation, Verify: verified, UntilTick: beat.Until,
		Needs: w.needs, FullMesh: m.fullMesh(),
	})
	return w, w.signAdvert(false)
}

// Joined reports whether this peer has a link to any other.
func (m *Mesh) Joined() bool {
	m.roster.mu.Lock()
	defer m.roster.mu.Unlock()
	return len(m.roster.linked) > 0
}

// IsLinked reports whether there is a link to a peer.
func (m *Mesh) IsLinked(peer string) bool {
	m.roster.mu.Lock()
	defer m.roster.mu.Unlock()
	return m.roster.linked[peer] != nil
}

// Linked lists the peers that there is a link to, sorted.
func (m *Mesh) Linked() []string {
	if m == nil {
		return nil
	}
	m.roster.mu.Lock()
	defer m.roster.mu.Unlock()
	return slices.Sorted(maps.Keys(m.roster.linked))
}
