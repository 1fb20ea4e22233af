package member

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// Bounds of invites at one peer.
const (
	// MaxInvites bounds the invites that a peer remembers.
	MaxInvites = 1024
	// remembered is how long an expired invite is kept, so that a late newcomer learns that it
	// expired.
	remembered = 24 * time.Hour
)

// ErrTooManyInvites refuses an invite when MaxInvites are open.
var ErrTooManyInvites = errors.New("this peer has reached its limit of open invites")

// errUnknownInvite stays at the member. The newcomer only sees its handshake fail.
var errUnknownInvite = errors.New("it shows an invite that was not made here, or long ago")

// InviterConfig configures an Inviter.
type InviterConfig struct {
	Authority  *Authority
	Membership *Membership
	Store      *Store
	// Addrs are the addresses that newcomers can reach this peer at, with
	// /p2p/ID at the end.
	Addrs func() []string
	// TTL is how long the certificates of newcomers last. Default: DefaultTTL.
	TTL time.Duration
	// Logger logs invites and newcomers. Default: discard.
	Logger *slog.Logger
}

// Inviter makes invites, remembers them across restarts, and decides about
// newcomers. It belongs to a peer that holds the cluster's key.
type Inviter struct {
	cfg InviterConfig

	mu  sync.Mutex
	all map[string]invited // by the secret's public key
}

// NewInviter reads the invites that were made before and lets the membership's
// handshakes ask it about newcomers.
func NewInviter(cfg InviterConfig) (*Inviter, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Authority.ClusterID() != cfg.Membership.ClusterID() {
		return nil, fmt.Errorf("invite to cluster %s: this peer is a member of %s",
			cfg.Authority.ClusterID(), cfg.Membership.ClusterID())
	}
	all, err := cfg.Store.invites(cfg.Membership.ClusterID())
	if err != nil {
		return nil, err
	}
	i := &Inviter{cfg: cfg, all: all}
	m := cfg.Membership
	m.mu.Lock()
	m.admits = i
	m.mu.Unlock()
	return i, nil
}

// New makes an invite that this peer accepts once; a ttl of 0 is DefaultInviteTTL. It is on disk
// before it is returned.
func (i *Inviter) New(role Role, ttl time.Duration) (Invite, error) { return i.NewFor("", role, ttl) }

// NewFor is like New, but the newcomer will belong to user and share that user's jobs.
func (i *Inviter) NewFor(user string, role Role, ttl time.Duration) (Invite, error) {
	if ttl == 0 {
		ttl = DefaultInviteTTL
	}
	if ttl < time.Second || ttl > MaxInviteTTL {
		return Invite{}, fmt.Errorf("make an invite: a lifetime of %s is not between 1s and %s", ttl, MaxInviteTTL)
	}
	if _, err := ParseRole(string(role)); err != nil {
		return Invite{}, fmt.Errorf("make an invite: %w", err)
	}
	if user != "" {
		if err := CheckUser(user); err != nil {
			return Invite{}, fmt.Errorf("make an invite: %w", err)
		}
	}
	now := i.cfg.Membership.now()
	addrs := reachable(i.cfg.Addrs())
	inv, err := newInvite(i.cfg.Authority.Public(), role, now.Add(ttl), addrs[:min(len(addrs), maxInviteAddrs)])
	if err != nil {
		return Invite{}, fmt.Errorf("make an invite: %w", err)
	}
	pub := string(inv.key().Public().(ed25519.PublicKey))
	i.mu.Lock()
	defer i.mu.Unlock()
	i.forget(now)
	if len(i.all) >= MaxInvites {
		return Invite{}, fmt.Errorf("make an invite: %w (%d); each ends when it expires", ErrTooManyInvites, MaxInvites)
	}
	i.all[pub] = invited{pub: pub, role: role, user: user, expires: inv.Expires}
	if err := i.save(); err != nil {
		delete(i.all, pub)
		return Invite{}, fmt.Errorf("make an invite: %w", err)
	}
	i.cfg.Logger.Info("made an invite", "invite", inv)
	return inv, nil
}

