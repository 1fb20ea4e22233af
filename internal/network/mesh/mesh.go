package mesh

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/raygo/raygo/dht"
	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/host"
	"github.com/raygo/raygo/internal/network/link"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/swarm"
	"github.com/raygo/raygo/internal/network/topic"
	"github.com/raygo/raygo/objects"
)

// Files of the mesh in the data directory.
const (
	KnownFile       = "peers.json"
	portFile        = "port"
	listenFile      = "listen.json"
	incarnationFile = "incarnation"
)

// Config says how a peer takes part in its cluster.
type Config struct {
	Dir        string      // the data directory: the last port and incarnation are kept there
	Host       host.Config // key, addresses and transports; New fills in the rest
	KeepPort   bool        // listen on loopback, at the port of the last run if it is free
	KeepListen bool        // remember Host.Listen; with KeepPort, a member of a cluster listens there again
	Membership *member.Opened
	Known      *Known   // peers of earlier runs
	Bootstrap  []string // multiaddrs, dialled for as long as the peer runs

	// Saved has the objects of detached jobs on disk. It may be nil.
	Saved swarm.Saved

	// Advert is what the peer is and offers. The mesh adds addresses, numbers and the signature.
	Advert gossip.Advert
	// Client marks a peer that offers nothing. It announces itself only in a large cluster (clients.go).
	Client bool
	// Grace is the grace period that this peer sets for its cluster, or 0.
	Grace time.Duration
	// FullMesh is the size of the largest cluster in which all peers are neighbours. It must be positive.
	FullMesh int
	// RequireIsolation is the weakest launch.Tier of a peer whose resources count. Default: any.
	RequireIsolation string

	Store    *objects.Store // that objects are fetched into and served from
	Programs string         // the directory that programs are fetched into and served from

	Handler    Handler
	Registerer prometheus.Registerer
	Logger     *slog.Logger
	// Disk is told of writes that fail.
	Disk *disk.Monitor
}

// Handler is the peer that a mesh works for. Many goroutines call it.
type Handler interface {
	// LinkUp and LinkDown bracket a link to a peer or client. Frames come between them, in order.
	LinkUp(peer string, role member.Role, up *msg.PeerUp)
	LinkDown(peer, reason string)
	// LinkMeasured takes the round trip of a new connection, as soon as it is known.
	LinkMeasured(peer string, rtt time.Duration)
	// Frames takes frames of the task stream. An error bans the sender.
	Frames(peer string, frames [][]byte) error
	// PeerChanged takes what a linked peer offers now.
	PeerChanged(up *msg.PeerUp)
	// PeerDead takes evidence of a death. It may come before LinkDown, and again when more is known.
	PeerDead(death *msg.PeerDead)
	// Presence and Presences read the table that the evidence goes into. The mesh holds no lock meanwhile.
	Presence(peer string) msg.Presence
	Presences() []msg.Presence
	// Unmet reads only the rows of the peers of which no run is known.
	Unmet() []msg.Presence
	// HasJobs reports whether a job runs at this peer.
	HasJobs() bool
	// Owners lists the other peers whose jobs are open here.
	Owners() []string
	// Needs reports whether work depends on a peer, so that its link may not go idle.
	Needs(peer string) bool
	// GraceChanged takes the grace period that the cluster has agreed on.
	GraceChanged(grace time.Duration)
	// Reply returns the last part of the answer to a question. It may block until ctx ends.
	Reply(ctx context.Context, q *Question) ([]byte, error)
	// ReplyToSurvey answers a question that others have passed on, as for a member without rights to any job.
	// If the asker could be told more, it returns ErrAskDirectly.
	ReplyToSurvey(ctx context.Context, q *Question) ([]byte, error)
	// MayFetch reports whether a member may have the bytes of an object or a program.
	MayFetch(peer string, k swarm.Key) bool
}

// Mesh joins one peer to the others. A peer that works alone has a nil Mesh: it has no addresses
// and no links, and its announcements do nothing.
type Mesh struct {
	Links *link.Mesh   // ordered streams to each peer
	DHT   *dht.DHT     // who holds what, and who owns which job
	Swarm *swarm.Swarm // transfers of objects and programs

	cfg Config
	// ctx ends when the peer begins to stop, which may be before the links end.
	ctx context.Context
	log *slog.Logger
	// id is this peer's ID.
	id string
	// incarnation identifies this run of the peer. It is higher than that of every earlier run.
	incarnation uint64
	// reads says that this member has the read-only role.
	reads bool
	// stays says that this member is a client which has announced itself.
	stays atomic.Bool

	membership *member.Opened
	// keeper renews certificates and exchanges deny lists with other members.
	keeper  *member.Keeper
	inviter *member.Inviter // nil unless this peer has the cluster's key
	host    *host.Host
	ip      ownIP
	// topic is the cluster's broadcast channel for adverts and notices.
	topic    *topic.Topic
	known    *Known
	asks     *asks
	roster   *roster
	provided provided
	imports  imports
	// lanes counts the lanes that this peer has opened.
	lanes atomic.Uint64
	// seekErr is the error of the latest failed dial of a lost peer, for warnings.
	seekErr atomic.Pointer[error]

	advertising sync.Mutex // keeps this peer's adverts in order

	// askDue wakes keepAsking, which asks another peer what became of the absent members.
	askDue chan struct{}
	// drops queues the calls of Drop for dropLinks.
	drops chan drop
	// near queues the peers that mDNS found on the local network for the dialer.
	near chan peer.AddrInfo
	// work counts the goroutines that links start, such as answers and probes. Run waits for them.
	work sync.WaitGroup
}

