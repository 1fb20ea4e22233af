package member

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/internal/network/access"
)

// Limits of certificates.
const (
	day = 24 * time.Hour
	// DefaultTTL is the default lifetime of a certificate.
	DefaultTTL = 90 * day
	// MaxTTL is the longest that any certificate lasts.
	MaxTTL = MaxTokenTTL + DefaultTTL + day
	// LapsedGrace is how long at least an expired certificate can still be exchanged for a new one. So
	// a machine that was off needs no new invite.
	LapsedGrace = 30 * day
	// longGrace is the same for a certificate that lasted longer than LapsedGrace.
	longGrace = 365 * day
	// skew is by how much a member's clock may be behind the issuer's.
	skew = 5 * time.Minute

	maxCertificate   = 2 << 10 // with its chain
	maxUser          = 64
	certificateWords = "raygo certificate of membership 1\x00" // before what is signed
)

// Why a certificate is refused.
var (
	ErrNoCertificate = errors.New("it shows no certificate of membership")
	ErrCluster       = errors.New("it is a member of another cluster")
	ErrSignature     = errors.New("the cluster's signature is not valid")
	ErrExpired       = errors.New("its certificate of membership has expired")
	ErrNotYetValid   = errors.New("its certificate of membership is not valid yet: compare the machines' clocks")
	ErrOtherPeer     = errors.New("its certificate of membership is another peer's")
	ErrDenied        = errors.New("its membership of the cluster was revoked")
)

// Certificate says that a peer is a member of a cluster, in a role, for a time. It is useless
// without the peer's private key.
type Certificate struct {
	Cluster             string // see ClusterID
	Peer                peer.ID
	Role                Role
	NotBefore, NotAfter time.Time // whole seconds
	Serial              uint64
	User                string       // the user that the member belongs to; "" for none
	Governs             bool         // it holds the cluster's key
	Token               string       // the ID of the token that the member joined by; "" for none
	Grant               *Grant       // of that token, if the token signed this certificate
	Basis               *Certificate // the certificate that this one countersigns or is delegated from
	Sig                 []byte       // over all of the above; chain.go says whose
}

// Identity names whom the jobs submitted through this member belong to: its user if it has one,
// otherwise the member itself. All members of one user share their jobs.
func (c Certificate) Identity() string {
	if c.User != "" {
		return access.UserPrefix + c.User
	}
	return c.Member().String()
}

// firstForm reports whether the certificate has only what version 1 allows.
func (c Certificate) firstForm() bool {
	return c.Token == "" && c.Basis == nil && c.NotAfter.Sub(c.NotBefore) <= DefaultTTL+skew
}

// wireCertificate is the encoding. Fields are only ever added, and a reader refuses a certificate with
// fields that it does not know. Version 1 has the first nine.
type wireCertificate struct {
	Cluster   string `cbor:"1,keyasint"`
	Peer      []byte `cbor:"2,keyasint"`
	Role      string `cbor:"3,keyasint"`
	NotBefore int64  `cbor:"4,keyasint"` // seconds since 1970
	NotAfter  int64  `cbor:"5,keyasint"`
	Serial    uint64 `cbor:"6,keyasint"`
	Sig       []byte `cbor:"7,keyasint,omitempty"`
	User      string `cbor:"8,keyasint,omitempty"`
	Governs   bool   `cbor:"9,keyasint,omitempty"`
	Token     string `cbor:"10,keyasint,omitempty"`
	Grant     []byte `cbor:"11,keyasint,omitempty"`
	Basis     []byte `cbor:"12,keyasint,omitempty"`
}

func (c Certificate) wire() wireCertificate {
	w := wireCertificate{
		Cluster: c.Cluster, Peer: []byte(c.Peer), Role: string(c.Role),
		NotBefore: c.NotBefore.Unix(), NotAfter: c.NotAfter.Unix(), Serial: c.Serial, Sig: c.Sig, User: c.User,
		Governs: c.Governs, Token: c.Token,
	}
	if c.Grant != nil {
		w.Grant = c.Grant.bytes()
	}
	if c.Basis != nil {
		w.Basis = c.Basis.Bytes()
	}
	return w
}

// Bytes is the certificate's encoding.
func (c Certificate) Bytes() []byte { return encode(c.wire()) }

// signed returns the bytes that the signature covers.
func (c Certificate) signed() []byte {
	w := c.wire()
	w.Sig = nil
	return append([]byte(certificateWords), encode(w)...)
}

