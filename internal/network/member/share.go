package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
)

// ShareProtocol follows SyncProtocol between members that both speak it. Each side sends one share.
const ShareProtocol protocol.ID = "/raygo/member-share/1"

const (
	maxShareFrame = maxRivals*maxDenyList + 4<<10
	settleAtOnce  = 32 // members that Settle talks to at a time
)

// share is what one member has for another.
type share struct {
	Certificate []byte   `cbor:"1,keyasint,omitempty"` // for the receiver; it outlasts the one that it has
	Admission   []byte   `cbor:"2,keyasint,omitempty"` // the admission key, for a receiver of role peer
	Rivals      [][]byte `cbor:"3,keyasint,omitempty"` // deny lists besides the one in force
}

// speaks reports whether a connected peer has a protocol, as far as is known.
func (k *Keeper) speaks(p peer.ID, proto protocol.ID) bool {
	has, err := k.cfg.Host.Peerstore().SupportsProtocols(p, proto)
	return err != nil || len(has) > 0
}

// improves reports whether this peer can give the holder of a valid certificate a longer one.
func (k *Keeper) improves(c Certificate) bool {
	switch {
	case c.provisional():
		return k.m.admissionKey() != nil
	case k.cfg.Authority == nil || c.Governs || c.delegated():
		return false
	}
	return k.m.now().Add(cmp.Or(k.cfg.TTL, DefaultTTL)).Sub(c.NotAfter) > renewGain
}

// shareFor returns what this peer has for a member.
func (k *Keeper) shareFor(p peer.ID) (share, error) {
	has, ok := k.m.CertificateOf(p)
	if !ok {
		return share{}, ErrDenied
	}
	s, key := share{Rivals: k.m.encodedRivals()}, k.m.admissionKey()
	if key != nil && has.Role == RolePeer {
		s.Admission = encode(key)
	}
	switch {
	case !k.improves(has):
	case has.provisional():
		s.Certificate = k.m.admit(has).Bytes()
	default:
		next, err := k.cfg.Authority.issue(has.renewable(), k.cfg.TTL, k.m.now())
		if err != nil {
			return share{}, err
		}
		s.Certificate = next.Bytes()
	}
	return s, nil
}

// takeShare applies what another member sent. Each part has the cluster's signature behind it.
func (k *Keeper) takeShare(s share) error {
	var errs []error
	for _, b := range s.Rivals[:min(len(s.Rivals), maxRivals)] {
		list, err := ParseDenyList(b)
		if err == nil {
			err = k.Take(list)
		}
		errs = append(errs, err)
	}
	if len(s.Admission) > 0 && k.m.admissionKey() == nil {
		errs = append(errs, k.takeAdmission(s.Admission))
	}
	if len(s.Certificate) > 0 {
		cert, err := ParseCertificate(s.Certificate)
		if err == nil && cert.NotAfter.After(k.m.Certificate().NotAfter) {
			err = k.takeCertificate(cert)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// takeAdmission keeps the admission key, and passes it on.
func (k *Keeper) takeAdmission(b []byte) error {
	key, err := parseAdmission(b, k.m.pub)
	if err != nil {
		return fmt.Errorf("take the admission key: %w", err)
	}
	if !k.m.setAdmissionKey(key) {
		return nil
	}
	k.enqueueAll()
	if k.cfg.Store == nil {
		return nil
	}
	k.taking.Lock()
	defer k.taking.Unlock()
	return k.save("the admission key", &k.taking, func() error { return k.cfg.Store.saveAdmission(key) })
}

func (k *Keeper) answerShare(s network.Stream) error {
	var theirs share
	if err := readFrame(s, maxShareFrame, &theirs); err != nil {
		return err
	}
	if err := k.takeShare(theirs); err != nil {
		return err
	}
	ours, err := k.shareFor(s.Conn().RemotePeer())
	if err != nil {
		return err
	}
	return writeFrame(s, ours)
}

// shareWith exchanges shares with a member.
func (k *Keeper) shareWith(ctx context.Context, p peer.ID) error {
	ours, err := k.shareFor(p)
	if err != nil {
		return err
	}
	var theirs share
	if err := k.request(ctx, p, ShareProtocol, ours, maxShareFrame, &theirs); err != nil {
		return err
	}
	if given, err := ParseCertificate(ours.Certificate); err == nil {
		_ = k.m.Check(p, given) // the answer shows that it has taken it
	}
	return k.takeShare(theirs)
}

// exchange brings a connected member and this peer up to date with each other.
func (k *Keeper) exchange(ctx context.Context, p peer.ID) error {
	if err := k.syncWith(ctx, p); err != nil {
		return err
	}
	if !k.speaks(p, ShareProtocol) {
		return nil
	}
	return k.shareWith(ctx, p)
}

// Settle exchanges deny lists and certificates with all connected members, and returns how many
// answered. A holder of the key that is about to leave calls it, so that its work does not leave too.
func (k *Keeper) Settle(ctx context.Context) (answered int) {
	var all sync.WaitGroup
	var mu sync.Mutex
	slots := make(chan struct{}, settleAtOnce)
	for _, p := range k.cfg.Host.Network().Peers() {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			if err := k.exchange(ctx, p); err != nil {
				k.log.Debug("sync with a member", "peer", p, "err", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			answered++
		})
	}
	all.Wait()
	return answered
}
