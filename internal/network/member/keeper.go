package member

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/internal/disk"
)

// Times of a Keeper.
const (
	sweepEvery   = time.Minute
	lookEvery    = time.Minute // how often to check the clock: timers stop while a machine sleeps
	streamWait   = 10 * time.Second
	retryLongest = 5 * time.Minute
	retryLapsed  = 30 * time.Second // between attempts once the certificate has expired
)

// Bounds of a Keeper.
const (
	syncWorkers  = 4
	maxSyncQueue = 4096 // peers that wait for a sync; others are synced when they reconnect
	maxServed    = 64   // requests answered at once
)

// ErrNoAuthority means that an operation needs the cluster's key, which this peer does not hold.
var ErrNoAuthority = errors.New(
	"this peer does not hold the cluster's key: ask one that was started with --cluster-key")

// KeeperConfig configures a Keeper.
type KeeperConfig struct {
	Host       host.Host
	Membership *Membership
	// Authority is the cluster's key, at peers that hold it.
	Authority *Authority
	// Store keeps certificates and the deny list. Default: they are not kept.
	Store *Store
	// Addrs returns addresses of members, with /p2p/ID, to ask for a new certificate after this
	// peer's has expired and its connections are gone. The addresses in Store are tried too.
	Addrs func() []string
	// TTL is the lifetime of the certificates that this peer issues. Default: DefaultTTL.
	TTL time.Duration
	// Logger logs renewals and revocations. Default: discard.
	Logger *slog.Logger
	// Disk is told of writes that fail.
	Disk *disk.Monitor
}

// Keeper maintains a running peer's membership. It renews the certificate, passes on the deny list
// and disconnects former members. If it holds the cluster's key, it also renews the certificates of
// others.
type Keeper struct {
	cfg KeeperConfig
	m   *Membership
	log *slog.Logger
	// busy is a semaphore for the requests that are being answered.
	busy chan struct{}

	queue       chan peer.ID      // peers to sync with
	endedAtOnce chan network.Conn // connections that may have been refused
	// served counts the requests that are being answered. Run waits for them.
	served sync.WaitGroup

	taking  sync.Mutex // one new certificate or admission key at a time
	mu      sync.Mutex // one change of the deny list at a time
	waiting sync.Mutex // guards queued and closed
	// queued has the peers in queue, so that none is there twice.
	queued map[peer.ID]bool
	// closed says that Run is ending, so that no more requests are answered.
	closed bool
}

// NewKeeper makes a Keeper; Run does its work.
func NewKeeper(cfg KeeperConfig) *Keeper {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Authority != nil {
		cfg.Membership.setAdmissionKey(cfg.Authority.admission())
	}
	return &Keeper{
		cfg: cfg, m: cfg.Membership, log: cfg.Logger, busy: make(chan struct{}, maxServed),
		queue: make(chan peer.ID, maxSyncQueue), queued: map[peer.ID]bool{}, endedAtOnce: make(chan network.Conn, 1),
	}
}

// Run serves until ctx ends, and returns when all it started has ended.
func (k *Keeper) Run(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	h := k.cfg.Host
	h.SetStreamHandler(ShareProtocol, k.serving(ctx, k.answerShare))
	h.SetStreamHandler(SyncProtocol, k.serving(ctx, k.answerSync))
	if k.cfg.Authority != nil {
		h.SetStreamHandler(RenewProtocol, k.serving(ctx, k.answerRenew))
	}
	joined := &network.NotifyBundle{DisconnectedF: k.ended, ConnectedF: func(_ network.Network, c network.Conn) {
		if c.Stat().Direction == network.DirOutbound {
			k.enqueue(c.RemotePeer())
		}
	}}
	h.Network().Notify(joined)
	for _, p := range h.Network().Peers() {
		k.enqueue(p)
	}
	var workers sync.WaitGroup
	for range syncWorkers {
		workers.Go(func() { k.syncAll(ctx) })
	}
	workers.Go(func() { k.renewing(ctx) })
	workers.Go(func() { k.inquiring(ctx) })
	k.sweeping(ctx)

	stop()
	h.Network().StopNotify(joined)
	h.RemoveStreamHandler(SyncProtocol)
	h.RemoveStreamHandler(ShareProtocol)
	h.RemoveStreamHandler(RenewProtocol)
	workers.Wait()
	k.waiting.Lock()
	k.closed = true
	k.waiting.Unlock()
	k.served.Wait()
	return ctx.Err()
}

// enqueue asks for a sync with a peer. It never blocks.
func (k *Keeper) enqueue(p peer.ID) {
	k.waiting.Lock()
	defer k.waiting.Unlock()
	if k.queued[p] {
		return
	}
	select {
	case k.queue <- p:
		k.queued[p] = true
	default:
	}
}

// enqueueAll asks for a sync with every connected peer.
func (k *Keeper) enqueueAll() {
	for _, p := range k.cfg.Host.Network().Peers() {
		k.enqueue(p)
	}
}

