package member

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/raygo/raygo/internal/backoff"
)

// Protocols between members. Each is one request and one answer on a stream.
const (
	// RenewProtocol is spoken by members that hold the cluster's key: they
	// issue a new certificate to whoever asks, in the role it has.
	RenewProtocol protocol.ID = "/raygo/renew/1"
	// SyncProtocol is spoken by all members. It exchanges deny lists and shows the caller's current
	// certificate.
	SyncProtocol protocol.ID = "/raygo/member/1"
)

// renewRequest asks for a certificate. The connection identifies the caller.
type renewRequest struct {
	Version uint16 `cbor:"1,keyasint"`
}

type renewAnswer struct {
	Certificate []byte `cbor:"1,keyasint,omitempty"`
	Error       string `cbor:"2,keyasint,omitempty"`
}

// syncRequest carries the caller's certificate and the version of its deny list.
type syncRequest struct {
	Certificate []byte `cbor:"1,keyasint"`           // the asker's
	Epoch       uint64 `cbor:"2,keyasint"`           // of its deny list
	Tag         []byte `cbor:"3,keyasint,omitempty"` // of its deny list's signature
	List        []byte `cbor:"4,keyasint,omitempty"` // its deny list, if the other end is known to lack it
}

// syncAnswer has the other end's deny list if the asker seems to lack it.
type syncAnswer struct {
	Epoch uint64 `cbor:"1,keyasint"`
	Tag   []byte `cbor:"2,keyasint,omitempty"`
	List  []byte `cbor:"3,keyasint,omitempty"`
}

// tagLen is how many bytes of the signature are sent to tell two lists of one epoch apart.
const tagLen = 8

func (d DenyList) tag() []byte { return d.Sig[:min(len(d.Sig), tagLen)] }

// lacks reports whether a peer whose list has this epoch and tag may lack d.
func (d DenyList) lacks(epoch uint64, tag []byte) bool {
	return d.Epoch > epoch || d.Epoch == epoch && !slices.Equal(d.tag(), tag)
}

// serving makes a stream handler of answer. It limits the number and duration of requests, and Run
// waits for them.
func (k *Keeper) serving(ctx context.Context, answer func(network.Stream) error) network.StreamHandler {
	return func(s network.Stream) {
		k.waiting.Lock()
		closed := k.closed
		if !closed {
			k.served.Add(1)
		}
		k.waiting.Unlock()
		if closed {
			_ = s.Reset()
			return
		}
		defer k.served.Done()
		_, member := k.m.RoleOf(s.Conn())
		select {
		case k.busy <- struct{}{}:
			defer func() { <-k.busy }()
		default:
			member = false // too busy: refuse it, and it may ask again
		}
		stop := context.AfterFunc(ctx, func() { _ = s.Reset() })
		defer stop()
		_ = s.SetDeadline(time.Now().Add(streamWait))
		if !member {
			_ = s.Reset()
			return
		}
		if err := answer(s); err != nil {
			k.log.Debug("answer a member", "protocol", s.Protocol(), "peer", s.Conn().RemotePeer(), "err", err)
			_ = s.Reset()
			return
		}
		_ = s.Close()
	}
}

// answerRenew issues a certificate like the one that the asker has.
func (k *Keeper) answerRenew(s network.Stream) error {
	var q renewRequest
	if err := readFrame(s, maxJoinFrame, &q); err != nil {
		return err
	}
	p := s.Conn().RemotePeer()
	last, ok := k.m.CertificateOf(p)
	if !ok || last.delegated() {
		return ErrDenied
	}
	cert, err := k.cfg.Authority.issue(last.renewable(), k.cfg.TTL, k.m.now())
	if err != nil {
		return errors.Join(err, writeFrame(s, renewAnswer{Error: err.Error()}))
	}
	k.log.Debug("renewed a member", "peer", p, "role", cert.Role, "until", cert.NotAfter)
	return writeFrame(s, renewAnswer{Certificate: cert.Bytes()})
}