// drop is a request to end a link, from a caller that must not block.
type drop struct{ peer, reason string }

// New starts to listen and prepares all parts. Nothing is sent before Run. Answers and probes end
// with ctx; links last until Run's context ends, so that a peer that stops can still say so.
func New(ctx context.Context, cfg Config) (*Mesh, error) {
	m := &Mesh{
		cfg: cfg, ctx: ctx, log: cfg.Logger, id: cfg.Advert.Peer, membership: cfg.Membership, known: cfg.Known,
		reads:       cfg.Membership.Role() == member.RoleRead,
		incarnation: nextIncarnation(filepath.Join(cfg.Dir, incarnationFile), time.Now()),
		asks:        newAsks(), drops: make(chan drop, 256), near: make(chan peer.AddrInfo, 64),
		provided: provided{names: map[model.ObjectID]cid.Cid{}}, askDue: make(chan struct{}, 1),
	}
	if err := m.openHost(); err != nil {
		return nil, err
	}
	if err := m.openParts(); err != nil {
		m.Close()
		return nil, err
	}
	return m, nil
}

// openParts creates everything that runs on the host, each part after those that it needs.
func (m *Mesh) openParts() (err error) {
	if err := m.newKeeper(); err != nil {
		return err
	}
	dial := func(ctx context.Context, peer string) (swarm.Stream, error) { return m.Links.OpenBulk(ctx, peer) }
	if m.Swarm, err = swarm.New(swarm.Config{
		Self: m.id, Dial: dial, DialLane: m.openLane, Store: m.cfg.Store, Programs: m.cfg.Programs,
		May: m.cfg.Handler.MayFetch, Saved: m.cfg.Saved, Sites: (*siteView)(m), Logger: m.log,
	}); err != nil {
		return err
	}
	if m.roster, err = newRoster(m); err != nil {
		return err
	}
	if err = m.useRelays(); err != nil {
		return err
	}
	if m.Links, err = m.newLinks(); err != nil {
		return err
	}
	m.membership.AcceptLanes(m.Links.AcceptLane)
	if err = m.newTopic(); err != nil {
		return err
	}
	m.DHT, err = dht.New(dht.Config{
		Host: m.closedToReaders(), Cluster: m.membership.ClusterID(), Alive: m.roster.alivePeer, Member: m.mayStore,
		Members: m.roster.members, Addrs: m.roster.addrsOf, Registerer: m.cfg.Registerer, Logger: m.log,
	})
	return err
}

// openLane opens a connection for objects alone.
func (m *Mesh) openLane(ctx context.Context, peer string) (swarm.Stream, error) {
	if !m.IsLinked(peer) {
		return nil, link.ErrNoLane
	}
	lane, err := m.Links.OpenLane(ctx, peer)
	if err != nil {
		return nil, err
	}
	m.lanes.Add(1)
	return lane, nil
}

// serveBulk serves objects on a stream that another peer opened.
func (m *Mesh) serveBulk(peer string, s swarm.Stream) {
	if !m.RoleOf(peer).Allows(member.RoleClient) {
		_ = s.Reset()
		return
	}
	if err := m.Swarm.Serve(m.ctx, s, peer); err != nil && m.ctx.Err() == nil {
		m.log.Debug("serve objects", "peer", peer, "err", err)
	}
}

// Run runs all parts until ctx ends. Then it closes the DHT and the host.
func (m *Mesh) Run(ctx context.Context) error {
	parts := []func(context.Context) error{
		m.keeper.Run, m.Links.Run, m.Swarm.Run, m.DHT.Run, m.roster.run, m.topic.Run, m.keepLinks, m.search,
		m.seekNamed, m.dropLinks, m.keepAsking, m.host.Run,
	}
	errs := make([]error, len(parts))
	var wg sync.WaitGroup
	for i, run := range parts {
		wg.Go(func() {
			if err := run(ctx); ctx.Err() == nil {
				errs[i] = err
			}
		})
	}
	wg.Wait()
	m.work.Wait() // nothing begins any more: the links have ended
	m.forgetRevoked()
	err := errors.Join(errors.Join(errs...), m.known.save())
	done := make(chan error, 1)
	go func() { done <- errors.Join(m.DHT.Close(), m.host.Close()) }()
	select {
	case closeErr := <-done:
		return errors.Join(err, closeErr)
	case <-time.After(hostCloseWait):
		return errors.Join(err, fmt.Errorf("close the host: it did not end within %s", hostCloseWait))
	}
}

// Close releases the topics, the DHT and the host of a mesh on which Run was never called.
func (m *Mesh) Close() {
	if m != nil {
		if m.topic != nil {
			m.topic.Close()
		}
		if m.DHT != nil {
			_ = m.DHT.Close()
		}
		_ = m.host.Close() // harmless if Run has closed it already
	}
}

// hostCloseWait bounds how long libp2p may take to end.
const hostCloseWait = 5 * time.Second

// Drop ends a link without blocking. If too many requests are queued it only logs an error: the
// link's own pings then have to end it.
func (m *Mesh) Drop(peer, reason string) {
	select {
	case m.drops <- drop{peer, reason}:
	default:
		m.log.Error("too many links to drop at once", "peer", peer)
	}
}

// dropLinks carries out the requests of Drop until ctx ends.
func (m *Mesh) dropLinks(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case d := <-m.drops:
			m.Links.Drop(d.peer, d.reason)
		}
	}
}

// Alive returns those of the given peers that are linked now.
func (m *Mesh) Alive(peers []string) []string {
	return slices.DeleteFunc(slices.Clone(peers), func(p string) bool { return !m.IsLinked(p) })
}