// ParseCertificate reads an encoded certificate. It checks its form, not its
// signature or time: Verify does.
func ParseCertificate(b []byte) (Certificate, error) {
	var w wireCertificate
	if err := decode(b, maxCertificate, &w); err != nil {
		return Certificate{}, fmt.Errorf("read a certificate of membership: %w", err)
	}
	c, err := w.certificate()
	if err != nil {
		return Certificate{}, fmt.Errorf("read a certificate of membership: %w", err)
	}
	return c, nil
}

func (w wireCertificate) certificate() (Certificate, error) {
	id, err := peer.IDFromBytes(w.Peer)
	if err != nil {
		return Certificate{}, fmt.Errorf("peer ID: %w", err)
	}
	role, err := ParseRole(w.Role)
	if err != nil {
		return Certificate{}, err
	}
	switch {
	case !validClusterID(w.Cluster):
		return Certificate{}, errors.New("the cluster's ID is malformed")
	case w.NotBefore < 0 || w.NotAfter <= w.NotBefore || w.NotAfter-w.NotBefore > int64((MaxTTL+skew)/time.Second):
		return Certificate{}, fmt.Errorf("its time from %d to %d is not a valid one", w.NotBefore, w.NotAfter)
	case w.User != "" && CheckUser(w.User) != nil:
		return Certificate{}, CheckUser(w.User)
	case w.Token != "" && !IsTokenID(w.Token):
		return Certificate{}, errors.New("the token's ID is malformed")
	case len(w.Sig) != ed25519.SignatureSize:
		return Certificate{}, fmt.Errorf("the signature has %d bytes, not %d", len(w.Sig), ed25519.SignatureSize)
	}
	c := Certificate{
		Cluster: w.Cluster, Peer: id, Role: role,
		NotBefore: time.Unix(w.NotBefore, 0), NotAfter: time.Unix(w.NotAfter, 0), Serial: w.Serial, Sig: w.Sig,
		User: w.User, Governs: w.Governs, Token: w.Token,
	}
	if len(w.Grant) > 0 {
		if c.Grant, err = parseGrant(w.Grant); err != nil {
			return Certificate{}, fmt.Errorf("its grant: %w", err)
		}
	}
	if len(w.Basis) > 0 { // its size bounds the depth
		basis, err := ParseCertificate(w.Basis)
		if err != nil {
			return Certificate{}, err
		}
		c.Basis = &basis
	}
	return c, nil
}

// renewable returns the fields that a renewal keeps. Governs is dropped: a member that asks another to renew it does
// not hold the cluster's key.
func (c Certificate) renewable() Certificate {
	return Certificate{Peer: c.Peer, Role: c.Role, User: c.User, Token: c.Token}
}

// CheckUser checks a user name: 1 to 64 letters, digits and any of . _ @ -
func CheckUser(name string) error {
	if len(name) == 0 || len(name) > maxUser {
		return fmt.Errorf("the name of a user has 1 to %d characters, not %d", maxUser, len(name))
	}
	for _, c := range []byte(name) {
		letter := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
		if !letter && (c < '0' || c > '9') && strings.IndexByte("._@-", c) < 0 {
			return fmt.Errorf("the name of a user has letters, digits and any of . _ @ -, not %q", c)
		}
	}
	return nil
}

// Verify checks that the certificate's chain leads to the cluster with this public key, and that it
// is valid now.
func (c Certificate) Verify(clusterPub []byte, now time.Time) error {
	if err := c.verifySignature(clusterPub); err != nil {
		return err
	}
	return c.validAt(now)
}

func (c Certificate) validAt(now time.Time) error {
	switch {
	case now.Before(c.NotBefore):
		return ErrNotYetValid
	case !now.Before(c.NotAfter):
		return ErrExpired
	}
	return nil
}

// grace is how long after its end the certificate can be exchanged. Those of 0.1.0
// lasted a day, and its deny lists forget a peer four months after its revocation.
func (c Certificate) grace() time.Duration {
	if c.NotAfter.Sub(c.NotBefore) > LapsedGrace {
		return longGrace
	}
	return LapsedGrace
}

// renewAt is when the certificate's holder asks for the next one.
func (c Certificate) renewAt() time.Time {
	issued := c.NotBefore.Add(skew)
	return issued.Add(c.NotAfter.Sub(issued) / 2)
}