// answerSync applies the caller's certificate and deny list, and sends our list if the caller may
// lack it.
func (k *Keeper) answerSync(s network.Stream) error {
	var q syncRequest
	if err := readFrame(s, maxSyncFrame, &q); err != nil {
		return err
	}
	cert, err := ParseCertificate(q.Certificate)
	if err != nil {
		return err
	}
	if err := k.m.Check(s.Conn().RemotePeer(), cert); err != nil {
		return err
	}
	if len(q.List) > 0 {
		list, err := ParseDenyList(q.List)
		if err != nil {
			return err
		}
		if err := k.Take(list); err != nil {
			return err
		}
	}
	d := k.m.DenyList()
	a := syncAnswer{Epoch: d.Epoch, Tag: d.tag()}
	if d.Epoch > 0 && d.lacks(q.Epoch, q.Tag) {
		a.List = d.Bytes()
	}
	return writeFrame(s, a)
}

// syncAll syncs with queued peers until ctx is done.
func (k *Keeper) syncAll(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case p := <-k.queue:
			k.waiting.Lock()
			delete(k.queued, p)
			k.waiting.Unlock()
			if err := k.exchange(ctx, p); err != nil && ctx.Err() == nil {
				k.log.Debug("sync with a member", "peer", p, "err", err)
			}
		}
	}
}

// syncWith exchanges deny lists with a peer, and shows it our certificate.
func (k *Keeper) syncWith(ctx context.Context, p peer.ID) error {
	d := k.m.DenyList()
	q := syncRequest{Certificate: k.m.Certificate().Bytes(), Epoch: d.Epoch, Tag: d.tag()}
	var a syncAnswer
	if err := k.request(ctx, p, SyncProtocol, q, maxSyncFrame, &a); err != nil {
		return err
	}
	if len(a.List) > 0 {
		list, err := ParseDenyList(a.List)
		if err != nil {
			return err
		}
		if err := k.Take(list); err != nil {
			return err
		}
	}
	d = k.m.DenyList()
	if d.Epoch == 0 || !d.lacks(a.Epoch, a.Tag) {
		return nil
	}
	q.Epoch, q.Tag, q.List = d.Epoch, d.tag(), d.Bytes()
	return k.request(ctx, p, SyncProtocol, q, maxSyncFrame, &a)
}

// request is one exchange with a connected peer.
func (k *Keeper) request(ctx context.Context, p peer.ID, proto protocol.ID, q any, limit int, a any) error {
	ctx, cancel := context.WithTimeout(network.WithNoDial(ctx, "membership"), streamWait)
	defer cancel()
	s, err := k.cfg.Host.NewStream(ctx, p, proto)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = s.Reset() })()
	err = writeFrame(s, q)
	if err == nil {
		err = s.CloseWrite()
	}
	if err == nil {
		err = readFrame(s, limit, a)
	}
	if err != nil {
		_ = s.Reset()
		return err
	}
	return s.Close()
}

// renewAt is when this peer gets its next certificate. A key holder does so daily, which keeps the one for a start
// without the key fresh.
func (k *Keeper) renewAt() time.Time {
	cert := k.m.Certificate()
	if daily := cert.NotBefore.Add(day); k.cfg.Authority != nil && daily.Before(cert.renewAt()) {
		return daily
	}
	return cert.renewAt()
}

// renewing asks for a certificate halfway through the life of the present one, and retries until that
// succeeds. It seldom comes to that, because a key holder that is connected offers one every day.
func (k *Keeper) renewing(ctx context.Context) {
	due := k.renewAt()
	failed := 0
	var warned time.Time
	for {
		if next := k.renewAt(); next.After(due) {
			failed, due = 0, next
		}
		if wait := due.Sub(k.m.now()); wait > 0 {
			timer := time.NewTimer(min(wait, lookEvery))
			select {
			case <-ctx.Done():
				timer.Stop()
				return
			case <-timer.C:
			}
			continue
		}
		err := k.RenewNow(ctx)
		if ctx.Err() != nil {
			return
		}
		cert, now := k.m.Certificate(), k.m.now()
		if err == nil {
			failed, due = 0, k.renewAt()
			if soonest := now.Add(time.Second); due.Before(soonest) {
				due = soonest
			}
			continue
		}
		failed++
		left := cert.NotAfter.Sub(now)
		// Back off from a second to five minutes, with jitter. Retry more often as the expiry comes
		// closer.
		wait := min(backoff.After(failed, time.Second, retryLongest), max(left/10, time.Second))
		if left < 0 {
			wait = backoff.After(failed, time.Second, retryLapsed)
		}
		wait = wait/2 + rand.N(wait/2+1)
		due = now.Round(0).Add(wait)
		k.m.count.notRenewed.Add(1)
		if left < WarnAhead && now.Sub(warned) > min(max(left.Abs()/4, time.Minute), day) {
			warned = now
			k.log.Warn("the certificate of membership is not renewed yet",
				"expires_in", left.Round(time.Second), "err", err)
		}
	}
}

