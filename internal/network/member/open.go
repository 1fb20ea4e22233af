package member

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/raygo/raygo/internal/format"
)

// OpenConfig says how a peer becomes a member.
type OpenConfig struct {
	// Key is the peer's own.
	Key crypto.PrivKey
	// Dir stores the membership. No other peer may use it.
	Dir string
	// LoopbackDir keeps the key that the user's peers on this machine share.
	LoopbackDir string
	// KeyFile is a cluster key file, with which the peer admits itself. If it is set, Invite is
	// ignored.
	KeyFile string
	// Invite is the text of an invite or of a token. It is used unless the peer is a member of its
	// cluster already. A token also takes the place of the one that the peer joined by.
	Invite string
	// Delegator is the key of a client whose membership is kept in DelegatorDir. If it is set, the
	// peer acts as that client and KeyFile and Invite are ignored. Nothing is written there.
	Delegator    crypto.PrivKey
	DelegatorDir string
	// Dial replaces TCP for the protocol of newcomers.
	Dial Dialer
	// Bootstrap are addresses of members, asked for a new certificate when the
	// kept one has lapsed.
	Bootstrap []string
	// Role is the role of a peer that admits itself. Default: RolePeer.
	Role Role
	// TTL is the lifetime of the certificates that a holder of the key issues. Default: DefaultTTL.
	TTL time.Duration
	// Logger logs joins. Default: discard.
	Logger *slog.Logger
}

// Opened is a peer's membership as it starts.
type Opened struct {
	*Membership
	Store *Store
	// Authority is the cluster's key, if this peer holds it.
	Authority *Authority
	// Loopback says that the cluster is that of a user's peers on this machine:
	// the peer may listen on loopback alone.
	Loopback bool
	// Addrs are members' addresses that the invite or token named.
	Addrs []string
	// TTL is that of the OpenConfig.
	TTL time.Duration
}

// Open makes the peer a member. It uses the first of these that it has: the cluster's key, an
// invite or token, a membership saved by an earlier run, or the key that the user's peers on this machine
// share.
func Open(ctx context.Context, cfg OpenConfig) (*Opened, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Role == "" {
		cfg.Role = RolePeer
	}
	store, err := OpenStore(cfg.Dir)
	if err != nil {
		return nil, err
	}
	o := &Opened{Store: store, TTL: cfg.TTL}
	if err := o.open(ctx, cfg); err != nil {
		return nil, err
	}
	o.dial = cfg.Dial
	if err := o.load(); err != nil {
		return nil, err
	}
	if err := o.revoked(o.cert); err != nil && !o.Loopback {
		return nil, fmt.Errorf("this peer, %s: %w", o.self, err)
	}
	return o, nil
}

// load reads the deny lists and the admission key of earlier runs.
func (o *Opened) load() error {
	list, err := o.Store.DenyList(o.pub)
	if err != nil {
		return err
	}
	if err := o.Deny(list); err != nil {
		return err
	}
	rivals, err := o.Store.rivals(o.pub)
	if err != nil {
		return err
	}
	for _, list := range rivals {
		o.keepRival(list)
	}
	o.admission, err = o.Store.admission(o.pub)
	return err
}

func (o *Opened) open(ctx context.Context, cfg OpenConfig) error {
	if cfg.Delegator != nil {
		return o.borrow(cfg)
	}
	if cfg.KeyFile != "" {
		return o.holdKey(cfg)
	}
	joined, err := o.join(ctx, cfg)
	if errors.Is(err, fs.ErrNotExist) {
		a, err := LoopbackAuthority(cfg.LoopbackDir)
		if err != nil {
			return err
		}
		o.Loopback = true
		return o.admitSelf(cfg, a)
	}
	if err != nil {
		return err
	}
	o.Addrs = joined.Addrs
	o.Membership, err = New(cfg.Key, joined.ClusterPub, joined.Cert)
	return err
}