// Open counts the invites that can still be used.
func (i *Inviter) Open() int {
	now := i.cfg.Membership.now()
	i.mu.Lock()
	defer i.mu.Unlock()
	n := 0
	for _, v := range i.all {
		if v.usedBy == "" && now.Before(v.expires) {
			n++
		}
	}
	return n
}

// forget drops invites that expired long enough ago; mu is held.
func (i *Inviter) forget(now time.Time) {
	keep := remembered
	if len(i.all) >= MaxInvites {
		keep = 0 // make room for new invites
	}
	maps.DeleteFunc(i.all, func(_ string, v invited) bool { return now.Sub(v.expires) >= keep })
}

// save writes all invites. mu is held, so an older state cannot overwrite a newer one.
func (i *Inviter) save() error {
	all := slices.SortedFunc(maps.Values(i.all), func(x, y invited) int { return strings.Compare(x.pub, y.pub) })
	return i.cfg.Store.saveInvites(i.cfg.Membership.ClusterID(), all)
}

// proves checks that a newcomer has the secret of an invite that was made here. It does not use up the invite.
func (i *Inviter) proves(proof joinProof, p peer.ID) error {
	i.mu.Lock()
	_, ok := i.all[string(proof.Invite)]
	i.mu.Unlock()
	if !ok || !ed25519.Verify(proof.Invite, inviteSigned(i.cfg.Membership.ClusterID(), p), proof.Sig) {
		return errUnknownInvite
	}
	return nil
}

// admit checks a newcomer's proof and signs its certificate. The invite is marked as used on disk
// before admit returns.
func (i *Inviter) admit(proof joinProof, p peer.ID) (Certificate, error) {
	grant, err := i.grant(proof, p)
	if err != nil {
		i.cfg.Membership.count.notAdmitted.Add(1)
		i.cfg.Logger.Warn("refused a joining peer", "peer", p, "err", err)
		return Certificate{}, err
	}
	return i.issue(grant)
}

// issue signs the certificate of a newcomer, or of a member that returns.
func (i *Inviter) issue(like Certificate) (Certificate, error) {
	cert, err := i.cfg.Authority.issue(like, i.cfg.TTL, i.cfg.Membership.now())
	if err != nil {
		i.cfg.Logger.Warn("issue a certificate", "peer", like.Peer, "err", err)
		return Certificate{}, err
	}
	i.cfg.Membership.count.admitted.Add(1)
	i.cfg.Logger.Info("admitted a new member",
		"peer", cert.Peer, "role", cert.Role, "user", cert.User, "until", cert.NotAfter)
	return cert, nil
}

// grant uses up the newcomer's invite, and returns the fields for its certificate.
func (i *Inviter) grant(proof joinProof, p peer.ID) (Certificate, error) {
	if err := i.proves(proof, p); err != nil {
		return Certificate{}, err
	}
	if i.cfg.Membership.Denied(p) {
		return Certificate{}, ErrDenied
	}
	now := i.cfg.Membership.now()
	i.mu.Lock()
	defer i.mu.Unlock()
	v, ok := i.all[string(proof.Invite)]
	switch {
	case !ok:
		return Certificate{}, errUnknownInvite
	case !now.Before(v.expires):
		return Certificate{}, ErrInviteExpired
	case v.usedBy == p:
		return v.grant(), nil
	case v.usedBy != "":
		return Certificate{}, ErrInviteUsed
	}
	before := v
	v.usedBy = p
	i.all[v.pub] = v
	if err := i.save(); err != nil {
		i.all[v.pub] = before
		return Certificate{}, err
	}
	return v.grant(), nil
}

// reachable moves loopback addresses to the end.
func reachable(addrs []string) []string {
	var far, near []string
	for _, s := range addrs {
		if a, err := ma.NewMultiaddr(s); err == nil && manet.IsIPLoopback(a) {
			near = append(near, s)
		} else {
			far = append(far, s)
		}
	}
	return append(far, near...)
}