// rejoin asks for a new certificate when the old one has lapsed.
func (k *Keeper) rejoin(ctx context.Context, lapsed Certificate) error {
	var addrs []string
	if k.cfg.Addrs != nil {
		addrs = k.cfg.Addrs()
	}
	if k.cfg.Store != nil {
		if j, err := k.cfg.Store.Joined(); err == nil {
			addrs = append(addrs, j.Addrs...)
		}
	}
	cert, err := k.m.joiner(lapsed).ask(ctx, addrs)
	if err != nil {
		return err
	}
	return k.takeCertificate(cert)
}

// RenewNow gets a new certificate. A peer with the cluster's key issues its own. Other peers ask a
// connected key holder, or join again if their certificate has expired.
func (k *Keeper) RenewNow(ctx context.Context) error {
	if a := k.cfg.Authority; a != nil {
		own := k.m.Certificate()
		own.Governs = true
		cert, err := a.issue(own, k.cfg.TTL, k.m.now())
		if err != nil {
			return err
		}
		return k.takeCertificate(cert)
	}
	if cert := k.m.Certificate(); !k.m.now().Before(cert.NotAfter) {
		return k.rejoin(ctx, cert)
	}
	var errs []error
	for _, p := range k.cfg.Host.Network().Peers() {
		if !k.speaks(p, RenewProtocol) {
			continue
		}
		var a renewAnswer
		err := k.request(ctx, p, RenewProtocol, renewRequest{Version: 1}, maxJoinFrame, &a)
		if err == nil && a.Error != "" {
			err = fmt.Errorf("it says %q", a.Error)
		}
		var cert Certificate
		if err == nil {
			cert, err = ParseCertificate(a.Certificate)
		}
		if err == nil {
			err = k.takeCertificate(cert)
		}
		if err == nil {
			return nil
		}
		errs = append(errs, fmt.Errorf("peer %s: %w", p, err))
		if ctx.Err() != nil {
			break
		}
	}
	if len(errs) == 0 {
		return errors.New("renew the certificate of membership: no connected member holds the cluster's key")
	}
	return fmt.Errorf("renew the certificate of membership: %w", errors.Join(errs...))
}

// takeCertificate puts a certificate in use, saves it and shows it to others. It refuses one that
// would end the membership sooner.
func (k *Keeper) takeCertificate(cert Certificate) error {
	k.taking.Lock()
	defer k.taking.Unlock()
	if k.cfg.Authority == nil && cert.NotAfter.Before(k.m.Certificate().NotAfter) {
		return fmt.Errorf("the offered certificate ends sooner than the present one, on %s", date(cert.NotAfter))
	}
	if err := k.m.Renew(cert); err != nil {
		return err
	}
	k.log.Info("certificate of membership renewed", "role", cert.Role, "until", cert.NotAfter)
	k.enqueueAll()
	return k.save("its certificate", &k.taking, k.saveCertificate)
}

func (k *Keeper) saveCertificate() error {
	switch cert := k.m.Certificate(); {
	case k.cfg.Store == nil:
		return nil
	case k.cfg.Authority == nil:
		return k.cfg.Store.saveCertificate(k.m.pub, cert)
	case HasJoined(k.cfg.Store.dir):
		return k.cfg.Store.saveWithoutKey(k.cfg.Authority, cert, k.cfg.TTL, k.m.now())
	}
	return nil
}