// holdKey makes the peer a holder of the cluster's key.
func (o *Opened) holdKey(cfg OpenConfig) error {
	a, warning, err := LoadGivenAuthority(cfg.KeyFile)
	if warning != "" {
		cfg.Logger.Warn(warning)
	}
	if errors.Is(err, fs.ErrNotExist) && HasJoined(cfg.Dir) {
		return fmt.Errorf(
			"%w; if the key is kept offline, leave out --cluster-key: this peer is a member without it", err)
	}
	if err != nil {
		return err
	}
	if err := o.admitSelf(cfg, a); err != nil {
		return err
	}
	if err := o.Store.saveWithoutKey(a, o.cert, cfg.TTL, time.Now()); err != nil {
		cfg.Logger.Warn("this peer will not be a member if it starts without the cluster's key", "err", err)
	}
	return nil
}

// borrow makes the peer one more process of a client, with a certificate that the client's key delegates to it.
func (o *Opened) borrow(cfg OpenConfig) error {
	j, err := Kept(cfg.DelegatorDir)
	if err != nil {
		return err
	}
	self, err := peer.IDFromPrivateKey(cfg.Key)
	if err != nil {
		return err
	}
	if err := j.Cert.validAt(time.Now()); err != nil {
		return fmt.Errorf("this machine: %w", err)
	}
	cert, err := j.Cert.delegate(cfg.Delegator, self, time.Now())
	if err != nil {
		return err
	}
	o.Addrs = j.Addrs
	o.Membership, err = New(cfg.Key, j.ClusterPub, cert)
	return err
}

// admitSelf issues the peer its own certificate with the cluster's key.
func (o *Opened) admitSelf(cfg OpenConfig, a *Authority) error {
	self, err := peer.IDFromPrivateKey(cfg.Key)
	if err != nil {
		return err
	}
	cert, err := a.issue(Certificate{Peer: self, Role: cfg.Role, Governs: true}, cfg.TTL, time.Now())
	if err != nil {
		return err
	}
	o.Authority = a
	o.Membership, err = New(cfg.Key, a.Public(), cert)
	return err
}

// join loads the saved membership, or uses the invite or token. It returns fs.ErrNotExist if there
// is none of these.
func (o *Opened) join(ctx context.Context, cfg OpenConfig) (Joined, error) {
	self, err := peer.IDFromPrivateKey(cfg.Key)
	if err != nil {
		return Joined{}, err
	}
	kept, keptErr := o.Store.Joined()
	if keptErr == nil && kept.Cert.Peer != self {
		keptErr = fmt.Errorf("the kept membership is that of peer %s, this is %s: "+
			"remove %s, and join with a new invite", kept.Cert.Peer, self, cfg.Dir)
	}
	if errors.Is(keptErr, format.ErrNewer) {
		return Joined{}, keptErr
	}
	if keptErr != nil {
		kept = Joined{}
	}
	if IsToken(cfg.Invite) {
		return o.joinByToken(ctx, cfg, self, kept)
	}
	if keptErr == nil {
		kept, keptErr = o.renewed(ctx, cfg, kept)
	}
	if cfg.Invite == "" {
		return kept, keptErr
	}
	inv, err := ParseInvite(cfg.Invite)
	if err != nil {
		return Joined{}, err
	}
	if keptErr == nil && bytes.Equal(kept.ClusterPub, inv.ClusterPub) {
		return kept, nil // restarted with the invite that it used
	}
	inv.Addrs = withGiven(inv.Addrs, cfg.Bootstrap)
	var j Joined
	if j.ClusterPub, j.Cert, j.Addrs, err = redeem(ctx, inv, cfg.Key, cfg.Dial); err != nil {
		return Joined{}, err
	}
	cfg.Logger.Info("joined a cluster", "cluster", j.Cert.Cluster, "role", j.Cert.Role, "until", j.Cert.NotAfter)
	return j, o.Store.SaveJoined(j)
}

// withGiven puts the addresses that the user gave before those of an invite or token. They are saved with the
// membership, because a member behind a router may not know its outer address.
func withGiven(addrs, given []string) []string {
	isGiven := func(addr string) bool { return slices.Contains(given, addr) }
	return slices.Concat(given, slices.DeleteFunc(slices.Clone(addrs), isGiven))
}

// tokenWait is how long a newcomer with a token waits for a member's verdict.
const tokenWait = 5 * time.Second