// sweeping disconnects members whose certificate has lapsed, and renews those that it can. It also
// syncs with one member at random, which makes up for any exchange that failed.
func (k *Keeper) sweeping(ctx context.Context) {
	tick := time.NewTicker(sweepEvery)
	defer tick.Stop()
	net := k.cfg.Host.Network()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		for _, p := range k.m.sweep(func(p peer.ID) bool { return len(net.ConnsToPeer(p)) > 0 }) {
			k.log.Warn("disconnecting a member whose certificate has expired", "peer", p)
			_ = net.ClosePeer(p)
		}
		peers := net.Peers()
		for _, p := range peers {
			if c, ok := k.m.CertificateOf(p); ok && k.improves(c) && k.speaks(p, ShareProtocol) {
				k.enqueue(p)
			}
		}
		if len(peers) > 0 {
			k.enqueue(peers[rand.IntN(len(peers))])
		}
	}
}

// Revoke removes a peer from the cluster. When it returns, the new deny list is in force here and on
// its way to all connected members. It needs the cluster's key.
func (k *Keeper) Revoke(p peer.ID) (DenyList, error) {
	if p == k.m.self {
		return DenyList{}, fmt.Errorf("revoke peer %s: that is this peer itself", p)
	}
	list, err := k.deny(p)
	if err != nil {
		return DenyList{}, fmt.Errorf("revoke peer %s: %w", p, err)
	}
	return list, nil
}

// RevokeToken is Revoke for a token: nobody joins by it any more. With members, all who did are revoked.
func (k *Keeper) RevokeToken(token string, members bool) (DenyList, error) {
	if !IsTokenID(token) {
		return DenyList{}, errors.New("revoke a token: its ID has 16 lower-case letters and digits")
	}
	entries := []peer.ID{tokenEntry(revokedToken, token)}
	if members {
		entries = append(entries, tokenEntry(revokedMembers, token))
	}
	list, err := k.deny(entries...)
	if err != nil {
		return DenyList{}, fmt.Errorf("revoke token %s: %w", token, err)
	}
	return list, nil
}

// deny signs and enforces a list with more entries.
func (k *Keeper) deny(entries ...peer.ID) (DenyList, error) {
	if k.cfg.Authority == nil {
		return DenyList{}, ErrNoAuthority
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	list, err := k.cfg.Authority.Deny(k.m.DenyList(), k.m.now(), entries...)
	if err != nil {
		return DenyList{}, err
	}
	return list, k.enforce(list)
}

// Take applies a deny list from another peer. If that list and ours have diverged, a key holder
// merges them, and any other member keeps both.
func (k *Keeper) Take(list DenyList) error {
	if list.Epoch == 0 {
		return nil
	}
	if err := list.Verify(k.m.pub); err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	before := k.m.DenyList()
	if k.cfg.Authority != nil && before.Epoch > 0 {
		loses := list.after(before) && !list.covers(before.recent(k.m.now()))
		adds := !list.after(before) && !before.covers(list.recent(k.m.now()))
		if loses || adds {
			merged, err := k.cfg.Authority.merge(before, list, k.m.now())
			if err != nil {
				return err
			}
			list = merged
		}
	}
	switch {
	case list.after(before):
		return k.enforce(list)
	case k.m.keepRival(list):
		return k.spread()
	}
	return nil
}

// enforce puts a list in force; mu is held.
func (k *Keeper) enforce(list DenyList) error {
	if err := k.m.Deny(list); err != nil {
		return err
	}
	k.log.Info("deny list in force", "epoch", list.Epoch, "peers", len(list.Peers))
	return k.spread()
}

// spread disconnects those whom the deny lists name, passes the lists on and saves them; mu is held.
func (k *Keeper) spread() error {
	net := k.cfg.Host.Network()
	for _, p := range net.Peers() {
		if _, member := k.m.CertificateOf(p); !member {
			_ = net.ClosePeer(p)
		}
	}
	k.enqueueAll()
	if k.cfg.Store == nil {
		return nil
	}
	return k.save("the deny list", &k.mu, k.saveDenyLists)
}

// save stores a part of the membership that is in force already. If that fails, it is repeated later. The caller
// holds lock, under which write stores the part as it is at the time.
func (k *Keeper) save(what string, lock sync.Locker, write func() error) error {
	err := write()
	subject := disk.Subject{What: what, Effect: "a restart would forget its last change", Tell: disk.TellNever}
	k.cfg.Disk.Retry(subject, err, func() error {
		lock.Lock()
		defer lock.Unlock()
		return write()
	})
	return err
}

func (k *Keeper) saveDenyLists() error {
	// The rivals first: they have what the list that is replaced here had.
	if err := k.cfg.Store.saveRivals(k.m.encodedRivals()); err != nil {
		return err
	}
	return k.cfg.Store.SaveDenyList(k.m.DenyList())
}