// joinByToken signs the peer's own certificate with a token, unless the kept membership will do.
// Members need not be there. If one is, it refuses or countersigns at once.
func (o *Opened) joinByToken(ctx context.Context, cfg OpenConfig, self peer.ID, kept Joined) (Joined, error) {
	t, err := ParseToken(cfg.Invite)
	if err != nil {
		return Joined{}, err
	}
	now := time.Now()
	j := Joined{ClusterPub: t.ClusterPub, Addrs: t.Addrs}
	j.Cert, err = t.certify(self, now)
	if j.Cert.Role != RolePeer { // A peer gets its --bootstrap at every start, and that may change.
		j.Addrs = withGiven(t.Addrs, cfg.Bootstrap)
	}
	if bytes.Equal(kept.ClusterPub, t.ClusterPub) {
		if err != nil || kept.Cert.willDo(t, now) {
			return o.renewed(ctx, cfg, kept)
		}
	}
	if err != nil {
		return Joined{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, tokenWait)
	defer cancel()
	switch cert, err := cfg.joiner(j).ask(ctx, withGiven(t.Addrs, cfg.Bootstrap)); {
	case err == nil:
		j.Cert = cert
	case Final(err):
		return Joined{}, fmt.Errorf("join by token %s: %w", t.ID(), err)
	default:
		cfg.Logger.Warn("no member has confirmed the token yet; this peer keeps dialling, and --bootstrap can name "+
			"another member", "cluster", j.Cert.Cluster, "token", t, "err", err)
		return j, o.Store.SaveJoined(j)
	}
	cfg.Logger.Info("joined a cluster", "cluster", j.Cert.Cluster, "token", t, "until", j.Cert.NotAfter)
	return j, o.Store.SaveJoined(j)
}

// willDo reports whether a member that is given a valid token has no need of it. One that joined by
// another token moves to this one. So does one whose time runs out, or to which the token opens the jobs of a peer.
func (c Certificate) willDo(t Token, now time.Time) bool {
	opensJobs := IsUserOfPeer(t.User) && t.User != UserOf(c.Identity())
	if c.Token == "" && !opensJobs {
		return c.NotAfter.Sub(now) > WarnAhead
	}
	return c.Token == t.ID() && c.validAt(now) == nil
}

func (cfg OpenConfig) joiner(j Joined) joiner {
	return joiner{
		key: cfg.Key, self: j.Cert.Peer, pub: j.ClusterPub, proof: joinProof{Lapsed: j.Cert.Bytes()}, dial: cfg.Dial,
	}
}

// renewed is the membership of an earlier run, with a new certificate if that has lapsed.
func (o *Opened) renewed(ctx context.Context, cfg OpenConfig, j Joined) (Joined, error) {
	if err := j.Cert.validAt(time.Now()); !errors.Is(err, ErrExpired) {
		return j, err
	}
	if j.Cert.provisional() {
		return Joined{}, fmt.Errorf("%w (on %s), and this membership with it: join with a new token",
			ErrTokenExpired, date(j.Cert.NotAfter))
	}
	cert, err := cfg.joiner(j).ask(ctx, slices.Concat(j.Addrs, cfg.Bootstrap))
	if err != nil {
		return Joined{}, fmt.Errorf("the certificate of membership expired on %s and no member issued another: "+
			"start a peer with the cluster's key, or join with a token or a new invite (raygo cluster invite): %w",
			date(j.Cert.NotAfter), err)
	}
	j.Cert = cert
	cfg.Logger.Info("joined again after the certificate had expired", "cluster", cert.Cluster, "until", cert.NotAfter)
	return j, o.Store.SaveJoined(j)
}

// CheckListen checks the addresses to listen on. A peer of the loopback cluster may use only
// loopback addresses.
func (o *Opened) CheckListen(addrs []string) error {
	for _, s := range addrs {
		a, err := ma.NewMultiaddr(s)
		if err != nil {
			return fmt.Errorf("listen on %q: %w", s, err)
		}
		if o.Loopback && !manet.IsIPLoopback(a) {
			return fmt.Errorf("listen on %s: other machines could reach it, and this peer is in no cluster; "+
				"make one with 'raygo cluster create' and pass --cluster-key FILE, or join one with --join INVITE", s)
		}
	}
	return nil
}
